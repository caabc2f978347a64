import Common
import LogFormat
import MySQLClient
import MySQLWire
import NodeBase

/// A connection to a server for one ``ServerTask``. Every statement has a deadline. Statements that change the server need the ``TaskLock``.
struct ServerSession {
    /// How long one task commits empty transactions, or waits for a replica. The server's next task continues.
    private static let timeout = (empties: Duration.seconds(2), replicaSeconds: 0.3, lostSeconds: 3.0)

    /// How long a task tries to get the spare connection of a full server, or the ``TaskLock``.
    private static let maxWait = Duration.seconds(3)
    private static let pollMilliseconds: UInt64 = 50
    private static let answerMilliseconds: UInt64 = 10_000

    private let session: MySQLSession
    let target: ServerTarget

    var connection: MySQLConnection { session.connection }
    var stopper: Stopper { target.tools.stopper }

    /// - Parameter connection: it has a standard session at the target.
    init(_ connection: MySQLConnection, to target: ServerTarget) {
        session = MySQLSession(connection, mapError: Self.error)
        self.target = target
        connection.answerTimeoutMilliseconds = Self.answerMilliseconds
        stopper.watch(connection)
    }

    init(at target: ServerTarget) throws(ServerTaskError) {
        var options = MySQLConnection.Options()
        options.connectTimeoutMilliseconds = 3000
        options.answerTimeoutMilliseconds = Self.answerMilliseconds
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
                // A node that asks a full server about its state has the spare connection for a moment.
                guard error.code == .refused(.tooManyConnections), .now < end, stopper.pause(milliseconds: Self.pollMilliseconds) else {
                    throw ServerTaskError(reason: error.reason)
                }
            }
        }
    }

    /// Logs in, and calls ``takeLock()``.
    init(changing target: ServerTarget) throws(ServerTaskError) {
        try self.init(at: target)
        try takeLock()
    }

    /// Takes the ``TaskLock``. A session that holds it is ended.
    ///
    /// - Throws: an error that ``ServerTaskError/isOutdated`` if ``ServerTarget/isCurrent`` is false, or a bypass has marked the server since
    ///   the decision.
    func takeLock() throws(ServerTaskError) {
        let end = ContinuousClock.now + Self.maxWait
        var seconds = 0
        while true {
            let holder = try run(TaskLock.take(within: seconds)).text(row: 0, column: 0)
            // The holder was there before this confirmation, so it does not belong to a later leader.
            try target.confirm()
            if holder == "0" { break }
            guard .now < end else { throw ServerTaskError(reason: "session \(holder ?? "") of an earlier Kingbus task is still running") }
            if let holder { kill(holder) }
            seconds = 1
        }
        guard let expected = target.bypassID, try bypassMark()?.record.id ?? 0 != expected else { return }
        releaseLock()
        throw ServerTaskError(reason: "a bypass started in the meantime", isOutdated: true)
    }

    func bypassMark() throws(ServerTaskError) -> BypassMark? {
        do { return try session.read(BypassMark.read) } catch { throw ServerTaskError(error) }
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

    /// The server notices a closed connection only later, and the next answer would still show a holder.
    func releaseLock() { _ = try? connection.query(TaskLock.release) }

    /// The session's number at the server.
    var id: UInt32 { connection.connectionID }

    @discardableResult
    func run(_ sql: String) throws(ServerTaskError) -> ResultSet {
        do { return try session.query(sql) } catch { throw ServerTaskError(error, refusal: session.lastRefusal) }
    }

    /// The value of a variable that is a GTID set.
    func gtidSet(_ variable: String) throws(ServerTaskError) -> GTIDSet {
        do { return try session.gtids("@@GLOBAL.\(variable)") } catch { throw ServerTaskError(error) }
    }

    /// The reason begins with the statement, which is cut because GTID sets can be long.
    private static func error(_ error: ClientError, in statement: String?) -> ToolError {
        var error = error
        if let statement { error.reason = "\(TerminalText.escaped(statement, upTo: 80)): \(error.reason)" }
        return ToolError(error)
    }

    func kill(_ id: String) { _ = try? connection.query("KILL \(id)") }

    /// A function that gives a variable of semi-synchronous replication the name that the server's plugin has for it.
    ///
    /// It looks up no privileges, because it is needed while a CREATE USER waits for its ACK.
    func semiSyncNames() throws(ServerTaskError) -> (String) -> String {
        do throws(ClientError) { try connection.query("SELECT @@GLOBAL.\(Requirement.semiSyncSwitch)") } catch {
            guard error.code == .server(.unknownSystemVariable) else { throw ServerTaskError(reason: error.reason) }
            return ReplicationWords.oldName
        }
        return { $0 }
    }

    /// Whether semi-synchronous replication is switched on; nil if the server has no plugin for it, which the priority 0 allows.
    func waitsForACK() throws(ServerTaskError) -> Bool? {
        let name = try semiSyncNames()(Requirement.semiSyncSwitch)
        do throws(ClientError) { return try connection.query("SELECT @@GLOBAL.\(name)").text(row: 0, column: 0) == "1" } catch {
            guard error.code == .server(.unknownSystemVariable) else { throw ServerTaskError(reason: error.reason) }
            return nil
        }
    }

    // MARK: - The primary

    func open() throws(ServerTaskError) {
        let name = try semiSyncNames()
        try run("SET \(Self.waiting(name))")
        try secureStart()
        // Only this needs CONNECTION_ADMIN. A primary must return from a restart also if that was revoked.
        if try run("SELECT @@GLOBAL.offline_mode").text(row: 0, column: 0) != "0" { try run("SET GLOBAL offline_mode = OFF") }
        // Use one statement. If the leader died between two, the server would look as if a person had made it read-only.
        try run("SET GLOBAL \(name(Requirement.semiSyncSwitch)) = ON, GLOBAL read_only = OFF")
    }

    func openWithoutWaiting() throws(ServerTaskError) {
        try run("SET GLOBAL \(try semiSyncNames()(Requirement.semiSyncSwitch)) = OFF, GLOBAL read_only = OFF")
    }

    /// If this fails, MySQL may have set `read_only` already. A primary is opened again when the change is given up.
    func makeReadOnly() throws(ServerTaskError) {
        try run("SET SESSION lock_wait_timeout = 3")
        do throws(ServerTaskError) { try run("SET GLOBAL super_read_only = ON") } catch {
            throw ServerTaskError(reason: "a long-running statement or a lock blocks super_read_only: \(error.reason)")
        }
    }

    func restoreWaiting() throws(ServerTaskError) {
        let name = try semiSyncNames()
        // It may have restarted since its last answer. With the switch on, it would look as if a person had made it read-only, and stay closed.
        let isReadOnly = try run("SELECT @@GLOBAL.read_only").text(row: 0, column: 0) == "1"
        let source = isReadOnly ? try run(ObservedServer.savedSwitch(name(Requirement.semiSyncSwitch))) : nil
        let hasRestarted = source?.text(row: 0, column: 0) == "1"
        try run("SET \(Self.waiting(name))" + (hasRestarted ? "" : ", GLOBAL \(name(Requirement.semiSyncSwitch)) = ON"))
    }

    func restorePrimary() throws(ServerTaskError) {
        // If the switch still came from the server's start, a primary that a person makes read-only would look as if it had restarted.
        let name = try semiSyncNames()(Requirement.semiSyncSwitch)
        try run("SET GLOBAL \(name) = @@GLOBAL.\(name)")
        try secureStart()
    }

    /// The assignments with which a commit waits for the cluster however long that takes.
    static func waiting(_ name: (String) -> String) -> String {
        Requirement.semiSyncSettings.map { "GLOBAL \(name($0.name)) = \($0.value)" }.joined(separator: ", ")
    }

    /// Makes the server start read-only and without replication. By then another server may be the primary, and this one may have lost its last
    /// transactions.
    func secureStart() throws(ServerTaskError) {
        // The server also keeps the time of these statements, which shows since when it may have had clients; see ObservedServer.hasReportedWithoutACK.
        for statement in Requirement.readOnlyStart { try run(statement) }
        // Otherwise it would replicate later transactions before it gets back its lost ones.
        try run("SET PERSIST_ONLY skip_replica_start = ON")
        // As a replica it would wait for ACKs that nobody sends.
        try run("SET PERSIST_ONLY \(semiSyncNames()(Requirement.semiSyncSwitch)) = OFF")
    }

    /// Saves the settings of the next primary now, because a server that cannot save them must not become the primary. After this, only variables in
    /// memory have to change.
    func endReplication() throws(ServerTaskError) {
        try run("STOP REPLICA")
        try secureStart()
        try beginBinlogFile()
    }

    /// A shorter binlog file is scanned sooner than a new one is made.
    private static let maxScannedBytes: UInt64 = 4 << 20

    /// Before MySQL serves the first dump, it scans the current binlog file, and no commit ends meanwhile. A new file makes no GTID.
    private func beginBinlogFile() throws(ServerTaskError) {
        // FLUSH would hang behind a commit that waits for an ACK, and so would SHOW behind a FLUSH.
        guard try run("SELECT @@GLOBAL.super_read_only").text(row: 0, column: 0) == "1", try waitsForACK() != true else { return }
        let status = try run(ReplicationWords(of: ServerVersion(parsing: connection.serverVersion)).showBinlogStatus)
        guard status.text(row: 0, column: "Position").flatMap({ UInt64($0) }) ?? 0 > Self.maxScannedBytes else { return }
        // If this fails, as without the privilege RELOAD, the change only takes longer.
        _ = try? connection.query("FLUSH BINARY LOGS")
    }

    /// Several tasks may do this at one primary, so it needs no ``TaskLock``, but only ``ServerTarget/confirm()`` after the login. Before a former
    /// primary replicates, the ``Fence`` ends all its sessions.
    func cover(_ gtids: GTIDSet, within time: Duration = timeout.empties) throws(ServerTaskError) {
        let end = ContinuousClock.now + time
        let failure = "failed to inject empty transactions"
        var batch = StatementBatch()
        // Each commit waits for the cluster, which can be far away. So a batch has only as many as the last one has done in a quarter of a second.
        var count = 0
        var maxCount = 1
        for entry in gtids.entries {
            for range in entry.ranges {
                for number in range {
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
        }
        try run(&batch, failure: failure)
    }

    /// - Parameters:
    ///   - failure: begins the reason of an error.
    ///   - allowed: a refusal that is not an error.
    private func run(_ batch: inout StatementBatch, failure: String, allowing allowed: ErrorCode? = nil) throws(ServerTaskError) {
        var refusal: ErrorPacket?
        do throws(ClientError) {
            try connection.run(batch) { _, answer in
                if refusal == nil, case .refused(let packet) = answer, packet.code != allowed { refusal = packet }
            }
        } catch { throw ServerTaskError(reason: "\(failure): \(error.reason)") }
        batch.removeAll(keeping: 0)
        if let refusal {
            throw ServerTaskError(reason: "\(failure): \(refusal.message)", isDenied: session.error(for: refusal).code == .notPermitted)
        }
    }

    // MARK: - A former primary

    /// Ends all other connections, also those of administrators and replicas. Their clients get no further answer.
    ///
    /// - Parameter spared: the ids of sessions that stay.
    func endOthers(besides spared: [UInt32] = []) throws(ServerTaskError) {
        var batch = StatementBatch()
        for other in SessionList(try run("SHOW PROCESSLIST"), ownID: id).clients where !spared.contains(other.id) {
            batch.append(Array("KILL \(other.id)".utf8).span.bytes)
        }
        if !batch.isEmpty { try run(&batch, failure: "failed to kill its client sessions", allowing: .noSuchThread) }
    }

    // MARK: - A replica

    /// Lets a server of Debian's package start with `read_only` instead of `super_read_only`. An update of the package changes an account at
    /// its start, and waits forever if that is refused. ``restoreReplica()`` takes this back.
    ///
    /// - Returns: false if it is not such a server.
    func allowPackageUpdate() throws(ServerTaskError) -> Bool {
        let account = try? connection.query("SELECT 1 FROM mysql.user WHERE User = '\(StatementHead.packageUser)'")
        guard account?.rows.isEmpty == false else { return false }
        try run("SET PERSIST_ONLY read_only = ON")
        try run("RESET PERSIST IF EXISTS super_read_only")
        return true
    }

    func restoreReplica() throws(ServerTaskError) {
        let saved = try? connection.query(
            "SELECT 1 FROM performance_schema.persisted_variables WHERE VARIABLE_NAME = 'read_only' AND VARIABLE_VALUE = 'ON'")
        if saved?.rows.isEmpty == false { try makeReadOnly() }
        for statement in Requirement.readOnlyStart { try run(statement) }
        let name = try semiSyncNames()(Requirement.semiSyncSwitch)
        // With the priority 0, a server may have neither plugin.
        guard (try? connection.query("SELECT @@GLOBAL.\(name) AND @@GLOBAL.read_only"))?.text(row: 0, column: 0) == "1" else { return }
        try run("SET PERSIST \(name) = OFF")
    }

    /// The statements are sent together. If this node stopped between them, the replica would look as if a person had stopped it.
    func receive(from address: HostPort, _ login: NodeLogin?) throws(ServerTaskError) {
        var source = "SOURCE_HOST = \(SQLText.quoted(address.host)), SOURCE_PORT = \(address.port)"
        if let login, try defaultChannel().user == ClusterSettings.serverUser { source += ", SOURCE_\(login.passwordOption)" }
        var batch = StatementBatch()
        // Somebody may have stopped only the applier, so both threads are started.
        for sql in ["STOP REPLICA IO_THREAD", "CHANGE REPLICATION SOURCE TO \(source)", "START REPLICA"] {
            batch.append(Array(sql.utf8).span.bytes)
        }
        try run(&batch, failure: "failed to change its replication source to \(address)")
    }

    /// - Parameters:
    ///   - lost: transactions that the server committed itself and no longer has.
    ///   - authority: see ``tryToVerifyNodes(with:)``.
    func replicate(until required: GTIDSet, recovering lost: GTIDSet, trying authority: String?) throws(ServerTaskError) {
        // Until it has caught up, clients would read old data from it.
        try run("SET GLOBAL offline_mode = ON")
        try removeUndoProgress()
        if !lost.isEmpty { try recoverLostTransactions(lost) }
        try run("RESET PERSIST IF EXISTS skip_replica_start")
        // A needless start would wait for a person's STOP REPLICA, and come before the statement that corrects the password.
        let channel = try defaultChannel()
        if !channel.isReceiving || !channel.isApplying { try startReplication() }
        try tryToVerifyNodes(with: authority)
        try wait(
            for: required, seconds: Self.timeout.replicaSeconds, "it is still catching up; clients can connect once it has caught up")
        try run("SET GLOBAL offline_mode = OFF")
    }

    /// The server's place in its relay log is invalid.
    private static let relayLogIsLost = ErrorCode(rawValue: 1872)

    /// A former primary may have lost its relay log in a power cut, or if it has stopped during its RESET REPLICA. It had applied all that
    /// was in it when it became the primary.
    private func startReplication() throws(ServerTaskError) {
        if try defaultChannel().hasTornRelayLog { return try refetchRelayLog() }
        let refusal: ErrorPacket?
        do { refusal = try session.refusal(of: "START REPLICA") } catch { throw ServerTaskError(error) }
        guard let refusal else { return }
        if refusal.code == Self.relayLogIsLost { try runTogether(["STOP REPLICA", "RESET REPLICA"]) }
        try run("START REPLICA")
    }

    /// MySQL ignores events with its own `server_id`, so the server has a temporary one until it has these transactions. If the node dies before it
    /// restores the old one, the server keeps the temporary one until its next start. This does no harm.
    private func recoverLostTransactions(_ lost: GTIDSet) throws(ServerTaskError) {
        let serverID = try run("SELECT @@GLOBAL.server_id").text(row: 0, column: 0) ?? ""
        try run("STOP REPLICA")
        try run("SET GLOBAL server_id = \(UInt32.random(in: ObservedServer.borrowedServerIDs))")
        var failure: ServerTaskError?
        do throws(ServerTaskError) {
            try startReplication()
            try wait(for: lost, seconds: Self.timeout.lostSeconds, "it is still recovering its lost transactions")
        } catch { failure = error }
        try run("STOP REPLICA")
        try run("SET GLOBAL server_id = \(serverID)")
        if let failure { throw failure }
    }

    /// Waits until the server has applied these transactions.
    ///
    /// - Parameter reason: the error's reason if the time is over although replication works.
    private func wait(for wanted: GTIDSet, seconds: Double, _ reason: String) throws(ServerTaskError) {
        do throws(ToolError) { if try session.wait(for: wanted, seconds: seconds) { return } } catch { throw ServerTaskError(error) }
        let error = try defaultChannel().error
        throw ServerTaskError(reason: error.isEmpty ? reason : "its replication failed: \(error)")
    }

    /// A channel that does not run if there is none.
    func defaultChannel() throws(ServerTaskError) -> ReplicationChannel {
        ReplicationChannel.all(in: try run("SHOW REPLICA STATUS")).first { $0.name.isEmpty } ?? ReplicationChannel()
    }
}

extension ServerTarget {
    /// - Throws: an error that ``ServerTaskError/isOutdated`` if ``isCurrent`` is false.
    func confirm() throws(ServerTaskError) {
        guard isCurrent() else { throw ServerTaskError(reason: "the leader or the primary has changed in the meantime", isOutdated: true) }
    }

    /// A name, or its last known address, may lead to another server than the one that was asked about its state.
    func checkIdentity(of connection: MySQLConnection) throws(ClientError) {
        let found = try connection.query("SELECT @@GLOBAL.server_uuid").text(row: 0, column: 0) ?? ""
        try checkIdentity(found, at: connection.endpoint)
    }

    /// - Parameter found: the `server_uuid` of the server that has answered.
    func checkIdentity(_ found: String, at endpoint: String) throws(ClientError) {
        guard serverUUID.isEmpty || found == serverUUID else {
            throw ClientError(.unreachable, at: endpoint, "a different server responds at this address (server_uuid \(found))")
        }
    }
}
