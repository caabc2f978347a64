import Common
import LogFormat
import LogStore
import NodeBase
import NodeConsensus

/// Finds transactions near the end of a segment. Commits at a semi-synchronous primary wait meanwhile, so a search reads the segment's end first,
/// and more only if that is not enough. It blocks: do not call it on an event loop.
extension SegmentCatalog {
    /// The most segments that are read to find a transaction.
    private static let maxSearchedSegments = 3

    /// A transaction of this size is sent again in a moment. For a larger one, the server must save a scan of eight times as much.
    private static let maxResentBytes: UInt64 = 4 << 20

    /// The last of some transactions that can show whether a server has the log's history.
    ///
    /// An empty transaction from another server shows nothing. People commit one at the primary to cover a GTID that only a replica has, and that
    /// replica keeps its own transaction under the GTID.
    ///
    /// - Parameters:
    ///   - gtids: transactions with the same UUID and tag.
    ///   - serverEpoch: the epoch whose events come from the server; nil if none is known to.
    ///   - limit: the highest entry that is committed.
    /// - Returns: nil if the log does not have such a transaction, or no longer.
    /// - Throws: ``LogError`` or ``CodecError`` if a segment cannot be read.
    func lastComparable(of gtids: GTIDSet, serverEpoch: UInt64?, through limit: UInt64) throws -> HeldTransaction? {
        let segments = segments().filter { $0.firstIndex <= limit }
        var left = gtids
        for _ in 0..<Self.maxSearchedSegments {
            guard let entry = left.entries.last, let last = entry.ranges.last.flatMap({ GTID(tsid: entry.tsid, number: $0.upperBound) }),
                let number = segments.lastIndex(where: { !$0.executedBefore.contains(last) })
            else { return nil }
            var best: HeldTransaction?
            try segments[number].searchEnd(through: segments.lastEntry(of: number, limit: limit)) { reader, limit in
                var hasLast = false
                try reader.visitTransactions(through: limit, serverEpoch: serverEpoch) { held, isEmpty in
                    guard left.contains(held.gtid) else { return true }
                    hasLast = hasLast || held.gtid == last
                    if held.isFromServer || !isEmpty, held.gtid.number >= best?.gtid.number ?? 0 { best = held }
                    return best?.gtid != last
                }
                return hasLast && best != nil
            }
            if let best { return best }
            left = left.intersection(segments[number].startState.executed)
        }
        return nil
    }

    /// The last complete transaction of the log, with which a dump can begin.
    ///
    /// - Returns: nil if it is not in the upstream's file in which the log ends, or if sending it again would take longer than a scan of that file.
    /// - Throws: ``LogError`` or ``CodecError`` if a segment cannot be read.
    func lastTransaction(of state: LogState) throws -> HeldTransaction? {
        let segments = segments().filter { $0.firstIndex <= state.visibleIndex }
        var last: HeldTransaction?
        for number in segments.indices.suffix(Self.maxSearchedSegments).reversed() where last == nil {
            guard segments[number].epoch == state.epoch else { return nil }
            try segments[number].searchEnd(through: segments.lastEntry(of: number, limit: state.visibleIndex)) { reader, limit in
                try reader.visitTransactions(through: limit, serverEpoch: state.epoch) { held, _ in
                    if state.executed.contains(held.gtid) { last = held }
                    return true
                }
                return last != nil
            }
        }
        guard let last, last.place.file == state.file, last.place.offset < state.position else { return nil }
        return state.position - last.place.offset <= max(Self.maxResentBytes, last.place.offset / 8) ? last : nil
    }
}

extension [Segment] {
    /// The index of the last entry of a segment, at most `limit`.
    fileprivate func lastEntry(of number: Int, limit: UInt64) -> UInt64 { number + 1 < count ? self[number + 1].firstIndex - 1 : limit }
}

extension SegmentReader {
    /// The statements of an empty transaction, as MySQL writes them.
    private static let emptyStatements = [Array("BEGIN".utf8), Array("COMMIT".utf8)]

    /// Calls `visit` with each transaction up to the entry `limit`, until it returns false.
    fileprivate mutating func visitTransactions(
        through limit: UInt64, serverEpoch: UInt64?, _ visit: (HeldTransaction, _ isEmpty: Bool) -> Bool
    ) throws {
        let checksum = segment.checksum
        while let entry = try nextEntry(through: limit) {
            guard entry.kind == .events, entry.chunk == .whole || entry.chunk == .begin else { continue }
            // An aborted transaction may have come again with other contents.
            if entry.chunk == .begin, entry.index == segment.abortedRunIndex { continue }
            // A transaction that may still be empty, and how many of its statements were read.
            var open: (held: HeldTransaction, statements: Int)?
            while payloadRemaining > 0 {
                let count = try fillPayload(atLeast: EventHeader.byteCount)
                let header = try EventHeader(decoding: payload(count))
                let length = Int(header.eventLength)
                guard UInt64(length) <= payloadRemaining else {
                    throw LogError(.corruption, file: segment.path, offset: offset, "an event extends past the end of its log entry")
                }
                let isGTID = header.type == .gtid || header.type == .gtidTagged
                let isRead = (isGTID || open != nil && header.type == .query) && length <= Self.bufferBytes
                if isRead { _ = try fillPayload(atLeast: length) }
                if let (held, statements) = open {
                    var fits = false
                    if isRead, header.type == .query {
                        let event = try QueryEvent(decoding: payload(length), checksum: checksum)
                        fits = event.query.array == Self.emptyStatements[statements]
                    }
                    let isDecided = !fits || statements + 1 == Self.emptyStatements.count
                    open = isDecided ? nil : (held, statements + 1)
                    if isDecided, !visit(held, fits) { return }
                }
                if isRead, isGTID {
                    let event = try GTIDEvent(decoding: payload(length), checksum: checksum)
                    let place = UpstreamPosition(file: entry.file, offset: entry.position &+ (entry.payloadLength - payloadRemaining))
                    let (times, isFromServer) = (CommitTimes(event, header), entry.epoch == serverEpoch)
                    open = event.gtid.map { (HeldTransaction(gtid: $0, times: times, isFromServer: isFromServer, place: place), 0) }
                }
                // The first chunk of a large transaction has only one GTID event.
                if entry.chunk == .begin { break }
                consumePayload(length)
            }
            if let open, !visit(open.held, false) { return }
        }
    }
}
