import BinlogInput
import BinlogReader
import Common
import MySQLClient
import Terminal

/// The part of a server's binlog that a repair needs, in a temporary file. The server sends each event once, however often it is examined.
///
///     let copy = try ServerCopy(of: input, engine, isOfTarget: true)
///     try copy.readOn()
///     engine.serverCopy = (copy.log, executed)
final class ServerCopy {
    /// Events are written when so many bytes have come together.
    private static let bufferBytes = 1 << 20

    /// The input that it stands for.
    let argument: String
    private let isOfTarget: Bool
    private(set) var files: [CopiedFile] = []
    private(set) var sieve: TransactionSieve
    private let input: ServerInput
    private let showsProgress: Bool
    private let store: CopiedFile.Store
    /// The bytes after the first ``writtenCount`` of the store.
    private var buffer = ByteSink(capacity: bufferBytes)
    private var writtenCount: UInt64 = 0
    /// The offset in the last file before which all is read, and the one at which the next dump begins.
    private var (settled, resumption): (UInt64, UInt64) = (0, 0)
    /// The transaction that has not ended yet, with its place at the server and in the store.
    private var open: (head: TransactionHead, offset: UInt64, stored: UInt64)?

    /// Reads nothing yet.
    init(of input: ServerInput, _ engine: UndoEngine, isOfTarget: Bool) throws(ToolError) {
        (self.input, argument, self.isOfTarget, showsProgress) = (input, input.argument, isOfTarget, engine.showsProgress)
        sieve = TransactionSieve(engine, isOfTarget: isOfTarget)
        store = try CopiedFile.Store(in: engine.temporaryFolder)
    }

    /// What has been read up to now.
    var log: CopiedLog { CopiedLog(argument: argument, files: files, isOfTarget: isOfTarget, laterTables: sieve.laterTables) }

    /// The offset in the last file after the last transaction that was read.
    var end: UInt64 { settled }

    /// Whether a place of the copy is not before another one.
    func isPlace(_ place: (path: String, offset: UInt64), atOrAfter start: (path: String, offset: UInt64)) -> Bool {
        guard place.path != start.path else { return place.offset >= start.offset }
        return files.last { $0.path == start.path || $0.path == place.path }?.path == place.path
    }

    /// Reads what the server has written since the last call.
    func readOn() throws(ToolError) {
        let meter = showsProgress ? ProgressMeter("flashback: reading", of: nil) : nil
        defer { meter?.end() }
        try input.server.read(from: files.last.map { .file($0.name, position: resumption) } ?? .beginning(of: input.firstFile)) {
            header, walk, name in
            meter?.add(Int(header.eventLength))
            if name != files.last?.name { begin(name) }
            try take(header, &walk, into: files[files.count - 1])
            return true
        }
        // A node may send the beginning of a large transaction before it has the end.
        if let (_, _, stored) = open.take() { truncate(to: stored) }
        try flush()
    }

    private func begin(_ name: String) {
        let file = CopiedFile(name, of: input.server.address, in: store, at: writtenCount + UInt64(buffer.count))
        if files.isEmpty { file.omitted = input.skipped }
        buffer.append(contentsOf: BinlogMagic.plain)
        file.append(count: UInt64(BinlogMagic.byteCount), at: 0)
        files.append(file)
        (open, settled, resumption) = (nil, 0, UInt64(BinlogMagic.byteCount))
    }

    private func take(_ header: EventHeader, _ walk: inout FileWalk, into file: CopiedFile) throws {
        let offset = walk.reader.offset
        let action = try walk.advance(header)
        guard offset >= settled else { return try walk.reader.finish(verifying: false) }
        if let head = try walk.begunTransaction(header, action) {
            open = (head, offset, file.stored.upperBound)
            sieve.begin(head, at: offset, of: file.name)
        }
        try sieve.take(header, &walk)
        try walk.reader.finish(verifying: true, into: &buffer)
        file.append(count: UInt64(header.eventLength), at: offset)
        if open == nil || action == .ends || action == .whole {
            settled = offset + UInt64(header.eventLength)
            // MariaDB logs positions only in some events, and does not send all others.
            resumption = header.endPosition != 0 ? settled : open?.offset ?? resumption
            if let (head, _, stored) = open.take(), try !sieve.end(byteCount: file.stored.upperBound - stored) {
                truncate(to: stored)
                if let gtid = head.gtid { file.omitted.insert(gtid) }
            }
        }
        if buffer.count >= Self.bufferBytes { try flush() }
    }

    private func truncate(to end: UInt64) {
        files.last?.truncate(to: end)
        writtenCount = min(writtenCount, end)
        buffer.truncate(to: Int(end - writtenCount))
    }

    private func flush() throws(ToolError) {
        try store.file.write(buffer.unsafeBytes.bytes, at: writtenCount)
        writtenCount += UInt64(buffer.count)
        buffer.removeAll(keeping: 2 * Self.bufferBytes)
    }
}
