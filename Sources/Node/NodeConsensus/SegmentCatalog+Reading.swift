import Common
import LogFormat
import LogStore

/// Queries of the log's segment files that also need the replicated state, such as the GTIDs that are purged.
extension SegmentCatalog {
    /// The segment that follows `segment`; nil after the last one.
    package func segment(after segment: Segment) -> Segment? {
        // Read the list before `successor`. If both segments are purged between the two steps, the list still has the next one.
        let all = segments()
        // If `segment` was purged, others after it may be purged, too. The first one in the list would then come after a gap.
        if let successor = segment.successor { return successor }
        // Readers that have caught up call this at each commit. Do not search the whole list for them.
        guard let last = all.last, last.firstIndex > segment.firstIndex else { return nil }
        return all.first { $0.firstIndex > segment.firstIndex }
    }

    /// The archive, if it begins before the first segment and reaches it. Readers then get the earlier transactions from there.
    package func earlierArchive(_ state: LogState) -> ArchiveSettings? {
        guard let first = segments().first?.firstIndex, state.settings.firstReadable(withLogFrom: first) < first else { return nil }
        return state.settings.archive
    }

    /// The transactions that replicas cannot get any more: those before the archive or the first segment, and those that the log never had.
    package func purgedSet(_ state: LogState) -> GTIDSet { earlierArchive(state)?.purged.union(state.lost) ?? absentSet(state) }

    /// The transactions that no segment of this node has: those before the first one, and those that the log never had.
    package func absentSet(_ state: LogState) -> GTIDSet { (segments().first?.startState.executed ?? GTIDSet()).union(state.lost) }

    /// The header of the first entry of an incomplete transaction; nil if the log cannot be read there, which a dump of it reports.
    func firstEntry(of run: LogState.OpenRun) -> EntryHeader? {
        guard let segment = segment(holding: run.index) else { return nil }
        var reader = SegmentReader(segment: segment, at: run.offset, index: run.index)
        return try? reader.nextEntry(through: run.index)
    }

    /// The header of the last transaction's first entry, if that transaction is incomplete: its end has not arrived yet, or it was aborted
    /// and nothing came after it.
    ///
    /// If it was aborted, this reads the headers of its segment. That takes as long as the recovery of a last segment of that size.
    package func incompleteTransaction(_ state: LogState) -> EntryHeader? {
        if let run = state.openRun { return firstEntry(of: run) }
        var index = state.abortedRunIndex
        // The state at the beginning of the segment after an abort has the index of the aborted transaction. More segments may follow
        // before the upstream sends anything.
        for segment in segments().reversed() where index == 0 && segment.firstIndex <= state.index {
            let start = segment.startState
            guard (start.epoch, start.file, start.position) == (state.epoch, state.file, state.position) else { return nil }
            index = start.abortedRunIndex
        }
        return index == 0 ? nil : try? segment(holding: index)?.header(of: index)
    }

    /// All entries below this index are purged in the cluster. After a restart, the state may lack the last purges. But files are removed
    /// only after a purge is committed, so the first file that is left shows the purge, too.
    package func purgeFloor(_ state: LogState) -> UInt64 { max(state.purgeFloor, segments().first?.firstIndex ?? 0) }

    /// Reads entries in order. The payload is empty if ``LogState/fold(_:payload:)`` does not need it.
    package func forEachEntry(from first: UInt64, through last: UInt64, _ body: (EntryHeader, RawSpan) throws -> Void) throws {
        guard first <= last else { return }
        // Begin with the segment that has the first entry. Otherwise, the whole log would be read.
        let beginning = segment(holding: first)?.firstIndex ?? 0
        for segment in segments() where segment.firstIndex >= beginning && segment.firstIndex <= last {
            var reader = SegmentReader(segment: segment)
            while let header = try reader.nextEntry(through: last) {
                guard header.index >= first else { continue }
                let isRead = header.kind != .events || header.chunk == .whole || header.chunk == .begin
                let payload = isRead ? try reader.restOfPayload() : []
                try body(header, payload.span.bytes)
            }
        }
    }
}

extension ClusterSettings {
    /// The first segment that readers can get, from the archive or from a node's log that begins with the segment `first`.
    package func firstReadable(withLogFrom first: UInt64) -> UInt64 {
        guard let archive, first <= archive.archivedBelow else { return first }
        return min(first, archive.floor)
    }
}

extension SegmentReader {
    /// Reads the rest of the current entry's payload. Use this only for entries that fit into memory.
    package mutating func restOfPayload() throws -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(Int(payloadRemaining))
        while payloadRemaining > 0 {
            let count = try fillPayload(atLeast: 1)
            bytes.append(payload(count))
            consumePayload(count)
        }
        return bytes
    }
}

extension LogState {
    /// The last entry that readers may get: nothing of an incomplete transaction, nor of an aborted one until its segment is marked.
    package var visibleIndex: UInt64 {
        if let openRun { return openRun.index - 1 }
        return abortedRunIndex == 0 ? index : abortedRunIndex - 1
    }
}

extension Segment {
    /// Nil if the segment ends before the entry. Blocks while it reads.
    package func header(of index: UInt64) throws(LogError) -> EntryHeader? {
        var reader = SegmentReader(segment: self)
        while let header = try reader.nextEntry(through: index) { if header.index == index { return header } }
        return nil
    }
}
