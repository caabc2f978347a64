import Foundation
import Glibc
import TestSupport
import Testing

extension IntegrationTests {
    /// How much of their log three nodes keep, and for which clients.
    @Suite("Retention", .serialized) struct Retention {
        /// More than this is purged.
        private static let keptBytes: UInt64 = 4 << 20
        private static let flags = ["--segment-size", "1MiB", "--retain-bytes", "4MiB"]

        private let site: Site
        private var primary: MySQLServer { site.primary }
        private var cluster: NodeCluster { site.cluster }

        init() async throws { site = try await Site([("primary", MySQLServer.quickOptions)], flags: Self.flags).start(after: Site.shop) }

        private func write(megabytes: Int) async throws {
            try await primary.execute(
                String(repeating: "INSERT INTO shop.t (note) VALUES (REPEAT('n', 500000));\n", count: megabytes * 2))
        }

        /// Waits until the log has at most ``keptBytes`` and is the same on all nodes.
        ///
        /// - Returns: the index that it begins with.
        @discardableResult
        private func waitForPurge() async throws -> UInt64 {
            var logs: [[NodeSegment]] = []
            do {
                try await eventually("the log to be no larger than what is kept, on all nodes") {
                    logs = []
                    for node in cluster.running { logs.append(try await node.segments()) }
                    return logs.allSatisfy { $0.bytes <= Self.keptBytes && $0.map(\.firstIndex) == logs[0].map(\.firstIndex) }
                }
            } catch { throw CommandFailed(description: "\(error): \(logs.map(\.description)); \(cluster.logs)") }
            return try #require(logs.first?.first?.firstIndex)
        }

        @Test("while rows are written the log stays small on all nodes alike, and who needs what is purged is told error 1236")
        func bySize() async throws {
            let replica = try await MySQLServer.start("replica", options: MySQLServer.quickOptions)
            try await replica.replicate(fromPort: cluster.nodes[1].mysqlPort)
            var first = try await waitForPurge()
            for _ in 1...(isLongRun ? 4 : 2) {
                try await write(megabytes: 7)
                try await site.waitUntilCommitted()
                let next = try await waitForPurge()
                #expect(next > first)
                first = next
            }
            try await replica.waitToApply(try await primary.executedGTIDSet())
            #expect(try await replica.tableChecksums("shop") == primary.tableChecksums("shop"))

            let late = try await MySQLServer.start("late", options: MySQLServer.quickOptions)
            for node in cluster.nodes {
                try await late.expectPurged(atPort: node.mysqlPort)
                #expect(try await node.report().purgedGTIDSet == cluster.nodes[0].report().purgedGTIDSet)
                try await eventually("the purged files to be gone") { try await node.segments().count == node.segmentFiles.count }
            }
            // After a restart, the nodes must still know what was purged.
            await cluster.kill(NodeCluster.names)
            try await cluster.startAll()
            #expect(try await waitForPurge() == first)
            try await late.expectPurged(atPort: cluster.nodes[0].mysqlPort)
        }

        @Test("what is old goes, and so does what is named by a GTID set, but not without a yes")
        func byAgeAndSet() async throws {
            try await write(megabytes: 3)
            try await site.waitUntilCommitted()
            let executed = try await primary.executedGTIDSet()
            let arguments = ["purge", "--to", executed, "--admin", cluster.nodes[0].adminURL]
            let refused = try await Command.run(try Repository.program("kingbus-ctl"), arguments)
            #expect(refused.status == .code(64))
            let before = try await cluster.nodes[0].segments().count
            #expect(before > 2)
            // The nodes report to each other once a second which entries they have.
            try await eventually("all but the last segment to be let go") {
                try await cluster.control("purge", "--to", executed, "--dry-run").hasPrefix("would purge \(before - 1) segments")
            }
            #expect(try await cluster.control("purge", "--to", executed, "--yes").hasPrefix("purged \(before - 1) segments"))
            #expect(try await cluster.control("purge", "--to", executed, "--yes").hasPrefix("nothing to purge"))
            for node in cluster.nodes { try await eventually("one segment") { try await node.segments().count == 1 } }

            try await write(megabytes: 3)
            try await cluster.control("retention", "set", "--retain-bytes", "none", "--retain-age", "1s", "--yes")
            for node in cluster.nodes { try await eventually("one segment") { try await node.segments().count == 1 } }
        }

