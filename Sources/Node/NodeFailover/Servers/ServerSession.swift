import Common
import LogFormat
import MySQLClient
import MySQLWire

/// A connection to a MySQL server for one ``ServerTask`` or operator request, with the statements that promote, repair and rejoin servers.
/// The leader uses it on a worker thread: every call blocks, and every statement has a timeout. A session that changes the server first
/// acquires the ``TaskLock``, so that a former leader's delayed statements cannot interfere.
struct ServerSession {
    /// How long one task injects empty transactions, or waits for a replica to catch up. The server's next task continues the work.
    private static let timeout = (empties: Duration.seconds(2), replicaSeconds: 0.3)

    /// How long a task retries its login while the server is at `max_connections`, and how long it tries to get the ``TaskLock``.
    private static let maxWait = Duration.seconds(3)
    private static let pollMilliseconds: UInt64 = 50
    private static let statementMilliseconds: UInt64 = 10_000

    private let session: MySQLSession
    let target: ServerTarget

    var connection: MySQLConnection { session.connection }
    var stopper: Stopper { target.tools.stopper }

    /// - Parameter connection: an open connection to the target, with the standard session settings.
    init(_ connection: MySQLConnection, to target: ServerTarget) {
        session = MySQLSession(connection, mapError: Self.error)
        self.target = target
        connection.answerTimeoutMilliseconds = Self.statementMilliseconds
        stopper.watch(connection)
    }

    /// Logs in, and checks that the expected server responds.
    init(at target: ServerTarget) throws(ServerTaskError) {
        var options = MySQLConnection.Options()
        options.connectTimeoutMilliseconds = 3000
        options.answerTimeoutMilliseconds = Self.statementMilliseconds
        options.programName = "kingbus-node"
        let stopper = target.tools.stopper
        options.stopper = stopper
        self.target = target
        let end = ContinuousClock.now + Self.maxWait
        while true {
            do throws(ClientError) {
                let connection = try MySQLConnection(to: target.url, password: target.password, options: options)
                try connection.use(.standard)
                try target.checkIdentity(of: connection)
                session = MySQLSession(connection, mapError: Self.error)
                return
            } catch {
                // A full server has one extra connection for administrators, and another node's poll may be using it for a moment.
                guard error.code == .refused(.tooManyConnections), .now < end, stopper.pause(milliseconds: Self.pollMilliseconds) else {
                    throw ServerTaskError(reason: error.reason)
                }
            }
        }
    }

    /// Logs in, and acquires the ``TaskLock``.
    init(changing target: ServerTarget) throws(ServerTaskError) {
        if target.avoidsLogin, let reserved = target.reserve?.acquire() {
            self.init(reserved, to: target)
        } else {
            try self.init(at: target)
        }
        try acquireLock()
    }

    /// Acquires the ``TaskLock``, and kills any session that holds it. The task fails as outdated if the leader or the primary has
    /// changed, if a higher generation has claimed the server, or if a bypass has marked it since the task was decided.
    func acquireLock() throws(ServerTaskError) {
        let end = ContinuousClock.now + Self.maxWait
        var seconds = 0
        while true {
            let holder = try value(of: TaskLock.take(within: seconds))
            // Confirm the leadership after reading the holder. The holder is then older than the confirmation, so it cannot be the session
            // of a later leader, and may be killed.
            try target.confirm()
            if holder == "0" { break }
            guard .now < end else { throw ServerTaskError(reason: "session \(holder ?? "") of an earlier Kingbus task is still running") }
            // The holder may be the leader of the cluster that has replaced this one.
            try checkGeneration(in: try marks())
            if let holder { kill(holder) }
            seconds = 1
        }
        let marks = try marks()
        try checkGeneration(in: marks)
        guard let expected = target.bypassID, marks.bypass?.record.id ?? 0 != expected else { return }
        releaseLock()
        throw ServerTaskError(reason: "a bypass started in the meantime", isOutdated: true)
    }

    /// Makes the checks of ``acquireLock()`` for a change that needs no ``TaskLock``.
    func confirm() throws(ServerTaskError) {
        try target.confirm()
        try checkGeneration(in: try marks())
    }

    private func checkGeneration(in marks: ServerMarks) throws(ServerTaskError) {
        guard let found = marks.generation?.generation(of: target.tools.clusterID, at: target.serverUUID), found > target.generation else {
            return
        }
        releaseLock()
        throw ServerTaskError(reason: "a later recovery of this cluster has claimed it (generation \(found))", isOutdated: true)
    }

