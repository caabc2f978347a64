import Foundation
import Synchronization
import TestSupport
import Testing

extension IntegrationTests.ThreeNodes {
    /// Connections of replicas, as `GET /v1/replicas` reports them.
    struct Connections: Decodable {
        struct Replica: Decodable, Hashable {
            var id: UInt64
            var node: String
        }

        var replicas: [Replica]

        /// The connections of all nodes. Each node is asked for its own.
        static func all(_ cluster: NodeCluster) async throws -> Set<Replica> {
            var all: Set<Replica> = []
            for node in cluster.nodes {
                let known = try JSONDecoder().decode(Connections.self, from: try await node.get("/v1/replicas").body).replicas
                all.formUnion(known.filter { $0.node == node.name })
            }
            return all
        }
    }

    private final class Flag: Sendable {
        let isSet = Mutex(false)
    }

    @Test("leadership moves to the node that is named in under a second, and no replica loses its connection")
    func leadershipMoves() async throws {
        let servers = try Site.current
        let (primary, cluster) = (servers.primary, servers.cluster)
        try await primary.execute("CREATE DATABASE moved; CREATE TABLE moved.t (id INT PRIMARY KEY); INSERT INTO moved.t VALUES (1)")
        try await servers.settle()
        let connections = try await Connections.all(cluster)
        #expect(connections.count == servers.replicas.count)
        let clock = ContinuousClock()

        for round in 1...3 {
            let leader = try await cluster.waitForLeader()
            let target = try #require(cluster.others(than: leader.name).first)
            let began = clock.now
            let answer = try await cluster.control("leader", "transfer", target.name)
            let took = clock.now - began
            print("leadership moved, kingbus-ctl's own time included, in \(took)")
            #expect(took < .seconds(1).ifQuiet)
            #expect(answer.hasPrefix("\(target.name) is the leader in term "))
            // If it leads already, nothing is changed. On a busy machine there may be an election.
            let before = try await target.report()
            try await cluster.control("leader", "transfer", target.name)
            let after = try await target.report()
            if isLongRun { #expect(before.leader == target.name && after.term == before.term) }
            try await primary.execute("INSERT INTO moved.t VALUES (\(round * 10))")
            try await servers.settle()
        }
        let leader = try await cluster.waitForLeader()
        try await cluster.control("leader", "transfer")
        try await cluster.waitForLeader(otherThan: leader.name)
        try await primary.execute("INSERT INTO moved.t VALUES (2)")
        try await servers.settle()
        #expect(try await Connections.all(cluster) == connections)
        try await servers.expectEqual(["moved"])

        let unknown = try await Command.run(
            try Repository.program("kingbus-ctl"), ["leader", "transfer", "n9", "--admin", cluster.nodes[0].adminURL])
        #expect(unknown.status == .code(1))
        #expect(unknown.errors.contains("the cluster has no member 'n9'"))
    }

    @Test("the node of the highest priority leads as soon as it is there and has caught up")
    func priority() async throws {
        let primary = try Site.current.primary
        let cluster = try NodeCluster(upstreamPort: primary.port, ownFlags: { $0 == "n3" ? ["--leader-priority", "90"] : [] })
        try await cluster.startAll()
        try await cluster.nodes[0].waitToReport("n3 as the leader") { $0.leader == "n3" }
        await cluster["n3"].kill()
        try await cluster.waitForLeader(otherThan: "n3")
        try await primary.execute("CREATE DATABASE preferred")
        try await cluster["n3"].start()
        try await cluster.nodes[0].waitToReport("n3 as the leader again") { $0.leader == "n3" }
        let executed = try await primary.executedGTIDSet()
        try await cluster["n3"].waitToReport("what the primary has") { $0.executedGTIDSet == executed }
    }

    @Test("a node that began alone, and whose address is another now, takes in a second one, which can lead")
    func clusterGrows() async throws {
        let alone = try await NodeProcess.start(upstreamPort: nil)
        let secret = ["--secret-file", alone.dataDirectory + "/secret"]
        try await alone.stop()
        let moved = try NodeProcess(
            "n1", upstreamPort: nil, as: MySQLServer.Account(), flags: ["--data-dir", alone.dataDirectory] + secret)
        try await moved.start()
        let second = try NodeProcess("n2", upstreamPort: nil, as: MySQLServer.Account(), flags: ["--join", moved.adminURL] + secret)
        try await second.start()
        try await moved.waitToReport("n2 as a voter") { report in
            report.members.contains { $0.name == "n2" && $0.reachable && $0.role == "follower" }
        }
        try await Command.succeed(try Repository.program("kingbus-ctl"), ["leader", "transfer", "n2", "--admin", moved.adminURL])
        // n2 stores the new address of n1. Then the nodes can find each other after both have restarted.
        try await eventually("n2 to write down the new address") { second.errorLines(with: "change: members").count == 1 }
        for node in [moved, second] { try await node.stop() }
        for node in [moved, second] { try node.launch() }
        try await second.waitToReport("a leader") { $0.leader != nil && $0.members.allSatisfy(\.reachable) }
    }

    @Test("a removed node learns that from a follower, if it does not know the leader")
    func removedBeforeLeaderJoined() async throws {
        let first = try await NodeProcess.start(upstreamPort: nil)
        func control(_ arguments: String...) async throws {
            try await Command.succeed(try Repository.program("kingbus-ctl"), arguments + ["--admin", first.adminURL])
        }
        func addLeader(_ name: String) async throws -> NodeProcess {
            let flags = ["--join", first.adminURL, "--secret-file", first.dataDirectory + "/secret", "--leader-priority", "90"]
            let node = try NodeProcess(name, upstreamPort: nil, as: MySQLServer.Account(), flags: flags)
            try await node.start()
            try await first.waitToReport("\(name) as the leader") { $0.leader == name }
            return node
        }
        // A leader applies its own removal, so its log no longer shows that it ever was a member.
        let removed = try await addLeader("n2")
        try await control("members", "remove", "n2", "--yes")
        try await removed.waitToReport("that it was removed") { $0.alerts.map(\.code) == ["member_removed"] }
        try await removed.stop()
        let leader = try await addLeader("n3")
        try removed.launch()
        try await removed.waitToReport("that it was removed, after a restart") { $0.alerts.map(\.code) == ["member_removed"] }
        for command in [["members", "list"], ["verify"]] {
            try await eventually("\(command) to show the members of today") {
                let arguments = command + ["--admin", "\(removed.adminURL),\(first.adminURL)"]
                let text = try await Command.succeed(try Repository.program("kingbus-ctl"), arguments).text
                return text.contains("\nn3 ") && !text.contains("\nn2 ")
            }
        }
        let refused = try await Command.run(try Repository.program("kingbus-ctl"), ["leader", "transfer", "--admin", removed.adminURL])
        #expect(refused.status != .code(0) && refused.errors.contains("n2 was removed from the cluster"), "\(refused.errors)")
        for node in [first, leader] { #expect(node.errorLines(with: "was removed from the cluster").isEmpty) }
    }

    @Test("a node that joins while rows are written votes by itself once it has caught up, leads, is taken out, and stays out")
    func nodeJoins() async throws {
        let servers = try Site.current
        let (primary, cluster) = (servers.primary, servers.cluster)
        try await primary.execute(
            "CREATE DATABASE joined; CREATE TABLE joined.t (id INT AUTO_INCREMENT PRIMARY KEY, filling VARCHAR(2000))")
        try await servers.settle()
        let joining = try NodeProcess(
            "n4", upstreamPort: nil, as: MySQLServer.Account(),
            flags: ["--join", cluster.nodes[0].adminURL, "--secret-file", cluster.secretFile])

        // This flag ends the traffic. After a cancellation, nobody would know whether the last statement was committed.
        let isOver = Flag()
        let traffic = Task {
            var count = 0
            while !isOver.isSet.withLock({ $0 }) {
                try await primary.execute("INSERT INTO joined.t (filling) VALUES (REPEAT('x', 2000)), (REPEAT('y', 1000))")
                count += 1
                try await Task.sleep(for: .milliseconds(50))
            }
            return count
        }
        try await joining.start()
        try await cluster.nodes[1].waitToReport("n4 as a voter") { report in
            report.members.contains { $0.name == "n4" && $0.reachable && $0.role == "follower" }
        }
        try await cluster.control("leader", "transfer", "n4")
        try await joining.waitToReport("that it leads") { $0.leader == "n4" && $0.upstream.state == "running" }
        isOver.isSet.withLock { $0 = true }
        #expect(try await traffic.value > 0)
        try await servers.settle()
        let executed = try await primary.executedGTIDSet()
        try await joining.waitToReport("all that the primary has") { $0.executedGTIDSet == executed }

        // The first data that n5 gets are older than the membership of n4. So n5 does not know its leader n4, and must answer it all the same.
        let last = try NodeProcess(
            "n5", upstreamPort: nil, as: MySQLServer.Account(), flags: ["--join", joining.adminURL, "--secret-file", cluster.secretFile])
        try await last.start()
        try await joining.waitToReport("n5 as a voter, while it leads") { report in
            report.leader == "n4" && report.members.contains { $0.name == "n5" && $0.reachable && $0.role == "follower" }
        }
        try await cluster.control("members", "remove", "n5", "--yes")
        try await last.waitToReport("that it was removed") { $0.alerts.map(\.code) == ["member_removed"] }
        try await last.stop()

        try await cluster.control("members", "remove", "n4", "--yes")
        try await cluster.waitForLeader(otherThan: "n4")
        try await cluster.nodes[1].waitToReport("three members") { $0.members.map(\.name).sorted() == NodeCluster.names }
        try await joining.waitToReport("that it was removed") { $0.alerts.map(\.code) == ["member_removed"] }
        try await joining.stop()
        try await primary.execute("INSERT INTO joined.t (filling) VALUES ('after')")
        try await servers.settle()
        try await servers.expectEqual(["joined"])

        try joining.launch()
        try await joining.waitToReport("that it was removed, after a restart") { $0.alerts.map(\.code) == ["member_removed"] }
        // n4 joins again with an empty directory, and is removed while it is down. So its own log does not show that it was removed.
        try await joining.stop()
        try FileManager.default.removeItem(atPath: joining.dataDirectory)
        try await joining.start()
        // The others can make it a voter before it has learnt that.
        for node in [cluster.nodes[1], joining] {
            try await node.waitToReport("n4 as a voter again") { report in
                report.members.contains { $0.name == "n4" && $0.reachable && $0.role == "follower" }
            }
        }
        try await joining.stop()
        try await cluster.control("members", "remove", "n4", "--yes")
        let before = try await cluster.nodes[1].report()
        try joining.launch()
        try await joining.waitToReport("that it asks for votes") { $0.members.contains { $0.name == "n4" && $0.role == "candidate" } }
        try await joining.waitToReport("what the others have answered") { $0.alerts.map(\.code) == ["member_removed"] }
        try await eventually("kingbus-ctl to ask the next node, because n4 knows no leader") {
            let arguments = ["status", "--admin", "\(joining.adminURL),\(cluster.nodes[1].adminURL)"]
            return try await Command.run(try Repository.program("kingbus-ctl"), arguments).text.contains("answered by  n2 ")
        }
        try await primary.execute("INSERT INTO joined.t (filling) VALUES ('without it')")
        try await servers.settle()
        let after = try await cluster.nodes[1].report()
        #expect(after.members.map(\.name) == before.members.map(\.name))
        // On a busy machine there may be an election for another reason.
        if isLongRun { #expect(after.term == before.term && after.leader == before.leader) }
        let readiness = try await joining.get("/readyz")
        #expect(readiness.status == 503 && String(decoding: readiness.body, as: UTF8.self).contains("it was removed"))
        #expect(cluster.nodes.allSatisfy { $0.errorLines(with: "was removed from the cluster").isEmpty })
    }
}
