import Logging
import MySQLClient
import NIOCore
import Synchronization

/// The last ``LagCause`` that the leader has found on each replica. The leader examines a replica at each regular login, and sends the
/// causes to the other nodes in its report, for their alerts. Any thread may call it.
final class LagCauses: Sendable {
    /// A cause expires after this time. Regular logins are five seconds apart, so it outlasts one missed login.
    private static let maxAge = TimeAmount.seconds(12)

    private let found: Mutex<[String: (cause: LagCause, at: NIODeadline)]> = Mutex([:])

    /// By the server's name.
    var current: [String: LagCause] {
        found.withLock { found in
            found = found.filter { .now() - $0.value.at < Self.maxAge }
            return found.mapValues(\.cause)
        }
    }

    /// Replaces the server's cause. The server is queried only if it lags although its applier runs, and it is not a delayed replica.
    func examine(_ name: String, _ response: ServerMonitor.Response, over connection: MySQLConnection, logger: Logger) {
        var cause: LagCause?
        let lags = response.progress.behindSeconds > 1 || response.progress.catchUp.fullRate != nil
        if lags, let channel = response.facts.channel, channel.isApplying, channel.delaySeconds == 0 {
            do throws(ClientError) { cause = try LagCause.find(at: name, over: connection) } catch {
                logger.debug("failed to determine the cause of the lag on \(name): \(error)")
            }
        }
        found.withLock { $0[name] = cause.map { ($0, .now()) } }
    }
}
