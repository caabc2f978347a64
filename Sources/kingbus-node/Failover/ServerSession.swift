import Common
import MySQLClient

/// A connection to a server for one ``ServerTask``. Every statement has a deadline.
struct ServerSession {
    /// MySQL's highest value, about 50 days. A commit must not be reported to its client because the cluster is slow.
    private static let endlessMilliseconds: UInt32 = .max
    /// How long one task commits empty transactions, or waits for a replica. The server's next task continues.
    private static let patience = (empties: Duration.seconds(2), replicaSeconds: 0.3, lostSeconds: 3.0)

    private let connection: MySQLConnection

    init(at target: ServerTarget) throws(ServerTaskError) {
        var options = MySQLConnection.Options()
        options.connectTimeoutMilliseconds = 3000
        options.answerTimeoutMilliseconds = 10_000
        options.programName = "kingbus-node"
        do throws(ClientError) {
            connection = try MySQLConnection(to: target.url, password: target.password, options: options)
        } catch { throw ServerTaskError(reason: error.reason) }
        target.tools.stopper.watch(connection)
    }

    @discardableResult
    func run(_ sql: String) throws(ServerTaskError) -> ResultSet {
        do { return try connection.query(sql) } catch {
            // GTID sets can be long.
            throw ServerTaskError(reason: "\(LineLogHandler.onOneLine(sql, upTo: 80)): \(error.reason)")
        }
    }

    /// The value of a variable that is a GTID set.
    func gtidSet(_ variable: String) throws(ServerTaskError) -> GTIDSet {
        let text = try run("SELECT @@GLOBAL.\(variable)").text(row: 0, column: 0) ?? ""
        do { return try GTIDSet(parsing: text) } catch { throw ServerTaskError(reason: "its \(variable) cannot be read: \(error)") }
    }

    /// Ends another session of the same server, if it still exists.
    func end(_ other: ServerSession) { kill("\(other.connection.connectionID)") }

    private func kill(_ id: String) { _ = try? connection.query("KILL \(id)") }

    // MARK: - The primary

    func open() throws(ServerTaskError) {
        for setting in [
            "timeout = \(Self.endlessMilliseconds)", "wait_for_replica_count = 1", "wait_no_replica = ON", "wait_point = 'AFTER_SYNC'",
        ] { try run("SET GLOBAL rpl_semi_sync_source_\(setting)") }
        try secureStart()
        try run("SET GLOBAL offline_mode = OFF")
        // Use one statement. If the leader died between two, the server would look as if a person had made it read-only.
        try run("SET GLOBAL rpl_semi_sync_source_enabled = ON, GLOBAL read_only = OFF")
    }

    /// Makes the server start read-only and without replication. By then another server may be the primary, and this one may have lost its last
    /// transactions.
    private func secureStart() throws(ServerTaskError) {
        // The server also keeps the time of this statement, which shows since when it may have had clients; see ServerFacts.hasToldWithoutACK.
        try run("SET PERSIST_ONLY super_read_only = ON")
        // Otherwise it would replicate later transactions before it gets back its lost ones.
        try run("SET PERSIST_ONLY skip_replica_start = ON")
        // As a replica it would wait for ACKs that nobody sends.
        try run("SET PERSIST_ONLY rpl_semi_sync_source_enabled = OFF")
    }

    /// Saves the settings of the next primary now, because a server that cannot save them must not become the primary. After this, only variables in
    /// memory have to change.
    func endReplication() throws(ServerTaskError) {
        try run("STOP REPLICA")
        try secureStart()
    }

    func giveAway(_ gtids: GTIDSet) throws(ServerTaskError) {
        let end = ContinuousClock.now + Self.patience.empties
        var batch = StatementBatch()
        for entry in gtids.entries {
            for range in entry.ranges {
                for number in range {
                    guard let gtid = GTID(tsid: entry.tsid, number: number) else { continue }
                    // If the server has the GTID already, it skips the transaction.
                    for sql in ["SET SESSION gtid_next = '\(gtid)'", "BEGIN", "COMMIT"] { batch.append(Array(sql.utf8).span.bytes) }
                    guard batch.isFull else { continue }
                    try run(&batch)
                    if ContinuousClock.now > end { return }
                }
            }
        }
        try run(&batch)
    }

