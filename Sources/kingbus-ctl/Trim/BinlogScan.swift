import BinlogInput
import BinlogReader
import Common
import MySQLClient

/// Finds the transactions in a file of a server's binary log, up to its end or the first event that is damaged. After a crash, MySQL also
/// ignores what follows such an event.
///
///     var scan = try BinlogScan(path)
///     while let found = try scan.next() { print(found.gtid, found.offset) }
struct BinlogScan: ~Copyable {
    /// What the first events describe.
    struct Head: Hashable {
        /// Whether the server has not closed the file: it runs, or has crashed.
        var isInUse = false
        var isRelayLog = false
        /// The end of the first event, without which the others cannot be read.
        var end = 0
        /// The transactions in all earlier files; nil if the file does not list them.
        var earlier: GTIDSet?
    }

    private var reader: EventReader
    private var hasEnded = false
    private let watched: GTIDSet
    private let lastAnswer: LastAnswer?
    private var current: GTID?
    /// The first watched transaction that the last answer does not cover.
    private(set) var late: GTID?
    /// The connections of the watched transactions that were read so far.
    private(set) var order = CommitOrder()
    /// Complete once ``next()`` was called.
    private(set) var head = Head()

    /// - Parameter watched: the transactions for ``order`` and ``late``.
    /// - Throws: ``ToolError`` if the file cannot be read, or is encrypted.
    init(_ path: String, watching watched: GTIDSet = GTIDSet(), after lastAnswer: LastAnswer? = nil) throws(ToolError) {
        self.lastAnswer = lastAnswer
        self.watched = watched
        var input = try ByteInput(path: path)
        let count = try input.fill(atLeast: BinlogMagic.byteCount)
        do throws(CodecError) { try BinlogMagic.check(input.bytes(count)) } catch {
            // The file may be the relay log: the event that shows it is encrypted, too. So the message names only its folder.
            guard error.code != .unsupported else {
                throw ToolError(
                    .failure, file: String(path[..<(path.lastIndex(of: "/") ?? path.endIndex)]),
                    "the server's binlogs are encrypted (binlog_encryption=ON), and encrypted files cannot be trimmed",
                    hint: "start the server as it is; kingbus-ctl servers list then shows how its unacknowledged transactions are handled"
                )
            }
        }
        reader = try EventReader(input)
    }

    /// The next transaction, and the offset of its first event; nil at the end.
    ///
    /// - Throws: ``ToolError`` if the file cannot be read.
    mutating func next() throws(ToolError) -> (gtid: GTID, offset: UInt64)? {
        while !hasEnded {
            do {
                let offset = reader.offset
                guard let header = try reader.next() else { break }
                let gtid = try take(header, endingAt: offset + UInt64(header.eventLength))
                try reader.finish(verifying: true)
                if let gtid { return (gtid, offset) }
            } catch let error as ToolError where error.code != .damaged {
                throw error
            } catch {
                break
            }
        }
        hasEnded = true
        return nil
    }

    /// - Returns: the transaction that begins with the event.
    private mutating func take(_ header: EventHeader, endingAt end: UInt64) throws -> GTID? {
        guard head.end > 0 || header.type == .formatDescription else {
            throw CodecError(.invalid, at: 0, "the file does not begin with a FORMAT_DESCRIPTION event")
        }
        // If the events have no checksums, only this check shows that the event was written completely.
        guard header.endPosition == UInt32(truncatingIfNeeded: end) || head.isRelayLog || header.flags.contains(.relayLog) else {
            throw CodecError(.invalid, at: 0, "the event does not end at the position in its header")
        }
        switch header.type {
        case .formatDescription:
            guard reader.isWhole else { throw CodecError(.invalid, at: 0, "the first event is too long") }
            let description = try FormatDescriptionEvent(decoding: reader.head)
            reader.adopt(description)
            // A relay log also contains the FORMAT_DESCRIPTION event of its source.
            guard head.end == 0 else { break }
            head.isInUse = header.flags.contains(.binlogInUse)
            head.isRelayLog = header.flags.contains(.relayLog)
            head.end = Int(end)
        case .previousGTIDs:
            try reader.loadWhole()
            let checksum = reader.checksum
            head.earlier = try PreviousGTIDsEvent(decoding: reader.head, checksum: checksum).gtidSet()
        case .gtid, .gtidTagged:
            let transaction = try GTIDEvent(decoding: reader.head, checksum: reader.checksum)
            current = transaction.gtid
            if late == nil, let current, watched.contains(current), lastAnswer?.covers(transaction) == false { late = current }
            return current
        case .query, .transactionPayload:
            guard let current, watched.contains(current) else { break }
            try reader.loadHead(upTo: StatementHead.eventBytes)
            if let statement = try StatementHead(of: reader.head, checksum: reader.checksum) { order.take(statement, of: current) }
        default: break
        }
        return nil
    }
}
