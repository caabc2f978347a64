import Glibc
import TestSupport
import Testing

extension IntegrationTests {
    /// Three hosts, each with a node and a server. A host that fails does not close its connections. ``Partitions`` has more cases.
    @Suite("Silent hosts", .serialized, .needsNamespaces, .site { try await Site.onHosts() }) struct SilentHosts {
        @Test("when a host goes silent, the replicas of its node go on at another one, and no reported commit is lost")
        func replicaHost() async throws {
            let site = try await Site.restored(leader: "n1")
            #expect(try await site["db2"].value("SELECT @@replica_net_timeout") == "4")
            try await site.connect("db2", to: site.cluster["n3"])
            let clients = site.failoverClients()
            let sleep = "SELECT SLEEP(600)"
            let session = Task { try await site.query(sleep, at: "db3", as: "app", within: .seconds(600)) }
            try await eventually("a session at db3") { try await !site["db3"].sessions(running: sleep).isEmpty }

            try await clients.write {
                try await clients.nextCommit(after: .now)
                try await site.silenceHost(of: "db3")
                await #expect(throws: TimedOut.self) { try await site.query("SELECT 1", at: "db3", as: "app", within: .seconds(1)) }
                try await site.node.waitToReport("that n3 is gone") { $0.members.contains { $0.name == "n3" && !$0.reachable } }
                try await clients.nextCommit(after: .now)
                try await site["db2"].waitToApply(try await site["db1"].executedGTIDSet())
                #expect(try await !clients.missing(at: site["db3"]).isEmpty)

                try await site.revive("db3")
                try await site.cluster.waitUntilAllAreReady()
                try await clients.nextCommit(after: .now)
            }
            try await site.expectAll(clients)
            // The connection from before the silence is still open.
            for id in try await site["db3"].sessions(running: sleep) { try await site["db3"].execute("KILL QUERY \(id)") }
            #expect(try await session.value == [["1"]])
        }

        @Test("a silent host is noticed by its probes, also with the leader on it, but a stopped MySQL gets the whole time")
        func primaryHost() async throws {
            let site = try await Site.restored(leader: "n1")
            func lastClosing() async throws -> Substring {
                let lines = try await site.insist("history").split(separator: "\n")
                return try #require(lines.last { $0.contains("no longer acknowledges") })
            }
            try await site.insist("failover", "settings", "--max-per-hour", "60")
            let clients = site.failoverClients()
            try await clients.write {
                try await clients.nextCommit(after: .now)
                try await site.silenceHost(of: "db1")
                try await clients.nextCommit(after: .now, notAt: "db1")
                try await site.revive("db1")
                let next = try await site.settleServers()
                let silent = try await lastClosing()
                #expect(silent.contains("from db1: it was unresponsive, and its host was silent"))

                site[next].signal(SIGSTOP)
                try await clients.nextCommit(after: .now, notAt: next)
                try await site.revive(next)
                try await site.settleServers()
                let stopped = try await lastClosing()
                #expect(stopped.contains("from \(next): it was unresponsive for at least 3 s"))
            }
            try await site.expectAll(clients)
        }

        @Test("a leader that stood still in the middle of a planned change cannot make the former primary writable")
        func pausedLeader() async throws {
            let site = try await Site.restored(leader: "n3")
            let (db1, n3) = (site["db1"], site.cluster["n3"])
            // The primary cannot become read-only while a table is locked for writing.
            try await db1.withSession("LOCK TABLES safe.t WRITE") {
                try await n3.change("POST", "/v1/failover", #"{"to":"db2"}"#)
                try await eventually("the leader to close db1", pausingUpTo: .milliseconds(20)) {
                    try await !db1.sessions(running: "read_only").isEmpty
                }
                n3.signal(SIGSTOP)
            }
            // When it continues, it reaches the servers, but does not hear of the next leader.
            let peerPort = NetworkFault.drop(port: n3.peerPort)
            try await site.with([peerPort], at: "db3") {
                try await site.cluster.waitForLeader(otherThan: n3.name)
                try await site.change(to: "db2")
                try await site.node.waitToReport("that db2 is the upstream") { $0.upstream.port == site["db2"].port }
                try await eventually("db1 to be a replica") { try await site.overview()["db1"]?.standing == "member" }
                n3.signal(SIGCONT)
                try await n3.waitToReport("that it does not lead") { $0.leader != n3.name }
            }
            try await site.waitForHealth()
            #expect(try await db1.value("SELECT @@super_read_only") == "1")
            let clients = site.failoverClients()
            try await clients.write {
                let commit = try await clients.firstCommit(after: .now)
                #expect(commit.server == "db2")
            }
            try await site.expectAll(clients)
        }

        @Test("a backup at the candidate prevents a planned change, but not a failover")
        func backup() async throws {
            let site = try await Site.restored(leader: "n2")
            let clients = site.failoverClients()
            try await clients.write {
                try await site["db2"].withSession(MySQLServer.backupLock) {
                    try await site["db3"].withSession(MySQLServer.backupLock) {
                        try await site.expectRefusedChange(to: "db2", naming: "lock")
                        await site["db1"].kill()
                        try await clients.nextCommit(after: .now, notAt: "db1")
                    }
                }
                try await site.revive("db1")
            }
            try await site.expectAll(clients)
        }

        @Test("an open transaction with gtid_next does not take a working primary out of the load balancer")
        func openTransaction() async throws {
            let site = try await Site.restored(leader: "n1")
            let clients = site.failoverClients()
            let replay = "SET gtid_next = '11111111-1111-1111-1111-111111111111:1'; BEGIN; INSERT INTO safe.t VALUES (0, 0)"
            try await site["db1"].withSession(replay) {
                try await clients.write(with: [site.slowWriter(.primary)]) {
                    // A commit that lasts 5 seconds takes a primary out, and each node looks once a second.
                    try await clients.nextCommit(after: .now + .seconds(7))
                    for node in site.cluster.nodes {
                        try await eventually("200 from \(node.name)") { try await node.get("/v1/servers/db1/primary").status == 200 }
                    }
                    try await site.waitForHealth()
                }
            }
        }
    }
}

extension Site {
    /// A client that writes its numbers into `safe.t`, a few times each second.
    func slowWriter(_ target: Writer.Target, pause: Duration = .milliseconds(200), timeout: Duration = .seconds(3)) -> Writer {
        Writer(
            target: target, user: "app", timeout: timeout, pause: pause, expects: { _ in true },
            transaction: { "INSERT INTO safe.t VALUES (\($0), 0)" })
    }

    /// Waits until the dry run refuses a planned change, and expects that the change itself is refused, too.
    ///
    /// - Parameter cause: a part of the message.
    func expectRefusedChange(to name: String, naming cause: String) async throws {
        let epoch = try await report().primary.epoch
        try await waitFor("the dry run to name \(cause)") {
            try await command(["failover", "--dry-run", "--to", name])
        } until: {
            $0.status == .code(1) && "\($0)".contains(cause)
        }
        let result = try await command(["failover", "--to", name, "--output", "json"])
        #expect(result.status == .code(1) && result.errors.contains("no_candidate") && result.errors.contains(cause), "\(result)")
        #expect(try await report().primary.epoch == epoch)
    }
}
