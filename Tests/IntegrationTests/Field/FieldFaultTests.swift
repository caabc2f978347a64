import Foundation
import Testing

extension IntegrationTests {
    /// A fixed plan for each way in which failover is known to go wrong. `KINGBUS_PLAN=WORD` runs those whose names have the word.
    @Suite("Field faults", .enabled(if: isLongRun)) struct FieldFaults {
        private static let kill = FieldFault(kind: .kill)
        private static let cutOff = FieldFault(kind: .cutOff)
        private static let change = FieldFault(kind: .plannedChange)
        private static let unansweredShutdown = FieldFault(kind: .shutDown, silence: .link)

        private static func plan(
            _ name: String, _ setting: FieldSetting, at server: Int = 0, _ time: FieldPlan.Change.Time, _ fault: FieldFault,
            _ workload: [FieldWorkload] = [], servers: Int = 2, release: MySQLRelease = .newest
        ) -> FieldPlan {
            FieldPlan(
                name: name, release: release, servers: servers, changes: [.init(setting: setting, server: server, time: time)],
                workload: workload, fault: fault)
        }

        /// A replica has the GTIDs of the primary, but not its rows, or has neither.
        private static let replicas = [
            plan("replication filter", .tableFilter, at: 1, .start, kill),
            plan("replication filter set later", .changedFilter, at: 1, .running, kill),
            plan("binlog filter", .binlogFilter, .start, kill),
            plan("server_id of the primary", .firstServerID, at: 1, .running, kill),
            plan("server_id of another replica", .secondServerID, at: 2, .start, kill, servers: 3),
            plan("statement format", .statementFormat, at: 1, .start, kill),
            plan("statement format set later", .statementFormat, at: 1, .running, kill),
            plan("delayed replica", .delay, at: 1, .running, kill),
            plan("delayed replica at a failover", .delay, at: 1, .beforeFault, kill, servers: 3),
            plan("stopped applier", .stoppedApplier, at: 1, .running, kill),
            plan("errant GTID", .errantGTID, at: 1, .running, kill),
            plan("covered errant GTID", .coveredGTID, at: 1, .running, kill),
            FieldPlan(name: "restored backup", fault: FieldFault(kind: .kill, repair: .restoreBackup)),
        ]

        /// A server reports commits that Kingbus does not have.
        private static let unsafeCommits = [
            plan("short semi-sync timeout", .shortTimeout, .running, cutOff),
            plan("short semi-sync timeout at a failover", .shortTimeout, .beforeFault, cutOff),
            plan("saved read_only=OFF", .savedWritable, .running, FieldFault(kind: .kill, silence: .link)),
            plan("saved settings ignored", .nothingSaved, .start, FieldFault(kind: .kill, silence: .link)),
            plan("shutdown without performance_schema", .noPerformanceSchema, .start, unansweredShutdown),
            plan("shutdown with a quiet error log", .quietErrorLog, .start, unansweredShutdown),
            plan("writable replica", .writableReplica, at: 1, .running, change),
            FieldPlan(name: "promotion by hand", fault: FieldFault(kind: .promotionByHand)),
            FieldPlan(name: "adoption in maintenance", fault: FieldFault(kind: .adoption), maintenance: .cluster),
        ]

        /// No commit ends.
        private static let outages = [
            plan("full primary", .fewConnections, .start, FieldFault(kind: .killNodes), [.crowd]),
            plan("full former primary", .fewConnections, .start, cutOff, [.crowd]),
            plan("new password", .newPassword, .running, kill),
            plan("read lock at a replica", .readLock, at: 1, .beforeFault, kill, servers: 3),
            plan("read lock at the primary", .readLock, .running, change),
            plan("offline primary", .offline, .running, change),
            plan("no checksums", .noChecksums, .start, FieldFault(kind: .killNodes)),
            plan("old plugin", .oldPlugin, .start, kill, release: .v80),
            plan("installed old plugin", .installedOldPlugin, .start, cutOff, release: .v84),
        ]

        /// A former primary has a surplus.
        private static let returns = [
            plan("surplus with autocommit=0", .noAutocommit, .start, cutOff),
            plan("surplus with skip_show_database", .option("skip_show_database"), .start, cutOff),
            plan("compressed surplus", .compression, .start, FieldFault(kind: .kill, silence: .link)),
            plan("surplus with a role", .role, .start, cutOff),
            FieldPlan(name: "surplus with an event", workload: [.events, .bulk], fault: cutOff),
            FieldPlan(name: "surplus with a trigger", workload: [.triggers], fault: cutOff),
            FieldPlan(name: "surplus with XA", workload: [.xa], fault: cutOff),
            FieldPlan(name: "surplus with tagged GTIDs", workload: [.taggedGTIDs], fault: cutOff),
            FieldPlan(name: "surplus with cascades", release: .v84, workload: [.cascades], fault: cutOff),
            FieldPlan(
                name: "failover during an undoing", servers: 3, workload: [.bulk], fault: FieldFault(kind: .cutOff, sequel: .killPrimary)),
        ]

        @Test("Kingbus keeps its promise, or says what to do")
        func known() async throws {
            let installed = try await FieldPlan.installedReleases()
            let word = ProcessInfo.processInfo.environment["KINGBUS_PLAN"]
            let plans = Self.replicas + Self.unsafeCommits + Self.outages + Self.returns
            await FieldRun.run(plans.filter { plan in installed.contains(plan.release) && word.map { plan.name.contains($0) } != false })
        }
    }
}
