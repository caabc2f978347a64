import Foundation
import Synchronization
import TestSupport

/// The work that an operator may have to repeat, and what must be true after it has succeeded.
struct Work: Sendable {
    /// Whether the site has alerts until the work is done.
    var leavesAlerts = false
    /// Throws if a command fails. Its argument says whether a fault comes meanwhile.
    var attempt: @Sendable (Bool) async throws -> Void
    /// Runs when the site is healthy again.
    var check: @Sendable () async throws -> Void = {}
}

/// Throws unless what a command has promised by its exit code is true.
func expectTrue(_ isTrue: Bool, _ evidence: @autoclosure () -> String) throws {
    if !isTrue { throw Violation(.untrue, evidence()) }
}

/// The jobs that look after the cluster and the servers, and the mistakes that stop commits.
extension Life {
    /// Does what comes before a job, such as its accident.
    ///
    /// - Returns: nil without a job.
    func prepare(_ job: LifeJob?, for person: Person) async throws -> Work? {
        guard let job else { return nil }
        switch job {
        case .apply: return try changePriority(person)
        case .rotate: return rotate(person)
        case .switchover: return Work { [site] _ in try await site.succeed("kingbus-ctl failover", as: person) }
        case .moveRegion: return moveRegion(person)
        case .clone, .replaceServer: return try await copyServer(person, isEmpty: job == .replaceServer)
        case .renewNode, .replaceNode: return try await replaceNode(person, keepsName: job == .renewNode)
        case .upgrade: return upgrade()
        case .backUpNode:
            return Work { [site] _ in
                try await site.succeed("kingbus-ctl backup \(site.dataDirectory(of: site.members[0])) node-backup", as: person)
            }
        case .bypass: return bypass(person)
        case .repairPrices, .repairCustomers, .repairRoles: return try await spoilRows(job, person)
        case .restoreTable, .restoreColumn, .restoreDatabase: return try await dropTables(job, person)
        case .drill: return try await drill(person)
        case .stopUpstream, .lockAccount, .resetBinlog, .importDump: return Work { _ in try await self.makeMistake(job, person) }
        case .bulkLoad: return Work { _ in try await self.loadBulk() }
        }
    }

    private static func apply(at site: YearSite, as person: Person) async throws {
        try await site.succeed("kingbus-ctl apply shop/shop.yaml --prune --yes", as: person)
    }

    private func changePriority(_ person: Person) throws -> Work {
        site.state.withLock { $0.priority = 50 }
        try site.describe()
        return Work { [site] _ in
            try await Self.apply(at: site, as: person)
        } check: { [site] in
            let list = try await site.succeed("kingbus-ctl servers list", as: person).text
            try expectTrue(list.contains(" 50 "), "no server has the new priority: \(list)")
        }
    }

    private func rotate(_ person: Person) -> Work {
        let old = site.folder.text("\(person)/shop/kingbus.password")
        return Work { [site] _ in
            // The person on call may need it for a copy.
            defer { try? site.sharePassword(of: person) }
            try await site.succeed("kingbus-ctl rotate --yes", as: person)
        } check: { [site, onCall] in
            _ = try site.folder.writePrivate(old, to: "\(person == .ann ? Person.bob : .ann)/shop/kingbus.password")
            try await Self.apply(at: site, as: person == .ann ? .bob : .ann)
            try site.sharePassword(of: person)
            let file = try site.folder.writePrivate(old, to: "old.password")
            for server in site.servers where !site.plan.has(.clientCertificates) {
                let result = try await site.shell("kingbus-ctl doctor \(site.url(of: server)) --password-file \(file)", as: person)
                try expectTrue((result.text + result.errors).contains(/1045|denied|verweigert/), "\(server.name) accepts the old password")
            }
            try await onCall.reachHealth()
        }
    }

    /// A single node votes in the standby region, so the site is not healthy until the move back.
    private func moveRegion(_ person: Person) -> Work {
        Work(leavesAlerts: true) { [site, application] _ in
            try await site.succeed("kingbus-ctl switchover --to \(site.servers[YearSite.spareMachine].name)", as: person)
            let moved = ContinuousClock.now
            try await eventually("a commit after the move", within: .seconds(15).ifQuiet) { application.hasCommitted(after: moved) }
            let report = try await site.report()
            let home = site.servers.dropLast().first { report[$0.name]?.standing == "member" } ?? site.servers[0]
            // The nodes of the main region must first have logged in to the new primary.
            try await eventually("the main region to be ready") {
                try await site.shell("kingbus-ctl switchover --to \(home.name) --dry-run", as: person).status == .code(0)
            }
            try await site.succeed("kingbus-ctl switchover --to \(home.name)", as: person)
        } check: { [site] in
            let voting = try await site.status().regions?.voting
            try expectTrue(voting == "main", "the votes are in \(voting ?? "both regions")")
        }
    }

    private func copyServer(_ person: Person, isEmpty: Bool) async throws -> Work {
        let server = try await site.roles()[1]
        if isEmpty {
            try await site.mysqld[site.machine(of: server)].whileDown {
                try FileManager.default.removeItem(atPath: server.folder.path("data"))
                // Wrong settings were corrected only in the data directory.
                server.options.removeAll { $0.contains("replica_exec_mode") || $0.contains("max_user_connections") }
                server.options.append("--server_id=\(site.machine(of: server) + 1)")
            }
            try await site.waitToAnswer(server)
            try await site.run("SET sql_log_bin = OFF; CREATE USER admin; GRANT ALL ON *.* TO admin WITH GRANT OPTION", on: server)
        }
        if server.options.contains("--performance_schema=OFF") {
            try await onCall.take(.configure(.there, writing: ["performance_schema=ON"]), about: server)
            if !isEmpty { try await onCall.reachHealth() }
        }
        return Work(leavesAlerts: true) { [site] _ in
            guard try await site.report().primary.server != server.name else { return }
            let login = isEmpty ? " --login admin" : ""
            try await site.succeed("kingbus-ctl servers add \(server.name) \(site.url(of: server)) --clone\(login) --yes", as: person)
        }
    }

