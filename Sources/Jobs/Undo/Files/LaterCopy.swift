import BinlogInput
import BinlogReader
import Common

/// Copies some transactions of a server's binlog into temporary files: one for each file that has any.
final class LaterCopy {
    /// Events are written when so many bytes have come together.
    private static let bufferBytes = 1 << 20

    private let folder: String
    private(set) var files: [SeekableInput] = []
    /// The copied transactions of MySQL.
    private(set) var gtids = GTIDSet()
    /// The magic number and the FORMAT_DESCRIPTION event of the server's current file, until a transaction of it is copied.
    private var opening: [UInt8] = []
    private var file: SeekableFile?
    private var path = ""
    private var buffer = ByteSink(capacity: bufferBytes)
    private var isCopying = false

    init(into folder: String) { self.folder = folder }

    /// Takes the event that the reader is at, and finishes it.
    ///
    /// - Parameter wants: is asked at the beginning of each transaction. It returns nil to end the copy.
    /// - Returns: false if `wants` has ended the copy.
    func take(_ header: EventHeader, _ walk: inout FileWalk, wants: (TransactionHead) -> Bool?) throws -> Bool {
        if header.type == .formatDescription {
            try endFile()
            opening = BinlogMagic.plain + walk.reader.head.array
            // The positions in the copy are not those of the server's file.
            path = "the later transactions of \(walk.reader.path)"
        }
        let action = try walk.advance(header)
        if let head = try walk.begunTransaction(header, action) {
            guard let isWanted = wants(head) else { return false }
            isCopying = isWanted
            if isWanted, let gtid = head.gtid { gtids.insert(gtid) }
        }
        guard isCopying, action != .outside else {
            try walk.reader.finish(verifying: false)
            return true
        }
        if !opening.isEmpty {
            file = try SeekableFile(temporaryIn: folder)
            try file?.append(opening.span.bytes)
            opening = []
        }
        try walk.reader.finish(verifying: true, into: &buffer)
        if buffer.count >= Self.bufferBytes { try flush() }
        return true
    }

    /// Completes the copy of the current file.
    func endFile() throws(ToolError) {
        try flush()
        if let copy = file.take() { files.append(SeekableInput(path: path, copy: copy)) }
    }

    private func flush() throws(ToolError) {
        try file?.append(buffer.bytes)
        buffer.removeAll(keeping: Self.bufferBytes)
    }
}

/// The transactions that the target has executed, and that are not in the inputs. They may have altered tables, and changed the same rows.
struct LaterLog {
    /// Files that are in the folders of the inputs, each with the input before it.
    var neighbours: [(path: String, after: String)] = []
    /// The transactions from the target's binlog; nil if none were read there.
    var copy: LaterCopy?
    /// Whether all is known that the target has executed after the first selected transaction.
    var isComplete = false
    /// Whether the target's binlog does not show that it has executed the selected transactions.
    var isOfCopy = false
    var warning: String?
}
