import BinlogInput
import ClusterAPI
import ClusterSetup
import Common
import LogFormat
import MySQLWire
import Terminal

/// The input of `--cluster`: the MySQL port of one of its nodes.
struct ClusterInput {
    /// A URL without a password.
    let url: String
    /// Nil if the cluster's file names none.
    let passwordFile: String?
    /// Why the node may lack the newest transactions; nil if it is the leader.
    let lag: String?
    private let name: String
    private let port: String

    /// Finds the leader, because another node may lack the newest transactions.
    ///
    /// - Parameter since: the time from which the log is needed, in microseconds since 1970; nil for all of it.
    /// - Throws: ``ToolError`` if the cluster is not known, or no node answers.
    init(_ name: String, since: UInt64?, logLevel: LogLevel) throws(ToolError) {
        let access = try KnownClusters().access(to: name)
        let seconds = since.map { min($0 / 1_000_000, CompactTime.latest) }
        let (status, tls, start) = try access.ask(as: InspectOptions.tool, for: "--cluster", logLevel: logLevel) {
            client async throws(ToolError) in
            let status: StatusAnswer = try await client.call(API.status)
            var start: UInt64?
            // If the log begins later, a dump of all its files shows what is missing.
            if let seconds, try await client.locate(.time(seconds * 1_000_000)).decoded().previous != nil { start = seconds }
            return (status, client.tlsOfMySQLPorts(status), start)
        }
        let node = status.hasLeader ? status.leader : status.node
        guard let port = status.members.first(where: { $0.name == node })?.mysql,
            var url = try? MySQLURL(parsing: "mysql://@\(port)").completed(by: tls)
        else { throw ToolError(.failure, file: "--cluster", "the MySQL address of \(node ?? "the node") is unknown") }
        lag = status.hasLeader ? nil : "\(name) has no leader, so \(status.node) may be missing the latest transactions"
        // The list of a node's files leaves out the archive, so only the node can find the time there.
        url.user = start.map { BinlogServer.user(ClusterAccess.replicaUser, since: $0) } ?? ClusterAccess.replicaUser
        (self.url, passwordFile) = (url.withoutPassword, access.replicaPasswordFile)
        (self.name, self.port) = (access.name ?? name, "\(HostPort(host: url.host, port: url.port))")
    }

    /// The error with a better hint, if the node has refused the login.
    func explained(_ error: ToolError) -> ToolError {
        guard error.code == .notPermitted, error.file.contains(port) else { return error }
        var error = error
        error.hint = [error.hint, NodeBundle.passwordHint(cluster: name)].compactMap(\.self).joined(separator: "; ")
        return error
    }
}
