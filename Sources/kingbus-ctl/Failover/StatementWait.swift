import ClusterAPI
import Common

/// Holds the switchover of `--away` back until no long statement writes at the primary.
///
/// Such a statement keeps the primary from becoming read-only. The switchover would pause and disconnect the application for nothing, and the
/// shutdown would pause it again. Nobody watches a handover, so it cannot leave the second attempt to an operator.
struct StatementWait {
    enum Step: Hashable {
        case proceed
        /// Nil while it is too early to know of a statement.
        case wait(for: LongWrite?)
        /// The time is over, and a switchover would fail.
        case giveUp(LongWrite)
    }

    /// The leader lists a statement only after it has run for a second.
    private static let listingTime: Duration = .seconds(1)
    /// The leader makes no new attempt within two seconds of a failed one.
    private static let backoff: Duration = .seconds(3)
    /// The part of the timeout that is left for the switchover itself.
    private static let switchoverTime: Duration = .seconds(10)
    /// When the time is over, a statement that is younger than this, in seconds, may still end during the switchover.
    private static let hopefulSeconds: UInt64 = 3
    private static let pollInterval: Duration = .milliseconds(250)

    private var notBefore: ContinuousClock.Instant
    private let end: ContinuousClock.Instant
    private var hasFailed: Bool = false
    /// The session of the last statement that was waited for.
    private var awaited: UInt64?

    /// - Parameter deadline: when the switchover must be over.
    init(from now: ContinuousClock.Instant, until deadline: ContinuousClock.Instant) {
        notBefore = now + Self.listingTime
        end = deadline - min(Self.switchoverTime, (deadline - now) / 2)
    }

    /// - Parameter writes: those of a dry run, the oldest first.
    func step(with writes: [LongWrite], at now: ContinuousClock.Instant) -> Step {
        let oldest = writes.first(where: \.blocksSwitchover)
        guard now >= end else { return oldest == nil && now >= notBefore ? .proceed : .wait(for: oldest) }
        guard let oldest, oldest.seconds >= Self.hopefulSeconds else { return .proceed }
        return .giveUp(oldest)
    }

    /// Call this after an aborted switchover. A statement may have begun in the last second before it.
    ///
    /// - Returns: whether to make another attempt. Each one pauses the application, so there are at most two.
    mutating func beginAgain(at now: ContinuousClock.Instant) -> Bool {
        notBefore = now + Self.backoff
        return !exchange(&hasFailed, with: true) && notBefore < end
    }

    /// Call this if no server can take over. A replica lags until it has applied the statement that was waited for, by at least the time
    /// that the statement has run. A refused request does not pause the application.
    ///
    /// - Returns: whether to repeat the request, after a short pause.
    func waitForReplica(at now: ContinuousClock.Instant) async -> Bool {
        guard awaited != nil, now < end else { return false }
        try? await Task.sleep(for: Self.pollInterval)
        return true
    }

    /// Returns when the switchover can begin.
    ///
    /// - Throws: `timedOut` if a statement outlasts the wait.
    mutating func run(report: (String) -> Void, writes: () async -> [LongWrite]) async throws(ToolError) {
        while true {
            // The list shows the server as it was at the beginning of the request.
            let now = ContinuousClock.now
            switch step(with: await writes(), at: now) {
            case .proceed: return
            case .wait(let write):
                if let write, exchange(&awaited, with: write.id) != write.id { report("waiting for \(write.summary) to finish") }
            case .giveUp(let write):
                throw ToolError(
                    .timedOut, "the primary was not changed, because \(write.summary) is still writing",
                    hint: "kill that session, or retry with a longer --timeout")
            }
            try? await Task.sleep(for: Self.pollInterval)
        }
    }
}

extension LongWrite {
    /// Whether the primary cannot become read-only meanwhile. An idle session without changed rows is listed for its LOCK TABLES.
    var blocksSwitchover: Bool { statement != nil || rows == 0 }

    /// `session 7 of app (ALTER, 9 s)`.
    var summary: String { "session \(id) of \(user) (\(statement ?? "a transaction"), \(seconds) s)" }
}
