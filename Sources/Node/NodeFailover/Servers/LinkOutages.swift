import NIOCore

/// Recognises a link that flaps: the server's machine is reached again and again, but never for long. It is a value without a clock.
///
/// Each short contact is a sign of life, so such a primary would never count as silent, although hardly a commit gets through.
struct LinkOutages: Sendable {
    /// After this time without an outage, the link works.
    private static let steadyTime = TimeAmount.seconds(5)
    /// A link flaps after this many outages with less than ``steadyTime`` between them.
    private static let maxCount = 3

    private var count = 0
    private var firstAt: NIODeadline?
    /// Nil during an outage.
    private var upSince: NIODeadline?

    /// When the first of these outages began; nil if the link does not flap.
    var flappingSince: NIODeadline? { count >= Self.maxCount ? firstAt : nil }

    /// Notes a sign of life.
    mutating func reached(at now: NIODeadline) {
        let since = upSince ?? now
        upSince = since
        if now - since >= Self.steadyTime { (count, firstAt) = (0, nil) }
    }

    /// Notes that the server's machine does not answer. A server that is only slow must not count.
    mutating func lost(at now: NIODeadline) {
        guard upSince.take() != nil else { return }
        (count, firstAt) = (count + 1, firstAt ?? now)
    }
}
