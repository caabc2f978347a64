import Common

/// The stored form of an index. Integers are little-endian, and bytes have a length-encoded length before them.
///
///     4     magic: `KBT2` with the parts of files, `KBT1` without them
///     u64   first index
///     u32   number of marks
///     for each mark:
///       place
///       u8    1 if it is ordinary, and 2 if it has times
///       2 u64 the times, if it has some
///       bytes GTID set
///       u8    number of server ids, then each as u32
///     place of the end
///     only after `KBT2`: u32 number of parts, and for each part:
///       bytes the file's name
///       3 u64 start, end and first index
///       event the last one
///       u8    1 if it is a head, and 2 if it has an opening
///       u64   end of the FORMAT_DESCRIPTION, and the event after it, if it has an opening
///     u32   CRC-32C of all bytes before
///
/// A place is index, offset, the two halves of the chain and position, each u64; then the bytes of the file's name, and those of the
/// FORMAT_DESCRIPTION, or none if it is that of the place before. An event is position, index and offset, each u64.
///
/// Release 0.5.0 wrote only `KBT1`.
/// If a later version needs more of the events that count as ordinary today, it must use another magic number.
extension SegmentIndex {
    private static let magicWithoutParts: UInt32 = 0x3154_424B
    private static let magicWithParts: UInt32 = 0x3254_424B
    private static let ordinaryFlag: UInt8 = 1
    private static let timesFlag: UInt8 = 2
    private static let headFlag: UInt8 = 1
    private static let openingFlag: UInt8 = 2
    private static let checksumBytes = 4

    /// No encoding is longer. That of a segment of 1 GiB usually has 10 KiB.
    package static let maxEncodedBytes: Int = 4 << 20

    /// The index as bytes, at most ``maxEncodedBytes``. If the parts do not fit beside the marks, they are left out. If the marks alone do not
    /// fit, for example because the GTIDs of their transactions have many gaps, they become a single mark that has only the times.
    package func encoded() -> [UInt8] {
        var (marks, bytes) = (marks, encoded(marks, nil))
        if bytes.count > Self.maxEncodedBytes, let first = marks.first {
            marks = [Mark(place: first.place, times: times, isOrdinary: false)]
            bytes = encoded(marks, nil)
        }
        guard let parts else { return bytes }
        let whole = encoded(marks, parts)
        return whole.count <= Self.maxEncodedBytes ? whole : bytes
    }

    private func encoded(_ marks: [Mark], _ parts: [FilePart]?) -> [UInt8] {
        var bytes: [UInt8] = []
        var format: [UInt8] = []
        func append(_ place: Place) {
            for number in [place.index, place.offset, place.chain.low, place.chain.high, place.position] {
                bytes.append(littleEndian: number)
            }
            bytes.append(lengthEncoded: place.file)
            bytes.append(lengthEncoded: place.formatDescription == format ? [] : place.formatDescription)
            format = place.formatDescription
        }
        bytes.append(littleEndian: parts == nil ? Self.magicWithoutParts : Self.magicWithParts)
        bytes.append(littleEndian: firstIndex)
        bytes.append(littleEndian: UInt32(clamping: marks.count))
        for mark in marks {
            append(mark.place)
            bytes.append((mark.isOrdinary ? Self.ordinaryFlag : 0) | (mark.times == nil ? 0 : Self.timesFlag))
            if let times = mark.times {
                bytes.append(littleEndian: times.lowerBound)
                bytes.append(littleEndian: times.upperBound)
            }
            bytes.append(lengthEncoded: mark.gtids.encoded())
            bytes.append(UInt8(mark.serverIDs.count))
            for id in mark.serverIDs { bytes.append(littleEndian: id) }
        }
        append(end)
        if let parts {
            bytes.append(littleEndian: UInt32(clamping: parts.count))
            for part in parts { Self.append(part, to: &bytes) }
        }
        let checksum = CRC32C.checksum(of: bytes.span.bytes)
        bytes.append(littleEndian: checksum)
        return bytes
    }

    private static func append(_ part: FilePart, to bytes: inout [UInt8]) {
        bytes.append(lengthEncoded: part.file)
        for number in [part.start, part.end, part.firstIndex, part.last.position, part.last.index, part.last.offset] {
            bytes.append(littleEndian: number)
        }
        bytes.append((part.isHead ? headFlag : 0) | (part.opening == nil ? 0 : openingFlag))
        guard let opening = part.opening else { return }
        for number in [opening.formatEnd, opening.event.position, opening.event.index, opening.event.offset] {
            bytes.append(littleEndian: number)
        }
    }

