import Common
import NIOCore

/// Decides when the leader probes each candidate, a MySQL server in the upstream's list, while it replicates from one of them. It also
/// records which transactions of the other candidates are stranded, and so would never reach the log. It is a value without IO or a clock.
///
///     if let candidate = schedule.next(of: count, every: interval, at: now) {
///         // Find out which transactions only that candidate has, then:
///         schedule.recordUnique(unique, at: candidate)
///     }
///
/// A former primary that was restarted without a source looks healthy, and Kingbus may replicate from it although another candidate is the
/// primary now. Transactions of the other candidate would never arrive, and nothing else shows that.
struct ProbeSchedule: Sendable {
    private struct Candidate {
        var notBefore = NIODeadline.uptimeNanoseconds(0)
        /// Refused logins in a row.
        var refusals = 0
        /// Transactions that only this candidate had at the last probe.
        var unique = GTIDSet()
        /// The part of ``unique`` that only this candidate had at the probe before, too. Replication between the servers would have copied
        /// them in the meantime.
        var stranded = GTIDSet()
    }

    /// The delay before the next login at a candidate that has refused one. It doubles after each further refusal. Some servers lock an
    /// account after a few wrong passwords.
    static let firstRefusalDelay = TimeAmount.hours(1)
    static let maxRefusalDelay = TimeAmount.hours(24)

    private var candidates: [Int: Candidate] = [:]
    /// The candidates at which commits waited for an ACK at the last probe, with nobody to send it.
    private var awaiting: Set<Int> = []

    /// The candidate whose probe has been due for the longest time; nil if none is due. It is not due again before `interval` has passed.
    mutating func next(of count: Int, every interval: TimeAmount, at now: NIODeadline) -> Int? {
        let due = (0..<count).map { (index: $0, since: candidates[$0, default: Candidate()].notBefore) }.filter { $0.since <= now }
        guard let first = due.min(by: { $0.since < $1.since }) else { return nil }
        candidates[first.index, default: Candidate()].notBefore = now + interval
        return first.index
    }

    /// Makes the probe of a candidate due, unless it has refused a login.
    mutating func makeDue(_ candidate: Int, at now: NIODeadline) {
        guard let known = candidates[candidate], known.refusals == 0 else { return }
        candidates[candidate]?.notBefore = min(known.notBefore, now)
    }

    /// Records which transactions of a candidate neither the log nor the server in use has. The probe has logged in, so earlier refusals
    /// are forgotten. Returns the candidate's stranded transactions if it had none before, so that they are reported once.
    mutating func recordUnique(_ unique: GTIDSet, at candidate: Int) -> GTIDSet? {
        let known = candidates[candidate, default: Candidate()]
        let stranded = unique.intersection(known.unique)
        candidates[candidate] = Candidate(notBefore: known.notBefore, unique: unique, stranded: stranded)
        return stranded.isEmpty || !known.stranded.isEmpty ? nil : stranded
    }

    /// Records whether commits at a candidate wait for an ACK that nobody sends. Returns whether they have begun to wait.
    mutating func record(awaitsACK: Bool, at candidate: Int) -> Bool {
        if awaitsACK { return awaiting.insert(candidate).inserted }
        awaiting.remove(candidate)
        return false
    }

    /// The candidates other than `current` at which commits wait for an ACK, in their order.
    func awaiting(besides current: Int) -> [Int] { awaiting.subtracting([current]).sorted() }

    /// Records that a candidate has refused a login. Kingbus does not log in there again for a long time.
    mutating func recordRefusal(_ candidate: Int, at now: NIODeadline) {
        var known = candidates[candidate, default: Candidate()]
        known.refusals += 1
        known.notBefore = now + CandidateChoice.delay(after: known.refusals, from: Self.firstRefusalDelay, upTo: Self.maxRefusalDelay)
        candidates[candidate] = known
    }

    /// Records that a candidate has accepted a login. If it had refused earlier ones, its next probe is due at once.
    mutating func recordLogin(_ candidate: Int) {
        guard let known = candidates[candidate], known.refusals > 0 else { return }
        candidates[candidate] = Candidate(unique: known.unique, stranded: known.stranded)
    }

    /// Whether a candidate may be probed now, because it has not refused a login lately.
    func mayProbe(_ candidate: Int, at now: NIODeadline) -> Bool {
        guard let known = candidates[candidate], known.refusals > 0 else { return true }
        return known.notBefore <= now
    }

    /// The candidates other than `current` that have transactions which do not arrive, in their order.
    func stranded(besides current: Int) -> [(candidate: Int, gtids: GTIDSet)] {
        candidates.filter { $0.key != current && !$0.value.stranded.isEmpty }.sorted { $0.key < $1.key }.map { ($0.key, $0.value.stranded) }
    }
}
