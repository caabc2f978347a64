import TestSupport
import Testing

private let sharedHook = Result { try RecordingHook() }

extension IntegrationTests {
    /// Broken links between hosts, and operators who get in the way of a change. Each test begins with the primary db1.
    @Suite(
        "Partitions", .serialized, .needsNamespaces,
        .site { try await Site.onHosts(nodeFlags: sharedHook.get().flags) }) struct Partitions
    {
        /// Lets clients write during a scenario. Afterwards, the site must become healthy, and all servers must have all reported commits.
        private func run(leader: String, _ scenario: (Site, WritingClients) async throws -> Void) async throws {
            let site = try await Site.restored(leader: leader)
            let clients = WritingClients(of: site, Array(repeating: site.slowWriter(.primary, pause: .milliseconds(50)), count: 2))
            try await clients.write {
                try await clients.nextCommit(after: .now)
                do { try await scenario(site, clients) } catch { throw CommandFailed(description: "\(error)\n\(site.cluster.logs)") }
                try await site.waitForHealth()
            }
            try await site.expectAll(clients)
        }

        // MARK: - Firewalls and links

        @Test("a primary whose host accepts no connections is replaced, although its own node reaches it")
        func firewall() async throws {
            try await run(leader: "n2") { site, clients in
                try await site.with([.drop(port: site.node.peerPort), .drop(port: site["db1"].port)], at: "db1") {
                    try await clients.nextCommit(after: .now, notAt: "db1")
                }
            }
        }

        @Test("each node raises an alert if only the node on its own host reaches the primary")
        func closedPort() async throws {
            try await run(leader: "n1") { site, _ in
                try await site.with([.drop(port: site["db1"].port)], at: "db1") {
                    for node in site.cluster.nodes {
                        try await node.waitToReport("primary_isolated") { $0.alerts.contains { $0.code == "primary_isolated" } }
                    }
                }
            }
        }

        @Test("a leader that does not reach the only candidate leaves the failover to another node")
        func unreachedCandidate() async throws {
            try await run(leader: "n3") { site, clients in
                try await site.insist("maintenance", "on", "db3", "--for", "5m", "--reason", "test")
                try await site.with([.drop(from: site.address(of: "db3"))], at: "db2") {
                    try await site.node.waitToReport("member_link") { $0.alerts.contains { $0.code == "member_link" } }
                    try await clients.nextCommit(after: .now)
                    await site["db1"].kill()
                    #expect(try await clients.firstCommit(after: .now, notAt: "db1").server == "db2")
                }
                try await site.insist("maintenance", "off", "db3")
                try await site.revive("db1")
            }
        }

        @Test("a primary whose link flaps is replaced", arguments: ["n1", "n2"])
        func flapping(leader: String) async throws {
            try await run(leader: leader) { site, clients in
                try await site.network.withFlappingLink(at: site.index(of: "db1"), down: .seconds(2), up: .milliseconds(500)) {
                    print("flapping link: another server committed after \(try await clients.nextCommit(after: .now, notAt: "db1"))")
                }
            }
        }

        @Test(
            "if the primary is silent before its host dies with the leader, writers and primary --follow go on as soon as another is open")
        func slowDeath() async throws {
            try await run(leader: "n1") { site, _ in
                let (watch, follow) = (try await PrimaryWatch(site), try await FollowCommand(site))
                let epoch = watch.epoch
                try await site.with([.drop(port: site["db1"].port)], at: "db1") {
                    // The other nodes give up their connections to the primary in this time.
                    try await Task.sleep(for: .seconds(2))
                    try await site.withoutPower(at: "db1") {
                        async let printed = follow.line(after: epoch)
                        let opening = try await watch.opening(after: epoch)
                        try await eventually("a commit at \(opening.server)") {
                            try await site.query("REPLACE INTO safe.t VALUES (0, 0)", at: opening.server, as: "app", within: .seconds(60))
                                .isEmpty
                        }
                        #expect(opening.time.duration(to: .now) < Duration.milliseconds(2500).ifQuiet)
                        let delay = try await printed - opening.time
                        #expect(delay < Duration.seconds(1).ifQuiet)
                    }
                }
            }
        }

        // MARK: - Answers to load balancers

        @Test("a node that is cut off stops sending clients to the primary beside it")
        func cutOffNode() async throws {
            let site = try await Site.restored(leader: "n1")
            // Nobody writes, so no commit that waits takes the primary out.
            try await site.with([.partition], at: "db1") {
                try await site.waitForPrimary(otherThan: "db1")
                for path in ["db1/primary", "db2/replica?max_lag=5"] {
                    try await eventually("503 for \(path)", within: .seconds(5)) {
                        try await site.node.get("/v1/servers/\(path)").status == 503
                    }
                }
            }
            try await site.expectEqualServers()
        }

        @Test("a node without a majority keeps the primary in the load balancer while it sees that all other servers are replicas")
        func lonelyNode() async throws {
            let site = try await Site.restored(leader: "n1")
            await site.cluster.kill(["n2", "n3"])
            try await site.node.expectAnswers(200, for: "db1/primary", during: .seconds(8))
        }

        @Test("a replica that answers again is as far behind as the oldest transaction that it lacks")
        func oldReplica() async throws {
            try await run(leader: "n1") { site, clients in
                try await site.connect("db2", to: site.cluster["n3"])
                // Its own node would give it the transactions.
                await site.cluster["n2"].kill()
                let silence = ["db1", "db3"].map { NetworkFault.drop(from: site.address(of: $0)) }
                try await site.with([.drop(from: site.address(of: "db2"), port: site.node.mysqlPort)], at: "db1") {
                    try await site.with([silence[1]], at: "db2") {
                        try await site.with([silence[0]], at: "db2") { try await clients.nextCommit(after: .now + .seconds(8)) }
                        try await eventually("n1 to reach db2") { try await site.overview()["db2"]?.reachedBy.contains("n1") == true }
                        try await site.node.expectAnswers(503, for: "db2/replica?max_lag=5", during: .seconds(3))
                    }
                }
                try await site.restartNodes()
                try await eventually("200 for db2") { try await site.node.get("/v1/servers/db2/replica?max_lag=5").status == 200 }
            }
        }

        // MARK: - Planned changes

        @Test("a planned change is refused while another server is writable", arguments: [false, true])
        func writableServer(isInMaintenance: Bool) async throws {
            try await run(leader: "n1") { site, clients in
                if isInMaintenance { try await site.insist("maintenance", "on", "db3", "--for", "5m", "--reason", "test") }
                try await site.withWritable("db3") {
                    try await site.expectRefusedChange(to: "db2", naming: "db3")
                    #expect(try await clients.firstCommit(after: .now).server == "db1")
                }
                if isInMaintenance { try await site.insist("maintenance", "off", "db3") }
            }
        }

        @Test("a planned change that cannot end after the primary was closed goes back to that primary")
        func goesBack() async throws {
            try await run(leader: "n1") { site, clients in
                let change = try changeWithSlowHook(site, to: "db2")
                try await waitForClosing(site)
                try await site.withWritable("db3") {
                    let commit = try await clients.firstCommit(after: .now)
                    #expect(commit.server == "db1")
                }
                #expect(try await change.value.status == .code(1))
            }
        }

        @Test("of two operators who name different servers, only one whose server has become the primary sees a success")
        func twoOperators() async throws {
            try await run(leader: "n1") { site, _ in
                let watch = try await PrimaryWatch(site)
                let epoch = watch.epoch
                let first = try changeWithSlowHook(site, to: "db2")
                try await waitForClosing(site)
                let second = try await site.command(["failover", "--to", "db3"])
                let results = ["db2": try await first.value, "db3": second]
                _ = try await watch.opening(after: epoch)
                for (name, result) in results {
                    let wasPrimary = watch.primaries(since: epoch).contains { $0.server == name }
                    #expect(
                        result.status == .code(wasPrimary ? 0 : 1) && !"\(result)".contains("failed or is too slow"), "\(name): \(result)")
                }
            }
        }

