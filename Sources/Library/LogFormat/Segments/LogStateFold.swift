import Common

extension LogState {
    /// The state after the first entry of a log, or of its part that is kept.
    ///
    /// - Throws: ``CodecError`` if it is not a segment entry, or does not follow the state that it carries.
    public init(beginningWith header: EntryHeader, payload: RawSpan) throws(CodecError) {
        guard header.kind == .segment else {
            throw CodecError(.invalid, at: 0, "entry \(header.index) begins a segment, but is not a segment entry")
        }
        self = try LogState(decoding: payload)
        try checkFollows(header)
        try enterSegment(header)
    }

    /// Folds in the next entry, whose payload is in memory.
    ///
    /// The payload is read for entries of kind ``EntryKind/events`` that are whole or begin a run, and for kinds with a payload inside the
    /// header's event. For others it may be empty. If an error is thrown, the state is unchanged.
    ///
    /// - Throws: ``CodecError`` if the entry cannot follow this state: an index is missing, the chain is broken, or a segment entry
    ///   contains another state.
    public mutating func fold(_ header: EntryHeader, payload: RawSpan) throws(CodecError) {
        var effects = EventEffects(checksum: checksum)
        try effects.take(payload: payload, reach: EventEffects.Reach(header))
        try fold(header, payload: payload, effects: effects)
    }

    /// Folds in the next entry. If its payload is events, only their effects are needed.
    ///
    /// - Parameter payload: the payload, if it is inside the header's event.
    /// - Throws: as ``fold(_:payload:)``.
    public mutating func fold(_ header: EntryHeader, payload: RawSpan, effects: EventEffects) throws(CodecError) {
        try checkFollows(header)
        switch header.kind {
        case .segment: return try foldSegment(header, payload)
        case .noop: break
        case .membership:
            let next = try Membership(decoding: payload)
            // Only a forced new cluster keeps no member. The former cluster may still write the archive, and this may be a copy for a test.
            if !next.members.contains(where: { member in membership.members.contains { $0.isSame(as: member) } }) {
                settings.archive?.pause = .newCluster
            }
            membership = next
        case .settings:
            let next = try ClusterSettings(decoding: payload)
            // The log may already have fields that only the higher level allows.
            guard next.featureLevel >= settings.featureLevel else {
                throw CodecError(.invalid, at: 0, "entry \(header.index) lowers the feature level")
            }
            settings = next
        case .purge:
            var reader = ByteReader(payload)
            let floor = try reader.uint64()
            guard floor >= purgeFloor, floor <= segment.firstIndex else {
                throw CodecError(
                    .invalid, at: 0,
                    "entry \(header.index) is corrupt: its purge boundary (entry \(floor)) is below the previous boundary, "
                        + "or after the start of the current segment")
            }
            purgeFloor = floor
        case .events: try foldEvents(header, effects)
        case .abort:
            guard let run = openRun else {
                throw CodecError(.invalid, at: 0, "entry \(header.index) aborts a transaction, but none is open")
            }
            abortedRunIndex = run.index
            openRun = nil
        }
        segment.append(header, checksum: checksum)
        advance(to: header)
    }

    private func checkFollows(_ header: EntryHeader) throws(CodecError) {
        guard header.index == index &+ 1 else {
            throw CodecError(.invalid, at: 0, "entry \(header.index) is out of sequence after entry \(index)")
        }
        guard header.term >= term else {
            throw CodecError(.invalid, at: 0, "entry \(header.index) has term \(header.term), lower than the previous entry's term \(term)")
        }
        guard header.chain == header.chain(after: chain) else {
            throw CodecError(.invalid, at: 0, "entry \(header.index) breaks the checksum chain: the logs diverge at or before this entry")
        }
    }

    private mutating func advance(to header: EntryHeader) {
        index = header.index
        term = header.term
        chain = header.chain
    }

    private mutating func enterSegment(_ header: EntryHeader) throws(CodecError) {
        let byteCount = UInt64(try fileHeader().count) + header.storedByteCount(checksum: checksum)
        segment = SegmentExtent(firstIndex: header.index, byteCount: byteCount, term: header.term)
        abortedRunIndex = 0
        advance(to: header)
    }

    private mutating func foldSegment(_ header: EntryHeader, _ payload: RawSpan) throws(CodecError) {
        guard openRun == nil else { throw CodecError(.invalid, at: 0, "segment entry \(header.index) is inside a transaction") }
        var state = try LogState(decoding: payload)
        if let difference = difference(from: state) {
            throw CodecError(.invalid, at: 0, "segment entry \(header.index) does not match the preceding entries in \(difference)")
        }
        try state.enterSegment(header)
        self = state
    }

    /// The first part of a segment entry's state that contradicts this one. A segment entry may begin a new epoch and add lost
    /// transactions. All other differences are errors.
    private func difference(from state: LogState) -> String? {
        if state.index != index || state.term != term || state.chain != chain { return "its log position" }
        if state.clusterID != clusterID { return "the cluster id" }
        if state.serverID != serverID || state.serverUUID != serverUUID { return "the server id" }
        if state.membership != membership { return "the members" }
        if state.settings != settings { return "the settings" }
        if state.purgeFloor != purgeFloor { return "the purge floor" }
        if state.abortedRunIndex != abortedRunIndex { return "the aborted transaction" }
        if state.segment != segment { return "the previous segment" }
        if state.epoch < epoch { return "the epoch" }
        if state.epoch == epoch, state.hasFilePrefix != hasFilePrefix || state.fileNumbering != fileNumbering {
            return "the upstream's file names"
        }
        if !lost.isSubset(of: state.lost) { return "the lost GTIDs" }
        if state.executed != executed.union(state.lost) { return "the executed GTIDs" }
        return nil
    }

    private mutating func foldEvents(_ header: EntryHeader, _ effects: EventEffects) throws(CodecError) {
        switch header.chunk {
        case .whole:
            guard openRun == nil else { throw CodecError(.invalid, at: 0, "entry \(header.index) is inside another transaction") }
            for gtid in effects.gtids { executed.insert(gtid) }
            if let description = effects.formatDescription { formatDescription = description }
        case .begin:
            guard openRun == nil else { throw CodecError(.invalid, at: 0, "entry \(header.index) begins a transaction inside another") }
            guard effects.firstOpensGroup else {
                throw CodecError(.invalid, at: 0, "entry \(header.index) begins a transaction without a GTID event")
            }
            openRun = OpenRun(index: header.index, offset: segment.byteCount, gtid: effects.gtids.first)
        case .middle:
            guard openRun != nil else {
                throw CodecError(.invalid, at: 0, "entry \(header.index) continues a transaction, but none is open")
            }
            openRun?.lastIndex = header.index
            openRun?.lastOffset = segment.byteCount
        case .end:
            guard let run = openRun else { throw CodecError(.invalid, at: 0, "entry \(header.index) ends a transaction, but none is open") }
            if let gtid = run.gtid { executed.insert(gtid) }
            openRun = nil
        }
        file = effects.file ?? header.file
        position = effects.file == nil ? header.position &+ header.payloadLength : effects.position
    }
}
