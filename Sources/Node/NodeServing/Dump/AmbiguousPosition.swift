import Common
import LogFormat
import LogStore
import MySQLWire
import NodeBase
import NodeConsensus

/// A position that a reader may have taken at an upstream whose files have other names at a node.
///
/// The first upstream's files keep their names, so the same position may exist there. If it is between two transactions of a later
/// upstream, the dump is refused, unless both meanings lead to the same transaction. The log shows that for what it has of each upstream.
/// The present upstream is asked about the rest of its files. A position is never translated: it may also be from a file that is purged.
struct AmbiguousPosition: Sendable {
    /// A reader writes this before a file's name to state that the name is from a node.
    static let nodePrefix: String = "node:"

    /// Returns consecutive segments, of which one has a position if it exists. With an epoch, they are only those of that epoch.
    typealias Segments = (_ place: UpstreamPosition, _ epoch: UInt64?) throws -> [Segment]

    let asked: UpstreamPosition

    /// Nil if the request has no name that a later upstream could have.
    init?(_ request: ReplicaRequest, in state: LogState) {
        guard request.mayHaveUpstreamsName(in: state), !ServedNames(state).areUpstreams, let asked = request.place else { return nil }
        self.asked = asked
    }

    /// Compares the position with its meaning at each upstream. Reads up to two segments for each. Blocks.
    ///
    /// - Parameter epochs: a state of each epoch, the newest first.
    /// - Throws: ``DumpFailure`` if the reader could get other transactions than it means; the errors of reading.
    /// - Returns: whether the present upstream has the position, and it leads to the same transaction there.
    func check(in epochs: [LogState], _ snapshot: CommittedLog.Snapshot, _ segments: Segments) throws -> Bool {
        let visible = snapshot.visibleIndex
        var isSame = false
        for state in epochs {
            guard let place = meaning(in: state), snapshot.state.binlogEnd.isAtOrAfter(place),
                let count = try Self.transactions(before: place, in: segments(place, state.epoch), through: visible)
            else { continue }
            let isPresent = state.epoch == snapshot.state.epoch
            guard try count == Self.transactions(before: asked, in: segments(asked, nil), through: visible) else {
                throw refusal(at: isPresent ? "the current primary" : "a former primary", whoseFileIs: place.file)
            }
            if isPresent { isSame = true }
        }
        return isSame
    }

    /// Whether the present upstream may have the position in a part of its files that the log lacks.
    ///
    /// The beginning of a file from before the server's promotion does not count. All servers have that position, and readers that name a
    /// file of the node's list ask for it.
    ///
    /// - Parameter first: the first segment of the present epoch in the node's log.
    func isBeyondLog(_ state: LogState, from first: Segment?) -> Bool {
        guard state.isUpstreamsName(asked.file) else { return false }
        if let place = meaning(in: state) {
            guard state.binlogEnd.isAtOrAfter(place) else { return true }
            if let start = first?.start, place.file != start.file, place.isAtOrAfter(start) { return false }
        }
        return asked.offset > BinlogDumpGTIDCommand.firstEventPosition
    }

    /// Judges the upstream's answer about a position that is beyond the log. Blocks.
    ///
    /// - Parameter segment: the one in which the dump would begin.
    /// - Throws: ``DumpFailure`` if the dump must not begin; the errors of reading.
    func check(_ answer: UpstreamBoundary, beginningIn segment: Segment, _ snapshot: CommittedLog.Snapshot) throws {
        switch answer {
        case .absent: return
        case .present(let serverID, let created):
            // If the first upstream has returned, this is the same file.
            let format = try format(in: segment, through: snapshot.visibleIndex)
            guard format.serverID != serverID || format.timestamp != created else { return }
            let place = meaning(in: snapshot.state).flatMap { $0.isAtOrAfter(snapshot.state.binlogEnd) ? $0 : nil }
            throw refusal(at: "the current primary", whoseFileIs: place?.file)
        case .unknown(let reason):
            // The files of the node's list must stay readable when the primary is lost.
            guard asked.offset > BinlogDumpGTIDCommand.firstEventPosition else { return }
            throw DumpFailure.elsewhere(
                "The primary has changed, and this node cannot check whether the position refers to the current primary's own "
                    + "binlog '\(name)'; try again. \(nodeAdvice) Reason: \(reason)")
        }
    }

    /// The header of the FORMAT_DESCRIPTION with which the log's file of this name begins.
    private func format(in segment: Segment, through visible: UInt64) throws -> EventHeader {
        var reader = SegmentReader(segment: segment)
        var names = ServedNames(segment.startState)
        while let entry = try reader.nextEntry(through: visible) {
            guard entry.kind == .events, names.name(of: entry.file) == asked.file else { continue }
            guard entry.position == BinlogDumpGTIDCommand.firstEventPosition else { break }
            return try BinlogFiles.nextEvent(&reader)
        }
        let earlier = segment.startState.formatDescription
        return try EventHeader(decoding: earlier.span.bytes)
    }

