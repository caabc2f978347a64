import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// What an operator decides about failovers, with real servers, while leaders die.
    @Suite("Failover controls", .serialized) struct FailoverControls {
        @Test("settings, zones, maintenance and the history outlive the leader, and decide about the next primary")
        func ordinary() async throws {
            let servers = try await Site.forFailover(count: 3)
            let cluster = servers.cluster
            try await servers.insist("failover", "settings", "--detect-after", "4s", "--max-per-hour", "1")
            try await servers.assign("db1", to: "east")
            try await servers.assign("db2", to: "west", priority: 200)
            try await servers.assign("db3", to: "east")
            try await servers.expectPlan(toContain: "db3 would become the primary", "it is not in zone east")
            try await servers.insist("maintenance", "on", "db3", "--for", "1h", "--reason", "new disk")
            try await servers.replaceLeader()
            #expect(try await cluster.control("failover", "settings").contains("detect-after   4s"))
            #expect(try await cluster.control("maintenance", "list").hasPrefix("db3 is in maintenance until "))
            #expect(try await cluster.waitForLeader().get("/v1/servers/db3/replica").status == 503)
            try await servers.expectPlan(toContain: "db2 would become the primary", "it is in maintenance")
            try await servers.insist("maintenance", "off", "db3")

            let writer = Task { try await servers["db1"].query("BEGIN; INSERT INTO safe.t VALUES (-1, 0); SELECT SLEEP(100)", as: "app") }
            try await servers.expectPlan(toContain: "db3 would become the primary", "would delay the switchover", " app ")
            await servers["db1"].kill()
            _ = try? await writer.value
            try await servers.waitForPrimary(otherThan: "db1")
            try await servers.replaceLeader()
            let events = try await servers.history()
            let closed = try #require(events.lastIndex { $0.kind == "closed" })
            #expect(events[closed].cause == "silence" && events[closed].by == nil)
            #expect(events[closed + 1].message == "db3 was chosen for promotion: it is in zone east")
            #expect(events.contains { $0.kind == "promoted" && $0.from == "db1" && $0.seconds != nil })
            #expect(events.filter { $0.kind == "maintenance" }.map { $0.by?.contains("127.0.0.1") } == [true, true])
            #expect(
                try await cluster.control("history", "--limit", "50")
                    .contains("Kingbus no longer acknowledges commits from db1: it was unresponsive"))
            #expect(try await cluster.control("servers", "list").contains("but paused: a primary was replaced within the last hour"))
        }

        @Test("switchover moves a running primary, and refuses to replace a dead one")
        func switchover() async throws {
            let servers = try await Site.forFailover()
            try await servers.insist("failover", "auto", "off")
            try await servers.waitToPrint("switchover", "--to", "db2", "--dry-run")
            #expect(try await servers.insist("switchover", "--to", "db2").contains("db2 is the primary"))
            try await servers.settleServers()
            await servers["db2"].kill()
            try await eventually("no node to reach db2") { try await servers.report()["db2"]?.reachedBy.isEmpty == true }
            let result = try await servers.cluster.tryControl(["switchover"])
            #expect(result.status == .code(1) && result.errors.contains("no node can reach db2"), "\(result.errors)")
            #expect(try await servers.currentPrimary() == "db2")
        }

        @Test("a primary that is back before --detect-after stays, also with a new leader")
        func detection() async throws {
            let servers = try await Site.forFailover()
            try await servers.insist("failover", "settings", "--detect-after", "20s")
            // The nodes that outlive the leader must have seen that commits wait for the cluster. Otherwise a person has to decide. A node that has
            // noticed a change of read_only has asked the server since then.
            for (value, status) in [("ON", 503), ("OFF", 200)] {
                try await servers["db1"].execute("SET GLOBAL read_only = \(value)")
                for node in servers.cluster.nodes {
                    try await eventually("each node to ask db1 again") { try await node.get("/v1/servers/db1/primary").status == status }
                }
            }
            servers.link(to: "db1").cut()
            try await servers.waitForAlert(saying: "after 20 s without a response")
            try await servers.replaceLeader()
            try await servers.waitForAlert(saying: "after 20 s without a response")
            servers.link(to: "db1").repair()
            try await eventually("all nodes to reach db1") { try await servers.report()["db1"]?.reachedBy.count == 3 }
            #expect(try await servers.report().primary.epoch == 1)
            let begin = ContinuousClock.now
            await servers["db1"].kill()
            try await servers.waitForPrimary(otherThan: "db1")
            // The last answer may be from two seconds before.
            #expect(begin.duration(to: .now) > .seconds(18))
        }

        @Test("in maintenance a primary is neither replaced nor opened, until the time is over")
        func maintenance() async throws {
            let servers = try await Site.forFailover()
            let clients = servers.failoverClients()
            try await servers.insist("maintenance", "on", "--for", "1h", "--reason", "upgrade")
            try await clients.write {
                try await clients.nextCommit(after: .now)
                await servers["db1"].kill()
                try await servers.replaceLeader()
                try await servers.waitForAlert(saying: "Kingbus is not failing over: the cluster is in maintenance")
                try await servers["db1"].start()
                try await servers.waitForAlert(saying: "waiting for maintenance to end")
                #expect(try await servers["db1"].value("SELECT @@super_read_only") == "1")
                try await servers.insist("maintenance", "on", "--for", "3s", "--reason", "nearly done")
                try await servers.replaceLeader()
                try await clients.nextCommit(after: .now)
            }
            #expect(try await servers.history().last { $0.kind == "maintenance" }?.message == "maintenance of the cluster ended")
            #expect(try await servers.report().primary.epoch == 1)
            try await servers.expectAll(clients)
        }

        @Test(
            "a person's failover in maintenance is finished and recorded once, if the leader dies after a step",
            arguments: ["closed", "chosen", "open"])
        func changeInMaintenance(step: String) async throws {
            let servers = try await Site.forFailover(lastStep: step)
            let clients = servers.failoverClients()
            try await servers.insist("maintenance", "on", "--for", "1h", "--reason", "upgrade")
            try await clients.write {
                try await clients.nextCommit(after: .now)
                try await servers["db2"].waitToKeepUp(with: servers["db1"])
                // The command may lose its answer with the leader.
                _ = try await servers.cluster.tryControl(["failover", "--to", "db2", "--timeout", "10s"])
                try await clients.nextCommit(after: .now, notAt: "db1")
                try await servers.restartNodes()
            }
            try await servers.expectAll(clients)
            let steps = try await servers.history().filter { ["closed", "promoted"].contains($0.kind) }
            #expect(steps.map(\.kind) == ["closed", "promoted"] && steps.allSatisfy { $0.cause == "request" && $0.by != nil })
        }

        @Test(
            "a dry run lists the statements and locks that would delay a change",
            arguments: [MySQLRelease.v80, .v84, .newest])
        func writes(release: MySQLRelease) async throws {
            try await release.require()
            let servers = try await Site.forFailover(
                release: release, options: ["--performance-schema=ON", "--default-time-zone=+09:00"])
            try await servers["db1"].execute("CREATE TABLE safe.u (id INT PRIMARY KEY)")
            let statements = [
                "/* job */ INSERT INTO safe.t VALUES (1, SLEEP(100))", "LOCK TABLES safe.u WRITE; DO SLEEP(100)", "SELECT SLEEP(100)",
            ]
            let sessions = statements.map { sql in Task { try await servers["db1"].query(sql, as: "app") } }
            let plan = try await servers.expectPlan(toContain: "INSERT", "DO")
            #expect(!plan.contains("SELECT") && plan.firstMatch(of: /[0-9]{3} s/) == nil, "\(plan)")
            try await servers.replaceLeader()
            try await servers.expectPlan(toContain: "INSERT", "DO")
            #expect(try await servers.report().primary.epoch == 1)
            await servers["db1"].kill()
            for session in sessions { _ = try? await session.value }
        }

        @Test("changes of the members and of the upstream are in the history")
        func members() async throws {
            let servers = try await Site.forFailover(count: 1, isRegistered: false)
            let cluster = servers.cluster
            try await eventually("an event about the upstream") {
                try await servers.insist("upstream", "stop", "--yes")
                try await servers.insist("upstream", "start")
                return try await servers.history().contains { $0.message == "replication from the upstream was stopped" }
            }
            let former = try await cluster.killLeader()
            try await servers.insist("members", "remove", former, "--yes")
            #expect(try await servers.history().filter { $0.kind == "member" }.map(\.message) == ["member \(former) was removed"])
        }
    }
}

