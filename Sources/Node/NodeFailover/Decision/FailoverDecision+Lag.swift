import LogFormat
import MySQLClient
import NIOCore

/// What the backlog of the candidates means for a failover and for a switchover.
extension FailoverDecision {
    /// With flow control, a switchover begins when its target needs at most this long to catch up, in seconds. Writers wait for that.
    private static let switchoverSeconds = 0.5
    /// The steps from closing a primary to opening the next one take about this long, in seconds.
    private static let promotionSeconds = 0.3

    /// Whether flow control is on, and a later ACK would slow the writers.
    var canThrottle: Bool {
        guard view.settings.policy.targetLagSeconds != nil, view.bypasses.isEmpty, view.isPulling, view.drainSeconds == nil,
            let primary = view.settings.openPrimary, let facts = observed(primary.name)
        else { return false }
        return facts.waitsForACK && !facts.isReadOnly
    }

    /// The server to which a switchover would go; nil if there is none.
    ///
    /// - Parameter name: the operator's choice; nil for the best server.
    package func switchoverTarget(named name: String?) -> String? {
        let wanted = view.settings.servers.filter { !primaryName.contains($0.name) && $0.name == name ?? $0.name }
        return ordered(wanted.filter { reasonNotToSwitch(to: $0) == nil }).first
    }

    /// Whether a switchover waits for a server, however far it lags. A large transaction, a stall or a change of the leader must not end
    /// that wait. It ends if the applier is stopped, or if the server neither receives nor applies anything.
    package func canCatchUp(_ name: String) -> Bool {
        guard view.settings.policy.targetLagSeconds != nil, view.bypasses.isEmpty, primaryName.contains(where: { observed($0) != nil })
        else { return false }
        let isBusy = view[name].facts?.channel?.isApplying == true && view[name].progress.starvedSeconds < ServerProgress.stuckSeconds
        return isBusy || makesProgress(name)
    }

    private func makesProgress(_ name: String) -> Bool {
        view[name].facts?.channel?.isApplying == true && view[name].progress.stalledSeconds < ServerProgress.stuckSeconds
    }

    /// Whether a switchover must first slow the writers for a server.
    package func mustCatchUp(_ name: String) -> Bool {
        let catchUp = view[name].progress.catchUp
        // The estimate is too low if the server has become slower just now.
        return canCatchUp(name) && (catchUp.seconds ?? .infinity > Self.switchoverSeconds || catchUp.age > CatchUp.stallTime)
    }

    /// The servers that could replace the primary automatically.
    private var replacements: [RegisteredServer] {
        view.settings.servers.filter { view[$0.name].state != .primary && zoneToStayIn($0) == nil && reasonNotToChoose($0) == nil }
    }

    /// The shortest catch-up time of the ``replacements``, in seconds; nil if none is known.
    private var shortestCatchUp: Double? { replacements.compactMap { view[$0.name].progress.catchUp.seconds }.min() }

    /// Whether a server needs no longer to catch up than the operator has accepted as the target lag.
    package func isWithinTargetLag(_ name: String) -> Bool {
        guard let target = view.settings.policy.targetLagSeconds, let seconds = view[name].progress.catchUp.seconds else { return false }
        return seconds <= Double(target)
    }

    /// Flow control keeps only the fastest candidate near half of the target. Choosing a much slower one for its priority would miss the target.
    func wouldMissTargetLag(_ name: String) -> Bool {
        let progress = view[name].progress
        guard let target = view.settings.policy.targetLagSeconds, !hasEverything(name) else { return false }
        // A switchover waits only for the first candidate, so that must be one that can catch up.
        guard makesProgress(name) else { return true }
        guard progress.catchUp.isAtLimit else { return false }
        let age = max(Double(progress.stalledSeconds), progress.catchUp.age.inSeconds)
        let excess = (progress.catchUp.seconds ?? age) - Double(target) / 2
        return excess > 0 && excess > shortestCatchUp ?? .infinity
    }

    /// Which server would take over if the primary crashed now, and about how long writers would wait; nil if that is not known, as during a
    /// stall or a batch job.
    ///
    /// - Parameters:
    ///   - name: the server that would be chosen first. It applies its backlog while the crash is being detected.
    ///   - measured: its catch-up time as the leader knows it. A follower polls too rarely for one below a second.
    package func expectedFailover(choosing name: String, measured: Double? = nil) -> (server: String, seconds: Double)? {
        let catchUp = view[name].progress.catchUp
        guard let own = catchUp.isAtLimit ? catchUp.seconds : measured ?? catchUp.seconds else { return nil }
        let (policy, shortest) = (view.settings.policy, shortestCatchUp ?? own)
        let silence = Double(policy.detectSeconds)
        let detection = policy.crashMilliseconds.map { min(silence, max(Double($0) / 1000, shortest)) } ?? silence
        // A candidate that has caught up replaces a chosen server that has not.
        let limit = max(shortest, detection + ChoiceRules.timeout)
        // Between two that are about as slow, the answer must not change with each poll.
        let faster = own > 1.25 * limit ? ordered(replacements.filter { view[$0.name].progress.catchUp.seconds ?? .infinity <= limit }) : []
        let next = faster.first ?? name
        guard view[next].progress.reliableCatchUpSeconds(isThrottled: measured != nil) != nil || measured != nil && !catchUp.isAtLimit
        else { return nil }
        return (next, max(detection, min(own, limit)) + Self.promotionSeconds)
    }
}
