import Glibc

/// Appends to a file in large slices. Small pieces are gathered in a buffer first; large ones are written from where they are.
final class SliceWriter {
    /// A piece of at least this many bytes is not copied.
    private static let directBytes = 64 << 10
    private static let pageBytes = 4096
    /// After this many slices the file is synced, even inside an entry. On a slow disk, one sync of a gigabyte takes longer than the time
    /// after which a disk counts as dead.
    private static let slicesPerSync = 16

    private let sliceBytes: Int
    private let buffer: UnsafeMutableRawBufferPointer
    private var buffered = 0
    private let stall: StallClock
    private var file: (any File)?
    private var unsynced = 0
    /// Where in the file the next appended byte will be.
    private(set) var offset: UInt64 = 0

    init(sliceBytes: Int, stall: StallClock) {
        precondition(sliceBytes >= 2 * Self.directBytes)
        self.sliceBytes = sliceBytes
        self.stall = stall
        buffer = .allocate(byteCount: sliceBytes, alignment: Self.pageBytes)
    }

    deinit { buffer.deallocate() }

    /// Continues in another file, or at another place; nothing may be buffered.
    func move(to file: any File, at offset: UInt64) {
        precondition(buffered == 0)
        self.file = file
        self.offset = offset
        unsynced = 0
    }

    func append(_ bytes: RawSpan) throws(LogError) {
        try bytes.withUnsafeBytes { (bytes) throws(LogError) in try append(bytes) }
    }

    func append(_ spool: Spool) throws(LogError) {
        var done: UInt64 = 0
        while done < spool.byteCount {
            if buffered == sliceBytes { try flush() }
            let count = Int(min(UInt64(sliceBytes - buffered), spool.byteCount - done))
            try spool.read(at: done, into: UnsafeMutableRawBufferPointer(rebasing: buffer[buffered..<buffered + count]))
            buffered += count
            offset += UInt64(count)
            done += UInt64(count)
        }
    }

    private func append(_ bytes: UnsafeRawBufferPointer) throws(LogError) {
        if bytes.count < Self.directBytes {
            if buffered + bytes.count > sliceBytes { try flush() }
            UnsafeMutableRawBufferPointer(rebasing: buffer[buffered..<buffered + bytes.count]).copyMemory(from: bytes)
            buffered += bytes.count
            offset += UInt64(bytes.count)
            return
        }
        var done = 0
        while done < bytes.count {
            if buffered == sliceBytes { try flush() }
            let count = min(bytes.count - done, sliceBytes - buffered)
            try write(UnsafeRawBufferPointer(rebasing: bytes[done..<done + count]))
            offset += UInt64(count)
            done += count
        }
    }

    /// Writes the buffered bytes.
    func flush() throws(LogError) {
        if buffered > 0 { try write(UnsafeRawBufferPointer(start: nil, count: 0)) }
    }

    /// Makes all that was appended durable.
    func sync() throws(LogError) {
        try flush()
        // Without a file nothing was appended.
        try stall.measureSync { () throws(LogError) in try file?.sync() }
        unsynced = 0
    }

    /// Writes the buffered bytes, and `bytes` after them.
    private func write(_ bytes: UnsafeRawBufferPointer) throws(LogError) {
        guard let file else { preconditionFailure("there is no file to write") }
        let start = offset - UInt64(buffered)
        try stall.measure { () throws(LogError) in
            try file.writeFully(UnsafeRawBufferPointer(rebasing: buffer[..<buffered]), bytes, at: start)
        }
        unsynced += buffered + bytes.count
        buffered = 0
        if unsynced >= Self.slicesPerSync * sliceBytes { try sync() }
    }
}
