import Foundation
import TestSupport

/// The habits that repeat. Cron rests while the application does, so that the judge can compare the servers.
extension Life {
    func startCron() {
        runsCron = true
        for habit in plan.habits {
            guard let pause = habit.pause else { continue }
            meanwhile {
                for round in 0... {
                    // This is the job's schedule. No expectation depends on its length.
                    guard (try? await Task.sleep(for: pause)) != nil else { return }
                    guard await self.runsCron, !self.application.isPaused else { continue }
                    try? await self.repeatOnce(habit, round: round)
                }
            }
        }
    }

    func stopCron() { runsCron = false }

    private func repeatOnce(_ habit: Habit, round: Int) async throws {
        // A team corrects its playbook after that has spoilt a replica. Otherwise no new copy would last.
        if habit == .playbook, await onCall.followed.contains("server_held") { return }
        // Stale clients would write rows on that replica. Kingbus must then wait for an operator, so the plan's promise would be wrong.
        if habit == .playbook, isJudgingFailure, site.plan.has(.staleClients) { return }
        if habit != .accountJob { site.journal.add("cron: \(habit)") }
        switch habit {
        case .nightlyDump:
            let replica = try await site.roles()[1]
            // Otherwise MySQL can repeat one deadlock with the dump for 40 seconds, and block logins meanwhile; see known-limits.md.
            // ``IntegrationTests/ApplierLocks`` provokes that deadlock.
            try await site.run("SET GLOBAL max_write_lock_count = 1", on: replica)
            try await site.dump(replica, ["--set-gtid-purged=OFF", "--databases", "shop"], to: site.folder.path("nightly.sql"))
        case .schemaChange:
            guard await PerconaToolkit.isAvailable else { return }
            let primary = try await site.roles()[0]
            _ = try await PerconaToolkit.alter(
                "large", in: "shop", "ADD COLUMN c\(round) INT INVISIBLE", port: primary.port, zone: "+00:00", from: primary.space)
        case .longComments:
            try await site.run("\(shop.comment)ANALYZE TABLE shop.items", on: try await site.roles()[1 - round % 2], within: .seconds(10))
        case .playbook:
            let (server, report) = (site.servers[0], try await site.report())
            guard report.primary.server != server.name, report[server.name]?.standing == "member" else { return }
            let excuse = site.excuses.begin(at: server)
            defer { site.excuses.end([excuse]) }
            await habit.repeatOnce(at: site.servers, round: round, site.report)
            try await eventually("\(server.name) to be read-only, or the primary", within: .seconds(600), pausingUpTo: .milliseconds(500)) {
                if try await site.run("SELECT @@read_only", on: server) == [["1"]] { return true }
                return try await site.report().primary.server == server.name
            }
        case .restartedProxy: try await restartProxy(by: round % 2 == 0 ? SIGKILL : SIGTERM)
        default: await habit.repeatOnce(at: site.servers, round: round, site.report)
        }
    }
}

extension Habit {
    /// Between two runs of its job; nil if it has none.
    fileprivate var pause: Duration? {
        switch self {
        case .accountJob: .seconds(2)
        case .flushJob: .seconds(11)
        case .nightlyDump: .seconds(7)
        case .longComments: .seconds(13)
        case .playbook: .seconds(17)
        case .restartedProxy: .seconds(23)
        case .schemaChange: .seconds(19)
        default: nil
        }
    }
}
