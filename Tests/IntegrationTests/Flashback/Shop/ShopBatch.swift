import Foundation
import TestSupport

/// The accidents of one seed in a ``Shop``, each repaired while the application writes.
///
/// A twin database gets only the right transactions. Each of its values must be in the shop afterwards, unless the row is listed.
struct ShopBatch {
    static let caseCount = 10

    private struct Listed: Decodable {
        let table: String
        let key: [String: Int]
    }

    private let server: ScriptedServer
    private let seed: UInt64
    private var random: SeededGenerator
    private(set) var tally = LiveTally()

    init(seed: UInt64, on server: ScriptedServer) {
        (self.server, self.seed, random) = (server, seed, SeededGenerator(seed: seed, on: server.tested))
    }

    mutating func run() async throws {
        for database in ["shop", "twin"] {
            try await unlogged("DROP DATABASE IF EXISTS \(database); CREATE DATABASE \(database); USE \(database); \(Shop.schema)")
        }
        for number in 0..<Self.caseCount {
            let all = Shop.Accident.allCases
            try await run(number < all.count ? all[number] : random.pick(Shop.Accident.deploys), number: number)
            tally.cases += 1
        }
    }

    private func unlogged(_ sql: String) async throws { try await server.run("SET NAMES utf8mb4; SET sql_log_bin=0; \(sql);") }

    private mutating func run(_ accident: Shop.Accident, number: Int) async throws {
        try await unlogged("USE shop; \(Shop.filling); USE twin; \(Shop.filling); FLUSH BINARY LOGS")
        var shop = Shop(SeededGenerator(seed: random.next()))
        var before = (0..<50).map { _ in shop.next() } + shop.cron()
        shop.deploy = accident
        before += [shop.mistake(accident)].compactMap(\.self) + (0..<200).map { _ in shop.next() }
        shop.deploy = nil
        before += (0..<random.below(150)).map { _ in shop.next() }
        // A stranger takes the address of a deleted customer, and an administrator gives a role back.
        if let id = shop.purged.first {
            let insert = "INSERT INTO customers (id, email) VALUES (9999, '\(id)@example.com')"
            before.append(Shop.Transaction(sql: insert, right: insert, thread: 900))
        }
        if accident == .deletedRoles {
            before.append(
                Shop.Transaction(sql: "INSERT INTO roles_users VALUES (1, 7)", right: "INSERT INTO roles_users VALUES (1, 7)", thread: 701))
        }
        let during = (0..<100).map { _ in shop.next() }

        let source = String(format: "bad00000-0000-0000-%04x-%012llx", number, seed)
        var count = 0
        let script = Shop.script(before) {
            count += 1
            return "\(source):\(count)"
        }
        guard count > 0 else { return }
        try await server.run("USE shop; \(script)")
        let trail = try await server.query("SELECT COUNT(*), MAX(id) FROM shop.audit")[0]
        let right = (before + during).map(\.right).filter { !$0.contains("roles_users") }.map {
            $0.contains("9999") && $0.contains("@example") ? "INSERT INTO customers (id) VALUES (9999)" : $0
        }
        try await unlogged("USE twin; BEGIN; \(right.joined(separator: ";\n")); COMMIT")

        let listed = try await repair(accident, "\(source):1-\(count)", beside: during)
        try await compare(accident, listed, purged: shop.purged)
        let kept = try await server.query("SELECT COUNT(*), MAX(id) FROM shop.audit WHERE id <= \(trail[1])")[0]
        guard kept == trail else { throw WrongResult(description: "\(accident): the audit trail had \(trail), and has \(kept)") }
    }

