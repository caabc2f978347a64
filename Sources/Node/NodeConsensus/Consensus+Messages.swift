import Common
import LogFormat
import LogStore
import Logging
import NIOCore
import Raft

/// Passes the other members' messages to `Raft`, and keeps the entries that it accepts.
extension Consensus {
    /// Handles a message from another member.
    package func receive(_ incoming: IncomingMessage) {
        loop.preconditionInEventLoop()
        guard !isStopped else { return }
        countSleptTicks()
        var message = incoming.message
        var firstNew: UInt64 = 0
        var snapshot: LogState?
        let previous = raft.log.previous
        do {
            if case .append(var append) = message.body {
                if append.isSnapshot { snapshot = try state(ofSnapshot: append, incoming.entries) }
                append.configurations =
                    try snapshot.map { [ConfigurationEntry($0.membership, at: $0.index)] } ?? Self.configurations(in: incoming.entries)
                firstNew = self.firstNew(append)
                message.body = .append(append)
            }
            try raft.step(message)
        } catch let error as MessageError {
            return refuse(error, from: message.from)
        } catch let error as CodecError where error.code == .unsupported {
            return fatal("this node cannot read the leader's log: \(error.reason)")
        } catch {
            return refuse(.malformed, from: message.from)
        }
        if let snapshot, raft.log.previous != previous {
            installSnapshot(with: incoming.entries[0], snapshot)
        } else if case .append(let append) = message.body {
            store(append, incoming.entries, firstNew: firstNew)
        }
        pump()
    }

    /// Records that a part of a message has arrived. So `member` is alive, even if the rest takes longer than an election timeout.
    package func receivedBytes(from member: MemberID) {
        loop.preconditionInEventLoop()
        guard !isStopped else { return }
        countSleptTicks()
        raft.receivedBytes(from: member)
    }

    package func connectionClosed(with member: MemberID) {
        loop.preconditionInEventLoop()
        guard !isStopped else { return }
        // A message that `pump` sends can end a connection, before `pump` has carried out the rest of the output.
        guard !isPumping else { return loop.execute { self.connectionClosed(with: member) } }
        countSleptTicks()
        raft.connectionClosed(with: member)
        pump()
    }

    private func refuse(_ error: MessageError, from member: MemberID) {
        switch error {
        case .contradictsCommitted(let position):
            fatal(
                "the log of the leader '\(name(of: member) ?? "\(member)")' differs from this node's committed log at entry "
                    + "\(position.index): one of the two nodes has lost or altered committed entries")
        case .secondLeader(let other, let term):
            fatal("'\(name(of: other) ?? "\(other)")' claims to be the leader of term \(term), which has another leader: votes were lost")
        case .notForThisMember, .malformed, .impossibleIndex:
            logger.warning("rejected a message from a member", metadata: ["member": "\(member)", "reason": "\(error)"])
        }
    }

    /// The state after a snapshot's entry. Throws if this cluster's log cannot begin with the entry at that position.
    private func state(ofSnapshot append: Append, _ entries: [LogEntry]) throws(CodecError) -> LogState {
        guard entries.count == 1, case .bytes(let payload) = entries[0].payload else {
            throw CodecError(.invalid, at: 0, "a snapshot must be a single entry with a payload")
        }
        let before = try LogState(decoding: payload.span.bytes)
        guard before.clusterID == factory.state.clusterID,
            LogPosition(index: before.index, term: before.term) == append.previous
        else { throw CodecError(.invalid, at: 0, "the snapshot belongs to a different log position or cluster") }
        return try LogState(beginningWith: entries[0].header, payload: payload.span.bytes)
    }

    /// Replaces the state and the tail after `Raft` has replaced its log by one that begins with the snapshot's entry. The cluster has
    /// purged the entries between this node's old log and the snapshot.
    private func installSnapshot(with entry: LogEntry, _ state: LogState) {
        logger.notice(
            "the cluster has purged Raft log entries that this node is missing, so this node's log restarts from a snapshot",
            metadata: ["was_at": "\(factory.state.index)", "begins_at": "\(entry.header.index)"])
        // This node cannot find out any more whether its earlier proposals were committed.
        for completion in tail.removeCompletions() { completion(.unknown) }
        factory = EntryFactory(state: state)
        tail = UnappliedTail(firstIndex: entry.header.index)
        tail.append(entry, completion: nil)
    }

    /// The configurations of the membership entries among these entries. Throws `unsupported` if only a newer build can read them.
    private static func configurations(in entries: [LogEntry]) throws(CodecError) -> [ConfigurationEntry] {
        var found: [ConfigurationEntry] = []
        for entry in entries where entry.header.kind == .membership || entry.header.kind == .settings {
            guard case .bytes(let bytes) = entry.payload else { throw CodecError(.invalid, at: 0, "a record without a payload") }
            guard entry.header.kind == .membership else {
                // Decode the settings only to check the feature level. If this build does not support it, the error names the release that
                // does, before a later entry fails with a less clear error.
                _ = try ClusterSettings(decoding: bytes.span.bytes)
                continue
            }
            found.append(ConfigurationEntry(try Membership(decoding: bytes.span.bytes), at: entry.header.index))
        }
        return found
    }

    /// The index of the first entry in an append that this log does not have.
    private func firstNew(_ append: Append) -> UInt64 {
        // `Raft` has not checked the append yet, so the sum may overflow. `Raft` refuses such an index later.
        var index = append.previous.index &+ 1
        for entry in append.entries {
            guard raft.log.term(at: index) == entry.term else { break }
            index += 1
        }
        return index
    }

    /// Stores the entries that `Raft` has accepted: all from `firstNew` on, or none.
    private func store(_ append: Append, _ entries: [LogEntry], firstNew: UInt64) {
        let known = Int(firstNew - append.previous.index - 1)
        guard known < entries.count, raft.log.term(at: firstNew) == entries[known].header.term else { return }
        do {
            if firstNew <= factory.state.index { try rollBack(to: firstNew - 1) }
            for entry in entries[known...] {
                try factory.append(entry)
                tail.append(entry, completion: nil)
            }
        } catch {
            fatal("the leader's log is inconsistent with this node's log: \(error)")
        }
    }

    /// Removes the entries after `index`. Another leader's entries replace them.
    private func rollBack(to index: UInt64) throws {
        precondition(index >= appliedIndex, "an applied entry is never truncated")
        var state = try unappliedSnapshot() ?? committed.snapshot.state
        // Read the entries of an earlier process from the disk. The entries of this process are in memory.
        let stored = min(index, tail.firstIndex - 1)
        if state.index < stored {
            try log.catalog.forEachEntry(from: appliedIndex + 1, through: stored) { try state.fold($0, payload: $1) }
        }
        while state.index < index, let entry = tail[state.index + 1] { try state.fold(entry) }
        precondition(state.index == index, "the log's end cannot be rebuilt")
        factory = EntryFactory(state: state)
        for completion in tail.truncate(after: index) { completion(.unknown) }
    }
}
