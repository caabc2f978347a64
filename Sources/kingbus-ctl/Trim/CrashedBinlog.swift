import BinlogInput
import BinlogReader
import Common
import Glibc
import MySQLClient
import Terminal

/// The last file of the binary log of a server that does not run, and the transactions in it.
struct CrashedBinlog {
    let path: String
    let head: BinlogScan.Head
    let transactions: GTIDSet

    init(_ path: String) throws(ToolError) {
        var scan = try BinlogScan(path)
        var transactions = GTIDSet()
        while let found = try scan.next() { transactions.insert(found.gtid) }
        self.path = path
        head = scan.head
        self.transactions = transactions
    }

    /// Why a client may have been told about one of these transactions; nil if the file shows no reason.
    ///
    /// - Parameter answeredAt: the time of the server's last answer, in seconds since 1970 by its own clock.
    func reasonToKeep(_ errant: GTIDSet, answeredAt: UInt64?) throws(ToolError) -> String? {
        var scan = try BinlogScan(path, watching: errant, after: answeredAt.map(LastAnswer.init))
        while try scan.next() != nil {}
        if let gtid = scan.order.reported {
            return "\(gtid) must have been confirmed to its client, because that client committed again afterwards"
        }
        return scan.late.map { "the server may have confirmed \($0) to its client: \(LastAnswer.objection)" }
    }

    /// Cuts transactions from the end of the file, and keeps them in another one. MySQL then rolls them back when it starts.
    ///
    /// If this is interrupted, the file still has either all of these transactions or none.
    ///
    /// - Parameters:
    ///   - errant: must be the last ones in the file.
    ///   - folder: gets the other file.
    /// - Returns: the path of that file.
    func trim(_ errant: GTIDSet, keepingIn folder: String) throws(ToolError) -> String {
        let first = try beginning(of: errant)
        // A GTID is never used twice, so this cannot replace what an earlier cut has kept.
        let copy = "\(folder)/kingbus-cut-\(first.gtid.description.replacing(":", with: "-")).binlog"
        try keep(from: first.offset, in: copy)
        // The name of the copy must survive a failure of the machine as well.
        guard OutputFile.syncFolder(of: copy) else { throw Self.systemError("cannot fsync its directory", copy) }
        try truncate(to: first.offset)
        return copy
    }

    private func beginning(of errant: GTIDSet) throws(ToolError) -> (gtid: GTID, offset: UInt64) {
        var scan = try BinlogScan(path)
        var first: (gtid: GTID, offset: UInt64)?
        while let found = try scan.next() {
            if errant.contains(found.gtid) {
                first = first ?? found
            } else if let first {
                throw ToolError(
                    .failure, file: path, offset: found.offset,
                    "the cluster has the transaction \(found.gtid), but not \(first.gtid) before it")
            }
        }
        guard let first else { throw ToolError(.failure, file: path, "the file does not contain the transactions \(errant)") }
        return first
    }

    /// Writes a binary log with the events from an offset on.
    private func keep(from offset: UInt64, in copy: String) throws(ToolError) {
        var input = try ByteInput(path: path)
        var output = try OutputFile(path: copy, mode: 0o600)
        var beginning = BinlogMagic.plain
        guard try input.fill(atLeast: head.end) >= head.end else { throw ToolError(.damaged, file: path, "the first event is truncated") }
        // The end position 0 shows readers that the events have the positions of another file.
        do throws(CodecError) {
            try FormatDescriptionEvent.encode(
                rewriting: input.bytes(head.end).extracting(BinlogMagic.byteCount..<head.end), created: 0, endPosition: 0, into: &beginning)
        } catch { throw ToolError(.damaged, file: path, error.reason) }
        try output.write(beginning.span.bytes)
        _ = try input.skip(offset)
        while case let count = try input.fill(atLeast: 1), count > 0 {
            try output.write(input.bytes(count))
            _ = try input.skip(UInt64(count))
        }
        try output.finish()
    }

    private func truncate(to size: UInt64) throws(ToolError) {
        let descriptor = open(path, O_WRONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw Self.systemError("cannot open the file for writing", path) }
        defer { close(descriptor) }
        guard ftruncate(descriptor, off_t(size)) == 0, fsync(descriptor) == 0 else {
            throw Self.systemError("cannot truncate the file", path)
        }
    }

    private static func systemError(_ reason: String, _ path: String) -> ToolError {
        ToolError(.failure, file: path, "\(reason): \(String(cString: strerror(errno)))")
    }
}
