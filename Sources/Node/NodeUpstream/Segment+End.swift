import Common
import LogFormat
import LogStore

/// Reads the last entries of a segment file of the cluster log, without reading the whole file. The leader uses this to find a recent
/// transaction before a binlog dump, while commits at the primary may be waiting.
///
/// Entries have no link to earlier ones, so the search finds an entry's header by its magic number and verifies it by reading on.
extension Segment {
    private static let firstWindowBytes: UInt64 = 64 << 10
    /// With this factor, all shorter attempts together read a seventh of the last one.
    private static let growth: UInt64 = 8

    /// Calls `search` with readers that begin further and further before the end, and finally with a reader for the whole segment, until
    /// it returns true. `search` also gets `last`, the index of an entry of this segment whose bytes are final. Later ones are not read.
    func searchEnd(through last: UInt64, _ search: (inout SegmentReader, UInt64) throws -> Bool) throws {
        var window = Self.firstWindowBytes
        while case let end = byteCount, end - firstEntryOffset > window {
            if let place = entry(from: end - window, before: end, leadingTo: last) {
                var reader = SegmentReader(segment: self, at: place.offset, index: place.index)
                if try search(&reader, last) { return }
            }
            window *= Self.growth
        }
        var reader = SegmentReader(segment: self)
        _ = try search(&reader, last)
    }

    /// An entry near the start of a range of bytes; nil if none is found, or if the file was truncated meanwhile.
    private func entry(from start: UInt64, before end: UInt64, leadingTo last: UInt64) -> (offset: UInt64, index: UInt64)? {
        var bytes = [UInt8](repeating: 0, count: Int(Self.firstWindowBytes) + StoredHeader.maxByteCount)
        for base in stride(from: start, to: end, by: Int(Self.firstWindowBytes)) {
            let count = Int(min(UInt64(bytes.count), end - base))
            let isRead = bytes.withUnsafeMutableBytes { (try? read(at: base, into: .init(rebasing: $0[..<count]))) != nil }
            guard isRead else { return nil }
            let span = bytes.span.bytes.extracting(0..<count)
            for offset in 0..<max(0, min(Int(Self.firstWindowBytes), count - EventHeader.byteCount - EntryHeader.fixedByteCount + 1)) {
                let magic = span.unsafeLoadUnaligned(fromByteOffset: offset + EventHeader.byteCount, as: UInt32.self)
                guard UInt32(littleEndian: magic) == EntryHeader.magic,
                    let stored = try? StoredHeader(decoding: span.extracting(offset..<count), serverID: serverID, checksum: checksum)
                else { continue }
                // Try only the first match. A false match comes from a table row that contains a copy of a segment, and such a row has many
                // more. A larger window is cheaper than following each of them.
                return successor(of: (base + UInt64(offset), stored.header.index), leadingTo: last)
            }
        }
        return nil
    }

    /// The entry after a supposed header; nil if the header is false. A table row can contain bytes that look like a header, so the header
    /// counts only if an unbroken series of entries leads from there to `last`. Even then the bytes may be row data inside the entry whose
    /// index they claim, so the result is the next entry.
    private func successor(of first: (offset: UInt64, index: UInt64), leadingTo last: UInt64) -> (offset: UInt64, index: UInt64)? {
        guard first.index >= firstIndex, first.index < last else { return nil }
        var reader = SegmentReader(segment: self, at: first.offset, index: first.index)
        var second: UInt64?
        while let header = try? reader.nextEntry(through: last) {
            if header.index == first.index + 1 { second = reader.entryOffset }
            if header.index == last { return second.map { ($0, first.index + 1) } }
        }
        return nil
    }
}
