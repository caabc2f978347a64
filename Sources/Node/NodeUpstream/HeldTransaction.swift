import Common
import LogFormat
import LogStore

/// The commit times in the GTID event of a transaction. They show whether two servers have different transactions under the same GTID.
struct CommitTimes: Hashable, Sendable {
    /// When the first server committed it, in microseconds since 1970: the same on all servers. Nil before MySQL 8.0.
    var original: UInt64?
    /// When the server that sent the event committed it, in seconds since 1970. A replica writes another time than its source.
    var own: UInt32

    /// Whether a server has a different transaction than the log under the same GTID. These are the times of the log's transaction.
    ///
    /// - Parameters:
    ///   - found: the times that the server sends.
    ///   - isFromServer: whether the log got its transaction from that server, and not from a replica of it.
    func isReplaced(by found: CommitTimes, isFromServer: Bool) -> Bool {
        if let original, let other = found.original { return original != other }
        // A server that got its own transaction back, from a replica or from its binlog, may have an earlier time for it.
        return isFromServer && found.own > own
    }
}

extension CommitTimes {
    init(_ event: GTIDEvent, _ header: EventHeader) {
        original = event.originalCommitTimestamp == 0 ? nil : event.originalCommitTimestamp
        own = header.timestamp
    }
}

/// A transaction of the log, as far as it is compared with a server's.
struct HeldTransaction: Hashable, Sendable {
    var gtid: GTID
    var times: CommitTimes
    /// Whether the log is known to have it from that server, and not from another one.
    var isFromServer: Bool
}

extension SegmentCatalog {
    /// The most segments that are read to find a transaction. Commits at a semi-synchronous primary wait meanwhile.
    private static let maxSearchedSegments = 3

    /// The last of some transactions that can show whether a server has the log's history.
    ///
    /// An empty transaction from another server shows nothing. People commit one at the primary to cover a GTID that only a replica has, and that
    /// replica keeps its own transaction under the GTID.
    ///
    /// Reads up to three whole segments. Do not call it on an event loop.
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
                let segment = segments.last(where: { !$0.startState.executed.contains(last) })
            else { return nil }
            var best: HeldTransaction?
            try segment.visitTransactions(through: limit) { gtid, times, epoch, isEmpty in
                let isFromServer = epoch == serverEpoch
                guard left.contains(gtid) else { return true }
                if isFromServer || !isEmpty, gtid.number >= best?.gtid.number ?? 0 {
                    best = HeldTransaction(gtid: gtid, times: times, isFromServer: isFromServer)
                }
                return best?.gtid != last
            }
            if let best { return best }
            left = left.intersection(segment.startState.executed)
        }
        return nil
    }
}

extension Segment {
    /// The statements of an empty transaction, as MySQL writes them.
    private static let emptyStatements = [Array("BEGIN".utf8), Array("COMMIT".utf8)]

    /// Calls `visit` with each transaction up to the entry `limit`, until it returns false.
    fileprivate func visitTransactions(
        through limit: UInt64, _ visit: (GTID, CommitTimes, _ epoch: UInt64, _ isEmpty: Bool) -> Bool
    ) throws {
        var reader = SegmentReader(segment: self)
        let checksum = startState.checksum
        while let entry = try reader.nextEntry(through: limit) {
            guard entry.kind == .events, entry.chunk == .whole || entry.chunk == .begin else { continue }
            // An aborted transaction may have come again with other contents.
            if entry.chunk == .begin, entry.index == abortedRunIndex { continue }
            // A transaction that may still be empty, and how many of its statements were read.
            var open: (gtid: GTID, times: CommitTimes, statements: Int)?
            while reader.payloadRemaining > 0 {
                let count = try reader.fillPayload(atLeast: EventHeader.byteCount)
                let header = try EventHeader(decoding: reader.payload(count))
                let length = Int(header.eventLength)
                guard UInt64(length) <= reader.payloadRemaining else {
                    throw LogError(.corruption, file: path, offset: reader.offset, "an event does not fit its entry")
                }
                let isGTID = header.type == .gtid || header.type == .gtidTagged
                let isRead = (isGTID || open != nil && header.type == .query) && length <= SegmentReader.bufferBytes
                if isRead { _ = try reader.fillPayload(atLeast: length) }
                if let (gtid, times, statements) = open {
                    var fits = false
                    if isRead, header.type == .query {
                        let event = try QueryEvent(decoding: reader.payload(length), checksum: checksum)
                        fits = event.query.array == Self.emptyStatements[statements]
                    }
                    let isDecided = !fits || statements + 1 == Self.emptyStatements.count
                    open = isDecided ? nil : (gtid, times, statements + 1)
                    if isDecided, !visit(gtid, times, entry.epoch, fits) { return }
                }
                if isRead, isGTID {
                    let event = try GTIDEvent(decoding: reader.payload(length), checksum: checksum)
                    open = event.gtid.map { ($0, CommitTimes(event, header), 0) }
                }
                // The first chunk of a large transaction has only one GTID event.
                if entry.chunk == .begin { break }
                reader.consumePayload(length)
            }
            if let open, !visit(open.gtid, open.times, entry.epoch, false) { return }
        }
    }
}
