import BinlogReader
import Common
import MySQLClient

/// What the rollback of errant transactions must know about one transaction in a former primary's binlog, besides its rows. ``ErrantCopy``
/// uses outlines to find later changes that forbid a rollback, and the XA PREPARE that belongs to an XA COMMIT.
struct TransactionOutline: Hashable {
    var gtid: GTID
    /// The position of its first event in the server's file.
    var offset: UInt64
    /// False for an empty transaction, and for one whose statement ``StatementHead/isHarmless``.
    var changesData = false
    var xa: XAStatement?
}

/// Reads the outlines of the transactions in one binlog file. Its memory does not grow with the size of events.
struct OutlineReader {
    /// Adapts the caller's read function. A ``ByteSource`` can throw only a ``ToolError``, so the original error is kept here.
    private final class Source: ByteSource {
        private let next: (UnsafeMutableRawBufferPointer) throws -> Int
        private(set) var failure: (any Error)?

        init(_ next: @escaping (UnsafeMutableRawBufferPointer) throws -> Int) { self.next = next }

        func read(at offset: UInt64, into space: UnsafeMutableRawBufferPointer) throws(ToolError) -> Int {
            do { return try next(space) } catch {
                failure = error
                throw ToolError(.failure, file: "", "cannot be read")
            }
        }
    }

    private let source: Source

    /// `read` fills a buffer with the next bytes of the file, from its magic number on. It returns their count, and 0 at the end.
    init(read: @escaping (UnsafeMutableRawBufferPointer) throws -> Int) { source = Source(read) }

    /// Calls `body` with each transaction, until it returns false. Throws the errors of `read`, or a ``CodecError`` for a corrupt file.
    func forEach(_ body: (TransactionOutline) -> Bool) throws {
        var input = ByteInput(path: "", source: source, readBytes: StatementHead.eventBytes)
        let skipped: UInt64
        do { skipped = try input.skip(UInt64(BinlogMagic.byteCount)) } catch { throw source.failure ?? error }
        guard skipped == 0 || skipped == BinlogMagic.byteCount else { throw Self.truncated }
        var reader = EventReader(events: input)
        do { try Self.forEach(in: &reader, body) } catch let error as ToolError {
            if let failure = source.failure { throw failure }
            throw reader.isTruncated ? Self.truncated : CodecError(.invalid, at: 0, error.reason)
        }
    }

    private static func forEach(in reader: inout EventReader, _ body: (TransactionOutline) -> Bool) throws {
        var current: TransactionOutline?
        while let header = try reader.next() {
            try reader.loadHead(upTo: StatementHead.eventBytes)
            let checksum = reader.checksum
            switch header.type {
            case .formatDescription:
                let format = try FormatDescriptionEvent(decoding: reader.head)
                reader.adopt(format)
            case .previousGTIDs, .rotate, .stop: break
            case .gtid, .gtidTagged, .anonymousGTID:
                if let current, !body(current) { return }
                let offset = UInt64(header.endPosition &- header.eventLength)
                current = try GTIDEvent(decoding: reader.head, checksum: checksum).gtid.map { TransactionOutline(gtid: $0, offset: offset) }
            case .query, .transactionPayload:
                if let statement = try StatementHead(of: reader.head, checksum: checksum) { Self.add(statement, to: &current) }
                if header.type == .transactionPayload { current?.changesData = true }
            case .xid: break
            default: current?.changesData = true
            }
            try reader.finish(verifying: false)
        }
        if let current { _ = body(current) }
    }

    private static func add(_ statement: StatementHead, to current: inout TransactionOutline?) {
        guard !statement.isHarmless else { return }
        let text = statement.text
        if current?.changesData == false { current?.xa = XAStatement(text.span.bytes) }
        current?.changesData = true
    }

    private static let truncated = CodecError(.truncated, at: 0, "the file ends inside an event")
}

/// The summary of the outlines of a server's errant transactions.
struct ErrantOutline: Hashable {
    /// The position of the first transaction that changes data; nil if there is nothing to roll back.
    private(set) var firstChange: BinlogPosition?
    private(set) var hasXA = false
    /// The XIDs that the errant transactions commit or roll back, but that were prepared before them.
    private(set) var endedXIDs: Set<[UInt8]> = []
    private var startedXIDs: Set<[UInt8]> = []

    /// Adds the next transaction. `file` is the server's name of its file.
    mutating func add(_ transaction: TransactionOutline, in file: String) {
        if transaction.changesData, firstChange == nil { firstChange = BinlogPosition(file: file, offset: transaction.offset) }
        guard let xa = transaction.xa else { return }
        hasXA = true
        switch xa {
        case .start(let xid): startedXIDs.insert(xid)
        case .commit(let xid), .rollback(let xid): if startedXIDs.remove(xid) == nil { endedXIDs.insert(xid) }
        }
    }
}
