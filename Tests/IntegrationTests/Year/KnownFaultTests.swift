import Foundation
import Testing

/// A fixed life for each way in which a site is known to go wrong. `KINGBUS_PLAN=WORD` runs those whose names have the word.
private enum KnownFaults {
    private enum Time { case start, running, beforeFault }

    private static let kill = [LifeFault.kill(0)]
    private static let cutOff = [LifeFault.cutOff(0)]
    private static let change = [LifeFault.change(to: 1)]
    private static let unansweredKill = [LifeFault.cutOff(0), .kill(0)]
    private static let unansweredShutdown = [LifeFault.cutOff(0), .shutDown(0)]

    /// The second fault comes when commits have piled up.
    private static func plan(
        _ name: String, _ faults: [LifeFault], _ habits: [Habit] = [], then sequel: LifeFault? = nil, servers: Int = 2,
        release: MySQLRelease = .newest
    ) -> LifePlan {
        let events = faults.enumerated().map { LifePlan.Event(fault: $1, start: .after(milliseconds: $0 * 1500)) }
        let episode = LifePlan.Episode(events: events, sequel: sequel.map { LifePlan.Sequel(fault: $0) })
        return LifePlan(name: name, release: release, servers: servers, habits: [.staleClients] + habits, episodes: [episode])
    }

    private static func plan(
        _ name: String, _ setting: ServerSetting, at host: Int = 0, _ time: Time, _ faults: [LifeFault], _ habits: [Habit] = [],
        servers: Int = 2, release: MySQLRelease = .newest
    ) -> LifePlan {
        var plan = plan(name, faults, habits, servers: servers, release: release)
        let change = LifePlan.Change(setting: setting, host: host, isLate: time == .beforeFault)
        if time == .start { plan.settings = [change] } else { plan.episodes[0].changes = [change] }
        return plan
    }

    private static func plan(_ name: String, jobs: [LifeJob], _ habits: [Habit] = [], by person: Person = .ann) -> LifePlan {
        LifePlan(name: name, release: .v84, habits: habits, episodes: jobs.map { LifePlan.Episode(job: $0, person: person) })
    }

    private static func busyPlan(_ name: String, _ faults: [LifeFault], tunings: [Tuning] = [], workloads: [Workload] = []) -> LifePlan {
        var plan = plan(name, faults, [.visitors])
        plan.tunings = tunings
        plan.episodes[0].workloads = workloads
        return plan
    }

    /// Ordinary habits and jobs.
    static let habits = [
        plan("habit of views", jobs: [.drill, .restoreTable, .lockAccount, .importDump], [.storedObjects]),
        plan("habit of accidents", jobs: [.restoreDatabase, .restoreColumn, .replaceNode]),
        plan("habit of xz", jobs: [.restoreTable, .resetBinlog], by: .bob),
        plan("habit of accounts", jobs: [.stopUpstream], [.accountJob]),
        plan("habit of small disks", jobs: [.bulkLoad], [.smallDisks, .archive]),
        plan("habit of many segments", jobs: [.backUpNode], [.manySegments]),
        plan("habit of privileges", cutOff, [.privilegedApplication, .pool]),
    ]

    /// A replica has the GTIDs of the primary, but not its rows, or has neither.
    static let replicas = [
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
        plan("restored backup", [.kill(0, .restoreBackup)]),
    ]

    /// A server reports commits that Kingbus does not have.
    static let unsafeCommits = [
        plan("shutdown without a majority", [.pausedNode(1), .pausedNode(2), .shutDown(0)], [.pool]),
        plan("reboot without a majority", [.reboot(2), .reboot(0)], [.pool], servers: 3),
        plan("power cut of the primary", [.powerLoss(0)], [.pool]),
        plan("short semi-sync timeout", .shortTimeout, .running, cutOff),
        plan("short semi-sync timeout at a failover", .shortTimeout, .beforeFault, cutOff),
        plan("saved read_only=OFF", .savedWritable, .running, unansweredKill),
        plan("saved settings ignored", .nothingSaved, .start, unansweredKill),
        plan("shutdown without performance_schema", .noPerformanceSchema, .start, unansweredShutdown),
        plan("shutdown with a quiet error log", .quietErrorLog, .start, unansweredShutdown),
        plan("writable replica", .writableReplica, at: 1, .running, change),
        plan("promotion by hand", [.promotion(adopts: false)]),
        plan("adoption in maintenance", [.maintenance(nil), .promotion(adopts: true)]),
    ]

