import Foundation
import TestSupport
import Testing

/// Carries out a plan on real servers: sets them up as the manual says, changes their settings, and causes the fault. After each of these, the
/// user must get back to a healthy status that the judge agrees with.
struct FieldRun {
    private let plan: FieldPlan
    private let site: Site
    private let load: FieldLoad
    private var user: FieldUser

    /// Runs plans, prints a line for each, and records each violation as an issue. The logs of a failed run stay in the temporary folder.
    static func run(_ plans: [FieldPlan]) async {
        await withTaskGroup(of: Void.self) { group in
            for (index, plan) in plans.enumerated() {
                if index >= parallelPlans { await group.next() }
                group.addTask { await report(plan) }
            }
        }
    }

    private static func report(_ plan: FieldPlan) async {
        let began = ContinuousClock.now
        let result: String
        do { result = "ok, hints followed: \(try await run(plan))" } catch {
            result = "FAILED, \(error)"
            Issue.record("\(plan.name): \(error); the logs are in \(logFolder(plan))")
        }
        let line = "\(plan.name) (\(began.duration(to: .now).components.seconds) s): \(result) | \(plan)\n"
        FileHandle.standardOutput.write(Data(line.utf8))
    }

    private static func logFolder(_ plan: FieldPlan) -> String {
        FileManager.default.temporaryDirectory.appending(path: "kingbus-field/\(plan.name.replacing(" ", with: "-"))").path(
            percentEncoded: false)
    }

    /// - Returns: the codes of the alerts and refusals that the user had to follow.
    private static func run(_ plan: FieldPlan) async throws -> [String] {
        let site = try await Site.forField(plan)
        let load = FieldLoad(at: site, plan.workload)
        let writing = Task { await load.run() }
        defer { writing.cancel() }
        var run = FieldRun(plan: plan, site: site, load: load, user: FieldUser(site, load))
        site.note("\(plan)")
        do {
            try await run.setUp()
            try await run.changeSettings()
            try await run.strike()
        } catch {
            site.note("\(error)")
            if let servers = try? await site.get("/v1/servers").body { site.note(String(decoding: servers, as: UTF8.self)) }
            await site.stop()
            try site.saveLogs(in: logFolder(plan))
            throw error
        }
        await site.stop()
        return run.user.followed
    }

    // MARK: - Before the fault

    private mutating func setUp() async throws {
        let account = Site.failoverAccount
        // A filter of the binlog would leave this statement out before Kingbus is there.
        for name in site.names { try await site.run("SET sql_log_bin = OFF; CREATE DATABASE diary", on: name) }
        try await site.run(
            """
            CREATE USER \(account.name) IDENTIFIED BY '\(account.password)'; \(Site.failoverGrants); \(FieldWorkload.schema(plan.workload))
            """, on: "db1", within: .seconds(120))
        for change in plan.changes(.start) {
            guard let sql = change.setting.preparation?.sql else { continue }
            for name in change.setting.place == .all ? site.names : [site.names[change.server]] { try await site.run(sql, on: name) }
        }
        for node in site.cluster.nodes { try node.launch() }
        // If the nodes cannot read from the server, `servers add` has to say why.
        try? await site.cluster.waitUntilAllAreReady(within: .seconds(30))
        try await user.insist(on: site.addCommand("db1"), about: "db1")
        try await user.insist(on: site.attachCommand("db1"), about: "db1")
        for name in site.names.dropFirst() {
            try await user.insist(on: site.attachCommand(name), about: name)
            try await user.insist(on: site.addCommand(name), about: name)
        }
        for (name, zone) in plan.zones { try await user.insist(on: site.addCommand(name) + ["--zone", zone], about: name) }
        try await user.insist(on: ["failover", "auto", "on"], about: "db1")
        try await user.reachHealth()
        if plan.fault.repair == .restoreBackup { try await site.backUp(try await roles()[1]) }
    }

    private mutating func changeSettings() async throws {
        guard !plan.changes(.running).isEmpty else { return }
        try await make(plan.changes(.running))
        try await user.reachHealth(notBefore: .now + FieldUser.noticeTime)
    }

