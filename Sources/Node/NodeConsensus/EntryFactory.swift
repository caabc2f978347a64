import Common
import LogFormat
import LogStore

/// Creates the next entry of the cluster log, with its index, its term and its checksums, of which the *chain* covers the earlier entries.
/// The leader calls one function for each kind of entry. A follower only calls ``append(_:)``.
package struct EntryFactory {
    /// The log's state after the last appended entry, committed or not.
    private(set) var state: LogState

    package init(state: LogState) { self.state = state }

    /// Whether the segment is full and may end here. It may not end inside a *run*, the entries into which a large transaction is split.
    var shouldRoll: Bool { state.openRun == nil && state.segment.byteCount >= state.settings.segmentSize }

    mutating func noop(term: UInt64, commitIndex: UInt64) throws(CodecError) -> LogEntry {
        try make(.noop, term: term, commitIndex: commitIndex, payload: .none)
    }

    mutating func settings(_ settings: ClusterSettings, term: UInt64, commitIndex: UInt64) throws(CodecError) -> LogEntry {
        try make(.settings, term: term, commitIndex: commitIndex, payload: .bytes(settings.encoded()))
    }

    /// `floor` is the index of the first entry that stays.
    mutating func purge(below floor: UInt64, term: UInt64, commitIndex: UInt64) throws(CodecError) -> LogEntry {
        var payload: [UInt8] = []
        payload.append(littleEndian: floor)
        return try make(.purge, term: term, commitIndex: commitIndex, payload: .bytes(payload))
    }

    mutating func membership(_ membership: Membership, term: UInt64, commitIndex: UInt64) throws(CodecError) -> LogEntry {
        try make(.membership, term: term, commitIndex: commitIndex, payload: .bytes(membership.encoded()))
    }

    /// Adds an entry that another leader has created. Throws if it does not continue this log.
    mutating func append(_ entry: LogEntry) throws(CodecError) { try state.fold(entry) }

    /// Begins a segment file, whose first entry has the whole state. `next` is the current state, or differs in what the segment changes,
    /// such as the binlog format, the upstream's epoch or the skipped GTIDs.
    package mutating func segment(_ next: LogState, term: UInt64, commitIndex: UInt64) throws(CodecError) -> LogEntry {
        try make(.segment, term: term, commitIndex: commitIndex, payload: .bytes(next.encoded()))
    }

    mutating func events(_ batch: Batch, term: UInt64, commitIndex: UInt64) throws(CodecError) -> LogEntry {
        try make(
            .events, chunk: batch.chunk, term: term, commitIndex: commitIndex, file: batch.file, position: batch.position,
            payload: batch.payload)
    }

    /// Aborts a run whose end will not arrive. The `events` end that transaction for tools such as mysqlbinlog; see ``AbortedRun``.
    mutating func abort(events: [UInt8], term: UInt64, commitIndex: UInt64) throws(CodecError) -> LogEntry {
        try make(.abort, term: term, commitIndex: commitIndex, payload: .bytes(events))
    }

    private mutating func make(
        _ kind: EntryKind, chunk: Chunk = .whole, term: UInt64, commitIndex: UInt64, file: [UInt8]? = nil, position: UInt64? = nil,
        payload: EntryPayload
    ) throws(CodecError) -> LogEntry {
        var encoder = EntryEncoder(chain: state.chain)
        let entry = encoder.entry(
            kind, chunk: chunk, term: term, index: state.index + 1, epoch: state.epoch, file: file ?? state.file,
            position: position ?? state.position, commitIndex: commitIndex, payload: payload)
        try state.fold(entry)
        return entry
    }
}

extension LogState {
    /// Adds an entry to the state. A payload in a spool file, a single very large event, is not read: it does not change the state.
    mutating func fold(_ entry: LogEntry) throws(CodecError) {
        switch entry.payload {
        case .none, .spool: try fold(entry.header, payload: RawSpan())
        case .bytes(let bytes): try fold(entry.header, payload: bytes.span.bytes)
        }
    }
}

extension Log {
    /// Stores the entry that a cluster's log begins with, in an empty log that is not started. It is durable when this returns.
    package func storeFirst(_ entry: LogEntry) throws {
        submit(LogWrite(hardState: StoredHardState(term: entry.header.term), installsSnapshot: entry.header.index > 1, entries: [entry]))
        _ = try step()
    }
}
