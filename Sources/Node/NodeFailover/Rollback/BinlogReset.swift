import Common
import Logging
import MySQLClient

/// Resets the binlog of a former primary after the rollback of its errant transactions, so that the server can be promoted again.
///
/// The rollback has restored the rows, but the binlog still has the originals. No primary is left to commit empty transactions with the
/// same GTIDs. MySQL commits no GTID twice, so the only way to replace them is to delete all binlog files and `gtid_executed`. The files
/// may have older transactions than the cluster log, so an operator must allow the reset.
///
/// The task can be repeated after an interruption at any statement, and the server stays read-only.
enum BinlogReset {
    /// The empty transactions must all be committed in one task, because the next attempt starts with the reset again.
    private static let coverTimeout = Duration.seconds(3600)

    /// `seen` is `gtid_executed` when the task was decided. `kept` becomes `gtid_purged`, and `rolledBack` gets empty transactions.
    static func run(at target: ServerTarget, from seen: GTIDSet, keeping kept: GTIDSet, emptying rolledBack: GTIDSet)
        throws(ServerTaskError)
    {
        try ServerSession.change(target) { (session) throws(ServerTaskError) in
            try session.run("SET GLOBAL offline_mode = ON")
            try session.run("STOP REPLICA")
            try session.removeRollbackProgress()
            try session.run("SET SESSION sql_log_bin = ON")
            let words = ReplicationWords(of: ServerVersion(parsing: session.connection.serverVersion))
            // The numbering continues, so that a position in a deleted file cannot be mistaken for one in a new file.
            let lastFile = try session.binlogEnd().file
            let next = UInt64(lastFile.split(separator: ".").last.flatMap { UInt32($0) } ?? 0) + 1
            guard try session.gtidSet("gtid_executed") == seen else {
                throw ServerTaskError(reason: "its gtid_executed has changed in the meantime", isOutdated: true)
            }
            try session.run("\(words.resetBinlog) TO \(next)")
            try session.cover(rolledBack, within: coverTimeout)
            try session.run("SET SESSION gtid_next = AUTOMATIC")
            // `gtid_purged` is set last. Otherwise, if an operator allowed writes after a crash, one would get the next free GTID, which
            // is a rolled-back one. The repeated reset would then hide that write behind an empty transaction.
            if !kept.isEmpty { try session.skip(kept) }
            guard try session.gtidSet("gtid_executed") == kept.union(rolledBack) else {
                throw ServerTaskError(reason: "its gtid_executed has an unexpected value after the binlog reset")
            }
        }
        target.tools.logger.warning(
            "\(target.name): reset its binlog and injected empty transactions for the rolled-back GTIDs \(rolledBack)")
    }
}
