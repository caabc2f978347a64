import BinlogInput
import BinlogReader
import Common
import MySQLClient
import MySQLWire

extension LogScan {
    /// Reads the statements after some transactions, and decodes the rows of the tables that `changes` follows. Blocks.
    ///
    /// - Returns: the transactions that were read.
    func readRows(after excluded: GTIDSet, into changes: inout LaterChanges) throws(ToolError) -> GTIDSet {
        var walk = RowWalk()
        let binlog: ServerBinlog
        do { binlog = try ServerBinlog(at: node, password: password, wanted: .init(excluded: excluded), follows: false) } catch {
            throw ToolError(error)
        }
        while true {
            let file: String?
            do { file = try binlog.nextFile()?.file } catch { throw ToolError(error) }
            guard let file else { return walk.seen }
            var reader = try EventReader(ByteInput(path: file, of: binlog))
            while let header = try reader.next() {
                if header.type == .transactionPayload {
                    try walk.handlePayload(&reader, &changes)
                    continue
                }
                if walk.needs(header.type) { try reader.loadWhole() }
                do throws(CodecError) {
                    if header.type == .formatDescription {
                        let format = try FormatDescriptionEvent(decoding: reader.head)
                        reader.adopt(format)
                        walk.decoder = RowDecoder(format: format)
                    }
                    try walk.handle(header.type, reader.head, reader.checksum, &changes)
                } catch { throw reader.damage(error.reason) }
                try reader.finish(verifying: false)
            }
        }
    }
}

/// The state of ``LogScan/readRows(after:into:)`` between two events.
private struct RowWalk {
    var decoder: RowDecoder?
    private(set) var seen = GTIDSet()
    private var gtid: GTID?
    /// Whether the transaction has mapped a table that is followed.
    private var hasTable = false

    /// Whether all bytes of an event are needed.
    func needs(_ type: EventType) -> Bool {
        [.query, .executeLoadQuery, .tableMap].contains(type) || hasTable && RowsEvent.action(of: type) != nil
    }

    mutating func handle(_ type: EventType, _ event: RawSpan, _ checksum: ChecksumAlgorithm, _ changes: inout LaterChanges)
        throws(CodecError)
    {
        if type == .gtid || type == .gtidTagged {
            (gtid, hasTable) = (try GTIDEvent(decoding: event, checksum: checksum).gtid, false)
            if let gtid { seen.insert(gtid) }
        }
        guard let gtid, needs(type) else { return }
        switch type {
        case .query: changes.add(try QueryEvent(decoding: event, checksum: checksum), of: gtid)
        case .executeLoadQuery:
            let load = try ExecuteLoadQueryEvent(decoding: event, checksum: checksum)
            changes.add(load.statement, of: gtid)
        case .tableMap: if let map = try decoder?.addTable(event, checksum: checksum), changes.follows(map) { hasTable = true }
        default:
            guard let (head, plan) = try decoder?.plan(for: event, checksum: checksum) else { return }
            var rows = try RowReader(event, event: head, plan: plan)
            try changes.add(&rows)
        }
    }

    /// Reads all of a compressed transaction, and finishes its event.
    mutating func handlePayload(_ reader: inout EventReader, _ changes: inout LaterChanges) throws(ToolError) {
        var events: TransactionPayloadReader
        let start: Int
        do throws(CodecError) {
            let payload = try TransactionPayloadEvent(decoding: reader.head, checksum: reader.checksum)
            start = payload.payloadOffset
            events = try TransactionPayloadReader(payload)
        } catch { throw reader.damage(error.reason) }
        try reader.finish(from: start) { piece throws(CodecError) in
            var input = ByteReader(piece)
            while case .event(let inner) = try events.next(&input) { try handle(inner.type, events.event, .none, &changes) }
        }
    }
}
