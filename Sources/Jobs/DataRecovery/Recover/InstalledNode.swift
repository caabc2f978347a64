import Common
import Terminal

/// A node that `kingbus-node install` has set up. It has its secret and its options already.
struct InstalledNode {
    let cluster: String
    /// The option `--prefix` of the installation; empty without one.
    let prefix: String

    /// Nil if the data directory is not that of an installed node.
    init?(directory: String) {
        guard let match = directory.wholeMatch(of: #/(.*)/var/lib/kingbus-([\w-]+)/?/#),
            FileState("\(match.1)/etc/kingbus/\(match.2)") != nil
        else { return nil }
        self.init(cluster: String(match.2), prefix: String(match.1))
    }

    init(cluster: String, prefix: String) { (self.cluster, self.prefix) = (cluster, prefix) }

    var secretFile: String { "\(prefix)/etc/kingbus/\(cluster)/secret" }

    /// An installation with a prefix has no service.
    var startCommand: String {
        prefix.isEmpty
            ? "sudo systemctl start kingbus@\(cluster)"
            : "kingbus-node --config \(ShellText.word("\(prefix)/etc/kingbus/\(cluster)/kingbus.yaml"))"
    }
}
