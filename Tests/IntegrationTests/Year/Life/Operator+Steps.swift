import Foundation
import TestSupport

/// The steps of hints, and what the manual adds to them.
extension Operator {
    /// Stands for a new backup and its drill.
    static let drill = "restore --drill"

    func take(_ step: Hint.Step, about subject: MySQLServer?) async throws {
        switch step {
        case .sql(let sql, let server):
            let server = try await find(server, subject)
            try await site.run(sql, on: server)
            // "Also change it in my.cnf."
            if sql.contains("SET GLOBAL binlog_format") { server.options.removeAll { $0.contains("binlog_format") } }
        case .configure(let server, let written, let removed):
            try await site.configure(try await find(server, subject), writing: written, removing: removed)
        case .start(let server):
            let server = try await find(server, subject)
            guard !lost.contains(where: { $0 === server }) else { throw CommandFailed(description: "\(server.name) is lost") }
            // The supervisor starts it.
            try await site.waitToAnswer(server)
        case .kill(let server):
            // The hints ask for it only if nobody can log in. Otherwise a restart would hide a fence that fails.
            let server = try await find(server, subject)
            guard (try? await site.run("DO 0", on: server, within: .seconds(3))) == nil else { return }
            try await site.mysqld[site.machine(of: server)].whileDown {}
        case .copy(let server):
            let server = try await find(server, subject)
            guard owedCopies == nil else { return owedCopies = (owedCopies ?? []) + [server] }
            try await take(.control("servers add \(server.name) \(site.url(of: server)) --clone"), about: server)
        case .copyToReplicas: owedCopies? += site.servers.dropFirst()
        case .control(Self.drill): try await site.succeed(try await site.drill(of: try await site.backUp(for: judge.application)), as: .ann)
        case .control(let command):
            let named = command.split(separator: " ").lazy.compactMap(site.server(named:)).first
            if let named, command.hasPrefix("servers rejoin") || command.contains("--clone") {
                try await carryOver(from: named)
                if command.contains("--clone") { try await site.rollBackPrepared(at: named) }
            }
            let filled = command.replacing("FILE", with: "shop/kingbus.password").replacing("mysql://root@", with: "mysql://admin@")
                .replacing("HOST", with: site.network.outside.address)
            guard let refusal = try await control(filled) else { return }
            // The refusal's own steps come first. The alert leads to the command again.
            for next in Hint(refusal.message, refusal.hint).steps where !next.isCommand(like: command) {
                try await take(next, about: named ?? subject)
            }
            throw CommandFailed(description: refusal.message)
        }
    }

    /// A server that still needs its copy must not give one.
    func makeOwedCopies() async throws {
        let owed = site.servers.filter { server in owedCopies?.contains { $0 === server } == true }
        owedCopies = nil
        for server in owed { try await insist(on: "servers add \(server.name) \(site.url(of: server)) --clone --from-primary") }
    }

    private func find(_ server: Hint.Server, _ subject: MySQLServer?) async throws -> MySQLServer {
        let found: MySQLServer? =
            switch server {
            case .named(let name): site.server(named: name)
            case .there: subject
            case .primary: try await primary()
            }
        guard let found else { throw CommandFailed(description: "it is not clear which server \(server) is") }
        return found
    }

    /// Before a server is registered, the first one is the primary.
    private func primary() async throws -> MySQLServer? {
        let report = try await site.report()
        return report.servers.isEmpty ? site.servers[0] : report.primary.server.flatMap(site.server(named:))
    }

    /// Repeats on the primary the reported commits that only a held server has, as the manual says.
    ///
    /// - Throws: `Violation` if one of them was reported without ``Excuses``.
    private func carryOver(from server: MySQLServer) async throws {
        guard let primary = try await primary() else { throw CommandFailed(description: "there is no primary for its commits") }
        let reported = judge.application.reported
        for ledger in YearShop.ledgers {
            let kept = try await judge.commits.numbers(in: ledger, at: server).intersection(reported.keys)
            let numbers = kept.subtracting(try await judge.commits.numbers(in: ledger, at: primary)).sorted()
            guard !numbers.isEmpty else { continue }
            let text = "\(numbers.count) rows of \(ledger) from \(server.name) to \(primary.name), first \(numbers.prefix(4))"
            guard numbers.compactMap({ reported[$0] }).allSatisfy(site.excuses.cover) else {
                throw Violation(.lost, "a person has to carry \(text)")
            }
            site.journal.add("the operator carries \(text)")
            let shop = YearShop(habits: site.plan.habits)
            let statements = numbers.map { ledger == "shop.orders" ? shop.work($0) : "INSERT INTO \(ledger) VALUES (\($0))" }
            try await site.run("BEGIN; \(statements.joined(separator: "; ")); COMMIT", on: primary)
        }
    }
}

extension Hint.Step {
    /// Whether it is a command with the same first two words.
    fileprivate func isCommand(like other: String) -> Bool {
        guard case .control(let command) = self else { return false }
        return command.split(separator: " ").prefix(2) == other.split(separator: " ").prefix(2)
    }
}

extension YearSite {
    /// A copy would wait for the locks of prepared XA transactions.
    func rollBackPrepared(at server: MySQLServer) async throws {
        for row in try await run("XA RECOVER", on: server) where try await report()[server.name]?.standing == "held" {
            try await run("XA ROLLBACK '\(row[3])'", on: server)
        }
    }

    /// Dumps a replica, as the manual advises.
    ///
    /// - Returns: the path of the backup.
    func backUp(for application: Application, withRoutines: Bool = true) async throws -> String {
        // A dump during which an XA transaction is prepared cannot be used.
        application.isPaused = plan.has(.xa)
        defer { application.isPaused = false }
        let servers = try await roles()
        if plan.has(.xa) { try await eventually("the last XA transaction to end") { application.waiting == 0 } }
        try await servers[1].waitToApply(try await servers[0].executedGTIDSet(), within: .seconds(30))
        let path = folder.path("backup-\(UInt32.random(in: .min ... .max)).sql")
        let options = ["--single-transaction", "--source-data", "--events", "--set-gtid-purged=ON"] + (withRoutines ? ["--routines"] : [])
        // These limits stop mysqldump, or cut its tables short.
        let limits = ["max_join_size", "max_execution_time", "sql_select_limit"]
        let values = try await run("SELECT " + limits.map { "@@GLOBAL.\($0)" }.joined(separator: ", "), on: servers[1])[0]
        try await run("SET " + limits.map { "GLOBAL \($0) = DEFAULT" }.joined(separator: ", "), on: servers[1])
        // An online schema change makes a dump fail.
        try await eventually("a backup", within: .seconds(30)) {
            try await dump(servers[1], options + ["--databases", "shop", "diary", "crm"], to: path)
            return true
        }
        try await run("SET " + zip(limits, values).map { "GLOBAL \($0) = \($1)" }.joined(separator: ", "), on: servers[1])
        return path
    }

    /// The options with which `restore` finds a backup and its private server.
    func restoring(_ backup: String) async throws -> String {
        "--backup \(backup) --mysqld \(try await stock("mysqld")) --temp-dir \(folder.path)"
    }

    /// The command of a drill.
    func drill(of backup: String) async throws -> String {
        let certificate = "?ssl-cert=\(folder.path("client.pem"))&ssl-key=\(folder.path("client.key"))"
        let replica = "'\(url(of: try await roles()[1]))\(plan.has(.clientCertificates) ? certificate : "")'"
        return "kingbus-ctl restore --drill \(try await restoring(backup)) --compare \(replica) --password-file shop/kingbus.password"
    }
}
