import ClusterAPI
import Common
import LogFormat
import MySQLClient
import MySQLWire

/// One poll of a MySQL server by a proxy, with the ``ProxyAccount``. Each poll logs in again, so that it keeps no connection from the
/// application while commits pile up, and so that `offline_mode` refuses it.
struct ServerPoll: Sendable {
    /// The time between two polls of a server.
    static let interval = Duration.seconds(2)

    let server: RoutedServer
    let password: String
    /// The cluster's UUID.
    let cluster: String?

    /// Polls on a thread of its own, which a cancellation leaves behind.
    ///
    /// - Returns: nil if the task is cancelled.
    func run() async -> Result<ServerReport, ClientError>? {
        let (results, continuation) = AsyncStream.makeStream(of: Result<ServerReport, ClientError>.self)
        WorkerThread { continuation.yield(Result { () throws(ClientError) in try read() }) }.detach()
        return await results.first { _ in true }
    }

    /// The time until the next poll, after a failure.
    ///
    /// MySQL blocks a host after 100 aborted handshakes in a row, and with it the application. If the pause doubles, there are never so many.
    static func pause(after error: ClientError, last: Duration) -> Duration {
        switch error.code {
        case .tls, .malformed, .unsupported, .silent, .closed: last * 2
        // The server logs each failed login.
        case .refused(.accessDenied): .seconds(10)
        case .unreachable, .refused, .server, .interrupted: interval
        }
    }

    private func read() throws(ClientError) -> ServerReport {
        var options = MySQLConnection.Options()
        // It waits long for a stalled server, because giving up aborts the handshake.
        (options.connectTimeoutMilliseconds, options.greetingTimeoutMilliseconds, options.linkTimeoutMilliseconds) = (3000, 60_000, 5000)
        options.programName = "kingbus-ctl proxy"
        let connection: MySQLConnection
        do throws(ClientError) { connection = try ProxyAccount.connect(to: server.address, password: password, options: options) } catch {
            guard error.code == .refused(.serverOffline) else { throw error }
            return .offline
        }
        let switches = [Requirement.semiSyncSwitch, ReplicationWords.oldName(of: Requirement.semiSyncSwitch)]
        let names = (["server_uuid", "read_only"] + switches).map { SQLText.quoted($0) }.joined(separator: ", ")
        let rows = try connection.query("SHOW GLOBAL VARIABLES WHERE Variable_name IN (\(names))")
        var values: [String: String] = [:]
        for row in rows.rows.indices { values[rows.text(row: row, column: 0) ?? ""] = rows.text(row: row, column: 1) }
        guard values["server_uuid"] == server.serverUUID else {
            throw ClientError(.unreachable, at: server.address, "a different server responds at this address")
        }
        let marks = try ServerMarks(at: connection)
        let generation = cluster.flatMap { try? SourceID(parsing: $0) }.flatMap { marks.generation?.generation(of: $0, at: server.serverUUID) }
        return .facts(
            ServerReport.Facts(
                isWritable: values["read_only"] == "OFF", waitsForACK: switches.contains { values[$0] == "ON" },
                isBypassing: marks.bypass?.record.primaryUUID == server.serverUUID, generation: generation ?? .first))
    }
}
