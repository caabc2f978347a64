extension Raft {
    /// Adds a leader's entries to the log. Entries that conflict with them are removed first.
    mutating func receive(_ append: Append, from leader: MemberID) {
        guard append.previous.index >= commitIndex else {
            // The message is late or repeated. This log already has the leader's entries up to the commit index, so the leader can continue from
            // there.
            sendWhenDurable(.appendAccepted(matchIndex: commitIndex), to: leader)
            return
        }
        guard log.term(at: append.previous.index) == append.previous.term else {
            if append.isSnapshot { return installSnapshot(with: append, from: leader) }
            let limit = min(append.previous.index, log.lastIndex)
            let hint = log.lastIndex(upTo: limit, withTermAtMost: append.previous.term)
            let position = LogPosition(index: hint, term: log.term(at: hint) ?? 0)
            send(.appendRejected(AppendRejection(index: append.previous.index, hint: position)), to: leader)
            return
        }
        // Entries that this log already has stay, together with all entries after them. A delayed message must not remove entries that a later
        // message has added.
        var index = append.previous.index
        var known = 0
        while known < append.entries.count, log.term(at: index + 1) == append.entries[known].term {
            index += 1
            known += 1
        }
        if known < append.entries.count {
            if index < log.lastIndex { truncate(from: index + 1) }
            for entry in append.entries[known...] { self.append(entry) }
            for entry in append.configurations where entry.index > index { configurations.append(entry) }
        }
        let lastIndex = append.previous.index + LogIndex(append.entries.count)
        commit(through: min(append.commitIndex, lastIndex))
        sendWhenDurable(.appendAccepted(matchIndex: lastIndex), to: leader)
    }

    /// Replaces this log with one that begins with the snapshot's entry. The old log ends before the leader's log begins, or conflicts with committed
    /// entries.
    private mutating func installSnapshot(with snapshot: Append, from leader: MemberID) {
        // Entries above the commit index are removed first, because readers of the old log must not take them for committed while the log is
        // replaced. The first entry of a log is always committed, even if this member does not know that yet.
        let kept = max(commitIndex, min(log.firstIndex, log.lastIndex))
        if kept < log.lastIndex { truncate(from: kept + 1) }
        log = TermRuns(previous: snapshot.previous)
        sizes.installSnapshot(after: snapshot.previous.index)
        writes.installSnapshot(after: snapshot.previous.index)
        configurations = ConfigurationHistory(snapshot.configurations)
        for entry in snapshot.entries { append(entry) }
        commit(through: log.lastIndex)
        sendWhenDurable(.appendAccepted(matchIndex: log.lastIndex), to: leader)
    }
}
