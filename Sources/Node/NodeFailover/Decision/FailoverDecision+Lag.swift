import LogFormat
import MySQLClient
import NIOCore

/// What the replication lag of the candidates means for a failover and a switchover. A candidate's *catch-up time* is the time that it
/// needs to apply its backlog. With `--target-lag`, flow control (``FlowRule``) delays ACKs to keep that time short. A switchover then
/// waits for its target to catch up, and slow candidates rank lower.
extension FailoverDecision {
    /// With flow control, a switchover begins when its target needs at most this long to catch up, in seconds. Writers wait for that.
    private static let switchoverSeconds = 0.5
    /// The steps from the last ACK for a primary until the next primary is writable take about this long, in seconds.
    private static let promotionSeconds = 0.3

    /// Whether flow control is on, and delaying ACKs would slow the primary's writers.
    var canThrottle: Bool {
        guard view.settings.policy.targetLagSeconds != nil, view.bypasses.isEmpty, view.isReadingBinlog, view.drainSeconds == nil,
            let primary = view.settings.openPrimary, let facts = observed(primary.name)
        else { return false }
        return facts.waitsForACK && !facts.isReadOnly
    }

    /// The server to which a switchover would go: the named one, or the best one if `name` is nil. Nil if it cannot be promoted.
    package func switchoverTarget(named name: String?) -> String? {
        let wanted = view.settings.servers.filter { !primaryName.contains($0.name) && isWanted($0, for: name ?? "") }
        return ordered(wanted.filter { reasonNotToSwitch(to: $0) == nil }).first
    }

    /// Whether flow control can help a server to catch up, so that a switchover waits for it however far it lags. A large transaction, a
    /// stall or a leader change must not end that wait. It ends if the applier stops, or the server neither receives nor applies.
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
        // The estimate is too low if the server has just become slower, so the age of its backlog counts, too.
        return canCatchUp(name) && (catchUp.seconds ?? .infinity > Self.switchoverSeconds || catchUp.age > CatchUp.stallTime)
    }

    /// The servers that could replace the primary automatically.
    private var replacements: [RegisteredServer] {
        view.settings.servers.filter { view[$0.name].state != .primary && reasonInPlace(of: $0) == nil && reasonNotToChoose($0) == nil }
    }

    /// The shortest catch-up time of the ``replacements`` that a failover prefers, in seconds; nil if none is known.
    private var shortestCatchUp: Double? {
        preferred(among: replacements.map(\.name)).compactMap { view[$0].progress.catchUp.seconds }.min()
    }

    /// Whether a server needs no longer to catch up than the operator has accepted as the target lag.
    package func isWithinTargetLag(_ name: String) -> Bool {
        guard let target = view.settings.policy.targetLagSeconds, let seconds = view[name].progress.catchUp.seconds else { return false }
        return seconds <= Double(target)
    }

    /// Whether a server ranks lower because it needs more than half of the target lag longer than the fastest candidate. Flow control keeps
    /// only the fastest one near half of the target, so choosing a much slower server for its priority would miss the target.
    func wouldMissTargetLag(_ name: String) -> Bool {
        let progress = view[name].progress
        guard let target = view.settings.policy.targetLagSeconds, !hasCaughtUp(name) else { return false }
        // A switchover waits only for the first candidate, so a stopped or stalled server must not come first.
        guard makesProgress(name) else { return true }
        // A server that applies each transaction by the next poll has no real backlog.
        guard progress.catchUp.isAtLimit else { return false }
        let age = max(Double(progress.stalledSeconds), progress.catchUp.age.inSeconds)
        let excess = (progress.catchUp.seconds ?? age) - Double(target) / 2
        return excess > 0 && excess > shortestCatchUp ?? .infinity
    }

    /// Which server would take over if the primary crashed now, and about how long writers would wait; nil if that is not known, as during
    /// a stall or a batch job. `name` would be chosen first, and applies its backlog while the crash is being detected. `measured` is its
    /// catch-up time as the leader knows it; a follower polls too rarely to measure less than a second.
    package func expectedFailover(choosing name: String, measured: Double? = nil) -> (server: String, seconds: Double)? {
        let catchUp = view[name].progress.catchUp
        guard let own = catchUp.isAtLimit ? catchUp.seconds : measured ?? catchUp.seconds else { return nil }
        let policy = view.settings.policy
        let shortest = shortestCatchUp ?? own
        let timeout = Double(policy.detectSeconds)
        // A crash is detected before the timeout only if a candidate has caught up.
        let detection = policy.crashMilliseconds.map { min(timeout, max(Double($0) / 1000, shortest)) } ?? timeout
        // A candidate that has caught up replaces a chosen server that has not.
        func takeover(by server: RegisteredServer) -> Double {
            let wait = differs(server.name) && !differs(name) ? Self.differingTimeout : ChoiceRules.timeout
            let seconds = view[server.name].progress.catchUp.seconds ?? (server.name == name ? own : .infinity)
            return max(seconds, detection + wait)
        }
        let limit = replacements.map(takeover).min() ?? own
        // The margin keeps the result from changing with each poll if two servers are about equally slow.
        let faster = own > 1.25 * limit ? ordered(replacements.filter { takeover(by: $0) <= limit }) : []
        let next = faster.first ?? name
        // Give no estimate if it could be far off. The leader's measurement is enough if the first choice has no real backlog.
        guard view[next].progress.reliableCatchUpSeconds(isThrottled: measured != nil) != nil || measured != nil && !catchUp.isAtLimit
        else { return nil }
        return (next, max(detection, min(own, limit)) + Self.promotionSeconds)
    }
}
