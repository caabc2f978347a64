import NIOCore

/// When a leader next checks whether another member should lead instead.
struct LeaderPreference: Sendable {
    /// The pause between two checks, and before the first one. A reason for the last election, like a slow disk, may be gone after it. While
    /// leadership is being transferred, the log accepts no proposals; with a member that cannot be elected, that must not happen often.
    private static let interval = TimeAmount.seconds(10)

    private var term: UInt64 = 0
    private var next = NIODeadline.distantFuture

    /// Whether it is time for a check. If it is, a new pause begins.
    mutating func isDue(inTerm current: UInt64, at now: NIODeadline) -> Bool {
        if current == term, now < next { return false }
        defer { next = now + Self.interval }
        if current == term { return true }
        term = current
        return false
    }
}
