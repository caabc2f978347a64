import Common
import LogFormat
import LogStore
import NIOCore
import Raft

extension Consensus: NIOScheduledCallbackHandler {
    /// Notes whether readers wait for commits at another member. While this node leads, such a member learns of each commit as soon as possible.
    package func setHasReaders(_ hasReaders: Bool, at member: MemberID) {
        loop.preconditionInEventLoop()
        membersWithReaders.removeAll { $0 == member }
        if hasReaders { membersWithReaders.append(member) }
        // An older release would close the connection at an offer.
        raft.earlyCommitters =
            membersWithReaders.isEmpty || committed.snapshot.state.settings.featureLevel < .five ? [] : membersWithReaders
    }

    func send(_ messages: [Message]) {
        let isRace = ticks >= pacerTimers.nextRaceTick && messages.contains { if case .append = $0.body { true } else { false } }
        if isRace { pacerTimers.nextRaceTick = ticks + PacerTimers.ticksBetweenRaces }
        var due: [OutgoingMessage] = []
        // Members with readers come first. They get each entry at once anyway, so no other member is needed if they win a race.
        for message in messages where membersWithReaders.contains(message.to) {
            pacer.pass(withEntries(message), need: .entriesAndCommits, into: &due)
        }
        for message in messages where !membersWithReaders.contains(message.to) {
            pacer.pass(withEntries(message), need: need(of: message.to, isRace: isRace), into: &due)
        }
        if !due.isEmpty { onMessages?(due) }
        watchCommit()
        guard !pacer.isEmpty, !pacerTimers.isReleaseScheduled else { return }
        pacerTimers.isReleaseScheduled = true
        loop.scheduleTask(in: MessagePacer.maxDelay) { [self] in
            pacerTimers.isReleaseScheduled = false
            releaseMessages()
        }
    }

    /// Starts the timer for the last entry's commit, if messages are kept back that could speed it up.
    private func watchCommit() {
        guard pacerTimers.watchedIndex == nil, !pacer.isEmpty, raft.commitIndex < raft.log.lastIndex,
            (try? loop.scheduleCallback(in: MessagePacer.commitTimeout, handler: self)) != nil
        else { return }
        pacerTimers.watchedIndex = raft.log.lastIndex
    }

    /// Ends the timer of `watchCommit()`.
    package func handleScheduledCallback(eventLoop: some EventLoop) {
        guard let index = pacerTimers.watchedIndex.take(), !isStopped else { return }
        if raft.commitIndex < index { releaseMessages() } else { watchCommit() }
    }

    private func releaseMessages() {
        if !isStopped, !pacer.isEmpty { onMessages?(pacer.release()) }
    }

    private func need(of member: MemberID, isRace: Bool) -> MessagePacer.Need {
        guard isPacing, let peer = raft.peers.firstIndex(where: { $0.id == member }), raft.peers[peer].state == .replicate else {
            return .entriesAndCommits
        }
        return isRace || raft.peers[peer].answersFirst ? .entries : .nothing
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

/// When the messages of a ``MessagePacer`` are sent.
struct PacerTimers {
    /// Now and then all members get an entry at once, so that the quickest is found.
    static let ticksBetweenRaces: UInt64 = 8

    var nextRaceTick: UInt64 = 0
    /// The entry that must be committed when ``MessagePacer/commitTimeout`` ends; nil if that timer does not run.
    var watchedIndex: UInt64?
    /// Whether the timer of ``MessagePacer/maxDelay`` runs.
    var isReleaseScheduled: Bool = false
}