    /// The primary, and then the other servers.
    private func roles() async throws -> [String] {
        var primary: String?
        try await eventually("a primary") {
            primary = try await site.namedPrimary()
            return primary != nil
        }
        return site.names.filter { $0 == primary } + site.names.filter { $0 != primary }
    }

    private func make(_ changes: [FieldPlan.Change]) async throws {
        let roles = try await roles()
        for change in changes {
            for name in change.setting.place == .all ? roles : [roles[change.server]] {
                site.note("at \(name): \(change.setting.name)")
                if let action = change.setting.action { try await make(action, at: name, primary: roles[0]) }
            }
        }
    }

    private func make(_ action: FieldSetting.Action, at name: String, primary: String) async throws {
        switch action {
        case .sql(let sql): try await site.run(sql, on: name)
        case .betweenStopAndStart(let sql): try await site.run(name == primary ? sql : "STOP REPLICA; \(sql); START REPLICA", on: name)
        case .lock(let sql):
            let mark = "SELECT SLEEP(30)"
            let session = Task { [site] in try await site.run("\(sql); \(mark)", on: name, within: .seconds(120)) }
            // A lock that has to wait for another one is as good.
            try? await eventually("the lock at \(name)", within: .seconds(5)) {
                try await site.run("SHOW PROCESSLIST", on: name).contains { $0.last == mark }
            }
            session.cancel()
        case .newPassword:
            let password = "the next password"
            try await site.run("ALTER USER kingbus IDENTIFIED BY '\(password)'", on: name)
            try password.write(toFile: site.passwordFile, atomically: false, encoding: .utf8)
        case .coveredGTID:
            let rows = try await site.run("FLUSH PRIVILEGES; SELECT @@server_uuid, @@gtid_executed", on: name)
            let own = rows[0][1].split(separator: ",").first { $0.contains(rows[0][0]) } ?? ""
            let number = own.split(separator: ":").dropFirst().first?.split(separator: "-").last ?? ""
            try await site.run("SET gtid_next = '\(rows[0][0]):\(number)'; BEGIN; COMMIT", on: primary)
        }
    }

    // MARK: - The fault

    private mutating func strike() async throws {
        let (fault, late) = (plan.fault, plan.changes(.beforeFault))
        let resumed = ContinuousClock.now
        try await user.waitForWrites(isPromised: false) { [load] in !load.servers(reportingAfter: resumed).isEmpty }
        let roles = try await roles()
        let primary = roles[0]
        let maintained = plan.maintenance.map { $0 == .cluster ? [] : [$0 == .primary ? primary : roles[1]] }
        if let maintained { try await control(["maintenance", "on"] + maintained + ["--for", "1h", "--reason", "test"]) }
        let epoch = try await site.overview().primary.epoch
        try await make(late)
        site.note("the fault, with the primary \(primary): \(fault)")
        if let silence = fault.silence { await fallSilent(silence, to: primary) }
        try await cause(fault.kind, roles)
        if fault.silence == .nodes { try launchNodes() }
        let struck = ContinuousClock.now
        if let maintained {
            try await watchMaintenance(of: roles, since: epoch)
            try await control(["maintenance", "off"] + maintained)
        }
        try await user.waitForWrites(isPromised: fault.needsNoPerson && late.isEmpty) { [load, site] in
            load.servers(reportingAfter: struck).contains { $0 != primary || !site.isDown(primary) }
        }
        if !site.isRunning(primary), fault.repair == .trim {
            try await site.control(["servers", "trim", site[primary].folder.path("data")])
        }
        if !site.isRunning(primary), fault.repair == .restoreBackup { try await site.restoreBackup(at: primary) }
        try await endFaults()
        if let sequel = fault.sequel { try await cause(sequel, former: primary) }
        try await user.reachHealth(notBefore: late.isEmpty ? .now : struck + FieldUser.noticeTime)
    }

    /// Runs kingbus-ctl until the nodes have a leader that accepts the command.
    private func control(_ arguments: [String]) async throws {
        try await eventually("kingbus-ctl \(arguments.joined(separator: " "))") { try await site.control(arguments) == nil }
    }

