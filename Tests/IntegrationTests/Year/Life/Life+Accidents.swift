import Foundation
import TestSupport

/// Wrong statements, and the jobs that get the data back. After the exit code 0, each row must be as it was before, and keep what the application
/// has done since.
extension Life {
    /// Runs statements at the primary until they succeed.
    @discardableResult
    private func atPrimary(_ sql: String) async throws -> [[String]] {
        var rows: [[String]] = []
        try await eventually(sql) {
            rows = try await site.run(sql, on: try await site.roles()[0])
            return true
        }
        return rows
    }

    private func expect(_ query: String, toGive wanted: [[String]]) async throws {
        let found = try await atPrimary(query)
        try expectTrue(found == wanted, "\(query) gives \(found.prefix(20)), and not \(wanted.prefix(20))")
    }

    // MARK: - flashback --repair

    func spoilRows(_ job: LifeJob, _ person: Person) async throws -> Work {
        let regular = "id < \(YearShop.regulars)"
        let (accident, table, query) =
            switch job {
            case .repairPrices:
                (
                    "UPDATE shop.items SET price = 0, version = version + 1, updated_at = NOW(6)", "items",
                    "SELECT id, price FROM shop.items ORDER BY id"
                )
            case .repairCustomers:
                (
                    ["letters", "addresses", "customers"].map { "DELETE FROM shop.\($0) WHERE \(regular)" }.joined(separator: "; "),
                    "customers",
                    ["letters", "addresses", "customers"].map { "SELECT * FROM shop.\($0) WHERE \(regular) ORDER BY id" }.joined(
                        separator: "; ")
                )
            default: ("DELETE FROM shop.roles", "roles", "SELECT * FROM shop.roles ORDER BY person")
            }
        let before = try await atPrimary(query)
        // The accident gets a GTID of its own, so that no other transaction is taken for it.
        let gtid = "acc1de47-0000-0000-0000-00000000000\(["items", "customers", "roles"].firstIndex(of: table) ?? 0):1"
        try await atPrimary("SET binlog_row_image = FULL; SET gtid_next = '\(gtid)'; BEGIN; \(shop.comment)\(accident); COMMIT")
        if job == .repairRoles { try await atPrimary("INSERT INTO shop.roles VALUES (1, 'buyer'), (2, 'buyer')") }
        let sold = application.reported.count + 10
        try await eventually("more sales") { application.reported.count > sold }
        let audit = "SELECT COUNT(*) FROM shop.audit WHERE price = 0"
        let trail = plan.has(.auditTrigger) ? Int(try await atPrimary(audit)[0][0]) ?? 0 : 0

        // The operator adds what a refusal or a conflict asks for.
        let additions =
            switch job {
            case .repairPrices: ["--column price"]
            case .repairCustomers: ["--table shop.addresses --table shop.letters", "--ignore-cascades"]
            default: ["--trust-values"]
            }
        return Work { [site] _ in
            let source = person == .bob ? " -c shop" : ""
            var command = "flashback --repair \(site.url(of: try await site.roles()[0], user: "admin"))\(source) --gtid \(gtid) --yes"
            command += " --table shop.\(table)"
            var result = try await site.shell(command, as: person)
            // Those who have got their roles back are conflicts.
            let done: [ExitStatus] = job == .repairRoles ? [.code(0), .code(5)] : [.code(0)]
            for addition in additions where !done.contains(result.status) && [.code(3), .code(5), .code(64)].contains(result.status) {
                command += " \(addition)"
                result = try await site.shell(command, as: person)
            }
            guard done.contains(result.status) else {
                throw CommandFailed(description: "\(command): \(result.status) \(result.errors.suffix(600))")
            }
        } check: {
            try await self.expect(query, toGive: before)
            let kept = Int(try await self.atPrimary(audit)[0][0]) ?? 0
            try expectTrue(kept >= trail, "the audit trail has lost \(trail - kept) rows")
        }
    }

    // MARK: - restore

    func dropTables(_ job: LifeJob, _ person: Person) async throws -> Work {
        let tables = job == .restoreDatabase ? ["crm.leads", "crm.calls", "crm.offers"] : ["shop.coupons"]
        var backup = try await site.backUp(for: application)
        if person == .bob {
            try await site.succeed("xz -0 \(backup)", as: person)
            backup += ".xz"
        }
        let number = 100 + (LifeJob.allCases.firstIndex(of: job) ?? 0)
        try await atPrimary(tables.map { "REPLACE INTO \($0) (id) VALUES (\(number))" }.joined(separator: "; "))
        if plan.has(.storedObjects) { try await atPrimary(YearShop.views) }
        let query = tables.map { "SELECT * FROM \($0) ORDER BY id" }.joined(separator: "; ")
        let before = try await atPrimary(query)
        let accident =
            switch job {
            case .restoreTable: "\(shop.comment)DROP TABLE shop.coupons"
            case .restoreColumn: "\(shop.comment)ALTER TABLE shop.coupons DROP COLUMN note"
            // That is the load of an old dump.
            default:
                tables.map { "DROP TABLE IF EXISTS \($0); CREATE TABLE \($0) (id INT PRIMARY KEY) ENGINE = InnoDB" }.joined(separator: "; ")
            }
        try await site.run(accident, on: try await site.roles()[0])
        let command =
            "kingbus-ctl restore \(job == .restoreDatabase ? "'crm.*'" : "shop.coupons") \(try await site.restoring(backup)) --yes"
        let script = site.folder.path("script.sql")
        return Work { [site] _ in
            let printed = try await site.succeed("\(command) --into \(site.url(of: try await site.roles()[0], user: "admin"))", as: person)
            let lines = printed.text.split(separator: "\n").drop { !$0.contains(/this (recovery )?script/) }.filter { $0.hasPrefix("  ") }
            try lines.joined(separator: "\n").write(toFile: script, atomically: false, encoding: .utf8)
        } check: { [site, onCall] in
            try await site.roles()[0].query(contentsOf: script)
            try await self.expect(query, toGive: before)
            for row in try await self.atPrimary("SHOW DATABASES LIKE '%restored%'") { try await self.atPrimary("DROP DATABASE \(row[0])") }
            try await onCall.reachHealth()
        }
    }

    func drill(_ person: Person) async throws -> Work {
        if plan.has(.storedObjects) {
            let command = try await site.drill(of: try await site.backUp(for: application, withRoutines: false))
            let result = try await site.shell(command, as: person)
            if result.status == .code(0) || !(result.text + result.errors).contains("routines") {
                record(Violation(.untrue, "the drill does not miss the routine: \(result.status) \(result.errors.suffix(600))"))
            }
        }
        let backup = try await site.backUp(for: application)
        return Work(leavesAlerts: true) { [site] _ in
            try await site.succeed(try await site.drill(of: backup), as: person)
        } check: { [site] in
            let status = try await site.shell("kingbus-ctl status", as: person).text
            try expectTrue(status.contains("recoverable"), "the status does not show the drill: \(status)")
        }
    }
}
