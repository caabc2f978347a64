import ClusterAPI
import Common
import Job

/// The addresses of the nodes, the file with the admin token, and the file with the CA that signs the nodes' certificates.
package struct ClusterAccess: Hashable, Sendable {
    /// The user at the nodes that `init` makes, and that commands use by default.
    package static let replicaUser: String = "repl"

    package var endpoints: [String]
    package var tokenFile: String?
    package var authority: String?
    /// Whether the configuration file has a token that is not sent, because the file names other nodes.
    package var isTokenWithheld: Bool = false
    /// Whether nothing has named any nodes, so that ``endpoints`` is the default.
    package var isDefault: Bool = false
    /// The name that the cluster must have; nil for any.
    package var name: String?
    /// A file with the password of Kingbus's user at the MySQL servers.
    package var passwordFile: String?
    /// A file with the password of ``replicaUser``.
    package var replicaPasswordFile: String?
    /// The clusters that `-c` would find, if nothing has named any nodes. None of them is taken by default: a command for a trial node on this
    /// machine must not reach production.
    package var knownNames: [String] = []

    package init(endpoints: [String], tokenFile: String? = nil, authority: String? = nil) {
        self.endpoints = endpoints
        self.tokenFile = tokenFile
        self.authority = authority
    }

    /// The error with a better hint, if a missing token or a missing name has caused it.
    package func explained(_ error: ToolError) -> ToolError {
        var error = error
        if isTokenWithheld, error.code == .notPermitted {
            error.hint = "the token in ctl.yaml is sent only to the addresses in that file; add this address to it, or use --token-file"
        } else if error.hint == AdminClient.noAnswer([]).hint, let first = knownNames.first {
            let others = knownNames.count > 1 ? "; known clusters: \(Wording.list(knownNames))" : ""
            error.hint = "specify the cluster, as in kingbus-ctl -c \(first)\(others)"
        } else if let hint = error.hint, hint == AdminClient.noAnswer([]).hint, let name {
            error.hint = "\(hint); if commits are blocked in the meantime, kingbus-ctl -c \(name) bypass unblocks them"
        }
        return error
    }
}