        /// Begins a planned change whose hook `closed` lasts two seconds.
        private func changeWithSlowHook(_ site: Site, to name: String) throws -> Task<CommandResult, any Error> {
            try sharedHook.get().next("closed", runs: "sleep 2")
            return Task { try await site.command(["failover", "--to", name]) }
        }

        private func waitForClosing(_ site: Site) async throws {
            try await eventually("the primary to be closed", pausingUpTo: .milliseconds(20)) { try await site.namedPrimary() == nil }
        }

        @Test("the hook promoted of one change does not end after the hook closed of the next one", arguments: [true, false])
        func orderOfHooks(isPlanned: Bool) async throws {
            try await run(leader: "n1") { site, _ in
                let (hook, file) = (try sharedHook.get(), "order-\(isPlanned)")
                let promotions = try hook.calls("promoted").count
                try hook.next("promoted", runs: "sleep \(isPlanned ? 4 : 9); echo promoted >>\(site.folder.path(file))")
                try await site.change(to: "db2")
                try await hook.wait(for: "promoted", count: promotions + 1)
                try hook.next("closed", runs: "echo closed >>\(site.folder.path(file))")
                if isPlanned { try await site.change(to: "db3") } else { await site["db2"].kill() }
                try await hook.wait(for: "promoted", count: promotions + 2)
                #expect(site.folder.text(file) == (isPlanned ? "promoted\nclosed\n" : "closed\n"))
                try await site.revive("db2")
            }
        }

