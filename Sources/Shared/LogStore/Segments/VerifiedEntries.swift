import LogFormat

/// Reads a segment file entry by entry, and lets a ``SegmentVerifier`` check every byte of it.
///
///     var entries = VerifiedEntries(file)
///     while try entries.next() { print(entries.verifier.entry) }
struct VerifiedEntries: ~Copyable {
    /// Most files are read only up to the end of their segment entry when a log is opened: the first piece is small, and each later one
    /// larger.
    private static let firstReadBytes = 4 << 10
    private static let maxReadBytes = 256 << 10
    private static let growth = 4
    private static let pageBytes = 4096

    private(set) var verifier: SegmentVerifier
    private let file: any File
    private var buffer: UnsafeMutableRawBufferPointer
    /// The bytes that were read and not checked are `buffer[start..<end]`.
    private var start = 0
    private var end = 0

    /// - Parameter verifier: by default one that begins with the file's first byte.
    init(_ file: any File, _ verifier: SegmentVerifier = SegmentVerifier()) {
        self.file = file
        self.verifier = verifier
        buffer = .allocate(byteCount: Self.firstReadBytes, alignment: Self.pageBytes)
    }

    deinit { buffer.deallocate() }

    /// Reads the next entry to its end.
    ///
    /// - Returns: false if the file ends after the last entry.
    mutating func next() throws(SegmentFailure) -> Bool {
        repeat {
            if start == end {
                do throws(LogError) { try fill() } catch { throw SegmentFailure(error) }
            }
            do throws(SegmentFlaw) {
                if start == end {
                    try verifier.end()
                    return false
                }
                start += try verifier.take(UnsafeRawBufferPointer(rebasing: buffer[start..<end]).bytes)
            } catch { throw SegmentFailure(error, in: file.path) }
        } while !verifier.isAtEntryEnd
        return true
    }

    /// Reads the next piece; none if the file ends.
    private mutating func fill() throws(LogError) {
        if end == buffer.count, buffer.count < Self.maxReadBytes {
            let byteCount = min(buffer.count * Self.growth, Self.maxReadBytes)
            buffer.deallocate()
            buffer = .allocate(byteCount: byteCount, alignment: Self.pageBytes)
        }
        start = 0
        end = 0
        end = try file.read(at: verifier.byteCount, into: buffer)
    }
}

/// Why an entry could not be read.
struct SegmentFailure: Error {
    /// Nil if the system could not read the file.
    let flaw: SegmentFlaw.Kind?
    let error: LogError

    init(_ error: LogError) {
        flaw = nil
        self.error = error
    }

    init(_ flaw: SegmentFlaw, in path: String) {
        self.flaw = flaw.kind
        error = LogError(
            flaw.kind == .newerVersion ? .unsupported : .corruption, file: path, offset: flaw.offset, index: flaw.index, flaw.reason)
    }
}
