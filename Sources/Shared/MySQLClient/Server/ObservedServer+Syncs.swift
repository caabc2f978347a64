import MySQLWire
import LogFormat

/// Whether a server syncs each commit to its disk. Only then do its GTIDs show which rows it has after a power cut.
extension ObservedServer {
    /// All that a server has must be 1.
    package static let syncVariables: [String] = mysqlSyncVariables + [rocksDBSyncVariable]
    static let mysqlSyncVariables: [String] = ["sync_binlog", "innodb_flush_log_at_trx_commit"]
    /// Only Percona Server with MyRocks has it.
    static let rocksDBSyncVariable: String = "rocksdb_flush_log_at_trx_commit"

    /// Whether one of the ``syncVariables`` is not 1. A server without a binlog stores its GTIDs only together with their rows.
    package var isUnsynced: Bool { self["log_bin"] != "OFF" && Self.syncVariables.contains { self[$0] ?? "1" != "1" } }

    /// The ``syncVariables`` that a registration sets: those that are not 1 now, or are saved with another value.
    package var relaxedSyncVariables: [String] {
        Self.syncVariables.filter { self["log_bin"] != "OFF" && (self[$0] ?? "1" != "1" || persisted?[$0] ?? "1" != "1") }
    }

    /// That change and its price, as a phrase of a plan; nil if there is none.
    package var syncChange: String? {
        guard case let names = relaxedSyncVariables, !names.isEmpty else { return nil }
        return "set \(names.map { "\($0)=1" }.joined(separator: " and ")), so that a power failure loses no rows; "
            + "each commit then waits for \(names.count == 1 ? "one more fsync" : "\(names.count == 2 ? "two" : "three") more fsyncs")"
    }

    /// Nil unless ``startedAt`` was asked for.
    package var run: ServerRun? { startedAt.map { ServerRun(startedAt: $0, binlogFile: binlogFile) } }

    /// What the log must note about this run; nil if that is not known.
    package var durability: Durability? { run.map { isUnsynced ? .unsynced($0) : .synced } }

    /// Asks for ``startedAt``. MySQL takes both values from the start of the statement, so their difference is the same for the whole run.
    package mutating func readStartTime(over connection: MySQLConnection) throws(ClientError) {
        let answer = try connection.answer(
            to: "SELECT UNIX_TIMESTAMP(), VARIABLE_VALUE FROM performance_schema.global_status WHERE VARIABLE_NAME = 'Uptime'")
        guard case .rows(let result) = answer, !result.rows.isEmpty, result.columns.count == 2,
            let now = result.text(row: 0, column: 0).flatMap({ UInt64($0) }),
            let uptime = result.text(row: 0, column: 1).flatMap({ UInt64($0) })
        else { return }
        // The uptime wraps around if the clock is set back beyond the start.
        startedAt = now &- uptime
    }
}