    /// No commit ends, or too few.
    static let outages = [
        plan("full primary", .fewConnections, .start, [.killedNodes], [.crowd]),
        plan("locked out", [.killedNodes], [.accountJob]),
        plan("full former primary", .fewConnections, .start, cutOff, [.crowd]),
        plan("new password", .newPassword, .running, kill),
        plan("read lock at a replica", .readLock, at: 1, .beforeFault, kill, servers: 3),
        plan("read lock at the primary", .readLock, .running, change),
        plan("offline primary", .offline, .running, change),
        plan("no checksums", .noChecksums, .start, [.killedNodes]),
        plan("old plugin", .oldPlugin, .start, kill, release: .v80),
        plan("installed old plugin", .installedOldPlugin, .start, cutOff, release: .v84),
        busyPlan("shutdown with slow detection", [.shutDown(0)], tunings: [.detectAfter(seconds: 10)]),
        busyPlan("shutdown with manual failover", [.shutDown(0)], tunings: [.manualFailover]),
        busyPlan("batch with flow control", [], tunings: [.targetLag("10s")], workloads: [.batch]),
        busyPlan("report and backup at a failover", kill, workloads: [.report, .backup]),
    ]

    /// A former primary has a surplus.
    static let returns = [
        plan("surplus with autocommit=0", .noAutocommit, .start, cutOff),
        plan("surplus with skip_show_database", .option("skip_show_database"), .start, cutOff),
        plan("compressed surplus", .compression, .start, unansweredKill),
        plan("surplus with a role", .role, .start, cutOff),
        plan("surplus with an event", cutOff, [.event, .bulk]),
        plan("surplus with a trigger", cutOff, [.auditTrigger]),
        plan("surplus with XA", cutOff, [.xa]),
        plan("surplus with tagged GTIDs", cutOff, [.taggedGTIDs]),
        plan("surplus with cascades", cutOff, [.families], release: .v84),
        plan("failover during an undoing", cutOff, [.bulk], then: .kill(0), servers: 3),
        plan("lost successor", [.lostSuccessor]),
    ]

    static func names(of plans: [LifePlan]) -> [String] {
        plans.map(\.name).filter { name in ProcessInfo.processInfo.environment["KINGBUS_PLAN"].map { name.contains($0) } != false }
    }

    static func live(_ name: String, of plans: [LifePlan]) async throws {
        let plan = try #require(plans.first { $0.name == name })
        if try await !plan.release.isAvailable { try skip("\(name) needs MySQL \(plan.release) from micromamba") }
        if plan.cutsPower, await !LoopDisk.isPermitted() { try skip("\(name) needs loop devices and mkfs.ext4") }
        await Lives.run(plan, shortens: false)
    }
}

/// Each group is a suite, so that `scripts/test --all` runs several at the same time.
extension IntegrationTests {
    @Suite("Known faults: habits", .serialized, .needsNamespaces) struct KnownFaultsOfHabits {
        @Test("Kingbus keeps its promise, or says what to do", arguments: KnownFaults.names(of: KnownFaults.habits))
        func known(name: String) async throws { try await KnownFaults.live(name, of: KnownFaults.habits) }
    }

    @Suite("Known faults: replicas", .serialized, .needsNamespaces) struct KnownFaultsOfReplicas {
        @Test("Kingbus keeps its promise, or says what to do", arguments: KnownFaults.names(of: KnownFaults.replicas))
        func known(name: String) async throws { try await KnownFaults.live(name, of: KnownFaults.replicas) }
    }

    @Suite("Known faults: unsafe commits", .serialized, .needsNamespaces) struct KnownFaultsOfCommits {
        @Test("Kingbus keeps its promise, or says what to do", arguments: KnownFaults.names(of: KnownFaults.unsafeCommits))
        func known(name: String) async throws { try await KnownFaults.live(name, of: KnownFaults.unsafeCommits) }
    }

    @Suite("Known faults: outages", .serialized, .needsNamespaces) struct KnownFaultsOfOutages {
        @Test("Kingbus keeps its promise, or says what to do", arguments: KnownFaults.names(of: KnownFaults.outages))
        func known(name: String) async throws { try await KnownFaults.live(name, of: KnownFaults.outages) }
    }

    @Suite("Known faults: former primaries", .serialized, .needsNamespaces) struct KnownFaultsOfReturns {
        @Test("Kingbus keeps its promise, or says what to do", arguments: KnownFaults.names(of: KnownFaults.returns))
        func known(name: String) async throws { try await KnownFaults.live(name, of: KnownFaults.returns) }
    }
}