    private func marks() throws(ServerTaskError) -> ServerMarks {
        do { return try session.read(ServerMarks.init(at:)) } catch { throw ServerTaskError(error) }
    }

    /// The statements that make a change of the server's marks; none if it has no mark before and after the change.
    func statements(changingMarks change: (inout ServerMarks) -> Void) throws(ServerTaskError) -> [String] {
        let before: ServerMarks
        do { before = try session.read(ServerMarks.init(toChangeAt:)) } catch { throw ServerTaskError(error) }
        var marks = before
        change(&marks)
        return before.isEmpty && marks.isEmpty ? [] : marks.statements
    }

    /// Gives the server the ``GenerationMark`` of this cluster, in place of an earlier one.
    func markGeneration() throws(ServerTaskError) {
        let mark = GenerationMark(target.generation, clusterID: target.tools.clusterID, serverUUID: target.serverUUID)
        for statement in try statements(changingMarks: { $0.generation = mark }) { try run(statement) }
    }

    /// Runs `body` in a session that holds the ``TaskLock``.
    static func change<Value>(_ target: ServerTarget, _ body: (ServerSession) throws(ServerTaskError) -> Value) throws(ServerTaskError)
        -> Value
    {
        let session = try ServerSession(changing: target)
        let value = try body(session)
        session.releaseLock()
        return value
    }

    /// Closing the connection is not enough: the server notices that only later, and the next poll would still see a holder of the lock.
    func releaseLock() { _ = try? connection.query(TaskLock.release) }

    /// The session's id, as in SHOW PROCESSLIST.
    var id: UInt32 { connection.connectionID }

    @discardableResult
    func run(_ sql: String) throws(ServerTaskError) -> ResultSet {
        do { return try session.query(sql) } catch { throw ServerTaskError(error, refusal: session.lastRefusal) }
    }

    /// The first value of a query's result.
    func value(of query: String) throws(ServerTaskError) -> String? { try run(query).text(row: 0, column: 0) }

    /// The value of a variable that is a GTID set.
    func gtidSet(_ variable: String) throws(ServerTaskError) -> GTIDSet {
        do { return try session.gtids("@@GLOBAL.\(variable)") } catch { throw ServerTaskError(error) }
    }

    /// Prefixes the error with its statement, truncated because GTID sets can be long.
    private static func error(_ error: ClientError, in statement: String?) -> ToolError {
        var error = error
        if let statement { error.reason = "\(TerminalText.escaped(statement, upTo: 80)): \(error.reason)" }
        return ToolError(error)
    }

    func kill(_ id: String) { _ = try? connection.query("KILL \(id)") }

    /// Returns a function that translates the name of a semi-sync variable for the server's plugin, which may use the old `master` names.
    /// The query needs no privilege check, so it also works while a CREATE USER waits for its ACK.
    func semiSyncNames() throws(ServerTaskError) -> (String) -> String {
        do throws(ClientError) { try connection.query("SELECT @@GLOBAL.\(Requirement.semiSyncSwitch)") } catch {
            guard error.code == .server(.unknownSystemVariable) else { throw ServerTaskError(reason: error.reason) }
            return ReplicationWords.oldName
        }
        return { $0 }
    }

    /// Whether semi-sync is enabled; nil if the server has no semi-sync plugin, which is allowed with priority 0.
    func waitsForACK() throws(ServerTaskError) -> Bool? {
        let name = try semiSyncNames()(Requirement.semiSyncSwitch)
        do throws(ClientError) { return try connection.query("SELECT @@GLOBAL.\(name)").text(row: 0, column: 0) == "1" } catch {
            guard error.code == .server(.unknownSystemVariable) else { throw ServerTaskError(reason: error.reason) }
            return nil
        }
    }

    // MARK: - The primary

    /// Makes the primary writable, with commits that wait for the cluster's ACK.
    func makeWritable() throws(ServerTaskError) {
        let name = try semiSyncNames()
        try run("SET \(Self.semiSyncAssignments(name))")
        try persistSafeStartup()
        // Only offline_mode needs CONNECTION_ADMIN. It is set only if necessary, so that a restarted primary becomes writable even if that
        // privilege was revoked.
        if try value(of: "SELECT @@GLOBAL.offline_mode") != "0" { try run("SET GLOBAL offline_mode = OFF") }
        // Set both in one statement. If the leader died between two, the server would be read-only with semi-sync enabled. That looks like
        // an operator's decision, so the next leader would not make it writable.
        try run("SET GLOBAL \(name(Requirement.semiSyncSwitch)) = ON, GLOBAL read_only = OFF")
    }

