import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// A node among many clients that stall or say nothing. With `--long`, it prints the figures of the manual.
    @Suite("Crowds", .serialized) struct Crowds {
        private static let script = Repository.root + "/Tests/IntegrationTests/Clients/Python/crowd.py"
        private static let python = "/usr/bin/python3"

        /// Starts clients that stay until the process is ended.
        private func hold(_ arguments: [String], in folder: TemporaryFolder) async throws -> ChildProcess {
            let output = folder.path("crowd-\(UUID())")
            let crowd = try ChildProcess(Self.python, [Self.script] + arguments, standardOutput: output, standardError: output + ".errors")
            try await eventually("the clients to be connected", within: .seconds(600)) {
                try !crowd.isRunning || String(contentsOfFile: output, encoding: .utf8) == "ready\n"
            }
            let errors = try String(contentsOfFile: output + ".errors", encoding: .utf8)
            try #require(crowd.isRunning, "\(errors)")
            return crowd
        }

        private func seconds(_ arguments: [String]) async throws -> Double {
            let text = try await Command.succeed(Self.python, [Self.script] + arguments).text
            return try #require(Double(text.trimmingCharacters(in: .newlines)))
        }

        private func metric(_ name: Substring, of node: NodeProcess) async throws -> Int {
            Int(try #require(await Scrape(of: [node]).value(name, at: node.name)))
        }

        private func megabytes(of node: NodeProcess) async throws -> Int {
            try await metric("process_resident_memory_bytes", of: node) / 1_000_000
        }

        /// What waits in the kernel to be sent from a port.
        private func unsentMegabytes(from port: Int) async throws -> Int {
            let lines = try await Command.succeed("/bin/cat", ["/proc/net/tcp"]).text.split(separator: "\n")
            let sockets = lines.map { $0.split { $0 == " " || $0 == ":" } }.filter { Int($0[2], radix: 16) == port }
            return sockets.compactMap { Int($0[6], radix: 16) }.reduce(0, +) / 1_000_000
        }

        private func primary() async throws -> MySQLServer {
            let primary = try await MySQLServer.start("primary", options: MySQLServer.quickOptions)
            try await primary.create()
            try await primary.execute("CREATE DATABASE shop; CREATE TABLE shop.t (v BLOB)")
            return primary
        }

        /// Writes transactions of a megabyte that cannot be compressed, and waits until the node has them.
        private func write(megabytes: Int, to primary: MySQLServer, for node: NodeProcess) async throws {
            let rows = "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000) SELECT RANDOM_BYTES(1000) FROM n"
            try await primary.execute(String(repeating: "INSERT INTO shop.t \(rows);", count: megabytes))
            let executed = try await primary.executedGTIDSet()
            try await node.waitToReport("all transactions") { $0.executedGTIDSet == executed }
        }

        @Test("stalled readers need little memory, do not stop another reader, and leave no memory behind")
        func stalledReaders() async throws {
            let primary = try await primary()
            let node = try await NodeProcess.start(upstreamPort: primary.port)
            try await write(megabytes: 16, to: primary, for: node)
            let account = MySQLServer.Account()
            let login = ["\(node.mysqlPort)", account.name, account.password]
            let count = isLongRun ? 900 : 100
            for kind in isLongRun ? ["plain", "tls", "zlib", "tls+zstd"] : ["tls+zstd"] {
                let before = try await megabytes(of: node)
                // Each takes enough to get large buffers. zlib would need a minute for that.
                let crowd = try await hold(["stall"] + login + [kind, "\(count)", kind == "zlib" ? "1" : "1200000"], in: node.folder)
                _ = try await seconds(["read"] + login + [kind, "15000000"])
                #expect(try await metric("kingbus_connections", of: node) >= count)
                let (stalled, unsent) = (try await megabytes(of: node), try await unsentMegabytes(from: node.mysqlPort))
                #expect(isLongRun ? stalled <= 300 : stalled - before <= 80, "\(before) MB, then \(stalled) MB")
                #expect(unsent <= count / 2)
                await crowd.kill()
                var after = stalled
                try await eventually("the memory to return", within: Duration.seconds(60).ifQuiet) {
                    after = try await megabytes(of: node)
                    return try await metric("kingbus_connections", of: node) == 0 && after - before <= 20
                }
                print(
                    "\(count) stalled readers, \(kind): \(before) MB before, \(stalled) MB and \(unsent) MB in the kernel, \(after) MB after"
                )
            }
        }

        @Test("health checks are answered beside 300 unfinished requests, and the crowd is reported", arguments: ["plain", "tls"])
        func unfinishedRequests(kind: String) async throws {
            let certificates = try await CertificateFolder()
            let tls = certificates.flags("n1").prefix(4).map { $0.replacing("--peer-", with: "--admin-") }
            let node = try NodeProcess("n1", upstreamPort: nil, as: .init(), flags: kind == "tls" ? tls : [])
            let process = try node.launch()
            try await eventually("the node to serve") { !process.isRunning || node.errors.contains(" is ready for connections") }
            let quiet = kind == "tls" ? nil : await Scrape(of: [node])
            // On a busy machine, the first connections may time out before the last ones are made.
            try await eventually("the limit to be reached") {
                let seconds = try await seconds(["probe", "\(node.adminPort)", kind, "300"])
                print("/readyz beside 300 unfinished requests, \(kind): \(Int(seconds * 1000)) ms")
                #expect(.seconds(seconds) < Duration.seconds(1).ifQuiet)
                return node.errors.contains("connections of the admin port are in use")
            }
            withExtendedLifetime(certificates) {}
            guard let quiet else { return }
            try await node.waitToReport("the crowd") { $0.alerts.contains { $0.code == "connection_limit" } }
            let crowded = await Scrape(of: [node])
            #expect(try await Promtool.alerts(after: [.held(quiet)])["KingbusLimitReached"] == nil)
            let alerts = try await Promtool.alerts(after: [.held(quiet), .held(crowded, minutes: 5)])
            #expect(alerts["KingbusLimitReached"]?.contains("admin_connections") == true, "\(alerts)")
        }

        @Test("a MySQL client reads that its user has too many connections")
        func userLimit() async throws {
            let node = try await NodeProcess.start(upstreamPort: nil, flags: ["--max-user-connections", "2"])
            let account = MySQLServer.Account()
            let crowd = try await hold(["idle", "\(node.mysqlPort)", account.name, account.password, "2"], in: node.folder)
            let result = try await Command.run(
                try await RealServers.program("mysql"),
                ["--host=127.0.0.1", "--port=\(node.mysqlPort)", "--user=\(account.name)", "--password=\(account.password)", "-eDO 1"])
            #expect(result.errors.contains("ERROR 1203 (42000)"), "\(result.errors)")
            try await node.waitToReport("the user") { $0.alerts.contains { $0.code == "user_connection_limit" } }
            await crowd.kill()
        }

        @Test("connections that never log in leave files for the log, and room for a replica")
        func fewFiles() async throws {
            let primary = try await primary()
            let node = try NodeProcess("n1", upstreamPort: primary.port, as: .init(), flags: ["--segment-size", "1MiB"])
            // Each core's event loop needs three files.
            let limit = 400 + 3 * ProcessInfo.processInfo.processorCount
            let wrapper = try node.folder.write(
                "#!/bin/sh\nulimit -n \(limit)\nexec '\(try Repository.program("kingbus-node"))' \"$@\"\n", to: "limited")
            try FileManager.default.setAttributes([.posixPermissions: 0o755], ofItemAtPath: wrapper)
            try await node.waitUntilReady(node.launch(wrapper))
            #expect(node.errors.contains("the open files limit is only \(limit)"))
            let crowd = try await hold(["silent", "\(node.mysqlPort)", "\(limit)"], in: node.folder)
            try await write(megabytes: 4, to: primary, for: node)
            let account = MySQLServer.Account()
            _ = try await seconds(["read", "\(node.mysqlPort)", account.name, account.password, "plain", "3000000"])
            #expect(try await metric("kingbus_segments", of: node) > 2)
            #expect(try await metric("kingbus_limit_reached_total{limit=\"mysql_connections\"}", of: node) > 0)
            await crowd.kill()
        }
    }
}
