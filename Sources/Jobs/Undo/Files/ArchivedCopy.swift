import Archive
import BinlogInput
import Common
import LogStore
import Synchronization

/// A segment of an archive whose bytes are kept in a temporary file once they were read.
///
/// The preflight reads a segment forwards, and the later passes read parts of it backwards and on several threads. Without the copy, each of
/// those reads would be a request. The parts that the preflight skips are never downloaded, and take no space.
final class ArchivedCopy: ReadOnlyFile {
    private static let blockBytes: UInt64 = 1 << 20

    let path: String
    private let byteCount: UInt64
    private let copy: SeekableFile
    private let reopen: @Sendable () throws(LogError) -> any File
    private let source: Mutex<(any File)?>
    /// Whether the object stays open after a download.
    private let keepsSource: Bool
    /// The numbers of the blocks that the copy has.
    private let copied = Mutex<Set<UInt64>>([])

    convenience init(of part: ArchivedPart, in folder: String) throws(ToolError) {
        let (path, byteCount) = (part.segment.path, part.segment.byteCount)
        self.init(path, byteCount, try SeekableFile(temporaryIn: folder, count: byteCount), source: part.segment.file, reopen: part.reopen)
    }

    private init(
        _ path: String, _ byteCount: UInt64, _ copy: consuming SeekableFile, source: (any File)?,
        reopen: @escaping @Sendable () throws(LogError) -> any File
    ) {
        self.path = path
        self.byteCount = byteCount
        self.copy = copy
        self.reopen = reopen
        self.source = Mutex(source)
        keepsSource = source != nil
    }

    /// This copy as a file of a pool. If the pool closes it, the blocks that are still needed are downloaded again.
    func pooled(in pool: FilePool, folder: String) -> PooledFile {
        PooledFile(self, in: pool) { [path, byteCount, reopen] () throws(LogError) in
            do throws(ToolError) {
                return ArchivedCopy(path, byteCount, try SeekableFile(temporaryIn: folder, count: byteCount), source: nil, reopen: reopen)
            } catch { throw LogError(.io, file: error.file, error.reason, hint: error.hint) }
        }
    }

    func size() -> UInt64 { byteCount }

    /// Releases the memory of the open object. It is opened again if a block is missing.
    func closeSource() { source.withLock { $0 = nil } }

    func read(at offset: UInt64, into buffer: UnsafeMutableRawBufferPointer) throws(LogError) -> Int {
        guard offset < byteCount else { return 0 }
        let number = offset / Self.blockBytes
        let block = number * Self.blockBytes..<min(byteCount, (number + 1) * Self.blockBytes)
        let wanted = UnsafeMutableRawBufferPointer(rebasing: buffer.prefix(Int(block.upperBound - offset)))
        if !copied.withLock({ $0.contains(number) }) { try download(block, number: number) }
        do throws(ToolError) { try copy.read(offset, into: wanted) } catch { throw LogError(.io, file: error.file, error.reason) }
        return wanted.count
    }

    private func download(_ block: Range<UInt64>, number: UInt64) throws(LogError) {
        try source.withLock { source throws(LogError) in
            guard !copied.withLock({ $0.contains(number) }) else { return }
            let file = if let source { source } else { try reopen() }
            if keepsSource { source = file }
            let bytes = try file.bytes(at: block.lowerBound, count: block.count)
            guard bytes.count == block.count else { throw LogError(.corruption, file: path, "the object is shorter than expected") }
            do throws(ToolError) { try copy.write(bytes.span.bytes, at: block.lowerBound) } catch {
                throw LogError(.io, file: error.file, error.reason, hint: error.hint)
            }
            copied.withLock { _ = $0.insert(number) }
        }
    }
}
