import Common
import LogFormat
import LogStore
import MySQLWire
import NodeBase

/// A position that a reader may have taken at the present upstream, whose files have other names at a node.
///
/// The first upstream's files keep their names, so the same position may exist there. If it is between two transactions of the present
/// upstream, the dump is refused, unless both meanings lead to the same transaction. It is never translated: it may also be from an upstream
/// in between, or from a file that is purged.
struct AmbiguousPosition: Sendable {
    /// A reader writes this before a file's name to state that the name is from a node.
    static let nodePrefix: String = "node:"

    let asked: UpstreamPosition
    /// What it means if it is from the present upstream, as readers see it.
    let atUpstream: UpstreamPosition

    /// Nil if the request has no name that the present upstream could have.
    init?(_ request: ReplicaRequest, in state: LogState) {
        guard !request.hasNodesName, let asked = request.place, let file = state.otherName(ofUpstreamFile: asked.file) else { return nil }
        self.asked = asked
        atUpstream = UpstreamPosition(file: file, offset: asked.offset)
    }

    /// Reads up to two segments. Blocks.
    ///
    /// - Parameter segments: returns consecutive segments, of which one has a position if it exists.
    /// - Throws: ``DumpFailure`` if the reader could get other transactions than it means; the errors of reading.
    func check(through visible: UInt64, in segments: (UpstreamPosition) throws -> [Segment]) throws {
        guard let count = try Self.transactions(before: atUpstream, in: segments(atUpstream), through: visible),
            try count != Self.transactions(before: asked, in: segments(asked), through: visible)
        else { return }
        let (name, other) = (String(decoding: asked.file, as: UTF8.self), String(decoding: atUpstream.file, as: UTF8.self))
        throw DumpFailure.fatal(
            "The primary has changed, and its file '\(name)' is called '\(other)' at Kingbus. If the position is from the present primary, "
                + "ask for '\(other)'. If it is from Kingbus, ask for '\(Self.nodePrefix)\(name)'.")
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

extension ReplicaRequest {
    /// Replaces a second name of the first file with the name that the node lists.
    mutating func resolveFileName(in state: LogState) {
        guard var place else { return }
        hasNodesName = place.file.starts(with: AmbiguousPosition.nodePrefix.utf8)
        if hasNodesName { place.file.removeFirst(AmbiguousPosition.nodePrefix.utf8.count) }
        if let earlier = state.fileNumbering?.earlierFile(calledBy: place.file) { (place.file, hasNodesName) = (earlier, true) }
        if case .position = start { start = .position(place) } else { firstPlace = place }
    }
}
