import Common
import Logging
import MySQLClient
import MySQLWire

/// Replaces the transactions that a former primary has rolled back with empty ones. MySQL commits no GTID twice, so this deletes the server's
/// binlog files. They may have older transactions than the cluster's log, so only an operator can allow that.
///
/// It can be repeated after each statement, and the server stays read-only.
enum BinlogReset {
    /// The empty transactions must all be committed in one task, because the next one begins with the reset again.
    private static let coverTime = Duration.seconds(3600)

    /// - Parameter seen: the server's transactions when the task was decided.
    static func run(at target: ServerTarget, from seen: GTIDSet, keeping kept: GTIDSet, emptying undone: GTIDSet) throws(ServerTaskError) {
        try ServerSession.change(target) { (session) throws(ServerTaskError) in
            try session.run("SET GLOBAL offline_mode = ON")
            try session.run("STOP REPLICA")
            try session.removeUndoProgress()
            try session.run("SET SESSION sql_log_bin = ON")
            let words = ReplicationWords(of: ServerVersion(parsing: session.connection.serverVersion))
            let next = try nextFileNumber(session)
            guard try session.gtidSet("gtid_executed") == seen else {
                throw ServerTaskError(reason: "its gtid_executed has changed in the meantime", isOutdated: true)
            }
            try session.run("\(words.resetBinlog) TO \(next)")
            try session.cover(undone, within: coverTime)
            try session.run("SET SESSION gtid_next = AUTOMATIC")
            // This comes last. Otherwise a write after a crash would get one of the undone GTIDs, and the next reset would hide it.
            if !kept.isEmpty { try session.skip(kept) }
            guard try session.gtidSet("gtid_executed") == kept.union(undone) else {
                throw ServerTaskError(reason: "its gtid_executed has an unexpected value after the binlog reset")
            }
        }
        target.tools.logger.warning("\(target.name): reset its binlog and injected empty transactions for the rolled-back GTIDs \(undone)")
    }

    /// The numbers go on, so that a position in a deleted file cannot be taken for one in a new file.
    private static func nextFileNumber(_ session: ServerSession) throws(ServerTaskError) -> UInt64 {
        let file = try session.binlogEnd().file
        return UInt64(file.split(separator: ".").last.flatMap { UInt32($0) } ?? 0) + 1
    }
}
