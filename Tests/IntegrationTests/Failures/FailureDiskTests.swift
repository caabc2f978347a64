import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// A disk that becomes full.
    @Suite(
        "Full disks", .serialized,
        .enabled("needs to mount a file system, as root may outside most containers") { await SmallDisk.isPermitted() })
    struct FullDisks {
        @Test("ingest pauses before the disk is full, what is stored is served, and ingest goes on by itself when there is space")
        func pausesAndResumes() async throws {
            async let starting = MySQLServer.start("replica")
            let primary = try await MySQLServer.start("primary")
            let replica = try await starting
            try await prepare(primary)
            let (node, disk) = try await nodeOnSmallDisk(primary, minimumFree: "6MiB")
            try disk.fill("filler", bytes: 10 << 20)
            try await node.start()
            try await replica.replicate(fromPort: node.mysqlPort)

            var rows = 0
            try await eventually("the node to say that the disk is nearly full") {
                try await write(to: primary)
                rows += 1
                return try await node.report().alerts.contains { $0.code == "disk_space" }
            }

            // From now on the node stores nothing more, even if it has only a part of a transaction.
            let alert = try #require(try await node.report().alerts.first { $0.code == "disk_space" })
            #expect(alert.message.contains(node.dataDirectory) && alert.message.contains("--min-free"), "\(alert)")
            for _ in 0..<4 { try await write(to: primary) }
            let held = try await node.report().executedGTIDSet
            try await replica.waitToApply(held)
            #expect(try await node.report().executedGTIDSet == held)
            #expect(held != (try await primary.executedGTIDSet()))
            #expect(node.errorLines(with: "reading from the upstream pauses").count == 1, "\(node.errors)")

            try disk.free("filler")
            let executed = try await primary.executedGTIDSet()
            try await node.waitToHold(executed)
            try await replica.waitToApply(executed)
            #expect(try await replica.tableChecksums("shop") == primary.tableChecksums("shop"))
            try await node.stop()
        }

        @Test("a full disk ends the process under one line, also when it is started again, and with space nothing is missing")
        func endsAndRestarts() async throws {
            let primary = try await MySQLServer.start("primary")
            try await prepare(primary)
            let (node, disk) = try await nodeOnSmallDisk(primary, minimumFree: "0%")
            try disk.fill("filler", bytes: 12 << 20)
            let process = try node.launch()
            try await node.waitToHold(try await primary.executedGTIDSet())

            try await eventually("the node to end") {
                if process.isRunning { try await write(to: primary) }
                return !process.isRunning
            }

            #expect(process.exitStatus == .code(1))
            let last = try #require(node.errors.split(separator: "\n").last)
            #expect(last.hasPrefix("kingbus-node: ") && last.contains(node.dataDirectory) && last.contains("No space left"), "\(last)")
            let (status, lines) = try await node.startInVain()
            #expect(status == .code(1))
            #expect(lines.last?.contains("No space left") == true, "\(lines)")

            try disk.free("filler")
            try await node.start()
            let executed = try await primary.executedGTIDSet()
            try await node.waitToHold(executed)
            let replica = try await MySQLServer.start("replica")
            try await replica.replicate(fromPort: node.mysqlPort)
            try await replica.waitToApply(executed)
            #expect(try await replica.tableChecksums("shop") == primary.tableChecksums("shop"))
            try await node.stop()
            try await Mysqlbinlog.decode(try node.segmentFiles, options: ["--verify-binlog-checksum"], output: "/dev/null")
        }

        @Test("a follower whose disk is full serves what it has while the others go on, and catches up when there is space")
        func followerGoesOn() async throws {
            let primary = try await MySQLServer.start("primary")
            try await prepare(primary)
            let cluster = try NodeCluster(upstreamPort: primary.port, flags: ["--min-free", "6MiB", "--retain-bytes", "none"])
            let full = cluster["n3"]
            try FileManager.default.createDirectory(atPath: full.dataDirectory, withIntermediateDirectories: false)
            let disk = try await SmallDisk(on: full.dataDirectory, bytes: 24 << 20)
            try disk.fill("filler", bytes: 10 << 20)
            try await cluster.startAll()
            if try await cluster.waitForLeader().name == full.name { try await cluster.control("leader", "transfer", "n1") }
            let replica = try await MySQLServer.start("replica")
            try await replica.replicate(fromPort: full.mysqlPort)

            for _ in 0..<24 { try await write(to: primary) }
            var executed = try await primary.executedGTIDSet()
            for node in cluster.others(than: full.name) {
                try await node.waitToReport("all that the primary has") { [executed] in $0.executedGTIDSet == executed }
            }
            try await full.waitToReport("that its disk is nearly full") { $0.alerts.contains { $0.code == "disk_space" } }
            let held = try await full.report().executedGTIDSet
            #expect(held != executed)
            try await replica.waitToApply(held)

            try disk.free("filler")
            try await write(to: primary)
            executed = try await primary.executedGTIDSet()
            try await full.waitToHold(executed)
            try await replica.waitToApply(executed)
            #expect(try await replica.tableChecksums("shop") == primary.tableChecksums("shop"))
            #expect(full.errorLines(with: "is ready for connections").count == 1, "it was not started again")
        }

        @Test("a new cluster without options keeps its log within the smallest disk of its members")
        func defaultLimit() async throws {
            let primary = try await MySQLServer.start("primary")
            try await prepare(primary)
            let cluster = try NodeCluster(upstreamPort: primary.port, flags: ["--min-free", "4MiB"])
            let small = cluster["n3"]
            try FileManager.default.createDirectory(atPath: small.dataDirectory, withIntermediateDirectories: false)
            let disk = try await SmallDisk(on: small.dataDirectory, bytes: 32 << 20)
            try await cluster.startAll()
            let limits = try await cluster.control("retention", "show")
            #expect(limits.contains(/at most 2[01]\.0 MiB/) && limits.contains("rotated after 5.0 MiB"), "\(limits)")

            for _ in 0..<60 { try await write(to: primary) }
            try await small.waitToHold(try await primary.executedGTIDSet())
            #expect(small.errorLines(with: "reading from the upstream pauses").isEmpty, "\(disk.path): \(small.errors)")
        }

        private func prepare(_ primary: MySQLServer) async throws {
            try await primary.create()
            try await primary.execute("CREATE DATABASE shop; CREATE TABLE shop.t (id INT PRIMARY KEY AUTO_INCREMENT, note LONGTEXT)")
        }

        /// Writes slowly. A node checks its free space ten times a second, and the disk must have space for the data that arrive between two checks.
        private func write(to primary: MySQLServer) async throws {
            try await primary.execute("INSERT INTO shop.t (note) VALUES (REPEAT('n', 700000))")
            try await Task.sleep(for: .milliseconds(150))
        }

        private func nodeOnSmallDisk(_ primary: MySQLServer, minimumFree: String) async throws -> (NodeProcess, SmallDisk) {
            let flags = ["--min-free", minimumFree, "--retain-bytes", "none"]
            let node = try NodeProcess("n1", upstreamPort: primary.port, as: .init(), flags: flags)
            try FileManager.default.createDirectory(atPath: node.dataDirectory, withIntermediateDirectories: false)
            return (node, try await SmallDisk(on: node.dataDirectory, bytes: 24 << 20))
        }
    }
}
