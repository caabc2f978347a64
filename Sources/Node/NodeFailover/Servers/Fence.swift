import Common
import MySQLClient
import MySQLWire

/// Fences a former primary: makes it read-only, and releases its commits that wait for an ACK without confirming them to their clients. The
/// leader runs this as a ``ServerTask`` before the server can rejoin. The cluster does not have these commits, so no client may get an OK.
///
/// Offline mode does not keep out an account with ALL, SUPER or CONNECTION_ADMIN. Only the wait for an ACK stops its commits, so semi-sync
/// is disabled last. If the leader dies at any step, either commits still wait, or the server is read-only.
///
/// 1. A separate connection starts `SET GLOBAL super_read_only = ON`. The statement waits for the blocked commits, and blocks new writes.
/// 2. The fence reads the end of the binlog, and then kills all client sessions.
/// 3. Once the statement of step 1 is waiting, the fence sends an ACK for that position. The commits finish, but their clients are gone.
/// 4. Steps 2 and 3 are repeated until the statement returns. The variable itself shows ON too early.
/// 5. The fence kills the client sessions again, and disables semi-sync.
struct Fence {
    /// How often steps 2 and 3 are repeated at most; three turns are usual. The server's next task continues.
    private static let maxTurns = 40
    /// How long a turn waits for the server to become read-only.
    private static let turnMilliseconds: UInt64 = 50
    /// How long the query for the end of the binlog may take, in milliseconds.
    private static let statusMilliseconds: UInt64 = 1500
    /// How long the fence waits for a named channel to stop, in milliseconds.
    private static let stopMilliseconds: UInt64 = 3000
    /// How long a reserved connection may need for a ping, in milliseconds. There is no second attempt, because the fence kills all
    /// reserved connections that it does not use.
    private static let reserveMilliseconds: UInt64 = 3000

    /// Holds the ``TaskLock``.
    private let session: ServerSession
    /// Runs the statement of step 1.
    private let readOnlySetter: ServerSession
    /// The connection for the next ACK. Sending an ACK uses up a connection.
    private var spare: ServerSession?
    /// Whether the login for another ACK has failed.
    private var lacksSpare = false

    /// Opens the other two connections in advance, because a CREATE USER or GRANT that begins to wait would block later logins.
    /// `session` holds the ``TaskLock``. `isLockedOut` means that a login has just failed, so that the reserve is used first.
    init(in session: ServerSession, isLockedOut: Bool = false) throws(ServerTaskError) {
        var isLockedOut = isLockedOut
        self.session = session
        readOnlySetter = try Self.connect(to: session.target, isLockedOut: &isLockedOut)
        spare = try Self.connect(to: session.target, isLockedOut: &isLockedOut)
        session.stopper.watch(session.connection)
    }

    /// Fences a server, even if its blocked commits have used up all connections or block all logins.
    static func run(at target: ServerTarget, unconfirmed: inout GTIDSet) throws(ServerTaskError) {
        var isLockedOut = false
        var session = try connect(to: target, isLockedOut: &isLockedOut)
        try session.acquireLock()
        let sessions = try session.run("SHOW PROCESSLIST")
        let limit = try session.raiseConnectionLimit(for: sessions.rows.count)
        defer {
            if let limit { _ = try? session.run("SET GLOBAL max_connections = \(limit)") }
            session.releaseLock()
        }
        var fence: Fence
        do throws(ServerTaskError) { fence = try Fence(in: session, isLockedOut: isLockedOut) } catch {
            // The other connections cannot be opened. If a commit that waits for its ACK is the cause, steps 2 and 3 release it with this
            // one connection. Logins then work again, unless the next CREATE USER is faster.
            try session.keepOutClients(besides: [], unconfirmed: &unconfirmed)
            guard sessions.isAwaitingACK else { throw error }
            try session.releaseCommitsAndLogIn(besides: [], unconfirmed: &unconfirmed)
            fence = try Fence(in: session)
        }
        do throws(ServerTaskError) { try fence.runSteps(unconfirmed: &unconfirmed) } catch {
            // For super_read_only, MySQL takes the global read lock twice, first for read_only. A CREATE USER of a privileged account can
            // start in between, and block the login for the next ACK. This session then sends the ACK itself, and the fence starts again.
            // The statement of step 1 is still waiting, so no further CREATE USER can start.
            guard fence.lacksSpare, (try? session.run("SHOW PROCESSLIST"))?.isAwaitingACK == true else { throw error }
            try session.releaseCommitsAndLogIn(besides: fence.ownIDs, unconfirmed: &unconfirmed)
            fence = try Fence(in: session)
            try fence.runSteps(unconfirmed: &unconfirmed)
        }
    }