        @Test("a purge deletes no more than its question has named, although the log has grown since")
        func asked() async throws {
            try await cluster.control("retention", "set", "--retain-bytes", "none", "--yes")
            try await write(megabytes: 3)
            try await site.waitUntilCommitted()
            let command = ["purge", "--keep-bytes", "1"]
            try await eventually("something to purge") { try await cluster.control(command + ["--dry-run"]).hasPrefix("would purge") }
            let terminal = try PasswordPromptTests.Terminal()
            let process = try ChildProcess(
                try Repository.program("kingbus-ctl"), command + ["--admin", cluster.nodes[0].adminURL], standardInput: terminal.path,
                standardOutput: terminal.path, standardError: terminal.path)
            var text = ""
            try await eventually("the question") {
                text += terminal.output()
                return text.contains("[y/N]") || !process.isRunning
            }
            let named = try #require(text.firstMatch(of: /Purges (\d+) segment/)?.1, "\(text)")
            try await write(megabytes: 3)
            try await eventually("more to purge") {
                let plan = try await cluster.control(command + ["--dry-run"])
                return plan.hasPrefix("would purge") && !plan.hasPrefix("would purge \(named) ")
            }
            terminal.type("y\n")
            #expect(try await process.exit(within: .seconds(60)) == .code(0))
            text += terminal.output()
            #expect(text.contains("purged \(named) segment"), "\(text)")
        }

