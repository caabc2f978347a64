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
    private let name: String
    private let port: String

    /// Finds the leader, because another node may lack the newest transactions.
    ///
    /// - Parameter logLine: takes a warning.
    /// - Throws: ``ToolError`` if the cluster is not known, or no node answers.
    init(_ name: String, logLevel: LogLevel, logLine: (String) -> Void) throws(ToolError) {
        let access = try KnownClusters().access(to: name)
        let (status, tls) = try access.ask(as: InspectOptions.tool, for: "--cluster", logLevel: logLevel) {
            client async throws(ToolError) in
            let status: StatusAnswer = try await client.call(API.status)
            return (status, client.tlsOfMySQLPorts(status))
        }
        let node = status.hasLeader ? status.leader : status.node
        guard let port = status.members.first(where: { $0.name == node })?.mysql,
            var url = try? MySQLURL(parsing: "mysql://@\(port)").completed(by: tls)
        else { throw ToolError(.failure, file: "--cluster", "the MySQL address of \(node ?? "the node") is unknown") }
        if !status.hasLeader { logLine("\(name) has no leader, so \(status.node) may be missing the latest transactions") }
        url.user = ClusterAccess.replicaUser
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