    /// Runs steps 1 to 5. Even if this throws, `unconfirmed` collects the transactions that were still waiting after their clients were
    /// disconnected. They were not confirmed to any client, whatever the server's settings were.
    mutating func runSteps(unconfirmed: inout GTIDSet) throws(ServerTaskError) {
        try readOnlySetter.run("SET SESSION lock_wait_timeout = 10")
        // These statements also prove that `session` still held the task lock after `readOnlySetter` logged in. So the fence of a later
        // leader sees `readOnlySetter`, and kills it too.
        try session.keepOutClients(besides: ownIDs, unconfirmed: &unconfirmed)
        readOnlySetter.connection.begin("SET GLOBAL super_read_only = ON")
        for turn in 0..<Self.maxTurns {
            if try isReadOnly() { return try disableSemiSync(unconfirmed: &unconfirmed) }
            let sessions = try session.run("SHOW PROCESSLIST")
            // An ACK that is sent before `readOnlySetter` waits for its lock lets the next write in. If that write is a CREATE USER, it
            // blocks the login for the next ACK. But `readOnlySetter` may also be stuck without showing a lock wait, and need the ACK to
            // continue. So the second half of the turns sends the ACK anyway.
            let mayAcknowledge = sessions.isWaitingForLock(session: readOnlySetter.id) || turn >= Self.maxTurns / 2
            // Query the end of the binlog only if a commit waits for an ACK, because the query would hang if the disk is full.
            let end = try sessions.isAwaitingACK && mayAcknowledge ? binlogEnd() : nil
            try session.disconnectClients(besides: ownIDs, unconfirmed: &unconfirmed)
            if let end { try acquireSpare().acknowledge(end) }
        }
        let waitsForDisk = try !session.run("SHOW PROCESSLIST").slowCommits.isEmpty
        throw ServerTaskError(
            reason: "its clients were disconnected, but their "
                + (waitsForDisk ? "commits are waiting for its disk" : "statements have not finished yet"))
    }

    /// Step 5. Only the wait for an ACK has held back a named channel that imports, so that channel is stopped, too. STOP REPLICA waits for
    /// the applier's commits, and so ends only after semi-sync is disabled. A server that also replicates from the nodes must continue that.
    private func disableSemiSync(unconfirmed: inout GTIDSet) throws(ServerTaskError) {
        let name = try session.semiSyncNames()(Requirement.semiSyncSwitch)
        let channels = (try? session.channels()) ?? []
        let stopsImports = channels.contains(where: \.isImporting) && !channels.contains { $0.name.isEmpty && $0.isRunning }
        let before = try session.gtidSet("gtid_executed")
        if stopsImports { readOnlySetter.connection.begin("STOP REPLICA") }
        try session.disconnectClients(besides: ownIDs, unconfirmed: &unconfirmed)
        if try session.waitsForACK() != nil { try session.run("SET GLOBAL \(name) = OFF") }
        guard stopsImports else { return }
        // If this fails, a task of its own stops the channel.
        _ = try? readOnlySetter.connection.hasEnded(withinMilliseconds: Self.stopMilliseconds)
        // An applier has no client.
        let imported = try session.gtidSet("gtid_executed").subtracting(before)
        unconfirmed.formUnion(imported.subtracting(imported.committed(at: session.target.serverUUID)))
    }

    /// Logs in, or uses a reserved connection if the login fails. After one failure, the reserve is tried first.
    private static func connect(to target: ServerTarget, isLockedOut: inout Bool) throws(ServerTaskError) -> ServerSession {
        func reserved() -> ServerSession? {
            target.reserve?.acquire(withinMilliseconds: reserveMilliseconds).map { ServerSession($0, to: target) }
        }
        if isLockedOut, let session = reserved() { return session }
        do throws(ServerTaskError) { return try ServerSession(at: target) } catch {
            guard let session = reserved() else { throw error }
            isLockedOut = true
            return session
        }
    }

    private var ownIDs: [UInt32] { [readOnlySetter.id, spare?.id].compactMap(\.self) }

    private func isReadOnly() throws(ServerTaskError) -> Bool {
        do throws(ClientError) { return try readOnlySetter.connection.hasEnded(withinMilliseconds: Self.turnMilliseconds) } catch {
            throw ServerTaskError(reason: "it cannot be made read-only: \(error.reason)")
        }
    }

