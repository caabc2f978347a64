import NIOCore
import Raft

/// Delays and merges the Raft messages of a leader that no commit and no binlog client waits for.
///
/// In a cluster of three, a commit needs only the faster follower. With many small commits, the other follower gets its entries once in a
/// ``pause``, and so needs one fsync for several entries. A follower without binlog clients gets the commit index with the next entry.
///
/// To `Raft`, this is only a network with a delay. An entry waits for a whole pause only if the other members commit it. If the faster
/// follower slows down, the other follower gets the uncommitted entries after ``checkTime``, responds first, and from then on counts as the
/// faster one.
///
/// A node of the standby region gets one message in each pause, even if it has readers. Any other follower with readers gets everything at
/// once. If it and the leader are a quorum, the leader offers it each entry that is on the leader's disk, and the follower commits the
/// entry when its own disk has it. That saves a round trip. Nothing is offered while the members change, and a read waits until the offered
/// entries are committed at the leader.
struct MessagePacer {
    /// What a member must get at once.
    enum Need {
        /// The member serves binlog clients.
        case entriesAndCommits
        /// The member is needed for the quorum.
        case entries
        case nothing
        /// The member is in the standby region. It never completes a quorum, and the pause is short beside the distance.
        case fewMessages
    }

    static let pause = TimeAmount.milliseconds(25)
    static let checkTime = TimeAmount.milliseconds(2)
    /// Joining saves nothing for more bytes or entries.
    private static let maxHeldBytes = 64 << 10
    private static let maxHeldEntries = 64

    /// At most one message for each member.
    private var held: [OutgoingMessage] = []
    /// The same for the members that need ``Need/fewMessages``.
    private var heldForStandby: [OutgoingMessage] = []
    /// Whether entries for which nothing waits were sent in this pause. The first ones after a quiet time go at once, so that all members
    /// race for the quorum, and the quickest is found.
    private var hasSentSpare = false

    /// Whether ``endPause()`` must be called, at most ``pause`` from now.
    var needsPause: Bool { hasSentSpare || !held.isEmpty || !heldForStandby.isEmpty }

    /// Holds a message back if it may wait, and appends to `due` the messages that must be sent now. Each member's messages stay in order.
    mutating func pass(_ message: OutgoingMessage, need: Need, into due: inout [OutgoingMessage]) {
        var message = message
        let member = message.message.to
        if let earlier = held.removeMessage(to: member) ?? heldForStandby.removeMessage(to: member), !message.join(after: earlier) {
            due.append(earlier)
        }
        guard Self.mayWait(message, need: need) else { return due.append(message) }
        guard need != .fewMessages else { return heldForStandby.append(message) }
        if message.entries.isEmpty || hasSentSpare { return held.append(message) }
        hasSentSpare = true
        due.append(message)
    }

    /// Returns everything that was kept back.
    mutating func endPause() -> [OutgoingMessage] {
        defer { (held, heldForStandby) = ([], []) }
        hasSentSpare = held.contains { !$0.entries.isEmpty }
        return heldForStandby.isEmpty ? held : held + heldForStandby
    }

    /// Whether a held entry is not committed. Then ``check(commitIndex:)`` must be called, at most ``checkTime`` from now.
    func needsCheck(commitIndex: LogIndex) -> Bool { held.contains { $0.lastIndex > commitIndex } }

    /// Returns the messages with entries that are not committed, however new these are. On a busy host, the
    /// faster follower often waits for a processor, and the other follower then completes the quorum sooner.
    mutating func check(commitIndex: LogIndex) -> [OutgoingMessage] {
        defer { held.removeAll { $0.lastIndex > commitIndex } }
        return held.filter { $0.lastIndex > commitIndex }
    }

    private static func mayWait(_ outgoing: OutgoingMessage, need: Need) -> Bool {
        switch outgoing.message.body {
        case .commit: need != .entriesAndCommits
        case .append(let append):
            // Entries that are only in files are for a member that lags.
            (need == .nothing || need == .fewMessages) && !append.isSnapshot && (1...maxHeldEntries).contains(append.entries.count)
                && append.entries.reduce(0) { $0 + $1.byteCount } <= maxHeldBytes && outgoing.entries.allSatisfy { $0 != nil }
        default: false
        }
    }
}

extension [OutgoingMessage] {
    fileprivate mutating func removeMessage(to member: MemberID) -> OutgoingMessage? {
        firstIndex { $0.message.to == member }.map { remove(at: $0) }
    }
}

extension OutgoingMessage {
    /// The index of an append's last entry; 0 for other messages.
    fileprivate var lastIndex: LogIndex {
        guard case .append(let append) = message.body else { return 0 }
        return append.previous.index + LogIndex(append.entries.count)
    }

    /// Merges an earlier message to the same member into this one. Returns false, and changes nothing, if one message cannot carry both.
    fileprivate mutating func join(after earlier: OutgoingMessage) -> Bool {
        guard earlier.message.term == message.term else { return false }
        switch (earlier.message.body, message.body) {
        case (.commit(let first), .commit(let second)): message.body = .commit(commitIndex: max(first, second))
        case (.commit(let index), .append(var append)) where !append.isSnapshot:
            append.commitIndex = max(append.commitIndex, index)
            message.body = .append(append)
        case (.append(var append), .commit(let index)):
            append.commitIndex = max(append.commitIndex, index)
            message.body = .append(append)
            entries = earlier.entries
        case (.append(var first), .append(let second))
        where !second.isSnapshot && second.previous.index == first.previous.index + UInt64(first.entries.count)
            && first.entries.count + second.entries.count <= Options().maxAppendEntries:
            first.entries += second.entries
            first.commitIndex = max(first.commitIndex, second.commitIndex)
            message.body = .append(first)
            entries = earlier.entries + entries
        default: return false
        }
        return true
    }
}