    /// Makes a primary that has restarted during a bypass writable, with semi-sync disabled.
    func makeWritableWithoutWaiting() throws(ServerTaskError) {
        try run("SET GLOBAL \(try semiSyncNames()(Requirement.semiSyncSwitch)) = OFF, GLOBAL read_only = OFF")
    }

    /// Sets `super_read_only`. After a failure, `read_only` may be on already; an aborted switchover makes the primary writable again.
    func makeReadOnly() throws(ServerTaskError) {
        try run("SET SESSION lock_wait_timeout = 3")
        do throws(ServerTaskError) { try run("SET GLOBAL super_read_only = ON") } catch {
            throw ServerTaskError(reason: "a long-running statement or a lock blocks super_read_only: \(error.reason)")
        }
    }

    /// Restores the primary's semi-sync settings after somebody has weakened them, or after a bypass.
    func restoreWaiting() throws(ServerTaskError) {
        let name = try semiSyncNames()
        // The server may have restarted since its last poll, and be read-only now. Semi-sync must then stay off: a read-only primary with
        // semi-sync enabled looks like an operator's decision, and Kingbus would never make it writable.
        let isReadOnly = try value(of: "SELECT @@GLOBAL.read_only") == "1"
        let hasRestarted = isReadOnly ? try value(of: ObservedServer.savedSwitch(name(Requirement.semiSyncSwitch))) == "1" : false
        try run("SET \(Self.semiSyncAssignments(name))" + (hasRestarted ? "" : ", GLOBAL \(name(Requirement.semiSyncSwitch)) = ON"))
    }

    /// Persists the primary's startup settings again, as after a RESET PERSIST.
    func restorePrimary() throws(ServerTaskError) {
        // Assigning the variable to itself marks it as set at runtime. Kingbus detects a restart by the absence of that mark, so without
        // it, a primary that an operator makes read-only would seem to have restarted.
        let name = try semiSyncNames()(Requirement.semiSyncSwitch)
        try run("SET GLOBAL \(name) = @@GLOBAL.\(name)")
        try persistSafeStartup()
    }

    /// The assignments for SET that make a commit wait for the cluster's ACK without a timeout.
    static func semiSyncAssignments(_ name: (String) -> String) -> String {
        Requirement.semiSyncSettings.map { "GLOBAL \(name($0.name)) = \($0.value)" }.joined(separator: ", ")
    }

    /// Makes the server start read-only, without replication and without semi-sync. At its next start, another server may be the primary,
    /// and this server may have lost its last transactions in a crash.
    func persistSafeStartup() throws(ServerTaskError) {
        // MySQL records the time of these statements. `hasReportedWithoutACK` uses it as the earliest time at which clients could write.
        for statement in Requirement.readOnlyStart { try run(statement) }
        // Otherwise the server would replicate later transactions before it has recovered its lost ones.
        try run("SET PERSIST_ONLY skip_replica_start = ON")
        // As a replica, the server would wait for ACKs that nobody sends.
        try run("SET PERSIST_ONLY \(semiSyncNames()(Requirement.semiSyncSwitch)) = OFF")
    }

    /// Stops replication on the server that is chosen as the next primary. The startup settings are persisted now, because a server that
    /// cannot persist them must not be promoted. After this, the promotion only changes variables in memory.
    func stopReplication() throws(ServerTaskError) {
        // A primary may import on a named channel. The idle applier of a disabled one would make it look like a replica.
        try run(try channels().contains(where: \.isImporting) ? DefaultChannel.stop : "STOP REPLICA")
        try persistSafeStartup()
        try rotateLargeBinlog()
    }

    /// Scanning a binlog file of up to this size is faster than rotating it.
    private static let maxScannedBytes: UInt64 = 4 << 20

