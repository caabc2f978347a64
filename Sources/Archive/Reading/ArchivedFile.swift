import Common
import LogStore
import ObjectStore
import Synchronization

/// A `File` that cannot be changed.
package protocol ReadOnlyFile: File {}

extension ReadOnlyFile {
    package func write(_ first: UnsafeRawBufferPointer, _ second: UnsafeRawBufferPointer, at offset: UInt64) throws(LogError) -> Int {
        throw readOnly
    }

    package func truncate(to size: UInt64) throws(LogError) { throw readOnly }
    package func sync() {}
    package func syncWithMetadata() {}

    private var readOnly: LogError { LogError(.readOnly, file: path, "a file in the archive cannot be changed") }
}

/// The uncompressed bytes of one object. Reads block; ``ArchiveError/init(reading:)`` gives the cause of their errors.
///
/// It is made for one reader. If that reads one frame after the other, the file asks for ranges of 2 MiB, and stays two of them ahead. So it
/// holds at most three ranges and one uncompressed frame: 7.2 MiB. Releasing the file cancels its requests.
package final class ArchivedFile: ReadOnlyFile {
    private static let rangeBytes: UInt64 = 2 << 20
    private static let maxRanges = 3
    /// So much of an object's end is read first. That is enough for the seek table and the trailer of a usual segment.
    static let endBytes = 32 << 10

    /// Frames that are read by one request.
    private struct FrameRange {
        let frames: Range<Int>
        var request: ObjectBytes.Request
        /// Nil until they are needed.
        var bytes: ArraySlice<UInt8>?
    }

    private struct State: ~Copyable {
        /// They follow each other.
        var ranges: [FrameRange] = []
        /// The frame that ``content`` is from.
        var frame: Int?
        var content: [UInt8] = []
        let decompressor = FrameDecompressor()
    }

    package var path: String { object.location }
    /// The object's size in the store.
    package var storedByteCount: UInt64 { object.storedByteCount }
    let table: SeekTable
    /// Nil for a piece.
    let trailer: SegmentTrailer?
    private let object: ObjectBytes
    private let state = Mutex(State())

    /// Reads the end of an object.
    init(_ object: ObjectBytes) throws(ArchiveError) {
        self.object = object
        let size = object.byteCount
        let end = try object.read(size - min(size, UInt64(Self.endBytes))..<size)
        func decode<Value>(_ range: Range<UInt64>, _ decode: (RawSpan) throws(CodecError) -> Value) throws(ArchiveError) -> Value {
            let following = Int(size - range.lowerBound)
            let bytes = Array(following <= end.count ? end.suffix(following).prefix(range.count) : try object.read(range))
            do { return try decode(bytes.span.bytes) } catch { throw ArchiveError(error, object.location) }
        }
        let tableBytes = try decode(size - min(size, UInt64(SeekTable.footerBytes))..<size, SeekTable.byteCount(endingWith:))
        let start = size - min(size, UInt64(tableBytes))
        table = try decode(start..<size) { bytes throws(CodecError) in try SeekTable(decoding: bytes, at: start) }
        trailer = try table.trailer.map { range throws(ArchiveError) in try decode(range, SegmentTrailer.init(decoding:)) }
    }

    package func size() -> UInt64 { table.contentBytes }

    package func read(at offset: UInt64, into buffer: UnsafeMutableRawBufferPointer) throws(LogError) -> Int {
        guard offset < table.contentBytes, !buffer.isEmpty else { return 0 }
        let number = table.frameNumber(holding: offset)
        return try state.withLock { state throws(LogError) in
            do throws(ArchiveError) { try load(number, &state) } catch {
                // The next read asks again.
                state.ranges = []
                throw error.logError
            }
            return state.content.withUnsafeBytes { content in
                let rest = content.dropFirst(Int(offset - table.frames[number].content.lowerBound)).prefix(buffer.count)
                buffer.copyMemory(from: UnsafeRawBufferPointer(rebasing: rest))
                return rest.count
            }
        }
    }

    private func load(_ number: Int, _ state: inout State) throws(ArchiveError) {
        if state.frame == number { return }
        request(number, isSequential: state.frame == number - 1, &state.ranges)
        state.frame = nil
        let bytes = if let bytes = state.ranges[0].bytes { bytes } else { try object.finish(&state.ranges[0].request) }
        state.ranges[0].bytes = bytes
        let frame = table.frames[number]
        let start = Int(frame.stored.lowerBound - table.frames[state.ranges[0].frames.lowerBound].stored.lowerBound)
        let stored = bytes.dropFirst(start).prefix(frame.stored.count)
        state.content.reserveCapacity(min(SeekTable.maxContentBytes, Int(clamping: table.contentBytes)))
        state.content.removeLast(max(0, state.content.count - frame.content.count))
        state.content.append(contentsOf: repeatElement(0, count: frame.content.count - state.content.count))
        do throws(CodecError) {
            guard stored.withUnsafeBytes(SeekTable.checksum(of:)) == frame.checksum else {
                throw CodecError(.checksumMismatch, at: 0, "a compressed frame is not the one in the seek table")
            }
            try state.decompressor.decompress(stored.span.bytes, into: &state.content)
        } catch { throw ArchiveError(.damaged, path, "\(error.reason) (at byte \(frame.stored.lowerBound))") }
        state.frame = number
    }

    /// Makes the first range one with this frame.
    private func request(_ number: Int, isSequential: Bool, _ ranges: inout [FrameRange]) {
        func begin(_ frames: Range<Int>) -> FrameRange {
            let stored = table.frames[frames.lowerBound].stored.lowerBound..<table.frames[frames.upperBound - 1].stored.upperBound
            return FrameRange(frames: frames, request: object.begin(stored))
        }
        ranges.removeAll { $0.frames.upperBound <= number }
        if let first = ranges.first?.frames.lowerBound, first > number {
            // A reader checks a large entry, and then returns to its beginning. The ranges after that are still needed.
            let isNear = first <= endOfRange(from: number)
            ranges = isNear ? Array(ranges.prefix(Self.maxRanges - 1)) : []
            if isNear { ranges.insert(begin(number..<first), at: 0) }
        }
        if ranges.isEmpty, !isSequential { ranges = [begin(number..<number + 1)] }
        while isSequential, ranges.count < Self.maxRanges, case let next = ranges.last?.frames.upperBound ?? number,
            next < table.frames.count
        {
            ranges.append(begin(next..<endOfRange(from: next)))
        }
    }

    /// The first frame that does not fit into a range that begins with frame `number`.
    private func endOfRange(from number: Int) -> Int {
        let limit = table.frames[number].stored.lowerBound + Self.rangeBytes
        return table.frames.firstPosition { $0.stored.upperBound > limit }
    }
}
