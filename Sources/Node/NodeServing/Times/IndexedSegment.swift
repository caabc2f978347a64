import Common
import LogFormat
import LogStore
import NodeBase

/// A complete transaction that a search has found.
package struct FoundTransaction: Sendable {
    package let gtid: GTID
    /// Its commit time, in microseconds since 1970.
    package let time: UInt64
    /// Where its first event begins, as readers see it.
    package let position: UpstreamPosition
    /// The server that wrote it first.
    package let serverID: UInt32
    let segment: Segment
    /// The entry in which it begins, and where that entry begins in the segment's file.
    let entryIndex: UInt64
    let entryOffset: UInt64
    /// Bytes of that entry's payload before it.
    let payloadOffset: UInt64
}

/// A segment whose transactions can be read mark by mark.
struct IndexedSegment {
    let segment: Segment
    let index: SegmentIndex
    /// Later entries are not read.
    let visibleIndex: UInt64

    /// Passes on the complete transactions of a mark in order, until `body` returns false. Blocks while it reads.
    ///
    /// - Throws: ``LogError`` if the file cannot be read or is damaged.
    func forEachTransaction(ofMark number: Int, _ body: (FoundTransaction) -> Bool) throws(LogError) {
        let place = index.marks[number].place
        let last = min(index.end(ofMark: number).index - 1, visibleIndex)
        var reader = SegmentReader(segment: segment, at: place.offset, index: place.index)
        var names = ServedNames(segment.startState)
        /// The transaction whose last entry is still to come. It counts only if that one is not an abort.
        var open: FoundTransaction?
        while let entry = try reader.nextEntry(through: last) {
            guard entry.kind == .events, entry.chunk != .middle else { continue }
            if entry.chunk == .end {
                if let transaction = open.take(), !body(transaction) { return }
                continue
            }
            while try reader.verifyPayload() > 0 {}
            while reader.payloadRemaining > 0 {
                let before = entry.payloadLength - reader.payloadRemaining
                guard let (header, event) = try nextEvent(&reader), let gtid = event.gtid else { continue }
                let transaction = FoundTransaction(
                    gtid: gtid, time: header.commitTime(recorded: event.commitTime),
                    position: UpstreamPosition(file: names.name(of: entry.file), offset: entry.position &+ before),
                    serverID: header.serverID, segment: segment, entryIndex: entry.index, entryOffset: reader.entryOffset,
                    payloadOffset: before)
                guard entry.chunk == .whole else {
                    open = transaction
                    break
                }
                guard body(transaction) else { return }
            }
        }
    }

    /// Moves past the next event of the entry, and returns it if it begins a transaction.
    func nextEvent(_ reader: inout SegmentReader) throws(LogError) -> (EventHeader, GTIDEvent)? {
        let header = try reader.nextEventHeader()
        let length = Int(header.eventLength)
        var event: GTIDEvent?
        if header.type.opensGroup {
            let count = min(length, try reader.fillPayload(atLeast: min(length, SegmentReader.bufferBytes)))
            do { event = try GTIDEvent(decoding: reader.payload(count), checksum: segment.checksum) } catch {
                throw LogError(.corruption, file: segment.path, offset: reader.offset, error.reason)
            }
        }
        reader.consumePayload(length)
        return event.map { (header, $0) }
    }
}

extension SegmentReader {
    /// The header of the event that the rest of the payload begins with. The reader does not move.
    ///
    /// - Throws: ``LogError`` if the payload does not have a whole event.
    mutating func nextEventHeader() throws(LogError) -> EventHeader {
        let count = try fillPayload(atLeast: EventHeader.byteCount)
        guard let header = try? EventHeader(decoding: payload(count)), UInt64(header.eventLength) <= payloadRemaining else {
            throw LogError(.corruption, file: segment.path, offset: offset, "an event extends past the end of its log entry")
        }
        return header
    }
}
