import BinlogInput
import BinlogReader
import Common
import MySQLClient
import MySQLWire

/// Finds the GTIDs of the transactions that a repair commits, with which it can be taken back.
final class OwnCommits {
    private let target: Target
    private let start: DumpRequest.Start
    private var count: UInt64 = 0
    private var mariaDBGTIDs = MariaDBGTIDSet()

    /// Queries the target. The session must commit nothing but parts of the repair afterwards.
    init(on target: Target) throws(ToolError) {
        self.target = target
        // For a request by GTIDs, the server reads its current binlog file from the beginning.
        if let status = target.binlogStatus(), let file = status.text(row: 0, column: 0),
            let position = status.text(row: 0, column: 1).flatMap({ UInt32($0) })
        {
            start = .file(file, position: UInt64(position))
        } else {
            start = .gtids(lacking: try target.executed().gtids)
        }
    }

    /// Notes that the session has just committed a part.
    func note() {
        count += 1
        // If the connection is lost, the next statement of the repair reports that.
        guard target.isMariaDB, let text = try? target.query("SELECT @@SESSION.last_gtid").text(row: 0, column: 0),
            let gtid = try? MariaDBGTID(parsing: text)
        else { return }
        mariaDBGTIDs.insert(gtid)
    }

    /// The GTID set; nil if nothing was committed, or if not all is in a binlog with GTIDs that the user may read.
    func gtids() -> String? {
        guard count > 0, target.progressDatabase == RunProgress.database else { return nil }
        if target.isMariaDB { return mariaDBGTIDs.isEmpty ? nil : mariaDBGTIDs.description }
        guard let found = try? readBinlog(), found.count == count else { return nil }
        return found.description.filter { !$0.isWhitespace }
    }

    /// MySQL has no variable with the GTID of a session's last transaction. The BEGIN of each one has the id of its session.
    private func readBinlog() throws -> GTIDSet {
        let session = try target.query("SELECT CONNECTION_ID(), @@GLOBAL.server_uuid, @@GLOBAL.gtid_mode")
        let (thread, uuid) = (session.text(row: 0, column: 0).flatMap { UInt32($0) }, session.text(row: 0, column: 1))
        var found = GTIDSet()
        guard session.text(row: 0, column: 2) == "ON" else { return found }
        let source = try GTID(parsing: "\(uuid ?? ""):1").source
        var open: GTID?
        try target.binlog.read(from: start) { header, walk, _ in
            let action = try walk.advance(header)
            if let head = try walk.begunTransaction(header, action) {
                open = head.gtid
            } else if let gtid = open {
                open = nil
                if gtid.source == source, try Self.thread(of: header, &walk) == thread { found.insert(gtid) }
            }
            try walk.reader.finish(verifying: false)
            return found.count < count
        }
        return found
    }

    /// The thread in the event that the reader is at, which is the first one after a GTID event.
    private static func thread(of header: EventHeader, _ walk: inout FileWalk) throws(CodecError) -> UInt32? {
        let checksum = walk.reader.checksum
        if header.type == .query { return try QueryEvent(decoding: walk.reader.head, checksum: checksum).threadID }
        guard header.type == .transactionPayload, try walk.loadStatement() else { return nil }
        let payload = try TransactionPayloadEvent(decoding: walk.reader.head, checksum: checksum)
        var reader = try TransactionPayloadReader(payload)
        var input = ByteReader(payload.payload)
        guard case .event(let first) = try reader.next(&input), first.type == .query else { return nil }
        return try QueryEvent(decoding: reader.event, checksum: .none).threadID
    }
}