extension Site {
    fileprivate struct Event: Decodable, Equatable {
        var number: Int
        var kind: String
        var message: String
        var from: String?
        var cause: String?
        var by: String?
        var seconds: Double?
    }

    fileprivate func assign(_ name: String, to zone: String, priority: Int = 100) async throws {
        try await insist("servers", "add", name, url(of: name, user: account.name), "--zone", zone, "--priority", "\(priority)")
    }

    @discardableResult
    fileprivate func expectPlan(toContain parts: String...) async throws -> String {
        try await waitToPrint("failover", "--dry-run") { plan in parts.allSatisfy { plan.contains($0) } }
    }

    fileprivate func waitForAlert(saying text: String) async throws {
        try await cluster.waitForLeader().waitToReport(text) { $0.alerts.contains { $0.message.contains(text) } }
    }

    /// The history, as soon as all running nodes have the same one.
    fileprivate func history() async throws -> [Event] {
        struct Answer: Decodable { var events: [Event] }
        var histories: [[Event]] = []
        try await eventually("the same history on all nodes") {
            histories = []
            for node in cluster.nodes where node.isRunning {
                histories.append(try JSONDecoder().decode(Answer.self, from: try await node.get("/v1/history").body).events)
            }
            return histories.allSatisfy { $0 == histories[0] }
        }
        return histories[0]
    }
}
