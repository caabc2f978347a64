import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// What mysqlbinlog and replicas get from a node whose log begins in the archive, and with bounds in their user names.
    @Suite("Dumps from the archive", .serialized) struct ArchiveDumps {
        private let archived: Site
        private let account = MySQLServer.Account()
        private var primary: MySQLServer { archived.primary }
        private var node: NodeProcess { archived.cluster.nodes[0] }

        init() async throws { archived = try await Site.withArchive() }

        /// Runs mysqlbinlog, whatever its exit status.
        private func read(_ file: String = "binlog.000001", as user: String = "repl", _ options: [String] = []) async throws
            -> CommandResult
        {
            try await Command.run(
                try await RealServers.program("mysqlbinlog"),
                [
                    "--read-from-remote-source=BINLOG-DUMP-NON-GTIDS", "--to-last-log", "--verify-binlog-checksum", "--host=127.0.0.1",
                    "--port=\(node.mysqlPort)",
                    "--user=\(user)", "--get-server-public-key",
                ] + options + [file], environment: ["MYSQL_PWD": account.password], within: .seconds(600))
        }

        private func byGTID(excluding set: String) -> [String] {
            ["--read-from-remote-source=BINLOG-DUMP-GTIDS", "--exclude-gtids=\(set)"]
        }

        /// The numbers of the transactions that mysqlbinlog has printed.
        private func numbers(_ result: CommandResult) -> [Int] {
            result.output.split(separator: UInt8(ascii: "\n")).filter { $0.starts(with: "SET @@SESSION.GTID_NEXT= '".utf8) }.compactMap {
                String(decoding: $0, as: UTF8.self).firstMatch(of: /:(\d+)'/).flatMap { Int($0.1) }
            }
        }

        /// Commits a transaction whose commit time is so many minutes after 2026-01-01 00:00 UTC.
        private func commit(_ sql: String, atMinute minute: Int) async throws {
            try await primary.execute("SET original_commit_timestamp = \((1_767_225_600 + 60 * minute) * 1_000_000); \(sql)")
        }

        @Test("dumps by GTID and by position are the same after the log was purged, and a replica catches up from nothing")
        func dumpsEqualLocalOnes() async throws {
            let uuid = try await primary.value("SELECT @@server_uuid")
            try await archived.write(megabytes: 2)
            let middle = try await primary.binlogEnd()
            try await primary.execute("INSERT INTO shop.t (note) SELECT note FROM shop.t; FLUSH BINARY LOGS")
            try await archived.write(megabytes: 2)
            try await archived.waitUntilArchived()
            let requests: [(file: String, options: [String])] = [
                ("binlog.000001", []), (middle.file, ["--start-position=\(middle.position)"]), ("binlog.000002", []),
                ("binlog.000001", byGTID(excluding: "\(uuid):1-7:9")),
            ]
            var local: [Data] = []
            for (file, options) in requests { local.append(try await read(file, options).output) }
            try await archived.purgeLocalLog()

            for (number, (file, options)) in requests.enumerated() {
                let result = try await read(file, options)
                let isSame = result.output == local[number]
                #expect(isSame && numbers(result).last == 19, "\(file) \(options): \(numbers(result)) \(result.errors)")
            }
            let replica = try await MySQLServer.start("replica")
            try await replica.replicate(fromPort: node.mysqlPort)
            try await archived.write(megabytes: 1)
            try await replica.waitToApply(try await primary.executedGTIDSet())
            #expect(try await replica.tableChecksums("shop") == primary.tableChecksums("shop"))
            #expect(try await replica.replicationProblems().isEmpty)
            let metrics = String(decoding: try await node.get("/metrics").body, as: UTF8.self)
            #expect(metrics.contains("\nkingbus_archive_dumps 0\n"))

            // A damaged or missing object ends a dump there.
            let objects = archived.place.files(containing: "/segments/")
            let object = URL(filePath: objects[objects.count - 2])
            var bytes = try Data(contentsOf: object)
            bytes[100] ^= 1
            try bytes.write(to: object)
            for isMissing in [false, true] {
                if isMissing { try FileManager.default.removeItem(at: object) }
                let result = try await read()
                let found = numbers(result)
                #expect(result.errors.contains("Cannot read the next events from the archive"), "\(result.errors)")
                #expect(found.count > 2 && found.count < 19 && found == Array(1...max(1, found.count)))
            }
        }

        @Test("mysqlbinlog and a replica stop at the bounds in their user names, also after a restart and in the archive")
        func boundsHold() async throws {
            let uuid = try await primary.value("SELECT @@server_uuid")
            // The two statements that made the table have today's time, so all later times must be after them.
            let year = 10 * 365 * 24 * 60
            let insert = "INSERT INTO shop.t (note) VALUES (REPEAT('x', 600000))"
            for minute in [1, 2] { try await commit(insert, atMinute: year + minute) }
            try await commit("DELETE FROM shop.t", atMinute: year + 10)
            for minute in [3, 11, 4] { try await commit(insert, atMinute: year + minute) }
            try await archived.waitUntilArchived()
            let (until, since) = ("repl+until=20351230T001000Z", "repl+since=20351230T001000Z")

            let replica = try await MySQLServer.start("replica")
            try await replica.replicate(
                fromPort: node.mysqlPort, as: MySQLServer.Account(name: until), settings: ["SOURCE_HEARTBEAT_PERIOD = 0.1"])
            try await replica.waitToApply("\(uuid):1-4")
            for isPurged in [false, true] {
                if isPurged { try await archived.purgeLocalLog() }
                #expect(numbers(try await read(as: "repl+before=\(uuid):5")) == [1, 2, 3, 4])
                #expect(numbers(try await read(as: until, byGTID(excluding: "\(uuid):1-2:6"))) == [3, 4])
                #expect(numbers(try await read(as: since)) == [5, 6, 7, 8])
                #expect(numbers(try await read(as: since + "+before=\(uuid):8", byGTID(excluding: "\(uuid):6"))) == [5, 7])
                let late = try await read(as: until, byGTID(excluding: "\(uuid):1-7"))
                #expect(numbers(late).isEmpty && late.errors.contains("stops this binlog dump before \(uuid):5"), "\(late.errors)")
            }
            #expect(try await read(as: "repl+until=14:05").errors.contains("'14:05' is not a UTC time"))

            await node.kill()
            try await node.start()
            try await eventually("the replica to wait at the cut again") {
                let text = String(decoding: try await node.get("/v1/replicas").body, as: UTF8.self)
                return text.contains("\"bounded\":true") && text.contains("\"state\":\"waiting\"") && text.contains("\"server_uuid\":null")
            }
            let beats = "SELECT count_received_heartbeats FROM performance_schema.replication_connection_status"
            let before = Int(try await replica.value(beats)) ?? 0
            try await eventually("heartbeats") { Int(try await replica.value(beats)) ?? 0 > before + 2 }
            #expect(try await replica.executedGTIDSet() == "\(uuid):1-4")
            #expect(try await replica.replicationProblems().isEmpty)
        }

        @Test("a large transaction comes from the archive with little memory")
        func largeTransaction() async throws {
            let megabytes = isLongRun ? 1000 : 60
            let rows = String(repeating: "INSERT INTO shop.t (note) VALUES (REPEAT(HEX(RANDOM_BYTES(1000)), 500));\n", count: megabytes)
            try await primary.execute("BEGIN; \(rows) COMMIT; FLUSH BINARY LOGS", within: .seconds(900))
            try await archived.write(megabytes: 2)
            try await archived.waitUntilArchived()
            let (local, remote) = (try TemporaryFolder("local"), try TemporaryFolder("remote"))
            try await Mysqlbinlog.copy(fromPort: node.mysqlPort, startingAt: "binlog.000001", to: local.path)
            try await archived.purgeLocalLog()
            try await node.stop()
            try await node.start()
            let before = try peakBytes()
            try await Mysqlbinlog.copy(fromPort: node.mysqlPort, startingAt: "binlog.000001", to: remote.path)
            let grown = try peakBytes() - before
            print("a dump of \(megabytes) MB from the archive has raised the node's peak memory by \(grown) bytes")
            #expect(grown < 16 << 20)
            #expect(try FileHandle(forReadingFrom: URL(filePath: remote.path("binlog.000001"))).seekToEnd() > megabytes * 1_000_000)
            try await Command.succeed("/usr/bin/diff", ["-r", local.path, remote.path])
        }

        private func peakBytes() throws -> Int { ProcessCounts(pid: try #require(node.pid)).peakBytes }
    }

    @Suite("Dumps from a store that hangs", .needsS3) struct HangingDumps {
        @Test("they delay no other reader, end with an error, and work again when the store does")
        func othersAreServed() async throws {
            let store = try #require(try await TestStore.proxied())
            let place = try await ArchivePlace(store).encrypted()
            let archived = try await Site.withArchive(place: place)
            let node = archived.cluster.nodes[0]
            try await archived.write(megabytes: 3)
            try await archived.primary.execute("FLUSH BINARY LOGS")
            try await archived.purgeLocalLog()
            try await archived.primary.execute("FLUSH BINARY LOGS")
            @Sendable func copy(from file: String) async throws {
                let folder = try TemporaryFolder("copies")
                try await Mysqlbinlog.copy(fromPort: node.mysqlPort, startingAt: file, to: folder.path)
            }
            func waitForDumps(_ count: Int) async throws {
                try await eventually("\(count) dumps from the archive") {
                    String(decoding: try await node.get("/metrics").body, as: UTF8.self).contains("\nkingbus_archive_dumps \(count)\n")
                }
            }
            store.proxy?.add(.hang)
            let hanging = (0..<9).map { _ in Task { try await copy(from: "binlog.000001") } }
            try await waitForDumps(8)
            let began = ContinuousClock.now
            try await copy(from: "binlog.000003")
            #expect(.now - began < .seconds(10))
            for task in hanging {
                let error = await #expect(throws: CommandFailed.self) { try await task.value }
                #expect(error?.description.contains("connect to another node, or try again") == true, "\(String(describing: error))")
            }
            try await waitForDumps(0)
            store.proxy?.heal()
            try await copy(from: "binlog.000001")
        }
    }
}