    /// Rotates a large binlog file. MySQL scans the current file before it serves the leader's first binlog dump, and commits wait during
    /// the scan. The rotation creates no GTID.
    private func rotateLargeBinlog() throws(ServerTaskError) {
        // A commit that waits for an ACK would block FLUSH, and a blocked FLUSH would block SHOW.
        guard try value(of: "SELECT @@GLOBAL.super_read_only") == "1", try waitsForACK() != true else { return }
        let status = try run(ReplicationWords(of: ServerVersion(parsing: connection.serverVersion)).showBinlogStatus)
        guard status.text(row: 0, column: "Position").flatMap({ UInt64($0) }) ?? 0 > Self.maxScannedBytes else { return }
        // If this fails, for example without the RELOAD privilege, the promotion only takes longer.
        _ = try? connection.query("FLUSH BINARY LOGS")
    }

    /// Injects an empty transaction on the primary for each GTID. It returns early when `time` is over, and the caller repeats it.
    /// Several tasks may do this at once, so it needs no ``TaskLock``, only ``confirm()`` after the login. If the primary is
    /// replaced meanwhile, the ``Fence`` kills this session before the server replicates.
    func cover(_ gtids: GTIDSet, within time: Duration = timeout.empties) throws(ServerTaskError) {
        let end = ContinuousClock.now + time
        let failure = "failed to inject empty transactions"
        var batch = StatementBatch()
        // Each commit waits for the cluster, which can be far away. So a batch is sized from the previous batch's speed, to last 250 ms.
        var count = 0
        var maxCount = 1
        for entry in gtids.entries {
            for number in entry.ranges.joined() {
                guard let gtid = GTID(tsid: entry.tsid, number: number) else { continue }
                // If the server has the GTID already, it skips the transaction.
                for sql in ["SET SESSION gtid_next = '\(gtid)'", "BEGIN", "COMMIT"] { batch.append(Array(sql.utf8).span.bytes) }
                count += 1
                guard batch.isFull || count == maxCount else { continue }
                let begin = ContinuousClock.now
                try run(&batch, failure: failure)
                if ContinuousClock.now > end { return }
                let timeOfOne = max(begin.duration(to: .now) / count, .microseconds(1))
                maxCount = min(4 * count, max(1, Int(Duration.milliseconds(250) / timeOfOne)))
                count = 0
            }
        }
        try run(&batch, failure: failure)
    }

    /// Commits the ``Generation/firstTransaction``. An empty transaction needs no writable server.
    func commitFirstTransaction() throws(ServerTaskError) {
        try cover(target.generation.firstTransaction)
        // The session cannot run another statement with the GTID of its last transaction.
        try run("SET SESSION gtid_next = AUTOMATIC")
    }

    /// Runs and empties a batch. `failure` begins the reason of an error, and the refusal `allowed` is not an error.
    private func run(_ batch: inout StatementBatch, failure: String, allowing allowed: ErrorCode? = nil) throws(ServerTaskError) {
        var refusal: ErrorPacket?
        do throws(ClientError) {
            try connection.run(batch) { _, response in
                if refusal == nil, case .refused(let packet) = response, packet.code != allowed { refusal = packet }
            }
        } catch { throw ServerTaskError(reason: "\(failure): \(error.reason)") }
        batch.removeAll(keeping: 0)
        if let refusal {
            throw ServerTaskError(reason: "\(failure): \(refusal.message)", isDenied: session.error(for: refusal).code == .notPermitted)
        }
    }

    // MARK: - A former primary

    /// Kills all client sessions except `spared`, including those of administrators and replicas. Their clients get no further response.
    func killOtherSessions(besides spared: [UInt32] = []) throws(ServerTaskError) {
        let others = SessionList(try run("SHOW PROCESSLIST"), ownID: id).clients.filter { !spared.contains($0.id) }
        var batch = StatementBatch(others.map { "KILL \($0.id)" })
        if !batch.isEmpty { try run(&batch, failure: "failed to kill its client sessions", allowing: .noSuchThread) }
    }

    // MARK: - A replica

    /// Lets a server from Debian's package start with `read_only` instead of `super_read_only`. A package upgrade changes an account when
    /// the server starts, and waits forever if that is refused. ``restoreReplica()`` reverts this.
    /// - Returns: false if the server does not have the package's account.
    func allowPackageUpdate() throws(ServerTaskError) -> Bool {
        let account = try? connection.query("SELECT 1 FROM mysql.user WHERE User = '\(StatementHead.packageUser)'")
        guard account?.rows.isEmpty == false else { return false }
        try run("SET PERSIST_ONLY read_only = ON")
        try run("RESET PERSIST IF EXISTS super_read_only")
        return true
    }