    /// Runs the command that the plan of a DBA's first command prints.
    private mutating func repair(_ accident: Shop.Accident, _ gtids: String, beside writes: [Shop.Transaction]) async throws -> [Listed] {
        let found: [String] =
            switch accident {
            case .emptiedPhones: ["--became", "phone IS NULL"]
            case .centsAsPrices, .zeroPrices: ["--changed", "price"]
            case .shortenedNames: ["--column", "customers.name"]
            case .cancelledOrders: ["--became", "state='cancelled'"]
            case .purgedCustomers: ["--table", "shop.customers", "--ignore-cascades"]
            case .wrongTransfers, .deletedRoles: []
            }
        let folder = try TemporaryFolder("shop")
        let command = ["--repair", server.url, "--gtid", gtids, "--dry-run"] + found
        var plan = try await Command.flashback(command)
        // Without a terminal, the DBA answers a question with the options that the refusal names.
        if plan.status == .code(64), let answer = plan.errors.firstMatch(of: #/(?:add|use) (--(?:column|table) .*?) to (?:revert|undo) /#) {
            plan = try await Command.flashback(command + answer.1.split(separator: " ").map(String.init))
        }
        guard plan.status == .code(0) else { throw WrongResult(description: "\(accident): \(plan.text)\(plan.errors)") }
        let options = try RepairedServer.printedOptions(in: plan.text) + ["--conflicts", folder.path("conflicts")]
        let (url, parts) = (server.url, random.pick(["2", "9", "5000"]))
        async let running = Command.flashback(["--repair", url, "--part-rows", parts] + options)
        // An application repeats a transaction after a deadlock.
        for start in stride(from: 0, to: writes.count, by: 10) {
            try await write(writes[start..<start + 10])
            tally.concurrentWrites += 10
        }
        let result = try await running
        let listed = try folder.text("conflicts").split(separator: "\n").map { try JSONDecoder().decode(Listed.self, from: Data($0.utf8)) }
        guard result.status == .code(listed.isEmpty ? 0 : 5) else {
            throw WrongResult(description: "\(accident): \(options) ended with \(result.status): \(result.text)\(result.errors)")
        }
        tally.repaired += result.text.firstMatch(of: /Repaired and verified: (\d+)/).flatMap { Int($0.1) } ?? 0
        tally.listed += listed.count
        return listed
    }

    private func write(_ transactions: ArraySlice<Shop.Transaction>) async throws {
        do {
            try await server.run("USE shop;\n" + transactions.map { "BEGIN; \($0.sql); COMMIT;\n" }.joined())
        } catch {
            guard let line = "\(error)".firstMatch(of: /ERROR 1213 .* at line (\d+)/).flatMap({ Int($0.1) }) else { throw error }
            try await write(transactions.dropFirst(line - 2))
        }
    }

    private func compare(_ accident: Shop.Accident, _ listed: [Listed], purged: [Int]) async throws {
        func expect(_ sql: String, _ right: String, _ what: String) async throws {
            let found = try await server.query(sql).map { $0.joined(separator: " ") }.joined(separator: "; ")
            guard found == right else { throw WrongResult(description: "\(accident): \(what): \(found), and not \(right)") }
        }
        let damaged: [Shop.Accident: String] = [
            .emptiedPhones: "phone", .centsAsPrices: "price", .zeroPrices: "price", .shortenedNames: "name", .cancelledOrders: "state",
            .wrongTransfers: "balance",
        ]
        for (table, columns) in Shop.compared {
            let ids = (["0"] + listed.filter { $0.table == "shop.\(table)" }.compactMap { $0.key["id"].map(String.init) }).joined(
                separator: ",")
            let same = columns.split(separator: ", ").map {
                "(s.\($0) <=> t.\($0)\($0 == damaged[accident] ?? "" ? " OR id IN (\(ids))" : ""))"
            }
            let rows = "twin.\(table) t LEFT JOIN shop.\(table) s USING (id)"
            try await expect(
                "SELECT t.*, s.* FROM \(rows) WHERE id <> 9999 AND IF(s.id IS NULL, id NOT IN (\(ids)), NOT (\(same.joined(separator: " AND "))))",
                "",
                "rows of \(table) that are wrong and not listed")
            try await expect(
                "SELECT id FROM shop.\(table) WHERE id NOT IN (SELECT id FROM twin.\(table))", "", "rows of \(table) that are too many")
        }
        try await expect("SELECT SUM(balance) FROM shop.accounts", "\(1000 * Shop.rowCount)", "the sum of the accounts")
        try await expect("SELECT COUNT(*), COUNT(DISTINCT user) FROM shop.roles_users", "40 40", "the roles")
        // Only the customer whose address is taken stays away, with all children.
        try await expect(
            "SELECT (SELECT COUNT(*) FROM shop.customers WHERE id < 9999), COUNT(*) FROM shop.addresses",
            "\(Shop.rowCount - min(1, purged.count)) \(Shop.rowCount - min(1, purged.count))", "customers and addresses")
    }
}
