import Common
import MySQLClient
import MySQLWire
import NodeUpstream
import TestSupport
import Testing

@testable import NodeFailover

extension IntegrationTests.Fencing {
    private static func renew(_ reserve: ConnectionReserve, port: Int) throws {
        let connection = try MySQLConnection(to: MySQLURL(parsing: "mysql://kingbus@127.0.0.1:\(port)"), password: nil)
        let facts = try ObservedServer(of: connection)
        // The login's own limit must not hold for the reserve.
        connection.answerTimeoutMilliseconds = 1
        #expect(reserve.renew(with: connection, facts, .empty))
    }

    private static func createUsers(at server: MySQLServer, count: Int = .max) -> Task<Void, Never> {
        Task {
            for _ in 0..<count {
                guard !Task.isCancelled else { return }
                if (try? await server.query("CREATE USER u\(UInt32.random(in: 0 ... .max))")) != nil {
                    Issue.record("a commit is reported")
                }
            }
        }
    }

    /// The fence takes this account for a thread of MySQL, and does not end its sessions. So a test can watch it, and decide the order of events.
    ///
    /// Call this before the reserve logs in. After a GRANT, the next statement of a connection with a role can wait like a login.
    private static func sparedAccount(at server: MySQLServer) async throws -> MySQLURL {
        try await server.execute("SET sql_log_bin = 0; CREATE USER event_scheduler; GRANT ALL ON *.* TO event_scheduler")
        return try MySQLURL(parsing: "mysql://event_scheduler@127.0.0.1:\(server.port)")
    }

    @Test("behind a script of CREATE USER, the fence tries one login, and then takes its connections from the reserve")
    func wholeReserve() async throws {
        let (server, reserve) = (try await Self.formerPrimary().primary, ConnectionReserve())
        for _ in 0..<4 { try Self.renew(reserve, port: server.port) }
        let script = Self.createUsers(at: server)
        defer { script.cancel() }
        try await eventually("the statement to wait") { reserve.poll()?.facts.owned.isEmpty == false }
        let link = try Link(to: server.port)
        let outcome = try await Self.fence(port: link.port, reserve: reserve)
        #expect(outcome.failure == nil, "\(outcome)")
        // It may log in once more after its ACK. On a busy machine, the script can cause the case of `secondLockout`: one login is blocked, and
        // three follow.
        let (commits, logins) = (outcome.expendable.count, link.accepted)
        #expect(commits == 1 && logins < 3 || commits == 2 && logins == 5, "\(logins) logins, \(outcome)")
    }

    @Test("a commit gets its ACK only after super_read_only has reached the server, so that no further write gets in")
    func slowCloser() async throws {
        let (server, reserve) = (try await Self.formerPrimary().primary, ConnectionReserve())
        let observer = try MySQLConnection(to: await Self.sparedAccount(at: server), password: nil)
        // The oldest connection is the one that sets super_read_only.
        let closer = try Link(to: server.port)
        defer { closer.stop() }
        for port in [closer.port, server.port, server.port, server.port] { try Self.renew(reserve, port: port) }
        closer.setDelay(.milliseconds(150))
        let script = Self.createUsers(at: server, count: 1)
        defer { script.cancel() }
        try await eventually("the statement to wait") { try observer.query("SHOW PROCESSLIST").isAwaitingACK }
        async let fenced = Self.fence(port: server.port, reserve: reserve)
        try await eventually("the ACK", pausingUpTo: .milliseconds(10)) { try !observer.query("SHOW PROCESSLIST").isAwaitingACK }
        #expect(try observer.query("SELECT @@GLOBAL.super_read_only").text(row: 0, column: 0) == "1")
        let outcome = try await fenced
        #expect(outcome.failure == nil && outcome.expendable.count == 1, "\(outcome)")
    }

