import ClusterAPI

/// Decides for how long `verify --rows --now` waits for the pass that it has requested.
struct PassWait {
    enum Step: Equatable {
        case wait
        /// The pass has ended.
        case done
        /// The pass makes no progress. The cluster continues it when it can.
        case giveUp
    }

    /// Longer than an election or a failover, and than the first poll of a new server.
    private static let blockedStartTimeout = Duration.seconds(15)
    /// For a pass that does not begin although the node that responds knows no reason.
    private static let startTimeout = Duration.seconds(60)
    /// For a pass that has begun, and pauses, as it does during flow control or a restart of the primary.
    private static let pauseTimeout = Duration.seconds(600)

    private let number: UInt64
    /// When the pass was requested, or was last seen to run.
    private var lastProgress: ContinuousClock.Instant

    /// - Parameter number: that of the requested pass.
    init(forPass number: UInt64, at now: ContinuousClock.Instant) { (self.number, lastProgress) = (number, now) }

    mutating func step(after answer: RowsAnswer, at now: ContinuousClock.Instant) -> Step {
        // A follower may not know the request yet, and would show the end of an earlier pass.
        let hasBegun = answer.lastPass >= number
        guard answer.enabled else { return .giveUp }
        if hasBegun, !answer.requested, answer.pass == nil { return .done }
        let isBlocked = answer.paused != nil || answer.servers.allSatisfy { $0.rows.state == .reference || $0.rows.reason != nil }
        let isRunning = hasBegun && answer.pass != nil
        if isRunning, !isBlocked { lastProgress = now }
        let timeout = isRunning ? Self.pauseTimeout : isBlocked ? Self.blockedStartTimeout : Self.startTimeout
        return now - lastProgress < timeout ? .wait : .giveUp
    }
}