    private mutating func acquireSpare() throws(ServerTaskError) -> ServerSession {
        if let spare = spare.take() { return spare }
        do throws(ServerTaskError) { return try logIn() } catch {
            lacksSpare = true
            throw error
        }
    }

    private func logIn() throws(ServerTaskError) -> ServerSession {
        defer { session.stopper.watch(session.connection) }
        return try ServerSession(at: session.target)
    }

    private mutating func binlogEnd() throws(ServerTaskError) -> BinlogPosition {
        let querier = try acquireSpare()
        let usual = exchange(&querier.connection.answerTimeoutMilliseconds, with: Self.statusMilliseconds)
        if let end = try? querier.binlogEnd() {
            querier.connection.answerTimeoutMilliseconds = usual
            spare = querier
            return end
        }
        // A binlog rotation that waits for the blocked commits also blocks that query. A dump finds the end, but reads the whole file.
        let executed = try session.gtidSet("gtid_executed")
        let reader = try logIn()
        do throws(ClientError) { return try reader.connection.endOfDump(lacking: executed) } catch {
            throw ServerTaskError(reason: "failed to read its current binlog position: \(error.reason)")
        }
    }
}

extension ServerSession {
    /// Raises `max_connections` for the time of the fence. A blocked commit keeps its connection after its client is disconnected, and that
    /// client connects again, so both need room. If the leader dies or is locked out, the higher limit stays until the server's next start.
    /// - Returns: the former `max_connections`; nil if it is high enough.
    fileprivate func raiseConnectionLimit(for sessions: Int) throws(ServerTaskError) -> UInt32? {
        let limit = try value(of: "SELECT @@GLOBAL.max_connections").flatMap { UInt32($0) }
        let needed = 3 * sessions + 50
        guard let limit, limit < needed else { return nil }
        try run("SET GLOBAL max_connections = \(needed)")
        return limit
    }

    /// Disconnects all clients, keeps ordinary ones out with offline mode, and restores semi-sync so that no commit stops waiting.
    fileprivate func keepOutClients(besides own: [UInt32], unconfirmed: inout GTIDSet) throws(ServerTaskError) {
        // This statement checks for the PROCESS privilege. Without it, SHOW PROCESSLIST would leave out the clients, and report no error.
        try run("SHOW ENGINE INNODB MUTEX")
        try run("SET GLOBAL offline_mode = ON")
        // MySQL aborts within a second if a session that waits for a full disk is killed, as offline mode does. So the unconfirmed
        // transactions must be collected at once.
        try disconnectClients(besides: own, unconfirmed: &unconfirmed)
        // A server that was restored from an older copy may lack the plugin.
        if try waitsForACK() != nil { try run("SET \(Self.semiSyncAssignments(try semiSyncNames()))") }
    }

    /// Kills all client sessions. A transaction that was in progress before the kill, and is still not committed after it, cannot have been
    /// confirmed to its client, so it is added to `unconfirmed`.
    fileprivate func disconnectClients(besides own: [UInt32], unconfirmed: inout GTIDSet) throws(ServerTaskError) {
        let waiting = try gtidSet("gtid_owned")
        try killOtherSessions(besides: own)
        unconfirmed.formUnion(waiting.subtracting(try gtidSet("gtid_executed")))
    }

    /// Runs steps 2 and 3 of the ``Fence`` with this session alone. The ACK uses up the connection, so a new session replaces this one.
    fileprivate mutating func releaseCommitsAndLogIn(besides own: [UInt32], unconfirmed: inout GTIDSet) throws(ServerTaskError) {
        let end = try binlogEnd()
        try disconnectClients(besides: own, unconfirmed: &unconfirmed)
        try acknowledge(end)
        self = try ServerSession(changing: target)
    }

    func binlogEnd() throws(ServerTaskError) -> BinlogPosition {
        do throws(ClientError) { return try connection.binlogEnd() } catch {
            throw ServerTaskError(reason: "failed to read its current binlog position: \(error.reason)")
        }
    }

    /// Sends a semi-sync ACK for a position. The session cannot be used after this.
    fileprivate func acknowledge(_ end: BinlogPosition) throws(ServerTaskError) {
        do throws(ClientError) { try connection.acknowledge(end) } catch {
            throw ServerTaskError(reason: "failed to release its commits that are waiting for a semi-sync ACK: \(error.reason)")
        }
    }
}