    /// Makes a replica start with `super_read_only`, and disables semi-sync on it, because nobody acknowledges a replica's commits.
    func restoreReplica() throws(ServerTaskError) {
        let saved = try? connection.query(
            "SELECT 1 FROM performance_schema.persisted_variables WHERE VARIABLE_NAME = 'read_only' AND VARIABLE_VALUE = 'ON'")
        if saved?.rows.isEmpty == false { try makeReadOnly() }
        for statement in Requirement.readOnlyStart { try run(statement) }
        let name = try semiSyncNames()(Requirement.semiSyncSwitch)
        // A server with priority 0 may have no semi-sync plugin, so this query may fail.
        guard (try? connection.query("SELECT @@GLOBAL.\(name) AND @@GLOBAL.read_only"))?.text(row: 0, column: 0) == "1" else { return }
        try run("SET PERSIST \(name) = OFF")
    }

    /// Points the replica's receiver at a node, and starts replication. The statements are sent together: if this node stopped between
    /// them, the replica would look as if an operator had stopped it.
    func receive(from address: HostPort, _ login: NodeLogin?) throws(ServerTaskError) {
        var source = "SOURCE_HOST = \(SQLText.quoted(address.host)), SOURCE_PORT = \(address.port)"
        if let login, case let channel = try defaultChannel(), channel.user == ClusterSettings.serverUser {
            source += ", SOURCE_\(login.passwordOption)"
            // After a recovery on another host, MySQL would go back to an old node in its list of sources.
            if !login.nodes.contains(channel.source) { try runTogether(ChannelUpdate(of: try replica(), to: login.wanted).list) }
        }
        // Somebody may have stopped only the applier, so both threads are started.
        var batch = StatementBatch([DefaultChannel.stopReceiver, DefaultChannel.change([source]), DefaultChannel.start])
        try run(&batch, failure: "failed to change its replication source to \(address)")
    }

    /// Starts replication on a rejoining server, and lets clients connect once it has applied `required`. It throws while the server is
    /// still catching up, and the task is repeated. `lost` are transactions that the server committed itself and no longer has.
    func replicate(until required: GTIDSet, recovering lost: GTIDSet, trying caFile: String?) throws(ServerTaskError) {
        // Until it has caught up, clients would read old data from it.
        try run("SET GLOBAL offline_mode = ON")
        try removeRollbackProgress()
        try recoverOwnTransactions(lost, until: required)
        try run("RESET PERSIST IF EXISTS skip_replica_start")
        // Start only if necessary. If an operator is correcting the password, a needless START REPLICA would wait for the operator's STOP
        // REPLICA, and then run before the statement with the new password.
        let channel = try defaultChannel()
        if !channel.isReceiving || !channel.isApplying { try startReplication() }
        try tryToVerifyNodes(with: caFile)
        try wait(for: required, seconds: Self.timeout.replicaSeconds, "it is still catching up; clients can connect once it has caught up")
        try run("SET GLOBAL offline_mode = OFF")
    }

    /// The error of START REPLICA if the server's position in its relay log is invalid.
    private static let relayLogIsLost = ErrorCode(rawValue: 1872)

    /// Starts replication, and discards a damaged relay log. A former primary may have lost its relay log in a power failure, or by
    /// stopping during RESET REPLICA. Discarding it is safe, because the server had applied all of it before its promotion.
    func startReplication() throws(ServerTaskError) {
        if try defaultChannel().hasTornRelayLog { return try refetchRelayLog() }
        let refusal: ErrorPacket?
        do { refusal = try session.refusal(of: DefaultChannel.start) } catch { throw ServerTaskError(error) }
        guard let refusal else { return }
        if refusal.code == Self.relayLogIsLost { try runTogether([DefaultChannel.stop, DefaultChannel.reset]) }
        try run(DefaultChannel.start)
    }

    /// Waits until the server has applied these transactions. It throws `reason` if the time is over although replication works.
    func wait(for wanted: GTIDSet, seconds: Double, _ reason: String) throws(ServerTaskError) {
        do throws(ToolError) { if try session.wait(for: wanted, seconds: seconds) { return } } catch { throw ServerTaskError(error) }
        let error = try defaultChannel().error
        throw ServerTaskError(reason: error.isEmpty ? reason : "its replication failed: \(error)")
    }

    /// The default replication channel, or an empty, stopped one if the server has none.
    func defaultChannel() throws(ServerTaskError) -> ReplicationChannel {
        session.connection.withWorkerError(try channels().first { $0.name.isEmpty } ?? ReplicationChannel())
    }
}
