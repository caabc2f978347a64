import Logging
import Synchronization

/// Writes the lines of the audit trail for changes that were refused because of their token. Any thread may use it.
///
///     warning change refused: this token may only read by=10.0.0.5 request="POST /v1/users" user=ann@pc7
///
/// Anyone who reaches the admin port can cause such a line. So their number is limited, and the next line says how many were left out.
package final class RefusedChanges: Sendable {
    static let maxLinesPerMinute = 10

    private struct Minute {
        var end: ContinuousClock.Instant?
        var lines = 0
        var skipped = 0
    }

    private let logger: Logger
    private let minute = Mutex(Minute())

    package init(logger: Logger) { self.logger = logger }

    /// - Parameters:
    ///   - reason: the message that the client gets. It must not contain the token.
    ///   - kind: what was refused.
    package func note(_ origin: ChangeOrigin, reason: String, kind: String = "change", at now: ContinuousClock.Instant = .now) {
        let skipped: Int? = minute.withLock { minute in
            if minute.end ?? now <= now { (minute.end, minute.lines) = (now + .seconds(60), 0) }
            guard minute.lines < Self.maxLinesPerMinute else {
                minute.skipped += 1
                return nil
            }
            defer { minute.skipped = 0 }
            minute.lines += 1
            return minute.skipped
        }
        guard let skipped else { return }
        var metadata: Logger.Metadata = ["by": "\(origin.address ?? "unknown")", "request": "\(origin.request)"]
        metadata["user"] = origin.user.map { "\($0)" }
        metadata["not_logged"] = skipped > 0 ? "\(skipped)" : nil
        logger.warning("\(kind) refused: \(reason)", metadata: metadata)
    }
}
