import LogFormat
import MySQLClient
import NIOCore
import NodeUpstream

/// Decides how fast the primary's writers may commit, so that a failover candidate can catch up within ``FailoverPolicy/targetLagSeconds``.
/// The leader's ``FlowControl`` enforces the limit by delaying semi-sync ACKs.
///
/// The limit is a multiple of the rate at which the best candidate applies transactions. So the candidate's catch-up time settles at half
/// of the target, and its applier is never idle:
///
///     catch-up time / target    below 1/4    1/4    1/2    1 and more
///     multiple                  no limit     2      1      1/2
///
/// The application outranks the target in three ways:
/// - The writers always keep the ``UsualRate``.
/// - Throttling begins only while the candidate ``CatchUp/isOverloaded``, or while the writes keep a switchover waiting.
/// - If sessions pile up on the primary, throttling pauses for a minute.
struct FlowRule {
    private typealias Reason = MissedTarget.Reason

    /// The lowest multiple. A candidate with a large lag, such as a new clone, must not stop the writers for hours.
    private static let minMultiple: Double = 0.5
    /// The catch-up time that a switchover aims at. Without any backlog, the apply rate could not be measured, and the limit would end.
    private static let switchoverSeconds: Double = 0.4
    /// Each attempt to throttle makes a few sessions wait for a moment, so attempts must be rare.
    private static let pauseAfterPileUp: TimeAmount = .seconds(60)

    /// Nil if no ACK is to be delayed.
    private(set) var limit: ACKPacer.Limit?
    /// The servers that set the rate or may soon, and the primary while its sessions matter. One poll a second is not enough for them.
    private(set) var closelyPolled: Set<String> = []
    /// For the status: since when commits are delayed, and since when the target lag is exceeded.
    private(set) var period = ThrottlingPeriod()
    private(set) var excess = ExcessPeriod()

    /// The primary's sessions before the first ACK of this ``period`` was delayed.
    private var sessionsBefore: SessionCounts?
    private var pausedUntil: NIODeadline = .distantPast

    /// Call this after each poll. `wanted` is the server for which a requested switchover waits, or an empty name for the best candidate.
    /// `delay` is the mean delay of the last ACKs.
    mutating func update(_ decision: FailoverDecision, switchingTo wanted: String?, delay: TimeAmount, at now: NIODeadline) {
        let view = decision.view
        limit = nil
        closelyPolled = []
        // Keep throttling after the switchover has begun. Its hook `before-change` may take seconds, in which the backlog would grow again.
        let leaving = view.settings.primary.flatMap { $0.step == .leaving ? $0.target : view.settings.regions.move?.server }
        guard decision.canThrottle, let primary = view.settings.openPrimary?.name,
            let targetLag = view.settings.policy.targetLagSeconds.map({ Double($0) })
        else {
            excess = ExcessPeriod()
            sessionsBefore = nil
            return
        }
        let successor = (leaving ?? wanted).flatMap { decision.switchoverTarget(named: $0.isEmpty ? nil : $0) }
        let candidates = successor.map { [$0] } ?? decision.automaticCandidates.filter { view[$0].state == .replica }
        guard let best = candidates.min(by: { view[$0].progress.catchUp.backlog < view[$1].progress.catchUp.backlog }) else {
            return excess = ExcessPeriod()
        }
        let progress = view[best].progress
        let catchUp = progress.catchUp
        let seconds = catchUp.seconds ?? (catchUp.isAtLimit ? .infinity : 0)
        let isApplying = view[best].facts?.channel?.isApplying == true
        if let known = catchUp.seconds { period.record(best, needing: known, of: targetLag, delay: delay, at: now) }
        let isThrottling = delay > .zero || period.isActive(at: now)
        let sessions = view[primary].progress.sessions
        pauseIfPiledUp(sessions, isThrottling: isThrottling, isDelaying: delay > .zero, at: now)

        let usualRate = candidates.map { view[$0].progress.usualRate.protectedCommitsPerSecond }.max() ?? 0
        // Even without an overload, writes just below the apply rate keep the backlog as it is, so a switchover would wait forever.
        let wouldHelp = catchUp.isOverloaded || successor != nil && catchUp.writesExceed(share: Self.minMultiple)
        let reasonNotToThrottle: Reason? =
            if now < pausedUntil {
                .pileUp
            } else if isThrottling {
                // Throttled writers cannot show how much they would write, so the checks below apply only before throttling begins.
                nil
            } else if !wouldHelp {
                .noGain
            } else {
                catchUp.writeRate.lasting.commits <= usualRate ? .usualTraffic : nil
            }
        // Slower writers help only a replica that works at its limit.
        let rate = isApplying ? catchUp.fullRate : nil
        let allowed = rate.map { $0 * max(Self.minMultiple, (successor == nil ? targetLag / 2 : Self.switchoverSeconds) / seconds) }
        // Poll more often before the limit is needed, so that the rates are known by then.
        if successor != nil || seconds >= targetLag / 8 {
            closelyPolled = Set(candidates.filter { view[$0].progress.catchUp.backlog <= 2 * catchUp.backlog })
            if reasonNotToThrottle == nil { closelyPolled.insert(primary) }
        }
        if let allowed, reasonNotToThrottle == nil, sessions != nil, successor != nil || seconds >= targetLag / 4 {
            limit = ACKPacer.Limit(workPerSecond: allowed, minCommitsPerSecond: usualRate, expiry: catchUp.advancedAt + CatchUp.stallTime)
        }
        guard successor == nil, isApplying else { return excess = ExcessPeriod() }
        // Why the target may be missed. A limit below the usual rate has no effect, because the writers always keep that rate.
        let reason = reasonNotToThrottle ?? limit.map { $0.workPerSecond < usualRate ? .usualTraffic : .overload }
        excess.record(best, progress, target: targetLag, reason: reason, isThrottling: isThrottling, at: now)
    }

    private mutating func pauseIfPiledUp(_ sessions: SessionCounts?, isThrottling: Bool, isDelaying: Bool, at now: NIODeadline) {
        guard isThrottling, let before = sessionsBefore else { return sessionsBefore = sessions }
        if isDelaying, sessions?.hasPiledUp(since: before) == true { pausedUntil = now + Self.pauseAfterPileUp }
    }
}
