import Common
import MySQLClient
import MySQLWire

/// Makes a former primary read-only, and ends its waiting commits without reporting them to their clients.
///
/// Offline mode does not keep out an account with ALL, SUPER or CONNECTION_ADMIN. Only the wait for an ACK stops its commits, so semi-synchronous
/// replication is switched off last. Wherever the leader dies, commits still wait, or the server is read-only.
///
/// 1. `SET GLOBAL super_read_only = ON` is left waiting in a connection of its own. New statements that write wait behind it.
/// 2. The end of the binlog is read, and then all clients are disconnected.
/// 3. That position gets an ACK, once the statement of step 1 waits. The cluster does not have these commits, but no client is left to hear of them.
/// 4. Steps 2 and 3 are repeated until the statement returns. The variable itself shows ON too early.
/// 5. The clients are disconnected again, and semi-synchronous replication is switched off.
struct Fence {
    /// Usually three turns are enough. The server's next task continues.
    private static let maxTurns = 40
    /// How long a turn waits for the server to become read-only, in milliseconds.
    private static let turnMilliseconds: UInt64 = 50
    /// How long the question for the end of the binlog may take, in milliseconds.
    private static let statusMilliseconds: UInt64 = 1500
    /// How long a connection of the reserve may need for a ping, in milliseconds. The fence ends all that it does not take, so there is no
    /// second attempt.
    private static let reserveMilliseconds: UInt64 = 3000

    /// Holds the ``TaskLock``.
    private let session: ServerSession
    /// Runs the statement of step 1.
    private let closer: ServerSession
    /// For the next ACK, which uses up a connection.
    private var spare: ServerSession?
    /// Whether the login for another ACK has failed.
    private var lacksSpare = false

    /// Opens the other connections. Nobody could log in later if a CREATE USER or GRANT began to wait.
    ///
    /// - Parameters:
    ///   - session: holds the ``TaskLock``.
    ///   - isLockedOut: whether a login has just failed. The reserve is then used first.
    init(in session: ServerSession, isLockedOut: Bool = false) throws(ServerTaskError) {
        var isLockedOut = isLockedOut
        self.session = session
        closer = try Self.connect(to: session.target, isLockedOut: &isLockedOut)
        spare = try Self.connect(to: session.target, isLockedOut: &isLockedOut)
        session.stopper.watch(session.connection)
    }

    /// Fences a server, also if its waiting commits have taken all connections or block all logins.
    ///
    /// - Parameter unreported: see ``close(unreported:)``.
    static func run(at target: ServerTarget, unreported: inout GTIDSet) throws(ServerTaskError) {
        var isLockedOut = false
        var session = try connect(to: target, isLockedOut: &isLockedOut)
        try session.takeLock()
        let sessions = try session.run("SHOW PROCESSLIST")
        let limit = try session.raiseConnectionLimit(for: sessions.rows.count)
        defer {
            if let limit { _ = try? session.run("SET GLOBAL max_connections = \(limit)") }
            session.releaseLock()
        }
        var fence: Fence
        do throws(ServerTaskError) { fence = try Fence(in: session, isLockedOut: isLockedOut) } catch {
            // Steps 2 and 3 need only one connection. Logins work again after them, unless the next CREATE USER is faster.
            try session.keepOutClients(besides: [], unreported: &unreported)
            guard sessions.isAwaitingACK else { throw error }
            try session.releaseCommitsAndLogIn(besides: [], unreported: &unreported)
            fence = try Fence(in: session)
        }
        do throws(ServerTaskError) { try fence.close(unreported: &unreported) } catch {
            // MySQL takes the global read lock twice, first for read_only. A CREATE USER of a privileged account can get in between. The closer
            // still waits, so no further one can.
            guard fence.lacksSpare, (try? session.run("SHOW PROCESSLIST"))?.isAwaitingACK == true else { throw error }
            try session.releaseCommitsAndLogIn(besides: fence.ownIDs, unreported: &unreported)
            fence = try Fence(in: session)
            try fence.close(unreported: &unreported)
        }
    }

    /// - Parameter unreported: gets the transactions that still waited after their clients were disconnected, also if this fails. No client was told
    ///   about them, whatever the server's settings were.
    mutating func close(unreported: inout GTIDSet) throws(ServerTaskError) {
        try closer.run("SET SESSION lock_wait_timeout = 10")
        // These statements also show that the lock was held after the closer's login. So the fence of a later leader ends the closer, too.
        try session.keepOutClients(besides: ownIDs, unreported: &unreported)
        closer.connection.begin("SET GLOBAL super_read_only = ON")
        for turn in 0..<Self.maxTurns {
            if try isReadOnly() {
                let name = try session.semiSyncNames()(Requirement.semiSyncSwitch)
                try session.disconnectClients(besides: ownIDs, unreported: &unreported)
                try session.run("SET GLOBAL \(name) = OFF")
                return
            }
            let sessions = try session.run("SHOW PROCESSLIST")
            // An ACK before the closer waits lets the next write in. A CREATE USER would then block the login for the next ACK. But the closer
            // may also be stuck where no lock shows, and need the ACK to get on.
            let mayAcknowledge = sessions.isWaitingForLock(session: closer.id) || turn >= Self.maxTurns / 2
            // The query for the end of the binlog would hang with a full disk.
            let end = try sessions.isAwaitingACK && mayAcknowledge ? binlogEnd() : nil
            try session.disconnectClients(besides: ownIDs, unreported: &unreported)
            if let end { try takeSpare().acknowledge(end) }
        }
        let waitsForDisk = try !session.run("SHOW PROCESSLIST").slowCommits.isEmpty
        throw ServerTaskError(
            reason: "its clients were disconnected, but their "
                + (waitsForDisk ? "commits are waiting for its disk" : "statements have not finished yet"))
    }