    private func replaceNode(_ person: Person, keepsName: Bool) async throws -> Work {
        let lost = site.members[1]
        await site.nodes[lost].hold()
        if keepsName {
            try await site.succeed("find \(site.dataDirectory(of: lost)) -mindepth 1 -delete", as: person)
            site.nodes[lost].release()
            try await judge.expectAlert("member_refused")
        } else {
            site.state.withLock { $0.members[1] = YearSite.spareMachine }
            try site.describe()
            try await site.succeed("kingbus-ctl init shop --renew", as: .ann)
            try await site.installNode(on: YearSite.spareMachine)
        }
        return Work(leavesAlerts: true) { [site] _ in
            let machine = site.network.members[site.members[1]]
            try await eventually("the new node to listen") { (try? await machine.space.run("ss -Hltn sport 8707 | grep -q .")) != nil }
            try await Self.apply(at: site, as: person)
            let members = try await site.status().members.filter { $0.role != "learner" }.map(\.name).sorted()
            try expectTrue(members == site.members.map { site.network.members[$0].address }.sorted(), "the members are \(members)")
        } check: { [site] in
            // The colleague's commands and the proxy learn of the new node.
            try await Self.apply(at: site, as: person == .ann ? .bob : .ann)
            try await self.restartProxy(by: SIGTERM) { try await site.installProxy() }
        }
    }

    private func upgrade() -> Work {
        Work(leavesAlerts: true) { [site, onCall] _ in
            let programs = try Repository.folder(of: "kingbus-node")
            site.state.withLock { $0.programs = programs }
            for machine in site.allMembers {
                try await site.nodes[machine].whileDown(by: SIGTERM) { try await site.installNode(on: machine) }
                try await eventually("the node to start") { site.nodes[machine].isRunning }
                try await onCall.followHints { $0?.isHealthy == true }
            }
        }
    }

    private func bypass(_ person: Person) -> Work {
        Work { [site, application, onCall] isDisturbed in
            let primary = try await site.roles()[0]
            let down = site.members.dropFirst().map { site.nodes[$0] }
            for node in down { await node.hold() }
            do {
                defer { for node in down { node.release() } }
                try await eventually("commits to wait") { application.pause > .seconds(2) }
                let command = "kingbus-ctl bypass --reason 'two nodes are down' --yes"
                site.excuseUntilHealthy(primary)
                // The manual: a replica has transactions of its own, as after a FLUSH.
                if try await site.shell(command, as: person).errors.contains(/A FLUSH (on|at) a replica/), !isDisturbed {
                    try await site.succeed(command + " --force", as: person)
                }
                let began = ContinuousClock.now
                try await eventually("a commit during the bypass", within: .seconds(15).ifQuiet) { application.hasCommitted(after: began) }
            } catch  where isDisturbed {}
            try await onCall.followHints { $0?.leader != nil }
            do { try await site.succeed("kingbus-ctl bypass --end", as: person) } catch  where isDisturbed {}
        }
    }

    // MARK: - Mistakes

    private func makeMistake(_ job: LifeJob, _ person: Person) async throws {
        let primary = try await site.roles()[0]
        switch job {
        case .stopUpstream:
            try await site.succeed("kingbus-ctl upstream stop --yes", as: person)
            try await judge.expectAlert("primary_stuck", naming: "the upstream is stopped")
        case .lockAccount:
            try await site.run("ALTER USER kingbus ACCOUNT LOCK", on: primary)
            do { try await judge.expectAlert("primary_login") } catch { record(Violation(error, otherwise: .unnamed)) }
            try await site.run("ALTER USER kingbus ACCOUNT UNLOCK", on: primary)
        case .resetBinlog:
            // A lock of the schema change or of a dump refuses the statement.
            try await eventually { try await site.run(plan.release.spelling(of: "RESET BINARY LOGS AND GTIDS"), on: primary).isEmpty }
            try await Task.sleep(for: Operator.noticeTime)
        default:
            // That is what a dump of another server does.
            let stranger = "99999999-9999-9999-9999-999999999999:1-50"
            try await site.run(
                "SET sql_log_bin = OFF; SET GLOBAL gtid_purged = '+\(stranger)'; INSERT INTO shop.imports VALUES (-1), (-2)", on: primary)
            do { try await judge.expectAlert("primary_purged", naming: stranger) } catch { record(Violation(error, otherwise: .unnamed)) }
            try await site.succeed("kingbus-ctl leader transfer", as: person)
        }
    }

    /// Only a consumer without an archive may keep so much of the log that commits need a person.
    private func loadBulk() async throws {
        let (primary, loaded) = (try await site.roles()[0], Signal())
        meanwhile { [site] in
            for _ in 1...20 {
                _ = try? await site.run(Self.load(megabytes: 2), on: primary, within: .seconds(120))
                // This is the speed of the load.
                try? await Task.sleep(for: .milliseconds(300))
            }
            loaded.set()
        }
        if plan.has(.archive) || !plan.has(.absentConsumer) {
            try await eventually(within: .seconds(600)) { loaded.isSet || application.pause > YearJudge.longPause.ifQuiet * 2 }
            if !loaded.isSet { record(Violation(.unannounced, try await site.status().complaints)) }
        }
        try await onCall.followHints { _ in loaded.isSet }
    }
}
