import NIOCore

/// For how long a server's machine has answered that nothing listens at the port. It is a value without a clock.
///
/// Only the time between two refusals counts. A node that was paused after the first one has seen nothing since.
struct ClosedPort: Sendable {
    /// See ``FailoverPolicy/crashMilliseconds``.
    var crashTime: TimeAmount?
    /// The first and the last of the refusals in a row.
    private var refusals: (first: NIODeadline, last: NIODeadline)?

    /// Whether the last connection was refused.
    var isClosed: Bool { refusals != nil }

    /// Whether all connections were refused for ``crashTime``.
    var isLasting: Bool { missingTime.map { $0 <= .zero } ?? false }

    /// The time from the last refusal until another one makes it ``isLasting``, rounded up; nil if no such refusal is awaited.
    var missingMilliseconds: UInt64? { missingTime.flatMap { $0 > .zero ? UInt64($0.nanoseconds / 1_000_000) + 1 : nil } }

    private var missingTime: TimeAmount? { refusals.flatMap { refusals in crashTime.map { $0 - (refusals.last - refusals.first) } } }

    mutating func refused(at now: NIODeadline) { refusals = (refusals?.first ?? now, now) }

    /// Notes a sign of life, or a failure that is not a refusal.
    mutating func end() { refusals = nil }
}
