import Common
import NIOCore

/// Decides when to check each candidate during a dump from one of them, and remembers which transactions would never arrive. It is a value without IO
/// or a clock.
///
///     if let candidate = watch.next(of: count, every: interval, at: now) {
///         // Find out which transactions only that candidate has, then:
///         watch.note(alone, at: candidate)
///     }
///
/// An old primary that was restarted alone looks healthy, and Kingbus may pull from it although another candidate is the primary now. Transactions of
/// the other candidate would never arrive, and nothing else shows that.
struct ProbeSchedule: Sendable {
    private struct Candidate {
        var notBefore = NIODeadline.uptimeNanoseconds(0)
        /// Refused logins in a row.
        var refusals = 0
        /// Transactions that only this candidate had at the last check.
        var alone = GTIDSet()
        /// The part of ``alone`` that only this candidate had at the check before, too. Replication between the servers would have copied them in the
        /// meantime.
        var stranded = GTIDSet()
    }

    /// The delay before the next login at a candidate that has refused one. It doubles after each further refusal. Some servers lock an account after
    /// a few wrong passwords.
    static let firstRefusalDelay = TimeAmount.hours(1)
    static let maxRefusalDelay = TimeAmount.hours(24)

    private var candidates: [Int: Candidate] = [:]
    /// The candidates at which commits waited for an ACK at the last check, with nobody to send it.
    private var awaiting: Set<Int> = []

    /// The candidate whose check has been due for the longest time; nil if none is due. It is not due again before `interval` has passed.
    mutating func next(of count: Int, every interval: TimeAmount, at now: NIODeadline) -> Int? {
        let due = (0..<count).map { (index: $0, since: candidates[$0, default: Candidate()].notBefore) }.filter { $0.since <= now }
        guard let first = due.min(by: { $0.since < $1.since }) else { return nil }
        candidates[first.index, default: Candidate()].notBefore = now + interval
        return first.index
    }

    /// Makes the check of a candidate due, unless it has refused a login.
    mutating func hasten(_ candidate: Int, at now: NIODeadline) {
        guard let known = candidates[candidate], known.refusals == 0 else { return }
        candidates[candidate]?.notBefore = min(known.notBefore, now)
    }

    /// Notes which transactions of a candidate neither the log nor the server in use has.
    ///
    /// - Returns: the transactions that will not arrive from there, if there were none before; otherwise nil.
    mutating func note(_ alone: GTIDSet, at candidate: Int) -> GTIDSet? {
        let known = candidates[candidate, default: Candidate()]
        let stranded = alone.intersection(known.alone)
        candidates[candidate] = Candidate(notBefore: known.notBefore, alone: alone, stranded: stranded)
        return stranded.isEmpty || !known.stranded.isEmpty ? nil : stranded
    }

    /// Notes whether commits at a candidate wait for an ACK that nobody sends.
    ///
    /// - Returns: whether they have begun to wait.
    mutating func note(awaitsACK: Bool, at candidate: Int) -> Bool {
        guard !awaitsACK else { return awaiting.insert(candidate).inserted }
        awaiting.remove(candidate)
        return false
    }

    /// The candidates other than `current` at which commits wait for an ACK, in their order.
    func awaiting(besides current: Int) -> [Int] { awaiting.subtracting([current]).sorted() }

    /// Notes that a candidate has refused a login. Kingbus does not log in there again for a long time.
    mutating func refused(_ candidate: Int, at now: NIODeadline) {
        var known = candidates[candidate, default: Candidate()]
        known.refusals += 1
        known.notBefore = now + CandidateChoice.delay(after: known.refusals, from: Self.firstRefusalDelay, upTo: Self.maxRefusalDelay)
        candidates[candidate] = known
    }

    /// Notes that a candidate has accepted a login.
    mutating func accepted(_ candidate: Int) {
        guard let known = candidates[candidate], known.refusals > 0 else { return }
        candidates[candidate] = Candidate(alone: known.alone, stranded: known.stranded)
    }

    /// Whether a candidate may be asked now: it has not refused a login lately.
    func mayAsk(_ candidate: Int, at now: NIODeadline) -> Bool {
        guard let known = candidates[candidate], known.refusals > 0 else { return true }
        return known.notBefore <= now
    }

    /// The candidates other than `current` that have transactions which do not arrive, in their order.
    func stranded(besides current: Int) -> [(candidate: Int, gtids: GTIDSet)] {
        candidates.filter { $0.key != current && !$0.value.stranded.isEmpty }.sorted { $0.key < $1.key }.map { ($0.key, $0.value.stranded) }
    }
}
