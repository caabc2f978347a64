import Common
import LogFormat
import Logging
import MySQLClient
import MySQLWire
import NIOCore
import Synchronization

/// Kills the sessions of ordinary clients that try to write to a replica. The leader does this at each of its regular logins.
/// After a failover or switchover, a DNS name leads to the former primary for a while. A pool that connects in that time keeps its
/// connections, because a refused write does not close them. Unless they are killed, the pool never resolves the name again.
final class MisplacedWriters: Sendable {
    /// The sessions that had a write refused in one of their last statements; MySQL keeps ten by default.
    /// In every language, the error message contains `--super-read-only` for an account with SUPER or CONNECTION_ADMIN, and `--read-only`
    /// for others. So matching the message leaves out administrators and Kingbus, even if the privilege comes from a role. It also leaves
    /// out other causes of this error, such as `--secure-file-priv`. The summary table of errors by thread cannot distinguish these cases.
    private static let query: String = """
        SELECT /*+ MAX_EXECUTION_TIME(\(queryMilliseconds)) */ processlist_id, processlist_user FROM performance_schema.threads \
        WHERE @@GLOBAL.read_only AND connection_type IS NOT NULL AND processlist_command NOT LIKE 'Binlog Dump%' AND thread_id IN \
        (SELECT /*+ SEMIJOIN(MATERIALIZATION) */ thread_id FROM performance_schema.events_statements_history \
        WHERE mysql_errno = \(ErrorCode.optionPreventsStatement.rawValue) AND message_text LIKE '%--read-only%')
        """
    private static let queryMilliseconds: UInt64 = 2000
    /// A client with a wrong address comes back forever, so the log has at most one line for each server in this time.
    private static let logInterval: TimeAmount = .minutes(1)

    private let logger: Logger
    private let loggedAt: Mutex<[String: NIODeadline]> = Mutex([:])

    init(logger: Logger) { self.logger = logger }

    /// Whether the server is a read-only replica that Kingbus may change, and another server is the primary. `now` is in Unix seconds.
    static func shouldBeKilled(at name: String, _ facts: ObservedServer, settings: FailoverSettings, now: UInt64) -> Bool {
        guard let server = settings[name], let primary = settings.openPrimary, primary.name != name else { return false }
        return server.standing == .member && !server.isLeaving && server.serverUUID == facts.serverUUID && facts.isReadOnly
            // The empty name stands for the maintenance of the whole cluster.
            && [name, ""].allSatisfy { settings.maintenance(of: $0, at: now) == nil }
    }

    /// Finds and kills the sessions. It finds none without performance_schema, or without the privilege to read it.
    /// - Parameter isCurrent: confirms the leader and the primary. It is called only if there is a session to kill.
    func killSessions(at name: String, over connection: MySQLConnection, isCurrent: () -> Bool) {
        connection.answerTimeoutMilliseconds = 2 * Self.queryMilliseconds
        do throws(ClientError) {
            let sessions = try connection.query(Self.query)
            let ids = sessions.firstColumn.compactMap { UInt64($0) }
            guard !ids.isEmpty, isCurrent() else { return }
            var count = 0
            try connection.run(StatementBatch(ids.map { "KILL \($0)" })) { _, response in
                if case .refused = response { return }
                count += 1
            }
            if count > 0 { log(count, at: name, user: sessions.text(row: 0, column: 1) ?? "") }
        } catch { logger.debug("failed to kill the sessions that try to write to the replica \(name): \(error)") }
    }

    private func log(_ count: Int, at name: String, user: String) {
        let isDue = loggedAt.withLock { times in
            times = times.filter { .now() - $0.value < Self.logInterval }
            guard times[name] == nil else { return false }
            times[name] = .now()
            return true
        }
        guard isDue else { return }
        logger.notice(
            "disconnected clients that tried to write to the replica \(name), so that they reconnect to the primary",
            metadata: ["sessions": "\(count)", "user": "\(TerminalText.escaped(user, upTo: 32))"])
    }
}