    private var name: String { String(decoding: asked.file, as: UTF8.self) }
    private var nodeAdvice: String { "If the position came from Kingbus, request '\(Self.nodePrefix)\(name)'." }

    /// What the position means if it is from the upstream of an epoch, as readers see it.
    private func meaning(in state: LogState) -> UpstreamPosition? {
        state.otherName(ofUpstreamFile: asked.file).map { UpstreamPosition(file: $0, offset: asked.offset) }
    }

    /// - Parameter file: the name that readers see; nil if the log will never have that part of the server's file.
    private func refusal(at server: String, whoseFileIs file: [UInt8]?) -> DumpFailure {
        let advice = file.map { "request '\(String(decoding: $0, as: UTF8.self))'" } ?? "replicate by GTID, or directly from that server"
        return .fatal(
            "The primary has changed, and \(server) also has this position in its own binlog '\(name)'. "
                + "If the position came from that server, \(advice). \(nodeAdvice)")
    }

    /// The number of transactions before a position; nil if the segments do not have it, or it is inside a transaction.
    private static func transactions(before target: UpstreamPosition, in segments: [Segment], through visible: UInt64) throws -> UInt64? {
        let first = segments.lastIndex { !$0.start.isAtOrAfter(target) } ?? 0
        let isBeginning = target.offset == BinlogDumpGTIDCommand.firstEventPosition
        // Set if the target may be in the file's first two events. Only the next event shows where the PREVIOUS_GTIDS ends.
        var head: (maxEnd: UInt64, countIfEmpty: UInt64?)?
        for segment in segments[first...] {
            var (state, names) = (segment.startState, ServedNames(segment.startState))
            var reader = SegmentReader(segment: segment)
            if head == nil, state.isAfterFormat, state.servedFile == target.file, target.offset > state.position,
                target.offset <= state.binlogEnd.offset
            {
                head = (state.binlogEnd.offset, state.executed.count)
            }
            while let entry = try reader.nextEntry(through: visible), entry.index != segment.abortedRunIndex {
                guard entry.kind == .events else { continue }
                var place = UpstreamPosition(file: names.name(of: entry.file), offset: entry.position)
                let isInFile = place.file == target.file
                if let head, !isInFile { return head.countIfEmpty }
                if let head = head.take(), isBeginning { return place.offset <= head.maxEnd ? state.executed.count : nil }
                if place != target, place.isComparable(to: target), place.isAtOrAfter(target) { return nil }
                while reader.payloadRemaining > 0 {
                    let event = try BinlogFiles.nextEvent(&reader)
                    let (length, end) = (Int(event.eventLength), place.offset + UInt64(event.eventLength))
                    if isInFile, event.type == .formatDescription {
                        // A server's first file mostly begins with transactions from its time as a replica.
                        let isUnknown = isBeginning && entry.index == segment.firstIndex + 1
                        let maxEnd = end + state.previousGTIDsBytes
                        if target.offset <= maxEnd { head = (maxEnd, isUnknown ? nil : state.executed.count) }
                    } else if isInFile, place.offset == target.offset {
                        return event.type.opensGroup || event.type == .rotate ? state.executed.count : nil
                    } else if event.type.opensGroup, length <= SegmentReader.bufferBytes {
                        _ = try reader.fillPayload(atLeast: length)
                        if let gtid = try GTIDEvent(decoding: reader.payload(length), checksum: segment.checksum).gtid {
                            state.executed.insert(gtid)
                        }
                    }
                    reader.consumePayload(length)
                    place.offset = end
                }
                if place == target, entry.position > BinlogDumpGTIDCommand.firstEventPosition {
                    return entry.chunk == .whole || entry.chunk == .end ? state.executed.count : nil
                }
            }
        }
        return head?.countIfEmpty
    }
}

extension LogState {
    /// This state, and one of each earlier epoch in the segments, the newest first.
    func epochs(of segments: [Segment]) -> [LogState] {
        segments.reversed().reduce(into: [self]) { states, segment in
            if states.last?.epoch != segment.epoch { states.append(segment.startState) }
        }
    }
}

extension ReplicaRequest {
    /// Whether the first file has a name that a MySQL server could have given it.
    func mayHaveUpstreamsName(in state: LogState) -> Bool {
        guard !hasNodesName, let base = place.flatMap({ BinlogName($0.file) })?.base else { return false }
        return ServedNames(state).areUpstreams || base != BinlogName(state.servedFile)?.base
    }

    /// Replaces a second name of the first file with the name that the node lists.
    mutating func resolveFileName(in state: LogState) {
        guard var place else { return }
        let typed = place.file
        hasNodesName = place.file.starts(with: AmbiguousPosition.nodePrefix.utf8)
        if hasNodesName { place.file.removeFirst(AmbiguousPosition.nodePrefix.utf8.count) }
        if let earlier = state.fileNumbering?.earlierFile(calledBy: place.file) { (place.file, hasNodesName) = (earlier, true) }
        if place.file != typed, isNonBlocking, !isRegistered { typedName = typed }
        if case .position = start { start = .position(place) } else { firstPlace = place }
    }
}
