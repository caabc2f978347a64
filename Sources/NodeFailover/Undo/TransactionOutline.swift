import Common
import MySQLClient

/// What the undoing must know about a transaction of a binlog, besides its rows.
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
    private static let headBytes = StatementHead.eventBytes

    private let read: (UnsafeMutableRawBufferPointer) throws -> Int
    private var head = [UInt8](repeating: 0, count: headBytes)
    private var checksum = ChecksumAlgorithm.none

    /// - Parameter read: fills a buffer with the next bytes of the file, from its magic number on. It returns their count, and 0 at the end.
    init(read: @escaping (UnsafeMutableRawBufferPointer) throws -> Int) { self.read = read }

    /// Passes on each transaction, until `body` returns false.
    ///
    /// - Returns: whether the file was read to its end.
    /// - Throws: ``CodecError`` if the bytes are not a binlog, and the errors of `read`.
    @discardableResult
    mutating func forEach(_ body: (TransactionOutline) -> Bool) throws -> Bool {
        guard try fill(0..<BinlogMagic.plain.count) else { return true }
        var open: TransactionOutline?
        while try fill(0..<EventHeader.byteCount) {
            let header = try EventHeader(decoding: head.span.bytes)
            let length = max(Int(header.eventLength), EventHeader.byteCount)
            let count = min(length, Self.headBytes)
            try fillAll(EventHeader.byteCount..<count)
            let bytes = head
            let event = bytes.span.bytes.extracting(0..<count)
            switch header.type {
            case .formatDescription: checksum = try FormatDescriptionEvent(decoding: event).checksum ?? .none
            case .previousGTIDs, .rotate, .stop: break
            case .gtid, .gtidTagged, .anonymousGTID:
                if let open, !body(open) { return false }
                let offset = UInt64(header.endPosition &- header.eventLength)
                open = try GTIDEvent(decoding: event, checksum: checksum).gtid.map { TransactionOutline(gtid: $0, offset: offset) }
            case .query, .transactionPayload:
                if let statement = try StatementHead(of: event, checksum: checksum) { Self.take(statement, into: &open) }
                if header.type == .transactionPayload { open?.changesData = true }
            case .xid: break
            default: open?.changesData = true
            }
            for start in stride(from: count, to: length, by: Self.headBytes) { try fillAll(0..<min(Self.headBytes, length - start)) }
        }
        return open.map(body) ?? true
    }

    private static func take(_ statement: StatementHead, into open: inout TransactionOutline?) {
        guard !statement.isHarmless else { return }
        let text = statement.text
        if open?.changesData == false { open?.xa = XAStatement(text.span.bytes) }
        open?.changesData = true
    }

    /// Reads into a part of ``head``, and returns false if the file has ended before it.
    private mutating func fill(_ range: Range<Int>) throws -> Bool {
        var start = range.lowerBound
        while start < range.upperBound {
            let count = try head.withUnsafeMutableBytes { [read] in
                try read(UnsafeMutableRawBufferPointer(rebasing: $0[start..<range.upperBound]))
            }
            guard count > 0 else {
                if start == range.lowerBound { return false }
                throw Self.truncated
            }
            start += count
        }
        return true
    }

    private mutating func fillAll(_ range: Range<Int>) throws {
        guard try fill(range) else { throw Self.truncated }
    }

    private static let truncated = CodecError(.truncated, at: 0, "the file ends inside an event")
}

/// What the outlines of a surplus show as a whole.
struct SurplusOutline: Hashable {
    /// The place of the first transaction that changes data; nil if there is nothing to undo.
    private(set) var firstChange: BinlogPosition?
    private(set) var hasXA = false
    /// The XIDs of the transactions that the surplus ends, and that were prepared before it.
    private(set) var endedXIDs: Set<[UInt8]> = []
    private var startedXIDs: Set<[UInt8]> = []

    /// Takes the next transaction.
    ///
    /// - Parameter file: the server's name of its file.
    mutating func take(_ transaction: TransactionOutline, in file: String) {
        if transaction.changesData, firstChange == nil { firstChange = BinlogPosition(file: file, offset: transaction.offset) }
        guard let xa = transaction.xa else { return }
        hasXA = true
        switch xa {
        case .start(let xid): startedXIDs.insert(xid)
        case .commit(let xid), .rollback(let xid): if startedXIDs.remove(xid) == nil { endedXIDs.insert(xid) }
        }
    }
}