    private func run(_ batch: inout StatementBatch) throws(ServerTaskError) {
        var refusal: ErrorPacket?
        do throws(ClientError) {
            try connection.run(batch) { _, answer in if refusal == nil, case .refused(let packet) = answer { refusal = packet } }
        } catch { throw ServerTaskError(reason: "empty transactions cannot be committed: \(error.reason)") }
        batch.removeAll(keeping: 0)
        if let refusal { throw ServerTaskError(reason: "empty transactions cannot be committed: \(refusal.message)") }
    }

    // MARK: - A former primary

    /// The order of the statements matters. If semi-synchronous replication were switched off while clients are connected, MySQL would report success
    /// to each client whose commit waits.
    func fence() throws(ServerTaskError) {
        try run("SET GLOBAL offline_mode = ON")
        // The waiting commits end when the last semi-synchronous replica is gone.
        try run("SET GLOBAL rpl_semi_sync_source_wait_no_replica = OFF")
        try endOthers()
        // Setting `super_read_only` waits until the commits have ended.
        try run("SET SESSION lock_wait_timeout = 5")
        try run("SET GLOBAL super_read_only = ON")
        try run("SET GLOBAL rpl_semi_sync_source_enabled = OFF")
        try run("SET GLOBAL rpl_semi_sync_source_wait_no_replica = ON")
    }

    /// Ends all other connections, also those of administrators and replicas.
    func endOthers() throws(ServerTaskError) {
        let connections = try run("SHOW PROCESSLIST")
        for row in connections.rows.indices {
            guard let id = connections.text(row: row, column: "Id"), id != "\(connection.connectionID)",
                let user = connections.text(row: row, column: "User"), !Self.systemUsers.contains(user)
            else { continue }
            kill(id)
        }
    }

    /// The names that MySQL shows for its own threads, and for clients that have not logged in yet.
    private static let systemUsers: Set = ["system user", "event_scheduler", "unauthenticated user"]

    // MARK: - A replica

    func receive(from address: HostPort) throws(ServerTaskError) {
        try run("STOP REPLICA IO_THREAD")
        try run("CHANGE REPLICATION SOURCE TO SOURCE_HOST = '\(address.host.replacing("'", with: "''"))', SOURCE_PORT = \(address.port)")
        // Somebody may have stopped only the applier.
        try run("START REPLICA")
    }

    /// - Parameter lost: transactions that the server committed itself and no longer has.
    func replicate(until required: GTIDSet, gettingBack lost: GTIDSet) throws(ServerTaskError) {
        // Until it has caught up, clients would read old data from it.
        try run("SET GLOBAL offline_mode = ON")
        try removeUndoProgress()
        if !lost.isEmpty { try getBack(lost) }
        try run("RESET PERSIST IF EXISTS skip_replica_start")
        try run("START REPLICA")
        try wait(
            for: required, seconds: Self.patience.replicaSeconds, "it gets the transactions that it missed; clients can connect after that")
        try run("SET GLOBAL offline_mode = OFF")
    }

    /// MySQL ignores events with its own `server_id`, so the server has a temporary one until it has these transactions. If the node dies before it
    /// restores the old one, the server keeps the temporary one until its next start. This does no harm.
    private func getBack(_ lost: GTIDSet) throws(ServerTaskError) {
        let serverID = try run("SELECT @@GLOBAL.server_id").text(row: 0, column: 0) ?? ""
        try run("STOP REPLICA")
        try run("SET GLOBAL server_id = \(UInt32.random(in: ServerFacts.borrowedServerIDs))")
        var failure: ServerTaskError?
        do throws(ServerTaskError) {
            try run("START REPLICA")
            try wait(for: lost, seconds: Self.patience.lostSeconds, "it gets back transactions that it had lost")
        } catch { failure = error }
        try run("STOP REPLICA")
        try run("SET GLOBAL server_id = \(serverID)")
        if let failure { throw failure }
    }

    /// Waits until the server has applied these transactions.
    ///
    /// - Parameter reason: the error's reason if the time is over although replication works.
    private func wait(for wanted: GTIDSet, seconds: Double, _ reason: String) throws(ServerTaskError) {
        let result = try run("SELECT WAIT_FOR_EXECUTED_GTID_SET('\(wanted)', \(seconds))")
        guard result.text(row: 0, column: 0) != "0" else { return }
        let status = try run("SHOW REPLICA STATUS")
        let channels = status.rows.indices.map { ServerFacts.Channel(status, row: $0) }
        let error = channels.first { $0.name.isEmpty }?.error ?? ""
        throw ServerTaskError(reason: error.isEmpty ? reason : "it does not replicate: \(error)")
    }
}
