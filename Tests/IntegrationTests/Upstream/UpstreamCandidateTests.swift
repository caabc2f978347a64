import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// Which server a node reads the binlog from, and when it can use none of them.
    @Suite("Upstream candidates", .serialized) struct UpstreamCandidates {
        private static let traffic = "CREATE DATABASE shop; CREATE TABLE shop.t (id INT PRIMARY KEY); INSERT INTO shop.t VALUES (1), (2)"

        /// A server's data as they were at some moment.
        private struct DataCopy {
            private let server: MySQLServer
            private var data: String { server.folder.path("data") }
            private var copy: String { server.folder.path("copy") }

            /// Stops the server while its data are copied.
            init(of server: MySQLServer) async throws {
                self.server = server
                try await server.stop()
                try FileManager.default.copyItem(atPath: data, toPath: copy)
                try await server.start()
            }

            /// Replaces the server's data with the copy, so that it loses all later changes.
            func restore() async throws {
                await server.kill()
                try FileManager.default.removeItem(atPath: data)
                try FileManager.default.moveItem(atPath: copy, toPath: data)
                try await server.start()
            }
        }

        @Test("a candidate that replicates from the cluster is no source, whatever happens to the first")
        func followingCandidate() async throws {
            async let starting = MySQLServer.start("replica")
            let primary = try await MySQLServer.start("primary")
            let replica = try await starting
            for server in [primary, replica] { try await server.create() }
            try await primary.execute(Self.traffic)
            let node = try await NodeProcess.start(upstreamPort: primary.port)
            try await replica.replicate(fromPort: node.mysqlPort)
            try await replica.waitToApply(try await primary.executedGTIDSet())

            try await node.setUpstream(primary, replica)
            try await node.waitToPull(from: primary)
            try await primary.endDumps()
            try await primary.execute("INSERT INTO shop.t VALUES (3)")
            try await node.waitToHold(try await primary.executedGTIDSet())

            try await primary.stop()
            try await node.waitToReport("both candidates") { report in
                let reason = report.upstream.reason ?? ""
                return reason.contains("127.0.0.1:\(primary.port) cannot be reached")
                    && reason.contains("127.0.0.1:\(replica.port) replicates from this cluster")
            }
            try await primary.start()
            try await primary.execute("INSERT INTO shop.t VALUES (4)")
            try await node.waitToHold(try await primary.executedGTIDSet())
        }

        @Test("a later candidate is pulled from while the first is away, until that has everything again")
        func backToTheFirst() async throws {
            async let starting = MySQLServer.start("second")
            let first = try await MySQLServer.start("first")
            let second = try await starting
            for server in [first, second] { try await server.create() }
            try await first.execute(Self.traffic)
            try await second.replicate(fromPort: first.port)
            try await second.waitToApply(try await first.executedGTIDSet())
            let node = try await NodeProcess.start(upstreamPort: first.port)
            try await node.setUpstream(first, second)
            try await node.waitToPull(from: first)

            try await first.stop()
            try await node.waitToPull(from: second)
            try await second.execute("STOP REPLICA; RESET REPLICA ALL; INSERT INTO shop.t VALUES (3)")
            let executed = try await second.executedGTIDSet()
            try await node.waitToReport("the second's transaction") { $0.executedGTIDSet == executed }

            // The first server does not have the row that the second has written.
            try await first.start()
            try await node.waitForAlert("upstream_errant")
            try await node.waitToPull(from: second)
            try await first.replicate(fromPort: second.port)
            try await first.waitToApply(executed)
            try await node.waitToPull(from: first)
            try await first.execute("STOP REPLICA; RESET REPLICA ALL; INSERT INTO shop.t VALUES (4)")
            try await node.waitToHold(try await first.executedGTIDSet())

            // Both servers have files of the same names. A client that reads by file and position must still get each transaction once.
            let copies = try TemporaryFolder("copies")
            try await Mysqlbinlog.copy(fromPort: node.mysqlPort, startingAt: "binlog.000001", to: copies.path)
            let names = try FileManager.default.contentsOfDirectory(atPath: copies.path).sorted()
            for start in ["binlog.", "binlog_kb."] { #expect(names.contains { $0.hasPrefix(start) }, "\(names)") }
            let text = try await Mysqlbinlog.decode(names.map(copies.path), options: ["--verify-binlog-checksum"]).text
            #expect(text.split(separator: "\n").count { $0.contains("GTID_NEXT= '") && $0.contains(":") } == 5)
        }

        @Test("a position that the new primary had as a replica does not lead into the first primary's file")
        func positionBeforePromotion() async throws {
            async let starting = MySQLServer.start("second")
            let first = try await MySQLServer.start("first")
            let second = try await starting
            for server in [first, second] { try await server.create() }
            try await second.replicate(fromPort: first.port)
            try await first.execute(Self.traffic + "; FLUSH BINARY LOGS")
            let head = try await first.binlogEnd()
            try await first.execute("INSERT INTO shop.t VALUES (3)")
            let middle = try await first.binlogEnd()
            try await first.execute("INSERT INTO shop.t VALUES (4)")
            try await second.waitToApply(try await first.executedGTIDSet())
            // As mysqldump --flush-logs --source-data does at a replica.
            try await second.execute("FLUSH BINARY LOGS")
            try #require(try await second.binlogEnd() == head)
            let node = try await NodeProcess.start(upstreamPort: first.port)
            try await node.waitToHold(try await first.executedGTIDSet())
            // At the second server, the position in the middle is inside this statement.
            try await first.execute("CREATE TABLE shop.u (id INT PRIMARY KEY) COMMENT '\(String(repeating: "x", count: 1000))'")
            try await second.waitToApply(try await first.executedGTIDSet())
            try await second.execute("STOP REPLICA; RESET REPLICA ALL; FLUSH BINARY LOGS")
            try await node.waitToHold(try await first.executedGTIDSet())
            try await node.setUpstream(second)
            try await node.waitToPull(from: second)

            func read(_ file: String, _ position: UInt64) async throws -> CommandResult {
                let account = MySQLServer.Account()
                let remote = ["--read-from-remote-server", "--host=127.0.0.1", "--port=\(node.mysqlPort)", "--user=\(account.name)"]
                return try await Command.run(
                    try await RealServers.program("mysqlbinlog"), remote + ["-v", "--start-position=\(position)", file],
                    environment: ["MYSQL_PWD": account.password])
            }
            let refused = try await read(head.file, head.position)
            #expect(refused.status == .code(1) && refused.errors.contains("replicate by GTID"), "\(refused)")
            let named = try await read("node:" + head.file, head.position)
            #expect(named.status == .code(0) && named.text.contains("@1=3"), "\(named)")
            let unique = try await read(middle.file, middle.position)
            #expect(unique.status == .code(0) && unique.text.contains("@1=4") && !unique.text.contains("@1=3"), "\(unique)")
            await second.kill()
            let unchecked = try await read(head.file, head.position)
            #expect(
                unchecked.status == .code(1) && unchecked.errors.contains("cannot check whether the position refers to"), "\(unchecked)")

            // When the first server returns, its own positions have only one meaning.
            try await node.setUpstream(first)
            try await node.waitToPull(from: first)
            let returned = try await read(middle.file, middle.position)
            #expect(returned.status == .code(0) && returned.text.contains("@1=4"), "\(returned)")
        }

        @Test("a pull is not given up for an upstream that cannot be used, unless somebody insists")
        func unusableUpstream() async throws {
            let primary = try await MySQLServer.start("primary")
            try await primary.create()
            try await primary.execute(Self.traffic)
            let node = try await NodeProcess.start(upstreamPort: primary.port)
            try await node.waitToHold(try await primary.executedGTIDSet())

            let change = #""urls":["mysql://repl@127.0.0.1:\#(primary.port)"],"password":"not the right one""#
            await #expect(throws: CommandFailed.self) { try await node.change("PUT", "/v1/upstream", "{\(change)}") }
            try await primary.execute("INSERT INTO shop.t VALUES (3)")
            try await node.waitToHold(try await primary.executedGTIDSet())
            #expect(try await node.report().alerts.isEmpty)

            try await node.change("PUT", "/v1/upstream", #"{\#(change),"force":true}"#)
            try await node.waitForAlert("upstream_access_denied")
            try await node.setUpstream(primary)
            try await primary.execute("INSERT INTO shop.t VALUES (4)")
            try await node.waitToHold(try await primary.executedGTIDSet())
        }

        @Test("a primary that was restored is not taken for sound after it has written more than it lost")
        func restoredPrimary() async throws {
            let primary = try await MySQLServer.start("primary")
            try await primary.create()
            try await primary.execute(Self.traffic)
            let node = try await NodeProcess.start(upstreamPort: primary.port)
            let copy = try await DataCopy(of: primary)
            try await primary.execute("INSERT INTO shop.t VALUES (3); INSERT INTO shop.t VALUES (4)")
            let held = try await primary.executedGTIDSet()
            try await node.waitToHold(held)

            try await node.change("POST", "/v1/upstream/stop")
            try await copy.restore()
            try await primary.execute("INSERT INTO shop.t VALUES (13); INSERT INTO shop.t VALUES (14); INSERT INTO shop.t VALUES (15)")
            try await node.change("POST", "/v1/upstream/start")

            let report = try await node.waitForUpstream("blocked", alert: "upstream_other_transactions")
            #expect(report.executedGTIDSet == held)
            // The GTID of the last transaction, because the set has no gap.
            let last = held.replacing(":1-", with: ":")
            #expect(report.upstream.reason?.contains(last) == true, "\(report)")
            try await node.stop()
            try node.launch()
            #expect(try await node.waitForUpstream("blocked", alert: "upstream_other_transactions").executedGTIDSet == held)
        }

        @Test("a restored primary that gets its transactions back from a replica is pulled from again")
        func refilledPrimary() async throws {
            async let starting = MySQLServer.start("replica")
            let primary = try await MySQLServer.start("primary")
            let replica = try await starting
            for server in [primary, replica] { try await server.create() }
            try await primary.execute(Self.traffic)
            let node = try await NodeProcess.start(upstreamPort: primary.port)
            let copy = try await DataCopy(of: primary)
            try await primary.execute("INSERT INTO shop.t VALUES (3)")
            let held = try await primary.executedGTIDSet()
            try await node.waitToHold(held)
            try await replica.replicate(fromPort: primary.port)
            try await replica.waitToApply(held)
            try await replica.execute("STOP REPLICA")

            try await node.change("POST", "/v1/upstream/stop")
            try await copy.restore()
            // A replica skips events with its own server_id, so this changes the server_id. With the delay, the server receives the transaction but
            // does not apply it yet.
            try await primary.execute("SET GLOBAL server_id = 4711")
            try await primary.replicate(fromPort: replica.port, settings: ["SOURCE_DELAY = 3600"])
            try await node.change("POST", "/v1/upstream/start")
            _ = try await node.waitForUpstream("blocked", alert: "upstream_errant")

            try await primary.execute("STOP REPLICA SQL_THREAD; CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 0; START REPLICA SQL_THREAD")
            try await primary.waitToApply(held)
            try await primary.execute("STOP REPLICA; INSERT INTO shop.t VALUES (4)")
            try await node.waitToHold(try await primary.executedGTIDSet())
        }

        @Test("transactions that a reset primary lacks block at the next connection, and still do when it has written more")
        func lostTransactions() async throws {
            let primary = try await MySQLServer.start("primary")
            try await primary.create()
            try await primary.execute(Self.traffic)
            let node = try await NodeProcess.start(upstreamPort: primary.port)
            let held = try await primary.executedGTIDSet()
            try await node.waitToHold(held)
            // A running dump would continue without an error. The new transactions have GTIDs that the node already has, so the server does not send
            // them.
            try await primary.execute(primary.release.spelling(of: "RESET BINARY LOGS AND GTIDS; INSERT INTO shop.t VALUES (10)"))
            try await primary.endDumps()

            _ = try await node.waitForUpstream("blocked", alert: "upstream_errant")
            for id in 11...16 { try await primary.execute("INSERT INTO shop.t VALUES (\(id))") }
            try await primary.waitForConnections(2)
            #expect(try await node.waitForUpstream("blocked", alert: "upstream_errant").executedGTIDSet == held)
        }

        @Test("a gap that no server can fill is accepted by a person, once the upstream has it")
        func skippedTransactions() async throws {
            let primary = try await MySQLServer.start("primary")
            try await primary.create()
            try await primary.execute(Self.traffic)
            let node = try await NodeProcess.start(upstreamPort: primary.port)
            try await node.waitToHold(try await primary.executedGTIDSet())
            let gap = "11111111-1111-1111-1111-111111111111:1-50"
            let skip = #"{"gtid_set":"\#(gap)"}"#
            await #expect(throws: CommandFailed.self) { try await node.change("POST", "/v1/upstream/skip", skip) }

            try await primary.execute("SET GLOBAL gtid_purged = '+\(gap)'; INSERT INTO shop.t VALUES (3)")
            try await primary.endDumps()
            let report = try await node.waitForUpstream("blocked", alert: "upstream_purged")
            #expect(report.upstream.missingGTIDSet == gap)
            #expect(report.alerts.contains { $0.hint.contains("kingbus-ctl upstream skip --gtid \(gap)") })
            for _ in 1...2 { try await node.change("POST", "/v1/upstream/skip", skip) }
            try await primary.execute("INSERT INTO shop.t VALUES (4)")
            #expect(try await node.waitToHold(try await primary.executedGTIDSet()).purgedGTIDSet.contains(gap))
        }
    }
}

