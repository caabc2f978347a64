import Common
import Foundation
import Logging
import MySQLClient
import MySQLWire
import NodeUpstream
import TestSupport
import Testing

@testable import NodeFailover

extension IntegrationTests {
    /// A former primary whose clients have all privileges, so that offline mode does not keep them out.
    @Suite("Fencing", .serialized) struct Fencing {
        /// Twelve clients that stay with one server, and connect again at once. Half of them have a transaction open for a while.
        private static func pool(at name: String, first: String = "") -> [Writer] {
            (0..<12).map { index in
                Writer(target: .server(name), user: "app", pause: .milliseconds(20), retryPause: .milliseconds(5), expects: { _ in true }) {
                    number in
                    let insert = "INSERT INTO safe.t VALUES (\(number), 0)"
                    return first + (index.isMultiple(of: 2) ? insert : "BEGIN; \(insert); DO SLEEP(\(index) / 100); COMMIT")
                }
            }
        }

        /// A server whose commits wait, and no running node.
        static func formerPrimary() async throws -> Site {
            let site = try await Site([("db1", ["--plugin-load-add=semisync_source.so"])], nodes: 1)
            try await site.primary.execute(
                """
                CREATE USER kingbus, app; \(Site.failoverGrants); GRANT ALL ON *.* TO app;
                CREATE DATABASE safe; CREATE TABLE safe.t (id INT PRIMARY KEY, n INT);
                SET GLOBAL rpl_semi_sync_source_timeout = 4294967295, GLOBAL rpl_semi_sync_source_enabled = ON
                """)
            return site
        }

        static func fence(port: Int, reserve: ConnectionReserve? = nil) async throws -> ServerTask.Outcome {
            let target = ServerTarget(
                name: "db1", url: try MySQLURL(parsing: "mysql://kingbus@127.0.0.1:\(port)?ssl-mode=disabled"), password: SecretBytes([]),
                tools: ServerTools(directory: "", logger: Logger(label: "fence")), isCurrent: { true }, reserve: reserve)
            return await withCheckedContinuation { continuation in
                Thread.detachNewThread { continuation.resume(returning: ServerTask.fence.perform(at: target)) }
            }
        }

        @Test("no commit is reported, after whichever statement the fence ends")
        func interrupted() async throws {
            let site = try await Self.formerPrimary()
            let (server, clients) = (site.primary, WritingClients(of: site, Self.pool(at: "db1")))
            let before = try GTIDSet(parsing: await server.executedGTIDSet())
            var (statements, proved) = (0, GTIDSet())
            try await clients.write {
                while true {
                    try await server.waitForWaitingCommit()
                    let link = try Link(to: server.port)
                    statements += 1
                    link.stop(afterCommands: statements)
                    let outcome = try await Self.fence(port: link.port)
                    proved.formUnion(outcome.expendable)
                    guard let failure = outcome.failure else { return }
                    try #require(statements < 500, "\(failure.reason)")
                    try await eventually("the sessions of the fence to end") {
                        let ids = try await server.query("SELECT id FROM information_schema.processlist WHERE user = 'kingbus'")
                        for id in ids { _ = try? await server.query("KILL \(id[0])") }
                        return ids.isEmpty
                    }
                    // Commits that have lost their clients would use up the connections.
                    try await server.execute("SET GLOBAL max_connections = 2000, GLOBAL read_only = OFF, GLOBAL offline_mode = OFF")
                }
            }
            print("the fence was ended after each of \(statements - 1) statements")
            #expect(statements > 20 && clients.reported.isEmpty)
            #expect(try await server.query("SELECT @@super_read_only, @@rpl_semi_sync_source_enabled") == [["1", "0"]])
            #expect(try await GTIDSet(parsing: server.executedGTIDSet()).subtracting(before) == proved)
        }

        @Test("commits are ended while a rotation of the binlog waits for them, and not if the fence cannot see their clients")
        func obstacles() async throws {
            let site = try await Self.formerPrimary()
            let (server, clients) = (site.primary, WritingClients(of: site, Self.pool(at: "db1")))
            try await server.execute("SET sql_log_bin = 0; REVOKE PROCESS ON *.* FROM kingbus")
            try await clients.write {
                try await server.waitForWaitingCommit()
                #expect(try await Self.fence(port: server.port).failure?.reason.contains("PROCESS") == true)
                try await server.execute("SET sql_log_bin = 0; GRANT PROCESS ON *.* TO kingbus")
                Task { try await server.execute("FLUSH BINARY LOGS") }
                try await eventually("the rotation to wait") {
                    try await !server.query("SELECT 1 FROM information_schema.processlist WHERE info LIKE 'FLUSH%' AND time > 0").isEmpty
                }
                #expect(try await Self.fence(port: server.port).failure == nil)
            }
            #expect(clients.reported.isEmpty)
        }

