import Common
import MySQLWire

/// A temporary `server_id` for a server that replicates transactions which it wrote itself, as after a crash or a restore from a backup.
/// MySQL skips all events with the server's own id.
///
/// A comment at the end of `init_connect` holds the server's own id, so that any leader can give it back. One statement sets both
/// variables, and a restart resets both, so they always agree.
package enum BorrowedServerID {
    /// Hardly any server has one of these numbers permanently.
    package static let range: ClosedRange<UInt32> = 0xffff_0000...0xffff_ffff

    private static let word: String = "kingbus-restores"

    private static func comment(for ownID: UInt32) -> String { "\(MarkFields.beginning(word))server_id=\(ownID)\(MarkFields.end)" }

    /// The server's own id, from the value of `init_connect`; nil if it has not borrowed one.
    package static func ownID(in initConnect: String) -> UInt32? {
        guard let start = initConnect.firstRange(of: MarkFields.beginning(word)) else { return nil }
        return MarkFields(initConnect[start.upperBound...])["server_id"].flatMap { UInt32($0) }
    }

    /// The statements that give a server whose replication is stopped a temporary id. They also keep replication from starting with the server.
    /// After a restart, its applier would skip the server's own transactions that are in the relay log already.
    package static func statements(borrowingAt facts: ObservedServer) -> [String] {
        let id = range.lowerBound | facts.unusedServerID
        return [
            "SET PERSIST_ONLY skip_replica_start = ON",
            "SET GLOBAL init_connect = CONCAT(@@GLOBAL.init_connect, '\(comment(for: facts.serverID))'), GLOBAL server_id = \(id)",
        ]
    }

    /// The statements that stop replication, and give the server its own id back.
    package static func statements(restoring ownID: UInt32) -> [String] {
        [
            "STOP REPLICA FOR CHANNEL ''",
            "SET GLOBAL init_connect = REPLACE(@@GLOBAL.init_connect, '\(comment(for: ownID))', ''), GLOBAL server_id = \(ownID)",
        ]
    }

    /// Why a server that lacks its own transactions must not replicate them, as a clause; nil if it may. Call this before it borrows an id.
    ///
    /// A commit after its start, even a FLUSH, has taken the GTID of a missing transaction, and the server would never ask for that one.
    /// Each start begins a binlog file, so such a commit is in the current file.
    package static func reasonNotToRecover(_ facts: ObservedServer, over connection: MySQLConnection) throws(ClientError) -> String? {
        guard facts["log_bin"] == "ON", let file = try connection.query("SHOW BINARY LOGS").firstColumn.last else { return nil }
        let previous = try connection.query("SHOW BINLOG EVENTS IN \(SQLText.quoted(file)) LIMIT 1, 1")
        guard !previous.rows.isEmpty, let before = try? GTIDSet(parsing: previous.text(row: 0, column: "Info") ?? "") else {
            throw ClientError(.malformed, at: connection.endpoint, "cannot read the GTIDs at the beginning of the server's binlog file")
        }
        let reused = facts.executed.subtracting(facts.purged).subtracting(before).committed(at: facts.serverUUID)
        return reused.isEmpty ? nil : "it has lost transactions that it committed itself, and has used their GTIDs again: \(reused)"
    }
}

extension ObservedServer {
    /// Whether the server has a ``BorrowedServerID``.
    package var hasBorrowedServerID: Bool { self["init_connect"].flatMap(BorrowedServerID.ownID(in:)) != nil }
}
