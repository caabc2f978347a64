import Common
import LogFormat
import MySQLClient
import MySQLWire
import NodeBase

/// Statements for servers that run with non-durable settings (`sync_binlog` or `innodb_flush_log_at_trx_commit` other than 1), and so can
/// lose rows in a power failure. They make the settings durable, detect a crash, and repair GTID sets and relay logs afterwards.
extension ServerSession {
    /// Sets and persists ``ObservedServer/relaxedSyncVariables`` to 1, and flushes the earlier commits to disk.
    func startSyncing(_ names: [String]) throws(ServerTaskError) {
        if !names.isEmpty { try run("SET " + names.map { "PERSIST \($0) = 1" }.joined(separator: ", ")) }
        // `permitted` ignores a missing RELOAD privilege. The next commit then syncs the earlier ones.
        do throws(ClientError) { _ = try connection.permitted("FLUSH BINARY LOGS") } catch {
            throw ServerTaskError(reason: "FLUSH BINARY LOGS failed: \(error.reason)")
        }
    }

    /// An encrypted binlog file has a header of this size, which its positions do not count.
    private static let encryptionHeaderBytes: UInt64 = 512

    /// Whether the server's run `last`, or a later run, ended without a clean shutdown. A run lasts from a start of MySQL to its exit.
    /// Each finished binlog file ends with a Rotate or a Stop event, unless the server crashed. The error log would show a crash too, but
    /// it is not available in a container, or after its rotation.
    func hasCrashed(since last: ServerRun) throws(ServerTaskError) -> Bool {
        do throws(ClientError) { return try !showsShutdown(since: last) } catch {
            // A permanent refusal, as after a start without a binlog, leaves no way to prove a clean shutdown.
            if case .server = error.code, !error.isTransient { return true }
            throw ServerTaskError(reason: error.reason)
        }
    }

    private func showsShutdown(since last: ServerRun) throws(ClientError) -> Bool {
        let rows = try connection.query("SHOW BINARY LOGS")
        let all = rows.rows.indices.map { row -> (name: String, size: UInt64) in
            let size = rows.text(row: row, column: 1).flatMap { UInt64($0) } ?? 0
            let header = rows.text(row: row, column: "Encrypted") == "Yes" ? Self.encryptionHeaderBytes : 0
            return (rows.text(row: row, column: 0) ?? "", size - min(size, header))
        }
        let files = all[(all.firstIndex { $0.name == last.binlogFile } ?? 0)...]
        var hasShutDown = false
        for (file, next) in zip(files, files.dropFirst()) {
            // The body of a Rotate event is a position of 8 bytes and the name of the next file.
            if try ends(file, with: "Rotate", bodyBytes: 8 + next.name.utf8.count) { continue }
            guard try ends(file, with: "Stop", bodyBytes: 0) else { return false }
            hasShutDown = true
        }
        // If all files end with a rotation, the file with the end of the run may have been purged. That proves no clean shutdown.
        return hasShutDown
    }

    /// Whether the last event of a file has this size, with or without a checksum, and this type in SHOW BINLOG EVENTS.
    private func ends(_ file: (name: String, size: UInt64), with type: String, bodyBytes: Int) throws(ClientError) -> Bool {
        for checksumBytes in [4, 0] {
            guard case let length = UInt64(EventHeader.byteCount + bodyBytes + checksumBytes), file.size > length else { continue }
            let event: ResultSet
            do throws(ClientError) {
                event = try connection.query("SHOW BINLOG EVENTS IN \(SQLText.quoted(file.name)) FROM \(file.size - length) LIMIT 1")
            } catch {
                guard error.code == .server(Self.noEventThere) else { throw error }
                continue
            }
            // The header of an event has only 32 bits for its end.
            if !event.rows.isEmpty, event.text(row: 0, column: "Event_type") == type,
                event.text(row: 0, column: "End_log_pos") == "\(UInt32(truncatingIfNeeded: file.size))"
            {
                return true
            }
        }
        return false
    }

    /// ER_ERROR_WHEN_EXECUTING_COMMAND.
    private static let noEventThere = ErrorCode(rawValue: 1220)

    /// Adds GTIDs to the server's `gtid_purged`. The server then neither requests their transactions nor assigns these GTIDs to new ones.
    /// MySQL refuses if the server already has one of them.
    func skip(_ gtids: GTIDSet) throws(ServerTaskError) { try run("SET GLOBAL gtid_purged = \(SQLText.quoted("+\(gtids)"))") }

    /// Lets a suspect server replicate again after a crash has left gaps in its `gtid_executed`, by skipping those of the `required` GTIDs
    /// that lie below one that it has. A server that commits in order has applied them before that later one, and they changed nothing.
    func skipGaps(in required: GTIDSet) throws(ServerTaskError) {
        let channel = try defaultChannel()
        // The nodes refuse a replica that has gaps. So if the replica is connected, its gaps come from parallel appliers, and will close.
        guard !channel.isConnected else { return }
        if case let gaps = required.holes(in: try gtidSet("gtid_executed")), !gaps.isEmpty {
            let isOrdered = try value(
                of: "SELECT @@binlog_order_commits AND (@@replica_preserve_commit_order OR @@replica_parallel_workers < 2)")
            guard isOrdered == "1" else {
                throw ServerTaskError(
                    reason: "it does not preserve commit order, so it may be missing the rows of \(gaps.brief). "
                        + "To continue without them, run on it: SET GLOBAL gtid_purged = '+\(gaps)'")
            }
            try skip(gaps)
        }
        if channel.isRefusedDump { try run(DefaultChannel.startReceiver) }
    }

    /// Deletes the relay log, and starts replication. The server fetches again all transactions that it has not applied.
    func refetchRelayLog() throws(ServerTaskError) {
        let (stop, start) = (DefaultChannel.stop, DefaultChannel.start)
        // A change while both threads are stopped deletes the relay log. Unlike RESET REPLICA, it needs no RELOAD, and keeps the delay.
        // If the server refuses any of that, RESET REPLICA is the fallback.
        do throws(ServerTaskError) { try runTogether([stop, DefaultChannel.change(["SOURCE_AUTO_POSITION = 1"]), start]) } catch {
            let delay = try defaultChannel().delaySeconds
            try runTogether([stop, DefaultChannel.reset, DefaultChannel.change(["SOURCE_DELAY = \(delay)"]), start])
        }
    }
}