        @Test("one connection in reserve is enough for a single CREATE USER")
        func smallReserve() async throws {
            let server = try await Self.formerPrimary().primary
            let connection = try MySQLConnection(to: MySQLURL(parsing: "mysql://kingbus@127.0.0.1:\(server.port)"), password: nil)
            let reserve = ConnectionReserve()
            reserve.renew(with: connection, try ObservedServer(of: connection), .empty)
            async let statement = server.query("CREATE USER late")
            try await eventually("the statement to wait") { reserve.poll()?.facts.owned.isEmpty == false }
            let outcome = try await Self.fence(port: server.port, reserve: reserve)
            let answer = try? await statement
            #expect(outcome.failure == nil && outcome.expendable.count == 1 && answer == nil)
        }

        @Test("a primary that stood still loses no reported commit, and comes back by itself")
        func paused() async throws {
            let site = try await Site.forFailover()
            try await site.primary.execute("GRANT ALL ON *.* TO app")
            try await site.cluster.control("failover", "settings", "--max-per-hour", "60")
            var follower = Self.pool(at: "db1")[0]
            (follower.target, follower.timeout) = (.primary, .seconds(1))
            let (clients, rounds) = (WritingClients(of: site, [follower]), isLongRun ? 10 : 1)
            try await clients.write {
                for _ in 0..<rounds {
                    try await clients.write(with: Self.pool(at: try await site.settleServers())) {
                        try await PrimaryFault.standingStill.strike(site, clients)
                    }
                }
            }
            try await site.expectAll(clients)
            print("MySQL \(site.primary.release): \(rounds) failovers, \(clients.reported.count) reported commits")

            // Some pools switch this off in each new connection, so they can write during the undoing.
            let former = try await site.settleServers()
            try await clients.write {
                try await clients.write(with: Self.pool(at: former, first: "SET SESSION TRANSACTION READ WRITE; ")) {
                    try await PrimaryFault.standingStill.strike(site, clients, settles: false)
                    try await site.waitFor("the undoing to end", site.report) { ["held", "member"].contains($0[former]?.standing) }
                }
            }
            #expect(try await clients.missing(at: site[site.waitForPrimary(otherThan: former)]) == [])
        }

        @Test(
            "a former primary is fenced although a CREATE USER waits there, and nobody can log in", .needsNamespaces)
        func lockedOut() async throws {
            let site = try await Site.onHosts()
            let former = site["db1"]
            try await site.waitForConnections(to: "db1")
            // A login is counted before it is in the reserve. It is there once its node has begun the next one.
            let sessions = "FROM information_schema.processlist WHERE user = 'kingbus'"
            let newest = try await former.value("SELECT MAX(id) \(sessions)")
            try await eventually("the next logins") { try await former.value("SELECT COUNT(*) > 3 \(sessions) AND id > \(newest)") == "1" }
            try await site.silenceHost(of: "db1")
            // A job that makes one account after the other.
            let job = Task {
                var reported = 0
                while !Task.isCancelled {
                    if (try? await former.query("CREATE USER u\(UInt32.random(in: 0 ... .max))")) != nil { reported += 1 }
                }
                return reported
            }
            defer { job.cancel() }
            try await eventually("logins to hang") { (try? await former.query("DO 1", within: .seconds(2))) == nil }
            try await site.waitForPrimary(otherThan: "db1")
            former.signal(SIGSTOP)
            try await site.revive("db1")
            try await eventually("a login to get no greeting") { site.cluster.logs.contains("no MySQL handshake was received") }
            former.signal(SIGCONT)
            try await site.waitToHold("db1", because: "cannot be rolled back")
            job.cancel()
            #expect(await job.value == 0)
        }

        @Test(
            "a user without a role gets advice, and a former primary is fenced although waiting commits have all its connections")
        func full() async throws {
            let site = try await Site.forFailover(layout: .loopback, options: ["--max-connections=30"])
            try await site.primary.execute("GRANT ALL ON *.* TO app; DROP ROLE kingbus_role")
            try await site.waitToPrint("servers", "list") { $0.contains("SET DEFAULT ROLE kingbus_role TO `kingbus`@`%`") }
            try await site.waitToPrint("status")
            try await site.waitForConnections(to: "db1", reserve: 1)
            try await site.cluster.control("upstream", "stop", "--yes")
            let clients = WritingClients(of: site, (0..<3).flatMap { _ in Self.pool(at: "db1") })
            try await clients.write {
                try await eventually("db1 to be full") { clients.refusals > 0 }
                try await site.insist("failover", "--to", "db2", "--force")
                try await site.waitFor("db1 to be fenced", site.report) { !["left", "fenced"].contains($0["db1"]?.standing) }
            }
            #expect(clients.reported.isEmpty)
            try await site.expectEqualServers()
            #expect(try await site.primary.value("SELECT @@max_connections") == "30")
        }
    }
}

extension MySQLServer {
    /// Waits until a commit waits for its ACK.
    func waitForWaitingCommit() async throws {
        try await eventually("a commit to wait") {
            try await query("SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync_source_wait_sessions'").first?.last == "1"
        }
    }
}