    /// Reads an index that fills `bytes`. The caller must still check ``belongs(toSegmentBefore:)``.
    ///
    /// - Throws: ``CodecError`` if the bytes are damaged, of another version, or contradict each other.
    package init(decoding bytes: RawSpan) throws(CodecError) {
        guard (Self.checksumBytes...Self.maxEncodedBytes).contains(bytes.byteCount) else {
            throw CodecError(.invalid, at: 0, "invalid index size of \(bytes.byteCount) bytes")
        }
        let covered = bytes.byteCount - Self.checksumBytes
        let content = bytes.extracting(0..<covered)
        guard CRC32C.checksum(of: content) == UInt32(littleEndian: bytes.unsafeLoadUnaligned(fromByteOffset: covered, as: UInt32.self))
        else { throw CodecError(.checksumMismatch, at: covered, "index checksum mismatch (CRC-32C)") }
        var reader = ByteReader(content)
        let magic = try reader.uint32()
        guard magic == Self.magicWithParts || magic == Self.magicWithoutParts else {
            throw CodecError(.unsupported, at: 0, "unsupported index version")
        }
        let firstIndex = try reader.uint64()
        var marks: [Mark] = []
        for _ in 0..<(try reader.uint32()) {
            let place = try Self.place(&reader, after: marks.last?.place)
            marks.append(try Self.mark(at: place, &reader))
        }
        let end = try Self.place(&reader, after: marks.last?.place)
        let parts = magic == Self.magicWithParts ? try Self.parts(&reader, after: firstIndex, before: end) : nil
        guard reader.isAtEnd else { throw CodecError(.invalid, at: reader.offset, "\(reader.remaining) unexpected bytes after the index") }
        guard (marks.first?.place ?? end).index - 1 == firstIndex else {
            throw CodecError(.invalid, at: 0, "the index does not begin after the segment entry")
        }
        self.init(firstIndex: firstIndex, marks: marks, end: end, parts: parts)
    }

    private static func place(_ reader: inout ByteReader, after previous: Place?) throws(CodecError) -> Place {
        let start = reader.offset
        let (index, offset) = (try reader.uint64(), try reader.uint64())
        let chain = Chain(low: try reader.uint64(), high: try reader.uint64())
        let position = try reader.uint64()
        let file = try reader.lengthEncodedBytes().array
        let format = try reader.lengthEncodedBytes().array
        guard index > previous?.index ?? 1, offset > previous?.offset ?? 0, offset <= Int64.max, file.count <= EntryHeader.maxFileNameBytes
        else { throw CodecError(.invalid, at: start, "a position in the index is out of order or out of bounds") }
        if !format.isEmpty { _ = try FormatDescriptionEvent(decoding: format.span.bytes) }
        return Place(
            index: index, offset: offset, chain: chain, file: file, position: position,
            formatDescription: format.isEmpty ? previous?.formatDescription ?? [] : format)
    }

    private static func mark(at place: Place, _ reader: inout ByteReader) throws(CodecError) -> Mark {
        let start = reader.offset
        let flags = try reader.uint8()
        guard flags & ~(ordinaryFlag | timesFlag) == 0 else { throw CodecError(.invalid, at: start, "an index mark has unknown flags") }
        var mark = Mark(place: place, isOrdinary: flags & ordinaryFlag != 0)
        if flags & timesFlag != 0 {
            let (lowest, highest) = (try reader.uint64(), try reader.uint64())
            guard lowest <= highest else { throw CodecError(.invalid, at: start, "the timestamps of an index mark are out of order") }
            mark.times = lowest...highest
        }
        let gtids = try reader.lengthEncodedBytes()
        mark.gtids = try GTIDSet(decoding: gtids)
        let count = Int(try reader.uint8())
        guard count <= Mark.maxServerIDs else { throw CodecError(.invalid, at: start, "an index mark has too many server ids (\(count))") }
        for _ in 0..<count { mark.serverIDs.append(try reader.uint32()) }
        return mark
    }

    /// - Parameter firstIndex: of the segment entry.
    private static func parts(_ reader: inout ByteReader, after firstIndex: UInt64, before end: Place) throws(CodecError) -> [FilePart] {
        var parts: [FilePart] = []
        for _ in 0..<(try reader.uint32()) {
            let start = reader.offset
            let file = try reader.lengthEncodedBytes().array
            var part = try FilePart(
                file: file, start: reader.uint64(), end: reader.uint64(), firstIndex: reader.uint64(), last: event(&reader), isHead: false)
            let flags = try reader.uint8()
            guard flags & ~(headFlag | openingFlag) == 0 else {
                throw CodecError(.invalid, at: start, "a part of the index has unknown flags")
            }
            part.isHead = flags & headFlag != 0
            if flags & openingFlag != 0 { part.opening = try FilePart.Opening(formatEnd: reader.uint64(), event: event(&reader)) }
            let first = part.opening?.event ?? part.last
            // Readers add sizes to the positions, and begin to read at the events.
            guard part.firstIndex > parts.last?.last.index ?? firstIndex, part.firstIndex <= first.index, first.index <= part.last.index,
                part.last.index < end.index, first.offset <= part.last.offset, part.last.offset < end.offset,
                max(part.start, part.end, first.position, part.opening?.formatEnd ?? 0) <= Int64.max
            else { throw CodecError(.invalid, at: start, "a part of the index is out of order or out of bounds") }
            parts.append(part)
        }
        return parts
    }

    private static func event(_ reader: inout ByteReader) throws(CodecError) -> FilePart.Event {
        try FilePart.Event(position: reader.uint64(), index: reader.uint64(), offset: reader.uint64())
    }
}
