import NIOCore

/// Tracks for how long a server's host has refused connections to the MySQL port. If MySQL crashes but its host is up, this lets a failover
/// start sooner than the timeout for an unreachable primary. Only the time between the first and the last refusal counts, not the time
/// until now, because a node that was paused after one refusal has observed nothing since.
struct ClosedPort: Sendable {
    /// See ``FailoverPolicy/crashMilliseconds``.
    var crashTime: TimeAmount?
    /// The first and the last of the refusals in a row.
    private var refusals: (first: NIODeadline, last: NIODeadline)?

    /// Whether the last connection was refused.
    var isClosed: Bool { refusals != nil }

    /// Whether all connections were refused for ``crashTime``.
    var isLasting: Bool { missingTime.map { $0 <= .zero } ?? false }

    /// How long after the last refusal another one would make ``isLasting`` true, rounded up. It is nil without a refusal or a
    /// ``crashTime``, or if ``isLasting`` is true already.
    var missingMilliseconds: UInt64? { missingTime.flatMap { $0 > .zero ? UInt64($0.nanoseconds / 1_000_000) + 1 : nil } }

    private var missingTime: TimeAmount? { refusals.flatMap { refusals in crashTime.map { $0 - (refusals.last - refusals.first) } } }

    mutating func recordRefusal(at now: NIODeadline) { refusals = (refusals?.first ?? now, now) }

    /// Call this after any contact with the server, and after a failure that is not a refusal.
    mutating func reset() { refusals = nil }
}
