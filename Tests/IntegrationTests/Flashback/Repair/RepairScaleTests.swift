import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// The work of a repair follows the accident, and not the binlog, the schema or the distance. The long run has the larger sizes.
    @Suite("Repairs at large sites", .serialized) struct RepairScale {
        @Test("the server sends its binlog once, and only the accident is kept of it")
        func otherTraffic() async throws {
            let mysql = try await MySQLServer.start("traffic")
            let server = RepairedServer(mysql)
            let others = (1...100).map {
                "CREATE TABLE other\($0) (id INT PRIMARY KEY, \((1...40).map { "column\($0) INT" }.joined(separator: ", ")))"
            }
            try await server.begin(
                with: "\(RepairedServer.items(100)); CREATE TABLE fill (v BLOB) ENGINE=BLACKHOLE; \(others.joined(separator: "; "))")
            let (megabytes, since) = (isLongRun ? 1000 : 100, try await server.sinceNow())
            let megabyte = String(repeating: "INSERT INTO fill VALUES (REPEAT('x', 50000)); ", count: 20)
            func fill() async throws { for _ in 0..<megabytes / 50 { try await server.run(String(repeating: megabyte, count: 25)) } }
            try await fill()
            try await server.run("UPDATE t SET price=0")
            try await fill()
            try await server.run("UPDATE t SET stock=4 WHERE id=1")

            let (before, folder) = (try await server.status("Bytes_sent"), try TemporaryFolder("limited"))
            let words = [try Repository.program("flashback"), "--repair", server.url, "--table", "fb.t"] + since
            // No file may have more than 5 MiB.
            let (status, text) = try await Dialogue.run(
                "ulimit -f 5120; \(words.joined(separator: " "))", in: folder, environment: ["MYSQL_PWD": "", "TERM": "dumb"],
                answers: ["1\n", "y\n"])
            let ratio = Double(try await server.status("Bytes_sent") - before) / Double(megabytes * 1_000_000)
            print("RepairScale: beside \(megabytes) MB, the server has sent \(ratio) times as much")
            // Each look at the head of a file also costs what the kernel's buffers hold. That depends on the machine's load.
            #expect(status == .code(0) && ratio < 1 + 60 / Double(megabytes), "\(text)")
            try await server.expect("SELECT SUM(price), SUM(stock) FROM t", ["50500 499"])

            try await server.run("FLUSH BINARY LOGS; FLUSH BINARY LOGS")
            let accident = try await server.commit("UPDATE t SET price=0")
            let idle = try await server.status("Bytes_sent")
            try await server.undo(accident)
            #expect(try await server.status("Bytes_sent") - idle < 150_000, "the other tables have 200 kB of definitions")

            // The files are older than the time that --since names, by more than a clock may be wrong.
            let sent = try await server.status("Bytes_sent")
            let later = ["--since", "\(Int(Date().timeIntervalSince1970) + 600)", server.url]
            try await Command.succeed(Repository.program("binlog-inspect"), later, environment: ["MYSQL_PWD": ""])
            #expect(try await server.status("Bytes_sent") - sent < 60_000_000)
        }

        @Test("a far server gets large parts, also of rows that need a statement each", arguments: ["INT", "CHAR(36)"])
        func farServer(key: String) async throws {
            let mysql = try await MySQLServer.start("far")
            var server = RepairedServer(mysql)
            let count = isLongRun ? 100_000 : 5000
            try await server.begin(
                with: """
                    CREATE TABLE t (id \(key) PRIMARY KEY, price \(key == "INT" ? "INT" : "DOUBLE")); SET cte_max_recursion_depth=\(count);
                    INSERT INTO t WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i+1 FROM n WHERE i<\(count)) SELECT i, i FROM n
                    """)
            let accident = try await server.commit("UPDATE t SET price=0")
            let relay = try SlowRelay(to: mysql.port, milliseconds: isLongRun ? 80 : 0)
            server.url = "mysql://root@127.0.0.1:\(relay.port)"
            let start = ContinuousClock.now
            let result = try await Command.run(
                Repository.program("flashback"), ["--repair", server.url, "--gtid", accident, "--yes"], environment: ["MYSQL_PWD": ""],
                within: .seconds(600))
            print("RepairScale: \(count) rows with a key of \(key) in \(ContinuousClock.now - start), \(relay.roundTripCount) round trips")
            #expect(result.status == .code(0) && relay.roundTripCount < count / 4, "\(result.errors)")
            try await server.expect("SELECT SUM(price=id) FROM t", ["\(count)"])
        }

        @Test("with the name of a cluster, the accident is found in its archive")
        func cluster() async throws {
            let site = try await Site.withArchive(nodes: 1, place: try ArchivePlace())
            let server = RepairedServer(site.primary)
            try await server.begin(with: "\(RepairedServer.items(3)); CREATE TABLE role (id INT PRIMARY KEY)")
            let since = try await server.sinceNow()
            try await server.run("SET pseudo_thread_id=70000; INSERT INTO role VALUES (1); DO SLEEP(1)")
            let first = try await server.commit("SET pseudo_thread_id=70000; UPDATE t SET price=0 WHERE id=1")
            try await server.run("UPDATE t SET price=0 WHERE id=2; FLUSH BINARY LOGS; UPDATE t SET stock=4")
            try await site.write(megabytes: 3)
            try await site.purgeLocalLog()
            let last = try await site.primary.binlogEnd().file
            try await eventually("the purge") { try await server.run("PURGE BINARY LOGS TO '\(last)'; SHOW BINARY LOGS").count == 1 }

            let folder = try TemporaryFolder("known")
            try FileManager.default.createDirectory(atPath: folder.path("kingbus/clusters"), withIntermediateDirectories: true)
            let password = try folder.writePrivate(MySQLServer.Account().password, to: "password")
            _ = try folder.write(
                "admin: \(site.cluster.nodes[0].adminURL)\nreplica-password-file: \(password)\n", to: "kingbus/clusters/shop.yaml")
            let history = try await Command.run(
                Repository.program("binlog-inspect"), ["-c", "shop", "--history", "fb.t"] + since,
                environment: ["XDG_CONFIG_HOME": folder.path])
            #expect(
                history.status == .code(0) && history.text.contains("--gtid \(first) --table fb.t -c shop\n"),
                "\(history.text)\(history.errors)")
            for (options, prices) in [(["--gtid", first], ["10", "0", "30"]), (since + ["--became", "price=0"], ["10", "20", "30"])] {
                let result = try await Command.run(
                    Repository.program("flashback"), ["--repair", server.url, "-c", "shop", "--table", "fb.t", "--yes"] + options,
                    environment: ["MYSQL_PWD": "", "XDG_CONFIG_HOME": folder.path])
                let reportsMissing = result.errors.contains(/in any input|no input shows|none of the inputs/)
                #expect(result.status == .code(0) && !reportsMissing, "\(result.text)\(result.errors)")
                if options.first == "--gtid" { #expect(result.text.contains("thread 70000, in fb.role"), "\(result.text)") }
                try await server.expect("SELECT price FROM t WHERE stock=4", prices)
            }
        }
    }
}