extension NodeProcess {
    /// Sets the candidates, in their order.
    fileprivate func setUpstream(_ servers: MySQLServer...) async throws {
        let urls = servers.map { #""mysql://repl@127.0.0.1:\#($0.port)""# }.joined(separator: ",")
        try await change("PUT", "/v1/upstream", #"{"urls":[\#(urls)],"password":"\#(MySQLServer.Account().password)"}"#)
    }

    /// Waits until it pulls from one of the candidates.
    fileprivate func waitToPull(from server: MySQLServer) async throws {
        try await waitToReport("a pull from \(server.name)") { $0.upstream.state == "running" && $0.upstream.port == server.port }
    }

    fileprivate func waitForAlert(_ code: String) async throws {
        try await waitToReport("the alert \(code)") { $0.alerts.contains { $0.code == code } }
    }
}

extension MySQLServer {
    /// Ends the connections of its replicas.
    fileprivate func endDumps() async throws {
        for row in try await query("SELECT id FROM information_schema.processlist WHERE command LIKE 'Binlog Dump%'") {
            try await execute("KILL \(row[0])")
        }
    }

    /// Waits until clients have made `count` more connections.
    fileprivate func waitForConnections(_ count: Int) async throws {
        func made() async throws -> Int { Int(try await query("SHOW GLOBAL STATUS LIKE 'Connections'").first?.last ?? "") ?? 0 }
        // Each query of this function is a connection, too.
        let before = try await made()
        var questions = 0
        try await eventually("\(count) more connections") {
            questions += 1
            return try await made() >= before + questions + count
        }
    }
}
