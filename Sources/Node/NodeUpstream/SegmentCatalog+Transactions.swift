import Common
import LogFormat
import LogStore
import NodeBase
import NodeConsensus

/// Finds recent transactions in the cluster log before the leader begins a binlog dump: one to compare with the server's history, and one
/// at which the dump can resume.
///
/// Commits at a semi-sync primary wait meanwhile, so a search reads a segment's end first, and more only if that is not enough. These
/// functions block: do not call them on an event loop.
extension SegmentCatalog {
    /// The most segments that are read to find a transaction.
    private static let maxSearchedSegments = 3

    /// A resumed dump sends the log's last transaction again. Up to this size, that takes only a moment. For a larger transaction, resuming
    /// pays only if it saves the server a scan of eight times as many bytes.
    private static let maxResentBytes: UInt64 = 4 << 20

    /// The last transaction among `gtids`, which have one UUID and tag, that can show whether a server has the log's history. Nil if the
    /// log has none up to the committed entry `limit`. `serverEpoch` is the log's epoch whose events come from that server, if known.
    ///
    /// An empty transaction from another server shows nothing. Operators inject one at the primary to cover an errant GTID that only a
    /// replica has, and that replica keeps its own transaction under the GTID.
    func lastComparable(of gtids: GTIDSet, serverEpoch: UInt64?, through limit: UInt64) throws -> LoggedTransaction? {
        let segments = segments().filter { $0.firstIndex <= limit }
        var remaining = gtids
        for _ in 0..<Self.maxSearchedSegments {
            guard let source = remaining.entries.last,
                let last = source.ranges.last.flatMap({ GTID(tsid: source.tsid, number: $0.upperBound) }),
                let slot = segments.lastIndex(where: { !$0.executedBefore.contains(last) })
            else { return nil }
            var best: LoggedTransaction?
            // Read ever more of the segment's end, until that part includes the highest GTID and a transaction that can be compared.
            try segments[slot].searchEnd(through: segments.lastEntry(of: slot, limit: limit)) { reader, limit in
                var hasLast = false
                try reader.forEachTransaction(through: limit, serverEpoch: serverEpoch) { logged, isEmpty in
                    guard remaining.contains(logged.gtid) else { return true }
                    hasLast = hasLast || logged.gtid == last
                    if logged.isFromServer || !isEmpty, logged.gtid.number >= best?.gtid.number ?? 0 { best = logged }
                    return best?.gtid != last
                }
                return hasLast && best != nil
            }
            if let best { return best }
            remaining = remaining.intersection(segments[slot].startState.executed)
        }
        return nil
    }

    /// The last complete transaction of the log, with which a dump can begin. Nil if it is not in the upstream's file in which the log
    /// ends, or if sending it again would take longer than a scan of that file.
    func lastTransaction(of state: LogState) throws -> LoggedTransaction? {
        let segments = segments().filter { $0.firstIndex <= state.visibleIndex }
        var last: LoggedTransaction?
        for slot in segments.indices.suffix(Self.maxSearchedSegments).reversed() where last == nil {
            guard segments[slot].epoch == state.epoch else { return nil }
            try segments[slot].searchEnd(through: segments.lastEntry(of: slot, limit: state.visibleIndex)) { reader, limit in
                try reader.forEachTransaction(through: limit, serverEpoch: state.epoch) { logged, _ in
                    if state.executed.contains(logged.gtid) { last = logged }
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
    /// The index of the last entry of the segment at `slot`; `limit` for the last segment.
    fileprivate func lastEntry(of slot: Int, limit: UInt64) -> UInt64 { slot + 1 < count ? self[slot + 1].firstIndex - 1 : limit }
}

extension SegmentReader {
    /// The statements of an empty transaction, as MySQL writes them.
    private static let emptyStatements = [Array("BEGIN".utf8), Array("COMMIT".utf8)]

    /// Calls `body` with each transaction up to the entry `limit`, until it returns false.
    fileprivate mutating func forEachTransaction(
        through limit: UInt64, serverEpoch: UInt64?, _ body: (LoggedTransaction, _ isEmpty: Bool) -> Bool
    ) throws {
        let checksum = segment.checksum
        while let entry = try nextEntry(through: limit) {
            // A large transaction is split into chunks, each an entry. Only the first chunk has its GTID event.
            guard entry.kind == .events, entry.chunk == .whole || entry.chunk == .begin else { continue }
            // An aborted transaction may have come again with other contents.
            if entry.chunk == .begin, entry.index == segment.abortedRunIndex { continue }
            // A transaction that is not reported yet because it may still be empty, and how many of `emptyStatements` it has matched.
            var pending: (logged: LoggedTransaction, statements: Int)?
            while payloadRemaining > 0 {
                let count = try fillPayload(atLeast: EventHeader.byteCount)
                let header = try EventHeader(decoding: payload(count))
                let length = Int(header.eventLength)
                guard UInt64(length) <= payloadRemaining else {
                    throw LogError(.corruption, file: segment.path, offset: offset, "an event extends past the end of its log entry")
                }
                let isGTID = header.type == .gtid || header.type == .gtidTagged
                let isLoaded = (isGTID || pending != nil && header.type == .query) && length <= Self.bufferBytes
                if isLoaded { _ = try fillPayload(atLeast: length) }
                if let (logged, statements) = pending {
                    let looksEmpty =
                        try isLoaded && header.type == .query
                        && QueryEvent(decoding: payload(length), checksum: checksum).query.array == Self.emptyStatements[statements]
                    let isDecided = !looksEmpty || statements + 1 == Self.emptyStatements.count
                    pending = isDecided ? nil : (logged, statements + 1)
                    if isDecided, !body(logged, looksEmpty) { return }
                }
                if isLoaded, isGTID {
                    let event = try GTIDEvent(decoding: payload(length), checksum: checksum)
                    let place = UpstreamPosition(file: entry.file, offset: entry.position &+ (entry.payloadLength - payloadRemaining))
                    let times = CommitTimes(event, header)
                    let isFromServer = entry.epoch == serverEpoch
                    pending = event.gtid.map { (LoggedTransaction(gtid: $0, times: times, isFromServer: isFromServer, place: place), 0) }
                }
                if entry.chunk == .begin { break }
                consumePayload(length)
            }
            if let pending, !body(pending.logged, false) { return }
        }
    }
}