        @Test("a replica that reads slowly holds the log at all nodes until it has read on")
        func slowReader() async throws {
            let copies = try TemporaryFolder("slow")
            let leader = try await cluster.waitForLeader()
            let node = try #require(cluster.others(than: leader.name).first)
            let file = try await primary.binlogEnd().file
            try await site.waitUntilCommitted()
            let reader = try await Mysqlbinlog.follow(
                port: node.mysqlPort, startingAt: file, to: copies.path, errors: copies.path("errors"))
            try await eventually("the reader to have begun") { try copies.size(of: file) > 0 }
            let first = try await waitForPurge()
            reader.signal(SIGSTOP)

            // More than fits into the buffers on the way.
            try await write(megabytes: 64)
            try await site.waitUntilCommitted()
            let plan = try await cluster.control("purge", "--keep-bytes", "4MiB", "--dry-run")
            #expect(plan.contains("held back by a replica connected to \(node.name): "), "\(plan)")
            for node in cluster.nodes { #expect(try await node.segments().bytes > 2 * Self.keptBytes) }

            reader.signal(SIGCONT)
            #expect(try await waitForPurge() > first)
            let size = try #require(try await primary.query("SHOW BINARY LOGS").last?[1])
            try await eventually("the reader to have all") { try "\(copies.size(of: file))" == size }
            await reader.kill()
        }

        @Test("a consumer for which compressed transactions are expanded gets none that is compressed, and all that is in them")
        func expansion() async throws {
            let name = MySQLServer.Account().name
            try await cluster.control("consumers", "add", name, "--expand-compressed")
            try await primary.execute(
                """
                SET binlog_transaction_compression = ON;
                INSERT INTO shop.t (note) VALUES ('short'), (REPEAT('n', 3000000)), (REPEAT('m', 20000000));
                UPDATE shop.t SET note = CONCAT(note, id) WHERE id < 3;
                SET binlog_transaction_compression = OFF;
                DELETE FROM shop.t WHERE id = 1;
                """)
            let replica = try await MySQLServer.start("replica", options: MySQLServer.quickOptions)
            try await replica.replicate(fromPort: cluster.nodes[2].mysqlPort)
            let executed = try await primary.executedGTIDSet()
            try await replica.waitToApply(executed)
            #expect(try await replica.tableChecksums("shop") == primary.tableChecksums("shop"))
            try await eventually("the consumer to lack nothing") {
                try await cluster.control("consumers", "list").contains(/yes +0 transactions .* yes\n/)
            }

            let file = try #require(try await primary.query("SHOW BINARY LOGS").last?.first)
            let copies = try TemporaryFolder("expanded")
            try await Mysqlbinlog.copy(fromPort: cluster.nodes[2].mysqlPort, startingAt: file, to: copies.path)
            let compressed: UInt8 = 40
            #expect(try TrafficEvent.all(in: try #require(try primary.binlogFiles.last)).count { $0.type == compressed } == 2)
            #expect(try TrafficEvent.all(in: copies.path(file)).allSatisfy { $0.type != compressed })
            try await Mysqlbinlog.decode([copies.path(file)], options: ["--verify-binlog-checksum"], output: "/dev/null")
        }

        @Test("for a named consumer the log is kept while it is away, over a change of leaders, and up to its limit")
        func consumer() async throws {
            let name = MySQLServer.Account().name
            let replica = try await MySQLServer.start("replica", options: MySQLServer.quickOptions)
            try await replica.replicate(fromPort: cluster.nodes[1].mysqlPort)
            try await replica.waitToApply(try await primary.executedGTIDSet())
            try await cluster.control("consumers", "add", name, "--hold-bytes", "16MiB")
            try await replica.execute("STOP REPLICA")
            try await write(megabytes: 6)
            let killed = try await cluster.killLeader()
            try await cluster.waitForLeader(otherThan: killed)
            try await write(megabytes: 6)
            try await site.waitUntilCommitted()
            let plan = try await cluster.control("purge", "--keep-bytes", "4MiB", "--dry-run")
            #expect(plan.contains("held back by the consumer \(name): "), "\(plan)")
            #expect(try await cluster.running[0].segments().bytes > 2 * Self.keptBytes)
            try await cluster[killed].start()

            try await replica.execute("START REPLICA")
            try await replica.waitToApply(try await primary.executedGTIDSet())
            #expect(try await replica.tableChecksums("shop") == primary.tableChecksums("shop"))
            try await waitForPurge()

            try await replica.execute("STOP REPLICA")
            try await write(megabytes: 22)
            try await site.waitUntilCommitted()
            try await waitForPurge()
            try await cluster.nodes[0].waitToReport("that the consumer lost its part") { report in
                report.alerts.contains { $0.code == "consumer_purged" && $0.message.contains("'\(name)'") }
            }
            #expect(try await cluster.control("consumers", "list").contains("purged: the log that it needs is gone"))
            try await replica.execute("START REPLICA")
            try await replica.waitForPurgedError()
            try await cluster.control("consumers", "remove", name, "--yes")
            try await cluster.nodes[0].waitToReport("no alert") { $0.alerts.isEmpty }
        }
    }
}

/// A file of a node's log, as `GET /v1/segments` reports it.
struct NodeSegment: Decodable {
    var firstIndex: UInt64
    var bytes: UInt64

    enum CodingKeys: String, CodingKey {
        case firstIndex = "first_index"
        case bytes
    }
}

extension [NodeSegment] {
    /// Bytes of the whole log.
    var bytes: UInt64 { reduce(0) { $0 + $1.bytes } }
}

extension NodeProcess {
    func segments() async throws -> [NodeSegment] {
        try JSONDecoder().decode([NodeSegment].self, from: try await get("/v1/segments").body)
    }
}

extension MySQLServer {
    /// Begins to replicate from a node that has purged what this server needs, expects the error, and removes the replica's settings again.
    fileprivate func expectPurged(atPort port: Int) async throws {
        try await replicate(fromPort: port)
        try await waitForPurgedError()
        try await execute("STOP REPLICA; RESET REPLICA ALL")
    }

    /// Waits until the source's refusal has stopped the receiver.
    fileprivate func waitForPurgedError() async throws {
        var problems: [[String]] = []
        do {
            try await eventually("\(name) to be told that what it needs is purged") {
                problems = try await replicationProblems()
                return problems.contains { $0.last?.contains("error 1236 from source") == true && $0.last?.contains("purged") == true }
            }
        } catch { throw CommandFailed(description: "\(error): \(problems)") }
    }
}