        @Test("a leader ends a session that holds the lock of its changes")
        func foreignLock() async throws {
            try await run(leader: "n1") { site, _ in
                try await site["db2"].withSession("DO GET_LOCK('kingbus.change', 60)") {
                    let result = try await site.command(["failover", "--to", "db2"])
                    #expect(result.status == .code(0), "\(result)")
                    #expect(try await site["db2"].sessions(running: "SLEEP(600)") == [])
                }
            }
        }

        @Test("a failover prefers a server without a lock", arguments: [MySQLServer.backupLock, MySQLServer.globalReadLock])
        func lockedCandidate(lock: String) async throws {
            try await run(leader: "n2") { site, clients in
                try await site["db2"].withSession(lock) {
                    try await site.expectRefusedChange(to: "db2", naming: "lock")
                    await site["db1"].kill()
                    #expect(try await clients.firstCommit(after: .now, notAt: "db1").server == "db3")
                    #expect(try await site["db2"].sessions(running: "SLEEP(600)").count == 1)
                }
                try await site.revive("db1")
            }
        }

        @Test("failover --away does not count a node that has stopped a moment ago")
        func secondReboot() async throws {
            try await run(leader: "n1") { site, _ in
                await site.cluster.nodes[2].kill()
                let result = try await site.command(["failover", "--away"], on: "db2")
                #expect(result.status == .code(2) && result.errors.contains("only 1 of 3 nodes are up"), "\(result)")
                try await site.restartNodes()
            }
        }

        @Test("after failover --away, the host of the primary and the leader reboots, and no server is held")
        func reboot() async throws {
            try await run(leader: "n1") { site, clients in
                for (host, primaryStays) in [("db2", true), ("db1", false)] {
                    let result = try await site.command(["failover", "--away"], on: host)
                    #expect(result.status == .code(0), "\(result)")
                    #expect(try await (site.currentPrimary() == "db1") == primaryStays)
                }
                async let node = site.node.stop()
                try await site["db1"].stop()
                let status = try await node
                #expect(status == .code(0))
                try await clients.nextCommit(after: .now)
                try await site.revive("db1")
                try await site.restartNodes()
            }
        }
    }

    @Suite("Zones of nodes") struct NodeZones {
        @Test("the leader follows the primary's zone, and with --no-cross-zones only a person moves the primary to another zone")
        func zones() async throws {
            let site = try await Site.forFailover(ownFlags: { ["--zone", "zone\($0.dropFirst())"] })
            for name in site.names {
                let address = site.url(of: name, user: site.account.name)
                try await site.insist(
                    "servers", "add", name, address, "--password-file", site.folder.path("password"), "--zone", "zone\(name.suffix(1))")
            }
            try await site.insist("failover", "settings", "--no-cross-zones")
            for (primary, leader) in [("db1", "n1"), ("db2", "n2")] {
                try await site.change(to: primary)
                try await site.waitFor("\(leader) to lead", site.cluster.leader) { $0 == leader }
            }
            try await site.settleServers()
            let epoch = try await site.report().primary.epoch
            await site["db2"].kill()
            try await site.node.waitToReport("why db2 stays") {
                $0.alerts.contains { $0.code == "primary_gone" && $0.message.contains("zone") }
            }
            #expect(try await site.report().primary.epoch == epoch)
            try await site.change(to: "db1")
        }
    }
}

extension NodeProcess {
    /// Expects that a check of a load balancer gets this status all the time.
    fileprivate func expectAnswers(_ status: Int, for check: String, during time: Duration) async throws {
        let end = ContinuousClock.now + time
        while .now < end {
            let answer = try await get("/v1/servers/\(check)")
            try #require(answer.status == status, "\(check): \(String(decoding: answer.body, as: UTF8.self))")
            try await Task.sleep(for: .milliseconds(100))
        }
    }
}
