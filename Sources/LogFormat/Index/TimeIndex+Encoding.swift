import Common

/// The stored form of an index. Integers are little-endian, and bytes have a length-encoded length before them.
///
///     4     magic `KBT1`
///     u64   first index
///     u32   number of marks
///     for each mark:
///       place
///       u8    1 if it is ordinary, and 2 if it has times
///       2 u64 the times, if it has some
///       bytes GTID set
///       u8    number of server ids, then each as u32
///     place of the end
///     u32   CRC-32C of all bytes before
///
/// A place is index, offset, the two halves of the chain and position, each u64; then the bytes of the file's name, and those of the
/// FORMAT_DESCRIPTION, or none if it is that of the place before.
///
/// If a later version needs more of the events that count as ordinary today, it must use another magic number.
extension TimeIndex {
    private static let magic: UInt32 = 0x3154_424B
    private static let ordinaryFlag: UInt8 = 1
    private static let timesFlag: UInt8 = 2
    private static let checksumBytes = 4

    /// No encoding is longer. That of a segment of 1 GiB usually has 10 KiB.
    package static let maxEncodedBytes: Int = 4 << 20

    /// The index as bytes. If it needs more than ``maxEncodedBytes``, for example because the GTIDs of its transactions have many gaps, the
    /// result is an index with a single mark that has only the times.
    package func encoded() -> [UInt8] {
        let bytes = encoded(marks)
        guard bytes.count > Self.maxEncodedBytes, let first = marks.first else { return bytes }
        return encoded([Mark(place: first.place, times: times, isOrdinary: false)])
    }

    private func encoded(_ marks: [Mark]) -> [UInt8] {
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
        bytes.append(littleEndian: Self.magic)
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
        let checksum = CRC32C.checksum(of: bytes.span.bytes)
        bytes.append(littleEndian: checksum)
        return bytes
    }

    /// Reads an index that fills `bytes`. The caller must still check ``belongs(toSegmentBefore:)``.
    ///
    /// - Throws: ``CodecError`` if the bytes are damaged, of another version, or contradict each other.
    package init(decoding bytes: RawSpan) throws(CodecError) {
        guard (Self.checksumBytes...Self.maxEncodedBytes).contains(bytes.byteCount) else {
            throw CodecError(.invalid, at: 0, "no time index has \(bytes.byteCount) bytes")
        }
        let covered = bytes.byteCount - Self.checksumBytes
        let content = bytes.extracting(0..<covered)
        guard CRC32C.checksum(of: content) == UInt32(littleEndian: bytes.unsafeLoadUnaligned(fromByteOffset: covered, as: UInt32.self))
        else { throw CodecError(.checksumMismatch, at: covered, "the time index's CRC-32C is wrong") }
        var reader = ByteReader(content)
        guard try reader.uint32() == Self.magic else { throw CodecError(.unsupported, at: 0, "the time index is of another version") }
        let firstIndex = try reader.uint64()
        var marks: [Mark] = []
        for _ in 0..<(try reader.uint32()) {
            let place = try Self.place(&reader, after: marks.last?.place)
            marks.append(try Self.mark(at: place, &reader))
        }
        let end = try Self.place(&reader, after: marks.last?.place)
        guard reader.isAtEnd else { throw CodecError(.invalid, at: reader.offset, "\(reader.remaining) bytes follow the time index") }
        guard (marks.first?.place ?? end).index - 1 == firstIndex else {
            throw CodecError(.invalid, at: 0, "the time index does not begin after the segment entry")
        }
        self.init(firstIndex: firstIndex, marks: marks, end: end)
    }

    private static func place(_ reader: inout ByteReader, after previous: Place?) throws(CodecError) -> Place {
        let start = reader.offset
        let (index, offset) = (try reader.uint64(), try reader.uint64())
        let chain = Chain(low: try reader.uint64(), high: try reader.uint64())
        let position = try reader.uint64()
        let file = try reader.lengthEncodedBytes().array
        let format = try reader.lengthEncodedBytes().array
        guard index > previous?.index ?? 1, offset > previous?.offset ?? 0, offset <= Int64.max, file.count <= EntryHeader.maxFileNameBytes
        else { throw CodecError(.invalid, at: start, "a place of the time index is out of order or out of bounds") }
        if !format.isEmpty { _ = try FormatDescriptionEvent(decoding: format.span.bytes) }
        return Place(
            index: index, offset: offset, chain: chain, file: file, position: position,
            formatDescription: format.isEmpty ? previous?.formatDescription ?? [] : format)
    }

    private static func mark(at place: Place, _ reader: inout ByteReader) throws(CodecError) -> Mark {
        let start = reader.offset
        let flags = try reader.uint8()
        guard flags & ~(ordinaryFlag | timesFlag) == 0 else { throw CodecError(.invalid, at: start, "a mark has unknown flags") }
        var mark = Mark(place: place, isOrdinary: flags & ordinaryFlag != 0)
        if flags & timesFlag != 0 {
            let (lowest, highest) = (try reader.uint64(), try reader.uint64())
            guard lowest <= highest else { throw CodecError(.invalid, at: start, "the times of a mark are out of order") }
            mark.times = lowest...highest
        }
        let gtids = try reader.lengthEncodedBytes()
        mark.gtids = try GTIDSet(decoding: gtids)
        let count = Int(try reader.uint8())
        guard count <= Mark.maxServerIDs else { throw CodecError(.invalid, at: start, "a mark has \(count) server ids") }
        for _ in 0..<count { mark.serverIDs.append(try reader.uint32()) }
        return mark
    }
}
