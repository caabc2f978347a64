import ClusterAPI
import Common
import Job

/// The causes of a ``Triage`` as lines for people, without colours and indentation.
struct TriageText {
    struct Cause {
        /// Each message with its code.
        var headlines: [String]
        /// What was left out, and what to do.
        var notes: [String]
    }

    /// The most messages with one code that are shown.
    private static let maxMessagesPerCode: Int = 5

    /// The most urgent first.
    private(set) var causes: [Cause] = []

    /// - Parameter cluster: the value of `-c`.
    init(_ triage: Triage, cluster: String?) {
        let totals = Dictionary(triage.causes.map { ($0.code, $0.messages.count) }, uniquingKeysWith: +)
        var counts: [String: Int] = [:]
        for cause in triage.causes {
            let shown = cause.messages.prefix(Self.maxMessagesPerCode - counts[cause.code, default: 0])
            guard !shown.isEmpty else { continue }
            counts[cause.code, default: 0] += shown.count
            var notes: [String] = []
            if counts[cause.code] == Self.maxMessagesPerCode, let total = totals[cause.code], total > Self.maxMessagesPerCode {
                notes.append("… and \(total - Self.maxMessagesPerCode) more with this code; --output json lists all")
            }
            if !cause.hint.isEmpty { notes.append(Wording.brief(cause.hint).naming(cluster: cluster)) }
            causes.append(Cause(headlines: shown.map { AlertAnswer(code: cause.code, message: $0, hint: "").headline }, notes: notes))
        }
    }
}

extension Triage {
    /// Whether the application can commit; nil if no server is registered.
    var commitLine: String? {
        switch commits {
        case nil: nil
        case .possible?: "the application can commit"
        case .stopped?: "the application cannot commit"
        default: "it is unknown whether the application can commit"
        }
    }

    /// Each code has brackets of its own, because scripts search for that. Nil if there are no consequences.
    var consequenceLine: String? {
        consequences.isEmpty ? nil : "consequences: " + consequences.map { "[\($0.onOneLine)]" }.joined(separator: " ")
    }
}

extension AlertAnswer {
    /// The message for people, with the code under which the manual explains it.
    var headline: String { Wording.brief(message) + (code.isEmpty ? "" : " [\(code.onOneLine)]") }
}
