import Common
import LogFormat
import MySQLClient
import MySQLWire
import NodeBase

/// The statements around a server's syncs, and the repairs after a power cut.
extension ServerSession {
    /// Sets and saves ``ObservedServer/relaxedSyncVariables``, and brings the earlier commits to the disk.
    func startSyncing(_ names: [String]) throws(ServerTaskError) {
        if !names.isEmpty { try run("SET " + names.map { "PERSIST \($0) = 1" }.joined(separator: ", ")) }
        // Without the privilege RELOAD, the next commit does the same.
        do throws(ClientError) { _ = try connection.permitted("FLUSH BINARY LOGS") } catch {
            throw ServerTaskError(reason: "FLUSH BINARY LOGS failed: \(error.reason)")
        }
    }

    // MARK: - How a run has ended

    /// An encrypted binlog file has a header of this size, which its positions do not count.
    private static let encryptionHeaderBytes: UInt64 = 512

    /// Whether this run or a later one has ended without a clean shutdown.
    ///
    /// Each binlog file ends with the event of a rotation or of a shutdown, unless the server has crashed. The error log would show that, too,
    /// but not in a container, or after its rotation.
    func hasCrashed(since last: ServerRun) throws(ServerTaskError) -> Bool {
        do throws(ClientError) { return try !showsShutdown(since: last) } catch {
            // It would refuse again, as after a start without a binlog.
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
            // A rotation has a position of 8 bytes, and the next file's name.
            if try ends(file, with: "Rotate", bodyBytes: 8 + next.name.utf8.count) { continue }
            guard try ends(file, with: "Stop", bodyBytes: 0) else { return false }
            hasShutDown = true
        }
        // The file with the end of the run may be purged.
        return hasShutDown
    }

    /// - Parameter type: as SHOW BINLOG EVENTS prints it.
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

    // MARK: - Repairs

    /// Gives the server these GTIDs without their transactions. It then neither asks for them nor uses them for others. MySQL refuses if the
    /// server has one of them.
    func skip(_ gtids: GTIDSet) throws(ServerTaskError) { try run("SET GLOBAL gtid_purged = \(SQLText.quoted("+\(gtids)"))") }

    /// Lets a suspect server go on without the transactions whose GTIDs it has lost from the middle of its set. If it commits in order, it has
    /// run them, and they have changed nothing.
    ///
    /// - Parameter required: the transactions that every server must get.
    func skipHoles(in required: GTIDSet) throws(ServerTaskError) {
        let channel = try defaultChannel()
        // The nodes refuse a replica with holes. Those of a connected one are the work of its parallel appliers.
        guard !channel.isConnected else { return }
        if case let holes = required.holes(in: try gtidSet("gtid_executed")), !holes.isEmpty {
            let order = try run("SELECT @@binlog_order_commits AND (@@replica_preserve_commit_order OR @@replica_parallel_workers < 2)")
            guard order.text(row: 0, column: 0) == "1" else {
                throw ServerTaskError(
                    reason: "it does not preserve commit order, so it may be missing the rows of \(holes.brief). "
                        + "To continue without them, run on it: SET GLOBAL gtid_purged = '+\(holes)'")
            }
            try skip(holes)
        }
        if !channel.isReceiving, channel.receiverErrorCode == Self.refusedBySource { try run("START REPLICA IO_THREAD") }
    }

    /// ER_SERVER_SOURCE_FATAL_ERROR_READING_BINLOG: the source has sent error 1236.
    private static let refusedBySource = ErrorCode(rawValue: 13114)

    /// Deletes the relay log, and starts replication. The server asks again for all that it has not applied.
    func refetchRelayLog() throws(ServerTaskError) {
        let change = "CHANGE REPLICATION SOURCE TO"
        // A change while both threads are stopped deletes the relay log. Unlike RESET REPLICA, it needs no RELOAD, and keeps the delay.
        do throws(ServerTaskError) { try runTogether(["STOP REPLICA", "\(change) SOURCE_AUTO_POSITION = 1", "START REPLICA"]) } catch {
            let delay = try defaultChannel().delaySeconds
            try runTogether(["STOP REPLICA", "RESET REPLICA", "\(change) SOURCE_DELAY = \(delay)", "START REPLICA"])
        }
    }
}
