/// All that one machine needs to run its node, or a proxy. `kingbus-ctl init` writes it as JSON, and `kingbus-node install` unpacks it.
package struct NodeBundle: Codable, Hashable, Sendable {
    /// The only format that this release reads.
    package static let currentFormat: Int = 1
    /// The folder below which each cluster has one with its name.
    package static let folder: String = "/etc/kingbus"

    package var format: Int = currentFormat
    package var cluster: String
    /// The node's options that are not paths, by their names without dashes. Empty in the bundle for clients.
    package var options: [String: String]
    /// The admin addresses of all nodes.
    package var admin: [String]
    /// The content of each ``File``, by its name.
    package var files: [String: String]

    package enum File: String, CaseIterable, Sendable {
        case secret, token
        case authority = "ca.pem"
        case certificate = "node.pem"
        case key = "node.key"
        case replicaPassword = "repl.password"
        case readToken = "read-token"
    }

    /// Whether it is for a machine of the application, and has no secret but the read token.
    package var isForClient: Bool { options.isEmpty }

    /// The files without which it is incomplete. The bundles of release 0.6.0 have no read token.
    package var requiredFiles: [File] { isForClient ? [.authority, .readToken] : File.allCases.filter { $0 != .readToken } }

    package init(cluster: String, options: [String: String], admin: [String], files: [File: String]) {
        (self.cluster, self.options, self.admin) = (cluster, options, admin)
        self.files = Dictionary(uniqueKeysWithValues: files.map { ($0.key.rawValue, $0.value) })
    }
}
