import ClusterAPI
import LogFormat

/// What is wrong with one registered server. The API reports it twice: as an alert, and as a problem of that server.
struct ServerAlert {
    var code: AlertCode
    /// The message without its subject, such as "is unreachable".
    var predicate: String
    var hint: String
    /// Whether re-cloning the server is a remedy.
    var needsCopy: Bool = false
    /// Whether the server is the current primary, and was read-only at the last poll.
    var isReadOnlyPrimary: Bool = false
    var variant: AlertAnswer.Variant?

    /// The entry in the cluster's list of alerts.
    func answer(about name: String) -> AlertAnswer {
        AlertAnswer(code: code, subject: name, message: "\(name) \(predicate)", hint: hint, variant: variant)
    }

    /// The entry under the server in `kingbus-ctl servers list`.
    var problem: ServerProblem {
        ServerProblem(isReadOnlyPrimary ? .primaryReadOnly : .init(code), "it \(predicate)" + (hint.isEmpty ? "" : ". \(hint)"))
    }
}
