import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// The nodes of a cluster that a recovery replaces.
    @Suite("Replaced nodes", .serialized) struct ReplacedNodes {
        @Test("old nodes stop for good when they return, report their own commits, and keep them when they are added again")
        func oldNodesReturn() async throws {
            let site = try await Site.forFailover(layout: .loopback)
            let (db1, db2, n1, n2, n3) = (site["db1"], site["db2"], site.cluster["n1"], site.cluster["n2"], site.cluster["n3"])
            try await site.commit(1...1, at: "db1")
            try await site.stopBackupNode()
            let fork = try await db1.executedGTIDSet()
            await db2.kill()
            try await site.commit(2...3, at: "db1")
            let abandoned = try await db1.value("SELECT GTID_SUBTRACT(@@gtid_executed, '\(fork)')")
            await site.cluster.kill(["n1", "n2"])
            await db1.kill()
            try await db2.start()
            try await site.recoverBackupNode()
            try await site.followAdvice(to: "db2")
            try await site.commit(4...4, at: "db2")

            for node in [n1, n2] { try node.launch() }
            for node in [n1, n2] { try await node.waitToBeReplaced() }
            #expect(try await n1.get("/readyz").status == 503)
            for command in [["maintenance", "on", "--for", "1h", "--reason", "test"], ["bypass", "--yes"]] {
                let result = try await n1.control(command)
                #expect(result.status != .code(0) && result.errors.contains("a recovery has replaced"), "\(result.errors)")
            }
            let status = try await n1.control(["status"])
            #expect(status.status == .code(2) && status.text.contains("[cluster_replaced]"), "\(status.text)")
            #expect(!status.text.contains("rejoin") && !status.text.contains("bypass"), "\(status.text)")
            #expect(await site.read(after: fork, from: "n1").contains("A recovery has replaced the cluster of this node"))
            try await n3.waitToReport("the commits that only the old nodes have") { report in
                report.alerts.contains { $0.code == "transactions_abandoned" && $0.message.contains(abandoned) }
            }

            // Nobody is left who could tell it again.
            await site.cluster.kill(NodeCluster.names)
            await db2.kill()
            try n1.launch()
            try await n1.waitToBeReplaced()
            try await db2.start()
            for node in [n2, n3] { try node.launch() }
            try await n3.waitToReport("that it leads") { $0.leader == "n3" }
            try await n2.waitToBeReplaced()

            // The old nodes come first in --admin.
            for node in [n1, n2] {
                try await site.cluster.control("members", "add", node.name, "127.0.0.1:\(node.peerPort)")
                try await n3.waitToReport("that \(node.name) votes") {
                    $0.members.contains { $0.name == node.name && $0.role == "follower" }
                }
            }
            try await site.commit(5...5, at: "db2")
            #expect(try await site.cluster.control("verify").contains("agree up to entry"))
            let kept = try FileManager.default.subpathsOfDirectory(atPath: n1.dataDirectory + "/abandoned").filter {
                $0.hasSuffix(".binlog")
            }
            let shown = try await Command.succeed(
                try Repository.program("binlog-inspect"), kept.sorted().map { "\(n1.dataDirectory)/abandoned/\($0)" })
            let source = try #require(abandoned.split(separator: ":").first)
            #expect(shown.text.contains("safe") && shown.text.contains(source), "\(shown.text)")
            // The restarted process still handles signals, and its next start is an ordinary one.
            #expect(try await n1.stop() == .code(0))
            try await n1.start()
            #expect(try await !n1.report().alerts.contains { $0.code == "cluster_replaced" })
        }

        @Test("a recovered node disturbs a living cluster only when it is forced to, and the later of two recoveries wins")
        func livingCluster() async throws {
            let site = try await Site.forFailover(layout: .loopback)
            let (n1, n2, n3) = (site.cluster["n1"], site.cluster["n2"], site.cluster["n3"])
            try await site.stopBackupNode()
            try await site.recoverBackupNode()
            try await n3.waitToReport("the quorum of the others") { report in
                report.alerts.contains { $0.code == "recovery_waits" && $0.message.contains("still have a quorum") }
            }
            try await n2.stop()
            try await n2.start()
            try await site.commit(1...2, at: "db1")
            let refused = try await n3.control(["members", "add", "n2", "127.0.0.1:\(n2.peerPort)"])
            #expect(refused.errors.contains("belongs to the old cluster"), "\(refused.errors)")
            for node in [n1, n2] { #expect(try await node.report().alerts.contains { $0.code == "member_refused" }) }
            try await site.commit(3...3, at: "db1")

            try await n3.force(to: "db1")
            for node in [n1, n2] { try await node.waitToBeReplaced() }
            try await site.commit(4...4, at: "db1")

            // A replaced directory can be recovered, too.
            try await n1.stop()
            try await Command.succeed(try Repository.program("kingbus-ctl"), ["recover", "--force-new-cluster", n1.dataDirectory, "--yes"])
            try n1.launch()
            try await n1.waitToReport("that the first recovery runs") { $0.alerts.contains { $0.code == "recovery_waits" } }
            try await site.commit(5...5, at: "db1")
            try await n1.force(to: "db1")
            try await n3.waitToBeReplaced()
            try await site.commit(6...6, at: "db1")
            try await n1.waitToReport("all commits") { [executed = try await site["db1"].executedGTIDSet()] in
                $0.executedGTIDSet == executed.filter { !$0.isWhitespace }
            }
        }

        @Test("a recovery with a clock that is a year ahead stops the true cluster, whose next recovery passes it")
        func wrongClock() async throws {
            let site = try await Site.forFailover(layout: .loopback)
            let (n1, n3, ctl) = (site.cluster["n1"], site.cluster["n3"], try Repository.program("kingbus-ctl"))
            try await site.stopBackupNode()
            let library = site.folder.path("clock.so")
            let source = try site.folder.write(Self.clockOfNextYear, to: "clock.c")
            try await Command.succeed("/usr/bin/env", ["clang", "-shared", "-fPIC", "-o", library, source, "-ldl"])
            try await Command.succeed(
                ctl, ["recover", "--force-new-cluster", n3.dataDirectory, "--yes"], environment: ["LD_PRELOAD": library])
            try n3.launch()
            try await n3.force(to: "db1")
            for name in ["n1", "n2"] { try await site.cluster[name].waitToBeReplaced() }
            try await site.commit(1...1, at: "db1")
            let wrongEpoch = try await site.report().primary.epoch
            #expect(Double(wrongEpoch) > Date.now.timeIntervalSince1970 + 300 * 86400)

            try await n1.stop()
            try await Command.succeed(ctl, ["recover", "--force-new-cluster", n1.dataDirectory, "--yes"])
            try n1.launch()
            try await n1.force(to: "db1")
            try await n3.waitToBeReplaced()
            try await site.commit(2...2, at: "db1")
            #expect(try await site.report().primary.epoch > wrongEpoch)
            #expect(try await site["db1"].value("SELECT GROUP_CONCAT(id ORDER BY id) FROM safe.t") == "1,2")
        }

        private static let clockOfNextYear = """
            #define _GNU_SOURCE
            #include <dlfcn.h>
            #include <time.h>

            int clock_gettime(clockid_t clock, struct timespec *time) {
                int result = ((int (*)(clockid_t, struct timespec *))dlsym(RTLD_NEXT, "clock_gettime"))(clock, time);
                if (clock == CLOCK_REALTIME) time->tv_sec += 365 * 86400;
                return result;
            }

            """

        @Test("apply adds the replaced nodes of the file again")
        func apply() async throws {
            let site = try await ShortWay(in: TemporaryFolder("replaced"))
            let hosts = site.hosts.prefix(3)
            try await site.startNodes()
            try await site.succeed("apply", "shop/shop.yaml", "--yes")
            for host in hosts { await site.kill(host) }
            try await site.succeed("recover", "--force-new-cluster", site.folder.path("\(hosts[1])/var/lib/kingbus-shop"), "--yes")
            try await site.startNode(hosts[1])
            try await site.waitFor("the claim", "status", "-o", "json") { $0.text.contains("\"generation\":") }
            // The first of them would create a cluster if it had lost its data.
            for host in [hosts[0], hosts[2]] { try await site.startNode(host) }
            for host in [hosts[0], hosts[2]] {
                try await site.waitFor("\(host) to be replaced", "status", "--admin", "https://\(host):8707") {
                    $0.text.contains("[cluster_replaced]")
                }
            }
            #expect(try await site.succeed("apply", "shop/shop.yaml", "--yes").contains("its cluster was replaced"))
            try await site.waitFor("three healthy nodes", "status") { $0.status == .code(0) && hosts.allSatisfy($0.text.contains) }
        }
    }
}

extension NodeProcess {
    /// Runs kingbus-ctl with the address of this node alone.
    fileprivate func control(_ arguments: [String]) async throws -> CommandResult {
        try await Command.run(try Repository.program("kingbus-ctl"), arguments + ["--admin", adminURL])
    }

    fileprivate func waitToBeReplaced() async throws {
        try await waitToReport("that its cluster was replaced") { $0.leader == nil && $0.alerts.map(\.code) == ["cluster_replaced"] }
    }

    /// Claims the generation of this recovered node, when its status advises that.
    fileprivate func force(to server: String) async throws {
        try await waitToReport("the command that goes on") { $0.alerts.contains { $0.hint.contains("failover --force --to \(server)") } }
        let result = try await control(["failover", "--force", "--to", server, "--yes"])
        try #require(result.status == .code(0), "\(result.text)\(result.errors)")
    }
}
