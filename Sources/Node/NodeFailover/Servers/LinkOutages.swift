import NIOCore

/// Detects a flapping link for the ``ServerPoller``: the server's host is reached again and again, but never for long.
/// Without this, each short contact would restart the timeout. Such a primary would never count as unreachable and never be replaced,
/// although hardly a commit gets through.
struct LinkOutages: Sendable {
    /// After this time without an outage, the link works.
    private static let steadyTime = TimeAmount.seconds(5)
    /// A link flaps after this many outages with less than ``steadyTime`` between them.
    private static let flappingCount = 3

    private var count = 0
    private var firstAt: NIODeadline?
    /// Nil during an outage, and before the first contact.
    private var upSince: NIODeadline?

    /// When the first of these outages began; nil if the link does not flap.
    var flappingSince: NIODeadline? { count >= Self.flappingCount ? firstAt : nil }

    mutating func recordContact(at now: NIODeadline) {
        let since = upSince ?? now
        if now - since >= Self.steadyTime { self = LinkOutages() }
        upSince = since
    }

    /// Records that the server's host does not respond. Do not call this for a server that is only slow.
    mutating func recordOutage(at now: NIODeadline) {
        guard upSince.take() != nil else { return }
        count += 1
        firstAt = firstAt ?? now
    }
}
