import Logging
import MySQLClient
import NIOCore
import Synchronization

/// The last ``LagCause`` that the leader has seen at each replica. Any thread may call it.
final class LagCauses: Sendable {
    /// A server is examined at each regular login, which is five seconds after the last one.
    private static let maxAge = TimeAmount.seconds(12)

    private let found: Mutex<[String: (cause: LagCause, at: NIODeadline)]> = Mutex([:])

    /// By the server's name.
    var current: [String: LagCause] {
        found.withLock { found in
            found = found.filter { .now() - $0.value.at < Self.maxAge }
            return found.mapValues(\.cause)
        }
    }

    /// Queries a server only if it lags.
    func examine(_ name: String, _ answer: ServerMonitor.Answer, over connection: MySQLConnection, logger: Logger) {
        var cause: LagCause?
        let lags = answer.progress.behindSeconds > 1 || answer.progress.catchUp.fullRate != nil
        if lags, let channel = answer.facts.channel, channel.isApplying, channel.delaySeconds == 0 {
            do throws(ClientError) { cause = try LagCause.find(at: name, over: connection) } catch {
                logger.debug("failed to determine the cause of the lag on \(name): \(error)")
            }
        }
        found.withLock { $0[name] = cause.map { ($0, .now()) } }
    }
}
