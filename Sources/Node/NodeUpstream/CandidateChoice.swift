import LogFormat
import NIOCore

/// Chooses the candidate from which the leader replicates, and when to try again. Candidates are the MySQL servers in the upstream's list,
/// identified by their index; earlier ones are preferred. It is a value without IO or a clock.
///
///     switch choice.next(at: now) {
///     case .connect(let candidate): …  // then recordFailure(candidate, …), or recordServing(candidate, …)
///     case .wait(let time): …          // then call it again
///     }
///
/// Kingbus uses the first candidate that it can use, and keeps it until it fails, or until ``failBack(_:at:)`` returns to an earlier one.
/// It skips a candidate that it cannot use, and tries that one again after a delay.
package struct CandidateChoice: Sendable {
    enum Action: Hashable, Sendable {
        case connect(Int)
        case wait(until: NIODeadline)
    }

    /// How far a connection came: no dump has begun, the server has begun to send one, or an event or a heartbeat has come.
    enum Progress: Comparable, Sendable { case none, begun, served }

    private struct Candidate {
        /// Why the server cannot be used now, or why it refused a connection recently.
        var failure: UpstreamFailure?
        /// Failures in a row.
        var tries = 0
        var refusals = 0
        var refusedAt = NIODeadline.uptimeNanoseconds(0)
        /// Whether the last refusal came after the server had sent events or heartbeats. Then a dump that works at first does not prove
        /// that the problem is gone.
        var refusesWhileServing = false
        /// Whether the leader has left a working server to return to this one, and this one has not sent events or heartbeats yet.
        var isFailbackTarget = false
        var notBefore = NIODeadline.uptimeNanoseconds(0)
        /// The number of probes in a row with the same result, after which Kingbus kept another candidate.
        var probes = 0
        var probeNotBefore = NIODeadline.uptimeNanoseconds(0)
    }

    static let firstDelay = TimeAmount.milliseconds(100)
    /// The longest delay between attempts at a server that cannot be reached, or that an operator must repair.
    static let maxDelay = TimeAmount.seconds(5)
    /// The longest delay between attempts at a server that refuses them. Servers lock accounts after some wrong passwords, and log each
    /// refused dump.
    static let maxRefusalDelay = TimeAmount.seconds(60)
    /// The delay between attempts at a server without a free connection. Other clients occupy its spare connection for short moments, so
    /// the leader must try often.
    static let fullDelay = TimeAmount.milliseconds(250)
    /// How often a full server is tried before the next candidate. Its connections may be occupied by commits that wait for Kingbus.
    static let fullTries = 8
    /// If a server refuses to continue a dump, the status shows the reason until it has not occurred again for this long.
    static let refusalMemory = TimeAmount.minutes(3)
    /// The delay before the second probe of a candidate that is not going to be used. It doubles up to ``maxProbeDelay``.
    static let firstProbeDelay = TimeAmount.seconds(5)
    static let maxProbeDelay = TimeAmount.seconds(60)

    private var candidates: [Candidate]
    /// The candidate that was last used. It is tried first after a lost connection or a change of the leader. The order of the list does
    /// not count then, because an earlier candidate that looks usable may be a former primary.
    private var last: Int?
    /// No candidate is tried before this time.
    private var retryAt = NIODeadline.uptimeNanoseconds(0)
    /// The candidate that is tried first at ``retryAt``, because its connection was lost or it was full.
    private var retried: Int?

    /// - Parameter last: the candidate to begin with; nil for the first.
    init(count: Int, last: Int? = nil) {
        candidates = Array(repeating: Candidate(), count: count)
        self.last = last.flatMap { candidates.indices.contains($0) ? $0 : nil }
    }

    /// What to do while there is no connection. There must be a candidate.
    func next(at now: NIODeadline) -> Action {
        precondition(!candidates.isEmpty, "there is an upstream")
        if now < retryAt { return .wait(until: retryAt) }
        if let retried, candidates[retried].notBefore <= now { return .connect(retried) }
        if let last, candidates[last].notBefore <= now { return .connect(last) }
        // Choose the candidate that has waited longest. Otherwise two unreachable candidates would alternate, and a third one would never
        // be tried.
        let next = candidates.indices.min { candidates[$0].notBefore < candidates[$1].notBefore } ?? 0
        return candidates[next].notBefore <= now ? .connect(next) : .wait(until: candidates[next].notBefore)
    }

    /// Records that the connection to a candidate has ended, or could not be made. Returns whether the failure is a new one.
    @discardableResult
    mutating func recordFailure(_ index: Int, _ failure: UpstreamFailure, after progress: Progress, at now: NIODeadline) -> Bool {
        guard candidates.indices.contains(index) else { return false }
        var candidate = candidates[index]
        let isNews = candidate.failure?.code != failure.code || candidate.failure?.kind != failure.kind
        candidate.failure = failure
        candidate.tries += 1
        if isNews { candidate.probes = 0 }
        let isFull = failure.alert == .upstreamTooManyConnections
        // Retry a full server quickly only if it refused before its greeting. A refusal after the greeting counts as a failed login, and
        // connection_control delays each one longer.
        if isFull, failure.isBeforeGreeting {
            candidate.notBefore = now + Self.fullDelay
        } else if failure.kind == .refused || (candidate.isFailbackTarget && progress < .served) {
            // A server that seemed usable again and then sent nothing counts as refusing, too. Otherwise the return to it would interrupt
            // the dump of a working server every few seconds.
            candidate.refusals += 1
            candidate.refusedAt = now
            candidate.refusesWhileServing = progress == .served
            candidate.notBefore = now + Self.delay(after: candidate.refusals, upTo: Self.maxRefusalDelay)
        } else {
            candidate.notBefore = now + Self.delay(after: candidate.tries, upTo: Self.maxDelay)
        }
        candidates[index] = candidate
        // Stay with the same server if a working connection was lost, or for a few attempts if the server is full.
        let isLost = failure.kind == .retry && (progress == .served || progress == .begun && candidate.tries == 1)
        let isRetried = isLost || isFull && failure.isBeforeGreeting && candidate.tries < Self.fullTries
        if isRetried { retryAt = candidate.notBefore }
        retried = isRetried ? index : nil
        return isNews
    }

    /// Records that Kingbus ended a connection for a reason that is not the server's fault. The candidate keeps its turn.
    mutating func recordOwnDisconnect(at now: NIODeadline) {
        retryAt = now + Self.firstDelay
        retried = nil
    }

    /// Records that a candidate sends events or heartbeats. Call this again from time to time during the dump.
    mutating func recordServing(_ index: Int, at now: NIODeadline) {
        guard candidates.indices.contains(index) else { return }
        last = index
        // Forget the failures of later candidates, so that they are tried at once when this one fails.
        for later in candidates.indices where later > index { candidates[later] = Candidate() }
        candidates[index].tries = 0
        candidates[index].isFailbackTarget = false
        // A server may begin each dump normally, and refuse at the same event each time. Keep the count of its refusals for a while, so
        // that the delay grows. After a second refusal, also keep the failure in the status.
        let mayRecur = candidates[index].refusesWhileServing && now < candidates[index].refusedAt + Self.refusalMemory
        if mayRecur, candidates[index].refusals > 1 { return }
        candidates[index].failure = nil
        if !mayRecur { candidates[index].refusals = 0 }
    }

    /// An earlier candidate that is due for a probe while the leader replicates from `current`; nil if there is none.
    func candidateToProbe(before current: Int, at now: NIODeadline) -> Int? {
        candidates.indices.first { $0 < current && max(candidates[$0].notBefore, candidates[$0].probeNotBefore) <= now }
    }

    /// Records that an earlier candidate was probed, and will not be used until an operator acts, even if it `isUsable`. Its probes
    /// become rarer.
    mutating func recordPassedOver(_ index: Int, isUsable: Bool, at now: NIODeadline) {
        guard candidates.indices.contains(index) else { return }
        if isUsable { candidates[index].failure = nil }
        candidates[index].probes += 1
        let delay = Self.delay(after: candidates[index].probes, from: Self.firstProbeDelay, upTo: Self.maxProbeDelay)
        candidates[index].probeNotBefore = now + delay
    }

    /// Records that an earlier candidate was probed and can be used. Kingbus connects to it next.
    mutating func failBack(_ index: Int, at now: NIODeadline) {
        guard candidates.indices.contains(index) else { return }
        last = index
        candidates[index].isFailbackTarget = true
        candidates[index].notBefore = now
    }

    /// Whether no candidate can be used until an operator acts.
    var isBlocked: Bool { !candidates.isEmpty && candidates.allSatisfy { $0.failure?.needsOperator == true } }

    /// Why the candidates cannot be used, in their order.
    var failures: [UpstreamFailure] { candidates.compactMap(\.failure) }

    /// Problems to show while the leader replicates from `current`: why it skipped candidates that it can reach. It is not a problem if a
    /// candidate replicates from this cluster, as a former primary does after a failover, or if it still catches up with its source.
    func warnings(whileServing current: Int) -> [UpstreamFailure] {
        candidates.prefix(current + 1).compactMap(\.failure).filter {
            ($0.kind != .retry || $0.alert == .upstreamTooManyConnections) && $0.alert != .upstreamFollows && !$0.isCatchingUp
        }
    }

    /// The first delay, twice as long after each further failure, up to the limit.
    package static func delay(after failures: Int, from first: TimeAmount = firstDelay, upTo limit: TimeAmount) -> TimeAmount {
        // Limit the number of doublings, so that the product cannot overflow.
        min(limit, first * (1 << min(failures - 1, 16)))
    }
}
