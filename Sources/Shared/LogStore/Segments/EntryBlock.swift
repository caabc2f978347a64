import Common
import LogFormat

/// Consecutive whole entries of a segment in memory. Their headers are decoded, and their events are verified.
///
///     let block = EntryBlock(segment, from: place, through: commitIndex)
///     reader.use(block)
///
/// It does not change, so any number of readers on any thread can use it (``SegmentReader/use(_:)``). It reports no errors: it ends before an
/// entry that is damaged or cannot be read. A reader that gets there reads the file itself, and finds the error.
package final class EntryBlock: @unchecked Sendable {  // It changes only while it has one owner.
    /// Where an entry begins.
    package struct Place: Hashable, Sendable {
        package var index: UInt64
        /// In the segment's file.
        package var offset: UInt64
    }

    struct Entry {
        var header: EntryHeader
        /// Where the entry and its payload begin in the block.
        var start: Int
        var payloadStart: Int
        var trailerByteCount: Int
    }

    /// The most bytes of a block. Only an entry with a very large event is longer.
    package static let maxBytes = 2 << 20
    /// Bytes read at a time. Their checksum is computed while they are in the processor's cache.
    private static let pieceBytes = 128 << 10

    /// The place of the first entry, and the place after the last one.
    package let first: Place
    package private(set) var end: Place
    private(set) var entries: [Entry] = []
    private(set) var bytes = UnsafeMutableRawBufferPointer(start: nil, count: 0)

    /// - Parameters:
    ///   - limit: the highest index whose bytes are final, such as the commit index.
    ///   - wantedBytes: no entry begins after this many bytes.
    ///   - old: a block that the caller needs no more. If no reader uses it, the new block takes its memory.
    package init(
        _ segment: Segment, from first: Place, through limit: UInt64, aimingFor wantedBytes: Int = maxBytes,
        replacing old: consuming EntryBlock? = nil
    ) {
        self.first = first
        end = first
        if isKnownUniquelyReferenced(&old), let old {
            swap(&bytes, &old.bytes)
            swap(&entries, &old.entries)
        }
        let previous = entries.last?.header
        entries.removeAll(keepingCapacity: true)
        let fileBytes = segment.byteCount
        let readable = Int(min(UInt64(Self.maxBytes), fileBytes - min(fileBytes, first.offset)))
        if bytes.count < readable {
            bytes.deallocate()
            bytes = .allocate(byteCount: readable, alignment: 16)
        }
        try? read(segment, through: limit, readable: readable, wantedBytes: wantedBytes, after: previous)
    }

    deinit { bytes.deallocate() }

    package var isEmpty: Bool { end == first }

    /// Whether an entry of the block begins at this place.
    package func contains(_ place: Place) -> Bool {
        place.index >= first.index && place.index < end.index
            && first.offset + UInt64(entries[Int(place.index - first.index)].start) == place.offset
    }

    /// - Parameter previous: any earlier header, whose file name may be shared.
    private func read(_ segment: Segment, through limit: UInt64, readable: Int, wantedBytes: Int, after previous: EntryHeader?) throws {
        let (bytes, serverID, checksum) = (bytes, segment.serverID, segment.checksum)
        var (start, filled, previous) = (0, 0, previous)
        /// Reads the next piece, but little that belongs to the next block.
        func readPiece(needing needed: Int) throws(LogError) -> Bool {
            let pieceEnd = min(readable, filled + Self.pieceBytes, max(wantedBytes, needed))
            let free = UnsafeMutableRawBufferPointer(rebasing: bytes[filled..<pieceEnd])
            let count = try segment.file.read(at: first.offset + UInt64(filled), into: free)
            filled += count
            return count > 0
        }
        while end.index <= limit, start < min(readable, wantedBytes) {
            let headerEnd = min(readable, start + StoredHeader.maxByteCount)
            while filled < headerEnd { guard try readPiece(needing: headerEnd) else { return } }
            let head = UnsafeRawBufferPointer(rebasing: bytes[start..<filled])
            let stored = try StoredHeader(decoding: head.bytes, serverID: serverID, checksum: checksum, sharing: previous)
            guard stored.header.index == end.index, stored.storedByteCount <= UInt64(readable - start) else { return }
            let entryEnd = start + Int(stored.storedByteCount)
            var (checked, payloadChecksum) = (start + stored.byteCount, UInt32(0))
            while checked < entryEnd {
                if filled == checked { guard try readPiece(needing: entryEnd) else { return } }
                let piece = UnsafeRawBufferPointer(rebasing: bytes[checked..<min(filled, entryEnd)])
                payloadChecksum = CRC32C.checksum(of: piece.bytes, continuing: payloadChecksum)
                checked += piece.count
            }
            guard !stored.header.kind.hasEventPayload || payloadChecksum == stored.header.payloadChecksum else { return }
            entries.append(
                Entry(
                    header: stored.header, start: start, payloadStart: start + stored.byteCount, trailerByteCount: stored.trailerByteCount))
            end = Place(index: end.index + 1, offset: first.offset + UInt64(entryEnd))
            (start, previous) = (entryEnd, stored.header)
        }
    }
}