    /// Looks, for longer than an automatic failover takes, for a change of the primary that the maintenance forbids.
    private func watchMaintenance(of roles: [String], since epoch: UInt64) async throws {
        let isRequested = [.plannedChange, .forcedChange, .adoption].contains(plan.fault.kind)
        var forbidden: ServersReport.Primary?
        try? await eventually("a change of the primary", within: FieldUser.noticeTime + .seconds(1)) {
            let primary = try await site.overview().primary
            if plan.maintenance == .replica ? primary.server == roles[1] : primary.epoch > epoch && !isRequested { forbidden = primary }
            return forbidden != nil
        }
        if let forbidden { throw Violation(kind: .maintenance, evidence: "\(forbidden)") }
    }

    /// Stops the answers of Kingbus, and lets commits pile up.
    private func fallSilent(_ silence: FieldFault.Silence, to primary: String) async {
        switch silence {
        case .link: site.cutOff(primary)
        case .nodes: await site.cluster.kill(site.cluster.nodes.map(\.name))
        }
        if plan.workload.contains(.bulk) { load.clients.send(to: primary, FieldWorkload.bulkTransaction) }
        // Clients do not pile up if the server refuses them, or does not wait for Kingbus.
        try? await eventually("clients to wait", within: .seconds(2.5)) { load.isCrowded(primary) }
    }

    private func cause(_ kind: FieldFault.Kind, _ roles: [String]) async throws {
        let (primary, replica) = (roles[0], roles[roles.count - 1])
        switch kind {
        case .kill: await site[primary].kill()
        case .freeze: site.freeze(primary)
        case .shutDown: try await site[primary].stop()
        case .cutOff: await fallSilent(.link, to: primary)
        case .plannedChange, .forcedChange:
            // Kingbus may refuse the change, or give it up.
            try await site.control(["failover", "--to", replica, "--timeout", "15s"] + (kind == .forcedChange ? ["--force"] : []))
        case .killLeader: try await killLeader()
        case .killNodes:
            await fallSilent(.nodes, to: primary)
            try launchNodes()
        case .killReplica: await site[replica].kill()
        case .restart, .promotionByHand, .adoption:
            try await site.control(["failover", "auto", "off"])
            await site[primary].kill()
            if kind != .restart {
                try await site.run("STOP REPLICA; RESET REPLICA ALL; SET GLOBAL read_only = OFF", on: replica, within: .seconds(90))
                load.learn(of: replica)
            }
            // Kingbus refuses a server that lacks transactions. The alerts then show what to do.
            if kind == .adoption { try await site.control(["servers", "adopt", replica, "--timeout", "15s"]) }
            try await site.revive(primary)
        }
    }

    private func cause(_ sequel: FieldFault.Sequel, former: String) async throws {
        // If the server has stayed the primary, or cannot return, the second fault comes a little later.
        try? await eventually("\(former) to return", within: .seconds(5), pausingUpTo: .milliseconds(100)) {
            try await site.overview()[former]?.standing != "left"
        }
        site.note("the second fault: \(sequel)")
        switch sequel {
        case .killLeader: try await killLeader()
        case .killFormer: await site[former].kill()
        case .killPrimary:
            guard let primary = try await site.namedPrimary() else { break }
            await site[primary].kill()
            // With only two servers, there may be no other candidate.
            try? await eventually("another primary", within: .seconds(8)) { try await site.namedPrimary().map { $0 != primary } == true }
        }
        try await endFaults()
    }

    private func killLeader() async throws {
        try await site.cluster.killLeader()
        if plan.nodes == 1 { try launchNodes() }
    }

    /// Starts the nodes that were killed. It is for the user to find out whether they get ready.
    private func launchNodes() throws {
        for node in site.cluster.nodes where node.pid == nil { try node.launch() }
    }

    private func endFaults() async throws {
        site.note("the fault ends")
        try launchNodes()
        for name in site.names { try await site.revive(name) }
    }
}
