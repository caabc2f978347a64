import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// What a person sees of `flashback --repair`.
    @Suite("Flashback's repair command", .serialized) struct RepairCommandTests {
        /// The accident with which flashback.md begins.
        private struct Shop {
            let server: MySQLServer
            let folder: TemporaryFolder

            init(options: [String] = []) async throws {
                server = try await MySQLServer.start("flashback", options: options)
                folder = try TemporaryFolder("repair")
                let items = (1...2000).map { "(\($0), 9.90, 10)" }.joined(separator: ",")
                try await server.execute(
                    """
                    SET sql_log_bin=0; CREATE DATABASE shop; CREATE TABLE shop.items (id INT PRIMARY KEY, price DECIMAL(9,2), stock INT);
                    INSERT INTO shop.items VALUES \(items)
                    """)
                try await server.execute("UPDATE shop.items SET price = 0")
                for client in 0..<4 {
                    try await server.execute(
                        (1...3).map { "UPDATE shop.items SET stock = stock - 1 WHERE id = \(3 * client + $0);" }.joined())
                }
                try await server.execute("UPDATE shop.items SET price = 12.50 WHERE id = 42")
            }

            /// The items with the wrong price, and the items that were sold.
            func state() async throws -> String {
                try await server.value("SELECT CONCAT(SUM(price = 0), ' ', SUM(10 - stock)) FROM shop.items")
            }

            /// Runs a line of a shell, in which db1 is the server.
            ///
            /// - Parameter answers: What to type after each question; nil to run without a terminal.
            func run(_ line: String, answers: [String]? = nil) async throws -> (status: ExitStatus, text: String) {
                let program = try Repository.program("flashback")
                let command = "exec \(program)\(line.dropFirst("flashback".count))".replacing(
                    "mysql://admin@db1", with: server.flashbackURL)
                let environment: [String: String?] = ["MYSQL_PWD": "", "HOME": "/nonexistent", "TERM": "dumb", "TZ": "UTC"]
                guard let answers else {
                    let result = try await Command.run(
                        "/usr/bin/env", ["-C", folder.path, "sh", "-c", command + " 2>&1"], environment: environment)
                    return (result.status, result.text)
                }
                let (status, text) = try await Dialogue.run(command, in: folder, environment: environment, answers: answers)
                return (status, text.replacing(server.flashbackURL, with: "mysql://admin@db1"))
            }
        }

        private static let repair = "flashback --repair mysql://admin@db1 --table shop.items --since -15m"

        /// The lines without what differs from run to run.
        private static func masked(_ text: String) -> [String] {
            text.split(separator: "\n").map {
                $0.replacing(/(\d{4}-\d\d-\d\d )?\d\d:\d\d:\d\d +\d*/, with: "TIME ").replacing(
                    /(UUID|[0-9a-f-]{36}):[\d:-]+/, with: "GTID"
                )
                .replacing(/[\w-]+\.jsonl/, with: "FILE").split(separator: " ").joined(separator: " ")
            }
        }

        private static func printedCommand(in text: String) throws -> String {
            String(try #require(text.split(separator: "\n").first { $0.hasPrefix("    flashback ") }, "\(text)").dropFirst(4))
        }

        @Test("nothing is changed without a yes; then the dialogue is that of flashback.md, and the printed command continues")
        func story() async throws {
            let shop = try await Shop()
            let refusals: [(options: String, answers: [String]?, code: Int32, text: String)] = [
                ("", nil, 64, " --gtid "), (" --dry-run", nil, 64, "--gtid or --thread"), (" --dry-run", ["1\n"], 0, "1,987 rows"),
                (" --yes", nil, 64, "--gtid or --thread"),
                (" --type delete", nil, 64, "no row changes match the filters"), ("", ["9\n", "1\n", "n\n"], 1, "Enter line numbers"),
                ("", ["\u{04}"], 1, "nothing was changed"),
            ]
            for refusal in refusals {
                let (status, text) = try await shop.run(Self.repair + refusal.options, answers: refusal.answers)
                #expect(status == .code(refusal.code) && text.contains(refusal.text), "\(refusal): \(text)")
            }
            let wholeRows = "flashback --repair mysql://admin@db1 --whole-rows mysql://admin@db1"
            #expect(try await shop.run(wholeRows, answers: nil).status == .code(64))
            let everything = try await shop.run(wholeRows + " --since 2000-01-01", answers: ["\n"])
            #expect(everything.status == .code(1) && everything.text.contains("2,013 rows of `shop`.`items`"), "\(everything.text)")
            #expect(try await shop.state() == "1999 12")

            let page = try String(contentsOfFile: Repository.root + "/docs/guides/flashback.md", encoding: .utf8)
                // The test writes its own server's address, with the port, as db1.
                .replacing("db1:3306", with: "db1")
            let dialogue = try #require(page.components(separatedBy: "    $ \(Self.repair)\n").dropFirst().first)
            let (status, text) = try await shop.run(Self.repair, answers: ["1\n", "y\n"])
            #expect(Self.masked(text) == Self.masked(dialogue.components(separatedBy: "\n\n")[0]))
            #expect(status == .code(5))
            #expect(try await shop.state() == "0 12")

            let again = try await shop.run(Self.printedCommand(in: text) + " --on-conflict overwrite")
            #expect(again.status == .code(0), "\(again.text)")
            #expect(try await shop.server.value("SELECT COUNT(*) FROM shop.items WHERE price = 9.90") == "2000")
        }

        @Test("without GTIDs the choice becomes positions, and DDL that is not chosen does not prevent it")
        func positions() async throws {
            let shop = try await Shop(options: ["--gtid-mode=OFF"])
            try await shop.server.execute("CREATE TABLE shop.other (id INT PRIMARY KEY); DROP TABLE shop.other")
            let list = try await shop.run("flashback --repair mysql://admin@db1 --since -15m")
            #expect(
                list.status == .code(64) && list.text.contains("DROP TABLE") && list.text.contains("kingbus-ctl restore"), "\(list.text)")
            #expect(!list.text.contains("CREATE TABLE"))
            let plan = try await shop.run(try Self.printedCommand(in: list.text))
            #expect(plan.status == .code(0), "\(plan.text)")
            let command = try Self.printedCommand(in: plan.text)
            let result = try await shop.run(command)
            #expect(command.contains("--position") && result.status == .code(5), "\(command)\n\(result.text)")
            #expect(try await shop.state() == "0 12")
        }
    }
}
