import Common
import LogFormat
import LogStore
import Logging
import Raft

/// Applies committed entries to the ``CommittedLog``, which makes them visible to binlog clients.
extension Consensus {
    /// Applies the entries up to the commit index, and completes their proposals. For events, that completion sends the semi-sync ACK.
    func apply(through index: UInt64) {
        do {
            var completions: [UnappliedTail.Completion] = []
            var settings: ClusterSettings?
            // Entries from before this process began are only on the disk. Any of them may change the members or purge the log.
            var mayHaveMembers = appliedIndex + 1 < tail.firstIndex
            var purges = mayHaveMembers
            if let snapshot = try unappliedSnapshot() {
                apply(snapshot)
                settings = snapshot.settings
            } else if mayHaveMembers {
                try applyFromDisk(through: min(index, tail.firstIndex - 1), settings: &settings)
            }
            try committed.update { snapshot in
                while appliedIndex < index, let entry = tail.first {
                    try snapshot.state.fold(entry)
                    snapshot.trackEvents(entry.header)
                    if entry.header.kind == .settings || entry.header.kind == .segment { settings = snapshot.state.settings }
                    snapshot.updatePurged(after: entry.header, in: log.catalog)
                    if entry.header.kind == .membership { mayHaveMembers = true }
                    if entry.header.kind == .purge { purges = true }
                    if let completion = tail.removeFirst() { completions.append(completion) }
                    appliedIndex += 1
                }
                snapshot.visibleIndex = snapshot.state.visibleIndex
            }
            log.noteCommit(appliedIndex)
            if purges { purgeSegments() }
            if settings != nil || mayHaveMembers { publishGeneration() }
            if let settings { onSettingsChange?(settings) }
            if mayHaveMembers { publishMembership() }
            for completion in completions { completion(.committed) }
            finishReads()
            prepareIngest()
        } catch {
            fatal("a committed entry cannot be applied: \(error)")
        }
    }

    /// The state after the first entry of a log that begins with a snapshot, until this entry is applied; otherwise nil.
    func unappliedSnapshot() throws(CodecError) -> LogState? {
        guard appliedIndex < raft.log.previous.index, let entry = tail.first, case .bytes(let payload) = entry.payload else { return nil }
        return try LogState(beginningWith: entry.header, payload: payload.span.bytes)
    }

    private func apply(_ snapshot: LogState) {
        committed.update { committed in
            committed.state = snapshot
            committed.visibleIndex = snapshot.visibleIndex
            committed.purged = log.catalog.purgedSet(snapshot)
            committed.incomplete = nil
        }
        appliedIndex = snapshot.index
        _ = tail.removeFirst()
    }

    /// Removes the segments before the committed purge floor.
    func purgeSegments() {
        let state = committed.snapshot.state
        log.catalog.purge(below: state.purgeFloor)
        guard let first = log.catalog.segments().first, first.firstIndex > raft.log.firstIndex else { return }
        raft.purged(through: first.firstIndex - 1)
        committed.update { $0.purged = log.catalog.purgedSet(state) }
        logger.debug("purged segments", metadata: ["log_begins_at": "\(first.firstIndex)"])
    }

    /// Applies entries that an earlier process appended.
    private func applyFromDisk(through index: UInt64, settings: inout ClusterSettings?) throws {
        try committed.update { snapshot in
            try log.catalog.forEachEntry(from: appliedIndex + 1, through: index) { header, payload in
                try snapshot.state.fold(header, payload: payload)
                snapshot.trackEvents(header)
                if header.kind == .settings || header.kind == .segment { settings = snapshot.state.settings }
                snapshot.updatePurged(after: header, in: log.catalog)
                appliedIndex = header.index
            }
            snapshot.visibleIndex = snapshot.state.visibleIndex
        }
    }
}
