import Common
import LogFormat
import LogStore

/// What the object of a closed segment says about itself, after the segment's bytes. It is a frame that zstd skips:
///
///     u32  0x184D2A5B
///     u32  number of the bytes that follow
///     4    `KBX1`
///     a zstd frame with tagged fields: 1, the next segment's start state; 2, the index, without the parts of files
///
/// Readers ignore other fields, so later versions can add some.
package struct SegmentTrailer: Sendable {
    /// The most bytes of a trailer, and of its fields before compression.
    static let maxBytes = 64 << 20
    private static let frameMagic: UInt32 = 0x184D_2A5B
    private static let magic = Array("KBX1".utf8)
    private static let stateTag: UInt16 = 1
    private static let indexTag: UInt16 = 2

    /// The segment's length and end. Its `end` is the state that the next segment begins with.
    package let contents: ClosedSegment
    /// Nil if the index is of another version. Then the segment must be read from its beginning.
    package let index: SegmentIndex?

    init(contents: ClosedSegment, index: SegmentIndex?) {
        self.contents = contents
        self.index = index
    }

    func encoded() -> [UInt8] {
        var fields = TaggedFieldWriter()
        fields.field(Self.stateTag, contents.end.encoded())
        if var index {
            // Release 0.5.0 could not use an index with them.
            index.parts = nil
            fields.field(Self.indexTag, index.encoded())
        }
        return SkippableFrame.make(magic: Self.frameMagic, Self.magic + fields.bytes.withUnsafeBytes { FrameCompressor().frame(of: $0) })
    }

    init(decoding bytes: RawSpan) throws(CodecError) {
        var reader = ByteReader(bytes)
        try SkippableFrame.enter(magic: Self.frameMagic, &reader, name: "trailer")
        guard try reader.bytes(Self.magic.count).begins(with: Self.magic) else {
            throw CodecError(.invalid, at: 0, "the trailer is not a Kingbus trailer")
        }
        let frame = reader.rest()
        guard let count = FrameDecompressor.contentBytes(of: frame, limit: Self.maxBytes) else {
            throw CodecError(.invalid, at: 0, "the trailer has no valid length")
        }
        var fields = [UInt8](repeating: 0, count: count)
        try FrameDecompressor().decompress(frame, into: &fields)
        try self.init(fields: fields.span.bytes)
    }

    init(fields bytes: RawSpan) throws(CodecError) {
        var fields = TaggedFieldReader(bytes)
        var (state, index): (LogState?, SegmentIndex?) = (nil, nil)
        while let value = try fields.next() {
            if fields.tag == Self.stateTag { state = try LogState(decoding: value) }
            if fields.tag == Self.indexTag { index = try? SegmentIndex(decoding: value) }
        }
        // Readers compute the index of the next entry.
        guard let state, state.index >= state.segment.firstIndex, state.index < .max - 1 else {
            throw CodecError(.invalid, at: 0, "the trailer does not record the end of the segment")
        }
        self.init(contents: ClosedSegment(before: state), index: index?.belongs(toSegmentBefore: state) == true ? index : nil)
    }
}
