import Common
import Synchronization

/// Fetches and decompresses the frames of one object. Any thread may use it, and its calls block. Releasing it cancels its requests.
///
/// For frames that are loaded one after the other, it asks for ranges of 1.5 MiB, and stays some of them ahead.
final class FrameLoader: Sendable {
    /// The largest frame fits, also if it cannot be compressed.
    private static let rangeBytes: UInt64 = 1536 << 10
    private static let usualRanges = 3
    /// With these, 30 ms of delay still allow 190 MB a second.
    private static let maxRanges = 5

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
        /// The frame after the last one that was loaded.
        var nextFrame = 0
        let decompressor = FrameDecompressor()
    }

    private let object: ObjectBytes
    private let table: SeekTable
    private let state = Mutex(State())
    /// It has a lock of its own, because that of ``state`` is held while the store answers.
    private let plan = Mutex<(rangeCount: Int, successor: FrameLoader?)>((usualRanges, nil))

    init(_ object: ObjectBytes, _ table: SeekTable) { (self.object, self.table) = (object, table) }

    /// Stays further ahead from now on.
    func widen() { plan.withLock { $0.rangeCount = Self.maxRanges } }

    /// Near the object's end, the requests that are not needed here go to `successor`. So both together hold no more ranges than one.
    func precede(_ successor: FrameLoader) { plan.withLock { $0.successor = successor } }

    /// Replaces `content` with that of a frame.
    ///
    /// - Parameter isSequential: whether the following frames will probably be needed, too.
    /// - Throws: ``ArchiveError``. The next call asks the store again.
    func load(_ number: Int, isSequential: Bool, into content: inout [UInt8]) throws(ArchiveError) {
        try state.withLock { state throws(ArchiveError) in
            do throws(ArchiveError) {
                request(number, isSequential: isSequential, &state.ranges)
                try decompress(number, &state, into: &content)
                state.nextFrame = number + 1
            } catch {
                state.ranges = []
                throw error
            }
        }
    }

    private func decompress(_ number: Int, _ state: inout State, into content: inout [UInt8]) throws(ArchiveError) {
        let bytes = if let bytes = state.ranges[0].bytes { bytes } else { try object.finish(&state.ranges[0].request) }
        state.ranges[0].bytes = bytes
        let frame = table.frames[number]
        let start = Int(frame.stored.lowerBound - table.frames[state.ranges[0].frames.lowerBound].stored.lowerBound)
        let stored = bytes.dropFirst(start).prefix(frame.stored.count)
        content.reserveCapacity(min(SeekTable.maxContentBytes, Int(clamping: table.contentBytes)))
        content.removeLast(max(0, content.count - frame.content.count))
        content.append(contentsOf: repeatElement(0, count: frame.content.count - content.count))
        do throws(CodecError) {
            guard stored.withUnsafeBytes(SeekTable.checksum(of:)) == frame.checksum else {
                throw CodecError(.checksumMismatch, at: 0, "a compressed frame does not match its checksum in the seek table")
            }
            try state.decompressor.decompress(stored.span.bytes, into: &content)
        } catch { throw ArchiveError(.damaged, object.location, "\(error.reason) (at byte \(frame.stored.lowerBound))") }
    }

    /// Makes the first range one with this frame.
    private func request(_ number: Int, isSequential: Bool, _ ranges: inout [FrameRange]) {
        let (rangeCount, successor) = plan.withLock { $0 }
        ranges.removeAll { $0.frames.upperBound <= number }
        if let first = ranges.first?.frames.lowerBound, first > number {
            // A reader checks a large entry, and then returns to its beginning. The ranges after that are still needed.
            let isNear = first <= endOfRange(from: number)
            ranges = isNear ? Array(ranges.prefix(rangeCount - 1)) : []
            if isNear { ranges.insert(begin(number..<first), at: 0) }
        }
        if ranges.isEmpty, !isSequential { ranges = [begin(number..<number + 1)] }
        guard isSequential else { return }
        extend(&ranges, from: number, to: rangeCount)
        successor?.requestAhead(rangeCount - ranges.count)
    }

    private func requestAhead(_ rangeCount: Int) {
        state.withLock { state in
            state.ranges.removeAll { [next = state.nextFrame] in $0.frames.upperBound <= next }
            extend(&state.ranges, from: state.nextFrame, to: rangeCount)
        }
    }

    /// - Parameter number: the first frame to ask for if there are no ranges.
    private func extend(_ ranges: inout [FrameRange], from number: Int, to count: Int) {
        while ranges.count < count, case let next = ranges.last?.frames.upperBound ?? number, next < table.frames.count {
            ranges.append(begin(next..<endOfRange(from: next)))
        }
    }

    private func begin(_ frames: Range<Int>) -> FrameRange {
        let stored = table.frames[frames.lowerBound].stored.lowerBound..<table.frames[frames.upperBound - 1].stored.upperBound
        return FrameRange(frames: frames, request: object.begin(stored))
    }

    /// The first frame that does not fit into a range that begins with frame `number`.
    private func endOfRange(from number: Int) -> Int {
        let limit = table.frames[number].stored.lowerBound + Self.rangeBytes
        return table.frames.firstPosition { $0.stored.upperBound > limit }
    }
}