    private static func connect(to target: ServerTarget, isLockedOut: inout Bool) throws(ServerTaskError) -> ServerSession {
        func reserved() -> ServerSession? {
            target.reserve?.take(withinMilliseconds: reserveMilliseconds).map { ServerSession($0, to: target) }
        }
        if isLockedOut, let session = reserved() { return session }
        do throws(ServerTaskError) { return try ServerSession(at: target) } catch {
            guard let session = reserved() else { throw error }
            isLockedOut = true
            return session
        }
    }

    private var ownIDs: [UInt32] { [closer.id, spare?.id].compactMap(\.self) }

    private func isReadOnly() throws(ServerTaskError) -> Bool {
        do throws(ClientError) { return try closer.connection.hasEnded(withinMilliseconds: Self.turnMilliseconds) } catch {
            throw ServerTaskError(reason: "it cannot be made read-only: \(error.reason)")
        }
    }

    private mutating func takeSpare() throws(ServerTaskError) -> ServerSession {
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
        let asker = try takeSpare()
        let usual = exchange(&asker.connection.answerTimeoutMilliseconds, with: Self.statusMilliseconds)
        if let end = try? asker.binlogEnd() {
            (asker.connection.answerTimeoutMilliseconds, spare) = (usual, asker)
            return end
        }
        // A rotation of the binlog waits for the commits, and blocks that question. A dump still works, but makes MySQL read the whole file.
        let (executed, reader) = (try session.gtidSet("gtid_executed"), try logIn())
        do throws(ClientError) { return try reader.connection.endOfDump(lacking: executed) } catch {
            throw ServerTaskError(reason: "failed to read its current binlog position: \(error.reason)")
        }
    }
}

extension ServerSession {
    /// A waiting commit keeps its connection after its client is gone, and that client connects again. This makes room for both. If the leader
    /// dies or is locked out, the higher limit stays until the server's next start.
    ///
    /// - Returns: the former `max_connections`; nil if it is high enough.
    fileprivate func raiseConnectionLimit(for sessions: Int) throws(ServerTaskError) -> UInt32? {
        let limit = try run("SELECT @@GLOBAL.max_connections").text(row: 0, column: 0).flatMap { UInt32($0) }
        let needed = 3 * sessions + 50
        guard let limit, limit < needed else { return nil }
        try run("SET GLOBAL max_connections = \(needed)")
        return limit
    }

    /// Disconnects all clients, keeps out the ordinary ones, and makes sure that no commit stops waiting by itself.
    fileprivate func keepOutClients(besides own: [UInt32], unreported: inout GTIDSet) throws(ServerTaskError) {
        // This fails without the privilege PROCESS. The list of sessions would silently leave out the clients then.
        try run("SHOW ENGINE INNODB MUTEX")
        try run("SET GLOBAL offline_mode = ON")
        // MySQL aborts within a second if a session that waits for a full disk is ended, so the proof must come at once.
        try disconnectClients(besides: own, unreported: &unreported)
        try run("SET \(Self.waiting(try semiSyncNames()))")
    }

    fileprivate func disconnectClients(besides own: [UInt32], unreported: inout GTIDSet) throws(ServerTaskError) {
        let waiting = try gtidSet("gtid_owned")
        try endOthers(besides: own)
        unreported.formUnion(waiting.subtracting(try gtidSet("gtid_executed")))
    }

    /// Steps 2 and 3 of the ``Fence`` with this session alone. The ACK uses it up, so a new one takes its place.
    fileprivate mutating func releaseCommitsAndLogIn(besides own: [UInt32], unreported: inout GTIDSet) throws(ServerTaskError) {
        let end = try binlogEnd()
        try disconnectClients(besides: own, unreported: &unreported)
        try acknowledge(end)
        self = try ServerSession(changing: target)
    }

    func binlogEnd() throws(ServerTaskError) -> BinlogPosition {
        do throws(ClientError) { return try connection.binlogEnd() } catch {
            throw ServerTaskError(reason: "failed to read its current binlog position: \(error.reason)")
        }
    }

    /// The session cannot be used after this.
    fileprivate func acknowledge(_ end: BinlogPosition) throws(ServerTaskError) {
        do throws(ClientError) { try connection.acknowledge(end) } catch {
            throw ServerTaskError(reason: "failed to release its commits that are waiting for a semi-sync ACK: \(error.reason)")
        }
    }
}
