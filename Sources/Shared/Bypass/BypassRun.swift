import Common
import LogFormat
import MySQLClient
import MySQLWire

/// Takes the steps of a ``BypassPlan`` at real servers, for a node or for `kingbus-ctl`. All calls block; one thread at a time may make them.
///
///     let run = BypassRun(targets)
///     let plan = try run.plan(known: knowledge, isForced: false)
///     try run.perform(plan, seconds: 0, reason: "two nodes are down", author: "ann@pc7")
package final class BypassRun: @unchecked Sendable {  // Each thread of `plan` uses only its own session, and is joined.
    /// A registered server, and the way into it.
    package struct Target: Sendable {
        let name: String
        let isCandidate: Bool
        let serverUUID: String
        let connect: @Sendable () throws(ClientError) -> MySQLConnection
        let release: @Sendable (MySQLConnection) -> Void

        /// - Parameters:
        ///   - serverUUID: the one that it must have; empty for any.
        ///   - connect: returns another connection with a standard session each time. It is called on any thread.
        ///   - release: is called at the end with each connection that still works.
        package init(
            name: String, isCandidate: Bool, serverUUID: String,
            connect: @escaping @Sendable () throws(ClientError) -> MySQLConnection,
            release: @escaping @Sendable (MySQLConnection) -> Void = { _ in }
        ) {
            (self.name, self.isCandidate, self.serverUUID) = (name, isCandidate, serverUUID)
            (self.connect, self.release) = (connect, release)
        }
    }

    private final class Session: @unchecked Sendable {  // One thread at a time uses it: its own in `plan`, and then the caller's.
        let target: Target
        /// Nil after a failure, because an answer may be outstanding.
        var connection: MySQLConnection?
        var facts: Result<ObservedServer, ClientError>?
        /// False while it may hold the `TaskLock`.
        var isReleased = true

        init(_ target: Target) { self.target = target }

        func use<Value>(_ body: (MySQLConnection) throws(ClientError) -> Value) throws(ClientError) -> Value {
            let open: MySQLConnection
            if let kept = connection.take() { open = kept } else { open = try target.connect() }
            open.answerTimeoutMilliseconds = BypassRun.answerMilliseconds
            let value = try body(open)
            connection = open
            return value
        }

        func read() throws(ClientError) -> ObservedServer {
            try use { (connection) throws(ClientError) in
                let facts = try ObservedServer(forBypass: connection)
                guard target.serverUUID.isEmpty || facts.serverUUID == target.serverUUID else {
                    throw ClientError(.unreachable, at: connection.endpoint, "it has an unexpected server_uuid: \(facts.serverUUID)")
                }
                return facts
            }
        }
    }

    /// The time limit for each half of a login, in milliseconds. Commits wait meanwhile.
    private static let loginMilliseconds: UInt64 = 1200
    private static let answerMilliseconds: UInt64 = 3000
    /// A statement at the primary that takes longer probably waits behind a CREATE USER or GRANT, in milliseconds.
    private static let blockedMilliseconds: UInt64 = 250
    /// One attempt is not enough, because a leader ends this session if it finds it with the `TaskLock`.
    private static let maxAttempts = 3

    private let sessions: [Session]

    package init(_ targets: [Target]) { sessions = targets.map(Session.init) }

    deinit { for session in sessions { session.connection.map(session.target.release) } }

    /// A login for ``Target``.
    ///
    /// - Parameter isNeeded: false for a server that is not the primary, and cannot become it. It gets less time.
    package static func logIn(to url: MySQLURL, password: SecretBytes?, isNeeded: Bool) throws(ClientError) -> MySQLConnection {
        var options = MySQLConnection.Options()
        (options.connectTimeoutMilliseconds, options.answerTimeoutMilliseconds) = (
            loginMilliseconds / (isNeeded ? 1 : 3), answerMilliseconds
        )
        let connection = try MySQLConnection(to: url, password: password, options: options)
        try connection.use(.standard)
        return connection
    }

    /// Asks all servers at the same time. It changes nothing.
    package func plan(known: BypassPlan.Knowledge, isForced: Bool) throws(BypassRefusal) -> BypassPlan {
        let threads = sessions.map { session in
            WorkerThread {
                do throws(ClientError) { session.facts = .success(try session.read()) } catch { session.facts = .failure(error) }
            }
        }
        for thread in threads { thread.join() }
        let servers = sessions.compactMap { session in
            session.facts.map { BypassPlan.Server(name: session.target.name, isCandidate: session.target.isCandidate, facts: $0) }
        }
        let plan = try BypassPlan(servers, known: known, isForced: isForced)
        try checkUnseen(of: plan)
        return plan
    }

    /// After RESET BINARY LOGS AND GTIDS, commits wait, so an operator may try a bypass. Replicas would skip its commits as duplicates.
    private func checkUnseen(of plan: BypassPlan) throws(BypassRefusal) {
        guard let primary = sessions.first(where: { $0.target.name == plan.primary }) else { throw .changed(plan.primary) }
        var lost = plan.unseen
        // A commit that ends during a query is in neither set.
        for _ in 1...2 where !lost.isEmpty {
            let facts = try use(primary) { (connection) throws(ClientError) in try ObservedServer(forBypass: connection) }
            lost = lost.subtracting(facts.executed).subtracting(facts.owned)
        }
        guard lost.isEmpty else {
            throw BypassRefusal(
                .unsafe,
                "\(plan.primary) has lost transactions (for example by RESET BINARY LOGS AND GTIDS), and would reuse their GTIDs: \(lost)",
                hint: "Start enough nodes for a quorum. The cluster then promotes another server. "
                    + "If only a held replica has these GTIDs, specify the URLs of the other servers, and add --force.")
        }
    }

    /// Begins the bypass. After a failure, marks may stay until a leader removes them.
    ///
    /// - Parameter seconds: for how long it is to last at least.
    package func perform(_ plan: BypassPlan, seconds: UInt64, reason: String, author: String) throws(BypassRefusal) {
        var attempts = 0
        while true {
            attempts += 1
            do throws(BypassRefusal) { return try attempt(plan, seconds: seconds, reason: reason, author: author) } catch {
                // The end of a session frees its lock.
                for session in sessions where !session.isReleased { session.connection = nil }
                guard error.kind == .unreachable, attempts < Self.maxAttempts else { throw error }
            }
        }
    }

    private func attempt(_ plan: BypassPlan, seconds: UInt64, reason: String, author: String) throws(BypassRefusal) {
        guard let primary = sessions.first(where: { $0.target.name == plan.primary }) else { throw .changed(plan.primary) }
        let facts = try lock(primary)
        try plan.check(primary: facts)
        var record = plan.record(id: .random(in: 1...UInt64.max), at: facts, seconds: seconds)
        (record.reason, record.author) = (reason.isEmpty ? record.reason : reason, author)
        for other in sessions where (plan.candidates + plan.bystanders).contains(other.target.name) {
            let isCandidate = plan.candidates.contains(other.target.name)
            do throws(BypassRefusal) {
                let found = try lock(other)
                if isCandidate { try plan.check(candidate: other.target.name, found, against: facts) }
                try use(other) { (connection) throws(ClientError) in
                    try connection.query(try BypassMark.statement(setting: record, at: connection))
                    try connection.query(TaskLock.release)
                }
                other.isReleased = true
            } catch {
                guard isCandidate, error.kind == .unsafe || !plan.isForced else { continue }
                throw error.kind == .unsafe
                    ? error : BypassRefusal(.unreachable, error.message, hint: "\(error.hint) If that server is broken, add --force.")
            }
        }
        let name = facts.name(of: Requirement.semiSyncSwitch)
        let settings = (facts.variables[name] == nil ? [] : [name]) + (facts.isReadOnly ? ["read_only"] : [])
        try use(primary) { (connection) throws(ClientError) in
            try Self.run(try BypassMark.statement(setting: record, at: connection), over: connection, at: primary.target)
            guard !settings.isEmpty else { return }
            try Self.run("SET " + settings.map { "GLOBAL \($0) = OFF" }.joined(separator: ", "), over: connection, at: primary.target)
        }
        let answer = try? use(primary) { (connection) throws(ClientError) in
            try connection.query(TaskLock.release)
            // Somebody's SET GLOBAL read_only may have waited behind the commits.
            try connection.query("DO SLEEP(0.05)")
            return try connection.query("SELECT @@GLOBAL.read_only")
        }
        guard answer?.text(row: 0, column: 0) != "1" else {
            throw BypassRefusal(
                .unsafe, "commits on \(plan.primary) no longer block, but another session has just made it read-only",
                hint: "Run the command again to make it writable.")
        }
    }

    /// Takes the `TaskLock`, and reads the server's state after that. A session that keeps the lock is ended: its node may be dead.
    private func lock(_ session: Session) throws(BypassRefusal) -> ObservedServer {
        session.isReleased = false
        try use(session) { (connection) throws(ClientError) in
            for attempt in 0..<Self.maxAttempts + 1 {
                guard let holder = try connection.query(TaskLock.take(within: attempt < 2 ? 0 : 1)).text(row: 0, column: 0) else {
                    continue
                }
                if holder == "0" { return }
                // Most tasks end within milliseconds.
                _ = try connection.answer(to: attempt == 0 ? "DO SLEEP(0.15)" : "KILL \(holder)")
            }
            throw ClientError(.silent, at: connection.endpoint, "a node is reconfiguring the server, and does not release its lock")
        }
        do throws(ClientError) { return try session.read() } catch { throw Self.refusal(error, at: session) }
    }

    /// Runs a statement at the primary.
    ///
    /// While a CREATE USER or GRANT waits for its ACK, the statement waits, too, unless the account has a default role. An ACK ends that. The server
    /// then completes the statement also if this process has died.
    private static func run(_ sql: String, over connection: MySQLConnection, at target: Target) throws(ClientError) {
        connection.begin(sql)
        for _ in 0..<maxAttempts {
            if try connection.hasEnded(withinMilliseconds: blockedMilliseconds) { return }
            guard let spare = try? target.connect() else { break }
            spare.answerTimeoutMilliseconds = answerMilliseconds
            if (try? spare.query("SHOW PROCESSLIST"))?.isAwaitingACK == true { try? spare.acknowledge(spare.binlogEnd()) }
        }
        guard try connection.hasEnded(withinMilliseconds: answerMilliseconds) else {
            throw ClientError(.silent, at: connection.endpoint, "a statement timed out")
        }
    }

    @discardableResult
    private func use<Value>(_ session: Session, _ body: (MySQLConnection) throws(ClientError) -> Value) throws(BypassRefusal) -> Value {
        do throws(ClientError) { return try session.use(body) } catch { throw Self.refusal(error, at: session) }
    }

    private static func refusal(_ error: ClientError, at session: Session) -> BypassRefusal {
        BypassRefusal(
            .unreachable, "\(session.target.name): \(error.reason)",
            hint: "Run the command again. The MySQL account needs SYSTEM_VARIABLES_ADMIN and REPLICATION CLIENT.")
    }
}
