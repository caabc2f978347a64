import LogFormat
import LogStore
import NIOCore
import Raft

/// Sends the messages of `Raft` to the other members, through the ``MessagePacer``.
extension Consensus {
    /// Records whether binlog clients wait for commits at another member. The leader reports each commit to such a member at once.
    package func setHasReaders(_ hasReaders: Bool, at member: MemberID) {
        loop.preconditionInEventLoop()
        membersWithReaders.removeAll { $0 == member }
        if hasReaders { membersWithReaders.append(member) }
        raft.earlyCommitters = membersWithReaders
    }

    func send(_ messages: [Message]) {
        var due: [OutgoingMessage] = []
        for message in messages { pacer.pass(withEntries(message), need: need(of: message.to), into: &due) }
        send(due: due)
    }

    func connectPacer() {
        pacerTimers.pause.action = { [weak self] in if let self, !isStopped { send(due: pacer.endPause()) } }
        pacerTimers.check.action = { [weak self] in if let self, !isStopped { send(due: pacer.check(commitIndex: raft.commitIndex)) } }
    }

    private func send(due: [OutgoingMessage]) {
        if !due.isEmpty { onMessages?(due) }
        if !pacerTimers.pause.isSet, pacer.needsPause { pacerTimers.pause.set(in: MessagePacer.pause) }
        if !pacerTimers.check.isSet, pacer.needsCheck(commitIndex: raft.commitIndex) { pacerTimers.check.set(in: MessagePacer.checkTime) }
    }

    private func need(of member: MemberID) -> MessagePacer.Need {
        let isStandby = standbyMembers.contains(member)
        guard isPacing, isStandby || !membersWithReaders.contains(member),
            let peer = raft.peers.firstIndex(where: { $0.id == member }), raft.peers[peer].state == .replicate
        else { return .entriesAndCommits }
        if isStandby { return .fewMessages }
        return raft.peers[peer].answersFirst ? .entries : .nothing
    }

    private func withEntries(_ message: Message) -> OutgoingMessage {
        guard case .append(let append) = message.body else { return OutgoingMessage(message: message) }
        let entries = append.entries.indices.map { number in
            let entry = tail[append.previous.index + 1 + UInt64(number)]
            precondition(entry == nil || entry?.header.term == append.entries[number].term, "the tail and the core disagree")
            return entry
        }
        return OutgoingMessage(message: message, entries: entries)
    }
}
