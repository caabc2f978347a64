import CZstd
import Common

/// The end of an object: a list of its zstd frames, so that each can be read alone. It is a skippable frame of zstd's seekable format
/// (zstd, contrib/seekable_format). Integers are little-endian.
///
///     u32  0x184D2A5E
///     u32  number of the bytes that follow
///     for each frame, also for a ``SegmentTrailer``:
///       u32  its size
///       u32  the size of its content
///       u32  the low half of its content's XXH64, as at the frame's end
///     u32  number of frames
///     u8   0x80: there are checksums
///     u32  0x8F92EAB1
struct SeekTable: Hashable, Sendable {
    struct Frame: Hashable, Sendable {
        /// Its place in the object, before encryption.
        let stored: Range<UInt64>
        /// The place of its content among that of all frames.
        let content: Range<UInt64>
        let checksum: UInt32
    }

    /// The most content of a frame: an entry with a full batch of 1 MiB fits.
    static let maxContentBytes = (1 << 20) + (128 << 10)
    static let footerBytes = 9
    /// Enough for a segment of 500 GiB.
    private static let maxFrames = 1 << 20
    private static let entryBytes = 12
    private static let frameMagic: UInt32 = 0x184D_2A5E
    private static let footerMagic: UInt32 = 0x8F92_EAB1
    private static let hasChecksums: UInt8 = 0x80
    /// The checksum of no content, which a trailer has.
    private static let emptyChecksum: UInt32 = 0x51D8_E999

    /// The frames with content; none of them is empty.
    private(set) var frames: [Frame] = []
    /// The place of the trailer, if one follows them.
    private(set) var trailer: Range<UInt64>?

    init() {}

    var contentBytes: UInt64 { frames.last?.content.upperBound ?? 0 }
    private var framesEnd: UInt64 { frames.last?.stored.upperBound ?? 0 }

    /// The checksum at the end of a frame, which has at least four bytes.
    static func checksum(of frame: UnsafeRawBufferPointer) -> UInt32 {
        UInt32(littleEndian: frame.loadUnaligned(fromByteOffset: frame.count - 4, as: UInt32.self))
    }

    mutating func addFrame(storedBytes: Int, contentBytes count: Int, checksum: UInt32) {
        frames.append(
            Frame(
                stored: framesEnd..<framesEnd + UInt64(storedBytes), content: contentBytes..<contentBytes + UInt64(count),
                checksum: checksum))
    }

    mutating func addTrailer(storedBytes: Int) { trailer = framesEnd..<framesEnd + UInt64(storedBytes) }

    /// The number of the frame with this byte of the content, which must be below ``contentBytes``.
    func frameNumber(holding offset: UInt64) -> Int { frames.firstPosition { $0.content.upperBound > offset } }

    func encoded() -> [UInt8] {
        let entries =
            frames.map { [UInt32($0.stored.count), UInt32($0.content.count), $0.checksum] }
            + (trailer.map { [[UInt32($0.count), 0, Self.emptyChecksum]] } ?? [])
        var bytes: [UInt8] = []
        for number in entries.joined() { bytes.append(littleEndian: number) }
        bytes.append(littleEndian: UInt32(entries.count))
        bytes.append(Self.hasChecksums)
        bytes.append(littleEndian: Self.footerMagic)
        return SkippableFrame.make(magic: Self.frameMagic, bytes)
    }

    /// The size of the table with which the bytes end. Only their last ``footerBytes`` are needed.
    static func byteCount(endingWith end: RawSpan) throws(CodecError) -> Int {
        var reader = ByteReader(end.extracting(last: footerBytes))
        let count = end.byteCount >= footerBytes ? Int(try reader.uint32()) : 0
        guard (1...maxFrames).contains(count), try reader.uint8() == hasChecksums, try reader.uint32() == footerMagic else {
            throw CodecError(.invalid, at: 0, "the object does not end with a seek table; it may be truncated")
        }
        return SkippableFrame.headerBytes + count * entryBytes + footerBytes
    }

    /// - Parameters:
    ///   - bytes: exactly the table.
    ///   - offset: where it begins in its object. The frames must fill everything before.
    init(decoding bytes: RawSpan, at offset: UInt64) throws(CodecError) {
        let invalid = CodecError(.invalid, at: 0, "the seek table does not match the object")
        guard try Self.byteCount(endingWith: bytes) == bytes.byteCount else { throw invalid }
        var reader = ByteReader(bytes)
        try SkippableFrame.enter(magic: Self.frameMagic, &reader, name: "seek table")
        while reader.remaining > Self.footerBytes {
            let (stored, content, checksum) = (Int(try reader.uint32()), Int(try reader.uint32()), try reader.uint32())
            guard trailer == nil, stored >= SkippableFrame.headerBytes else { throw invalid }
            if content == 0 {
                guard stored <= SegmentTrailer.maxBytes, checksum == Self.emptyChecksum else { throw invalid }
                addTrailer(storedBytes: stored)
            } else {
                guard content <= Self.maxContentBytes, stored <= ZSTD_compressBound(content) else { throw invalid }
                addFrame(storedBytes: stored, contentBytes: content, checksum: checksum)
            }
        }
        guard trailer?.upperBound ?? framesEnd == offset else { throw invalid }
    }
}

extension Array {
    /// The position of the first element that meets the condition, found by bisection; `count` if none does. All later ones must meet it, too.
    func firstPosition<Failure>(where condition: (Element) throws(Failure) -> Bool) throws(Failure) -> Int {
        var (low, high) = (0, count)
        while low < high {
            let middle = (low + high) / 2
            if try condition(self[middle]) { high = middle } else { low = middle + 1 }
        }
        return low
    }
}
