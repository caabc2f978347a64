import Foundation
import Synchronization
import TestSupport
import Testing

extension IntegrationTests {
    /// Members that lack much of the log, or a part of it that is purged.
    @Suite("Members that are behind", .serialized) struct CatchUp {
        private func start(flags: [String] = []) async throws -> (MySQLServer, NodeCluster) {
            let primary = try await MySQLServer.start("primary", options: MySQLServer.quickOptions)
            try await primary.create()
            try await primary.execute("CREATE DATABASE shop; CREATE TABLE shop.t (id INT PRIMARY KEY AUTO_INCREMENT, note LONGBLOB)")
            return (primary, try await NodeCluster.start(upstreamPort: primary.port, flags: flags))
        }

        private func write(megabytes: Int, to primary: MySQLServer) async throws {
            try await primary.execute(
                String(repeating: "INSERT INTO shop.t (note) VALUES (REPEAT('n', 1000000));\n", count: megabytes))
        }

        private func joining(_ name: String, _ cluster: NodeCluster) throws -> NodeProcess {
            try NodeProcess(
                name, upstreamPort: nil, as: MySQLServer.Account(),
                flags: ["--join", cluster.nodes[0].adminURL, "--secret-file", cluster.secretFile])
        }

        private func waitForVoter(_ name: String, _ cluster: NodeCluster) async throws {
            try await cluster.running[0].waitToReport("\(name) as a voter") { report in
                report.members.contains { $0.name == name && $0.reachable && $0.role == "follower" }
            }
        }

        @Test("one that was away while the log was purged begins anew, as does one that is added, and both serve what comes")
        func behindThePurge() async throws {
            let (primary, cluster) = try await start(flags: ["--segment-size", "1MiB"])
            let leader = try await cluster.waitForLeader()
            let away = try #require(cluster.others(than: leader.name).first)
            try await write(megabytes: 3, to: primary)
            let executed = try await primary.executedGTIDSet()
            try await away.waitToReport(executed) { $0.executedGTIDSet == executed }
            await away.kill()

            try await write(megabytes: 12, to: primary)
            try await leader.waitToReport("what the primary has") { [all = try await primary.executedGTIDSet()] in $0.executedGTIDSet == all
            }
            // The cluster keeps what a member needs until the member's last report is some seconds old. So this repeats the command until the log is
            // purged.
            try await eventually("the log to be purged") {
                try await cluster.insist(["purge", "--keep-bytes", "2MiB", "--yes"], after: ["needs_unknown"])
                return try await leader.segments().bytes < 4 << 20
            }

            try await away.start()
            let joining = try joining("n4", cluster)
            try await joining.start()
            try await waitForVoter("n4", cluster)
            try await write(megabytes: 3, to: primary)
            let all = try await primary.executedGTIDSet()
            let purged = try await leader.report().purgedGTIDSet
            for node in [away, joining] {
                try await node.waitToReport("what the primary has") { $0.executedGTIDSet == all }
                #expect(try await node.report().purgedGTIDSet == purged)
                #expect(try await node.segments().map(\.firstIndex) == leader.segments().map(\.firstIndex))
            }
            #expect(!away.errorLines(with: "this node's log restarts from a snapshot").isEmpty)
            #expect(try await cluster.control("verify").contains("n1, n2, n3, n4 agree up to entry"))
            try await joining.stop()
        }

        /// The median time from a client's INSERT until the leader reports it as executed.
        private func medianDelay(_ primary: MySQLServer, _ leader: NodeProcess, while isGoingOn: () async throws -> Bool) async throws
            -> Duration
        {
            var delays: [Duration] = []
            var isOver = false
            while !isOver {
                let begun = ContinuousClock.now
                try await primary.execute("INSERT INTO shop.t (note) VALUES ('small')")
                let executed = try await primary.executedGTIDSet()
                try await leader.waitToReport(executed) { $0.executedGTIDSet == executed }
                delays.append(ContinuousClock.now - begun)
                try await Task.sleep(for: .milliseconds(50))
                isOver = try await !isGoingOn()
            }
            return delays.sorted()[delays.count / 2]
        }

        @Test("one that is added to a cluster with much in its log catches up while rows are written, and votes by itself")
        func muchToLearn() async throws {
            let (parts, partMegabytes) = isLongRun ? (50, 100) : (4, 20)
            let (primary, cluster) = try await start(flags: ["--segment-size", isLongRun ? "64MiB" : "16MiB"])
            let leader = try await cluster.waitForLeader()
            for _ in 0..<parts {
                try await write(megabytes: partMegabytes, to: primary)
                // The primary needs the rows only in its binlog, so this frees the space of the table.
                try await primary.execute("SET sql_log_bin = 0; TRUNCATE shop.t; FLUSH BINARY LOGS")
            }
            let executed = try await primary.executedGTIDSet()
            try await leader.waitToReport("what the primary has", within: .seconds(600)) { $0.executedGTIDSet == executed }
            var left = isLongRun ? 20 : 8
            let before = try await medianDelay(primary, leader) {
                left -= 1
                return left > 0
            }

            let joining = try joining("n4", cluster)
            let begun = ContinuousClock.now
            try await joining.start()
            let meanwhile = try await medianDelay(primary, leader) {
                try await !leader.report().members.contains { $0.name == "n4" && $0.role == "follower" }
            }
            let taken = ContinuousClock.now - begun
            try await waitForVoter("n4", cluster)
            let all = try await primary.executedGTIDSet()
            try await joining.waitToReport("what the primary has") { $0.executedGTIDSet == all }
            let bytes = try await joining.segments().bytes
            #expect(bytes > UInt64(parts * partMegabytes) * 1_000_000)
            print("\(bytes) bytes were learned in \(taken); an INSERT took \(before) until it was held before, and \(meanwhile) meanwhile")
            try await joining.stop()
        }
    }
}