    @Test("a CREATE USER that gets in while the server becomes read-only does not lock the fence out")
    func secondLockout() async throws {
        let (server, reserve) = (try await Self.formerPrimary().primary, ConnectionReserve())
        let url = try await Self.sparedAccount(at: server)
        for _ in 0..<4 { try Self.renew(reserve, port: server.port) }
        let (holder, second) = (try MySQLConnection(to: url, password: nil), try MySQLConnection(to: url, password: nil))
        func waitForQueue(of count: Int) async throws {
            try await eventually("\(count) statements to wait for the global read lock", pausingUpTo: .milliseconds(10)) {
                let sessions = try holder.query("SHOW PROCESSLIST")
                return sessions.rows.indices.count { sessions.text(row: $0, column: "State") == "Waiting for global read lock" } == count
            }
        }
        // It stands for a killed statement with a long rollback.
        try holder.query("LOCK TABLES safe.t WRITE")
        let script = Self.createUsers(at: server, count: 1)
        defer { script.cancel() }
        try await eventually("the statement to wait") { reserve.poll()?.facts.owned.isEmpty == false }
        async let fenced = Self.fence(port: server.port, reserve: reserve)
        try await waitForQueue(of: 1)
        second.begin("CREATE USER second")
        try await waitForQueue(of: 2)
        try holder.query("UNLOCK TABLES")
        let outcome = try await fenced
        #expect(outcome.failure == nil && outcome.expendable.count == 2, "\(outcome)")
        #expect(try await server.value("SELECT @@GLOBAL.super_read_only AND NOT @@GLOBAL.rpl_semi_sync_source_enabled") == "1")
    }

    @Test("the process list shows that super_read_only waits for its lock")
    func waitForLock() async throws {
        let server = try await Self.formerPrimary().primary
        defer { withExtendedLifetime(server) {} }
        let url = try MySQLURL(parsing: "mysql://app@127.0.0.1:\(server.port)")
        let (holder, closer) = (try MySQLConnection(to: url, password: nil), try MySQLConnection(to: url, password: nil))
        func waits(_ one: MySQLConnection) throws -> Bool {
            try holder.query("SHOW PROCESSLIST").isWaitingForLock(session: one.connectionID)
        }
        try holder.query("LOCK TABLES safe.t WRITE")
        #expect(try !waits(closer))
        closer.begin("SET GLOBAL super_read_only = ON")
        try await eventually("the statement to wait") { try waits(closer) }
        #expect(try !waits(holder))
    }

    @Test("a caller can wait for a slow connection with a role")
    func slowReserve() async throws {
        let (server, reserve) = (try await Self.formerPrimary().primary, ConnectionReserve())
        let link = try Link(to: server.port)
        for port in [link.port, server.port] { try Self.renew(reserve, port: port) }
        link.setDelay(.milliseconds(400))
        let connection = try #require(reserve.acquire(withinMilliseconds: 30_000))
        #expect(try connection.query("SELECT CURRENT_ROLE()").text(row: 0, column: 0) != "NONE")
        link.stop()
    }

    @Test("half of the reserve has a role, also if it is used between the logins")
    func kindsInReserve() async throws {
        let (server, reserve) = (try await Self.formerPrimary().primary, ConnectionReserve())
        for _ in 0..<7 {
            try Self.renew(reserve, port: server.port)
            try await eventually("an answer") { reserve.poll() != nil }
        }
        var roles: [String?] = []
        try await eventually("four connections") {
            if let connection = reserve.acquire() { roles.append(try connection.query("SELECT CURRENT_ROLE()").text(row: 0, column: 0)) }
            return roles.count == 4
        }
        #expect(roles.count { $0 == "NONE" } == 2 && reserve.acquire() == nil)
    }

    @Test("the late answer to a ping does not count, and the connection stays in reserve")
    func lateAnswer() async throws {
        let (server, reserve) = (try await Self.formerPrimary().primary, ConnectionReserve())
        let link = try Link(to: server.port)
        try Self.renew(reserve, port: link.port)
        link.setDelay(.seconds(2))
        // Each attempt waits for half a second, so the first answer arrives during one of them.
        for _ in 0..<12 {
            #expect(reserve.acquire() == nil)
            await Task.yield()
        }
        link.setDelay(.zero)
        try await eventually("an answer in time") { reserve.acquire() != nil }
        link.stop()
    }
}
