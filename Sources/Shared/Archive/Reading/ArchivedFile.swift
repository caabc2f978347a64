import Common
import LogStore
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
/// It is made for one reader. If that reads one frame after the other, the file holds three ranges of 1.5 MiB and one uncompressed frame: 5.7 MiB.
/// Releasing the file cancels its requests.
package final class ArchivedFile: ReadOnlyFile {
    /// So much of an object's end is read first. That is enough for the seek table and the trailer of a usual segment.
    static let endBytes = 32 << 10

    private struct State {
        /// The frame that ``content`` is from.
        var frame: Int?
        var content: [UInt8] = []
        var worker: FrameWorker?
    }

    package var path: String { object.location }
    /// The object's size in the store.
    package var storedByteCount: UInt64 { object.storedByteCount }
    let table: SeekTable
    /// Nil for a piece.
    let trailer: SegmentTrailer?
    private let object: ObjectBytes
    private let loader: FrameLoader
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
        loader = FrameLoader(object, table)
    }

    deinit { state.withLock { $0.worker?.stop() } }

    /// For a reader that goes on to the end: the file then holds five ranges, and a thread of its own decompresses the next frame. That makes
    /// 9.8 MiB. Further calls change nothing.
    package func readAhead() {
        state.withLock { state in
            guard state.worker == nil, table.frames.count > 2 else { return }
            loader.widen()
            state.worker = FrameWorker(loader)
        }
    }

    /// Lets the requests for `next` begin while the end of this file is read. It does not block, and any thread may call it.
    package func precede(_ next: ArchivedFile) { loader.precede(next.loader) }

    package func size() -> UInt64 { table.contentBytes }

    package func read(at offset: UInt64, into buffer: UnsafeMutableRawBufferPointer) throws(LogError) -> Int {
        guard offset < table.contentBytes, !buffer.isEmpty else { return 0 }
        let number = table.frameNumber(holding: offset)
        return try state.withLock { state throws(LogError) in
            do throws(ArchiveError) { try load(number, &state) } catch { throw error.logError }
            return state.content.withUnsafeBytes { content in
                let rest = content.dropFirst(Int(offset - table.frames[number].content.lowerBound)).prefix(buffer.count)
                buffer.copyMemory(from: UnsafeRawBufferPointer(rebasing: rest))
                return rest.count
            }
        }
    }

    private func load(_ number: Int, _ state: inout State) throws(ArchiveError) {
        if state.frame == number { return }
        let isSequential = state.frame.take() == number - 1
        if try state.worker?.take(number, into: &state.content) != true {
            try loader.load(number, isSequential: isSequential, into: &state.content)
        }
        state.frame = number
        if isSequential, number + 1 < table.frames.count { state.worker?.begin(number + 1) }
    }
}
