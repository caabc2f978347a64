import ClusterAPI
import Common
import LogFormat
import MySQLClient
import MySQLWire
import NIOCore
import Testing

@testable import NodeFailover
@testable import NodeStatus

/// Servers after a power cut: those without syncs, and those with a torn relay log.
@Suite struct DurabilityTests {
    private static let run = ServerRun(startedAt: 100, binlogFile: "binlog.000007")
    private static let check = ServerTask.findCrash(after: run, before: 200)

    private static func overview(
        _ name: String = "db2", _ durability: Durability, _ change: (inout ClusterSettings) -> Void = { _ in },
        seen: (inout FailoverDecision.View) -> Void = { _ in }
    ) -> ServerOverview {
        ServerSamples.overview { settings in
            _ = settings.changeDurability(of: name, from: .synced, to: durability)
            change(&settings)
        } seen: { view in
            (view[name].facts!.startedAt, view[name].facts!.binlogFile) = (run.startedAt, run.binlogFile)
            seen(&view)
        }
    }

    private static func restart(_ view: inout FailoverDecision.View) {
        (view["db1"].facts!.isReadOnly, view["db1"].facts!.waitsForACK) = (true, false)
    }

    @Test(arguments: ObservedServer.syncVariables) func `a run without syncs is recorded, also in maintenance`(name: String) {
        let overview = Self.overview("db2", .synced) {
            $0.failover.begin(Maintenance(server: "db2", since: 1, until: .max, reason: ""))
        } seen: {
            $0["db2"].facts!.variables[name] = "0"
        }
        #expect(overview.decision.next == .change(.durability(of: "db2", from: .synced, to: .unsynced(Self.run))))
    }

    @Test(arguments: [.unsynced(run), .suspect] as [Durability]) func `it is stored, and survives a registration`(state: Durability) throws
    {
        var settings = ServerSamples.settings { $0.featureLevel = .eight }
        let server = try #require(settings.failover["db2"])
        let isChanged = settings.changeDurability(of: "db2", from: .synced, to: state)
        let isChangedAgain = settings.changeDurability(of: "db2", from: .synced, to: .synced)
        settings.register(server, at: 2)
        #expect(isChanged && !isChangedAgain && settings.failover["db2"]?.durability == state)
        let bytes = settings.encoded()
        #expect(try ClusterSettings(decoding: bytes.span.bytes) == settings)
    }

    /// Registers a server, makes it suspect, and removes it.
    private static func removeSuspect(_ serverUUID: String, from settings: inout ClusterSettings) {
        _ = register(serverUUID, as: "old", in: &settings)
        let isRemoved = settings.changeDurability(of: "old", from: .synced, to: .suspect) && settings.unregister("old")
        #expect(isRemoved)
    }

    /// - Returns: the durability that the server has afterwards.
    private static func register(_ serverUUID: String, as name: String, in settings: inout ClusterSettings) -> Durability? {
        settings.register(RegisteredServer(name: name, url: "mysql://k@\(name):3306", sealedPassword: [], serverUUID: serverUUID), at: 2)
        return settings.failover[name]?.durability
    }

    @Test(arguments: [false, true]) func `a removed server remains suspect until it is accepted`(isLast: Bool) throws {
        var settings = isLast ? ClusterSettings(segmentSize: 1 << 20) : ServerSamples.settings()
        settings.featureLevel = .nine
        Self.removeSuspect("crashed", from: &settings)
        let bytes = settings.encoded()
        settings = try ClusterSettings(decoding: bytes.span.bytes)
        let rebuilt = Self.register("rebuilt", as: "old", in: &settings)
        let renamed = Self.register("crashed", as: "new", in: &settings)
        #expect(rebuilt == .synced && renamed == .suspect)

        let isRemoved = settings.changeDurability(of: "new", from: .suspect, to: .synced) && settings.unregister("new")
        let accepted = Self.register("crashed", as: "new", in: &settings)
        #expect(isRemoved && accepted == .synced)
    }

    @Test(arguments: [false, true]) func `a removed server keeps its run without syncs, unless it becomes the primary`(isLast: Bool) throws
    {
        var settings = isLast ? ClusterSettings(segmentSize: 1 << 20) : ServerSamples.settings()
        settings.featureLevel = .nine
        _ = Self.register("down", as: "old", in: &settings)
        let isRemoved = settings.changeDurability(of: "old", from: .synced, to: .unsynced(Self.run)) && settings.unregister("old")
        let bytes = settings.encoded()
        settings = try ClusterSettings(decoding: bytes.span.bytes)
        let returned = Self.register("down", as: "new", in: &settings)
        #expect(isRemoved && returned == (isLast ? .synced : .unsynced(Self.run)))
    }

    @Test func `only the last removed suspect servers are recorded`() {
        var settings = ServerSamples.settings { $0.featureLevel = .nine }
        for number in 0...FailoverSettings.maxServers { Self.removeSuspect("crashed\(number)", from: &settings) }
        let oldest = Self.register("crashed0", as: "oldest", in: &settings)
        let next = Self.register("crashed1", as: "next", in: &settings)
        #expect(oldest == .synced && next == .suspect)
    }

    @Test func `removed servers that may not have crashed do not displace a suspect one`() {
        var settings = ServerSamples.settings { $0.featureLevel = .nine }
        Self.removeSuspect("crashed", from: &settings)
        for number in 0...FailoverSettings.maxServers {
            _ = Self.register("down\(number)", as: "old", in: &settings)
            let isRemoved = settings.changeDurability(of: "old", from: .synced, to: .unsynced(Self.run)) && settings.unregister("old")
            #expect(isRemoved)
        }
        let returned = Self.register("crashed", as: "new", in: &settings)
        #expect(returned == .suspect)
    }

    @Test func `below level 9, the removal of a suspect server stores nothing new`() {
        let before = ServerSamples.settings { $0.featureLevel = .eight }
        var settings = before
        Self.removeSuspect("crashed", from: &settings)
        #expect(settings.encoded() == before.encoded())
    }

    @Test func `syncs that are switched on again count after the next commit, or after a minute`() {
        func covers(after seconds: UInt64, _ executed: String) -> Bool {
            var (progress, facts) = (SyncProgress(), ServerSamples.facts("db1"))
            facts.owned = ServerSamples.set("db1:11")
            progress.record(facts, at: .uptimeNanoseconds(0))
            facts.executed = ServerSamples.set(executed)
            progress.record(facts, at: .uptimeNanoseconds(seconds * 1_000_000_000))
            return progress.areEarlierCommitsOnDisk
        }
        #expect(!covers(after: 59, "db1:1-11") && covers(after: 60, "db1:1-11") && covers(after: 1, "db1:1-12"))
        #expect(Self.overview("db2", .unsynced(Self.run)).decision.next == .idle)
    }

    @Test(arguments: [false, true]) func `after a restart it is not used until its binlog has shown a clean shutdown`(hasCrashed: Bool) {
        var overview = Self.overview("db2", .unsynced(Self.run), seen: { $0["db2"].facts!.startedAt = 200 })
        #expect(overview.decision.next == .perform(Self.check, on: "db2") && overview.decision.candidates(besides: ["db1"]) == ["db3"])
        #expect(overview.alerts.map(\.code) == ["server_suspect"])
        let answer = ServerMonitor.Response(facts: overview.view["db2"].facts!, queriedAt: .now())
        #expect(
            HealthCheck(settings: overview.settings, log: overview.view.log, response: answer).reasonNotToRead(from: "db2", maxLag: nil)
                != nil)
        overview.view["db2"].crashCheck = .init(task: Self.check, hasCrashed: hasCrashed)
        let wanted = FailoverDecision.Change.durability(of: "db2", from: .unsynced(Self.run), to: hasCrashed ? .suspect : .synced)
        #expect(overview.decision.next == .change(wanted))
    }

    @Test(arguments: ["db1", "db2"]) func `the alert about a suspect server names both commands`(name: String) throws {
        let overview = Self.overview(name, .suspect)
        let alert = try #require(overview.alerts.first { $0.has(.serverSuspect) })
        #expect(alert.hint.contains("servers add \(name) mysql://k@\(name):3306 --clone") && alert.hint.contains("servers rejoin \(name)"))
        #expect(overview.answer.servers.filter { $0.isSuspect == true }.map(\.name) == [name])
    }

    @Test func `the hint for a suspect replica names what must come before a copy`() throws {
        let overview = Self.overview("db2", .suspect) { settings in
            for name in ["db1", "db3"] { _ = settings.changeDurability(of: name, from: .synced, to: .suspect) }
        } seen: {
            $0["db2"].facts!.channels[0].delaySeconds = 10
        }
        let alert = try #require(overview.alerts.first { $0.has(.serverSuspect) && $0.message.contains("db2") })
        #expect(alert.hint.hasPrefix("First resolve the suspect primary db1") && alert.hint.contains("SOURCE_DELAY = 0"))
    }

    @Test func `a suspect primary is replaced or waits, and is not opened`() {
        #expect(Self.overview("db1", .synced, seen: Self.restart).decision.next == .perform(.makeWritable, on: "db1"))
        #expect(Self.overview("db1", .suspect, seen: Self.restart).decision.next.waitsFor.hasPrefix("an operator to replace or accept db1"))
        #expect(
            Self.overview("db1", .suspect, { $0.failover.isAutomatic = true }, seen: Self.restart).decision.next
                == .change(.stopAcknowledging(.loss)))
    }

    @Test func `a suspect primary raises the alert of an outage, and is closed again if somebody opens it`() {
        #expect(Self.overview("db1", .suspect, seen: Self.restart).alerts.contains { $0.has(.primaryClosed) })
        let opened = Self.overview("db1", .suspect, seen: { $0["db1"].facts!.waitsForACK = false })
        #expect(opened.decision.next == .perform(.makeReadOnly, on: "db1"))
        #expect(
            opened.settings["db1"]?.reasonNotToWrite(.init(facts: opened.view["db1"].facts!, queriedAt: .now())) == Durability.suspicion)
    }

    @Test func `a suspect primary that is open has the alerts about its commits`() {
        let offline = Self.overview("db1", .suspect, seen: { $0["db1"].facts!.isOffline = true })
        #expect(offline.alerts.first { $0.has(.primaryClosed) }?.hint == "Run on db1: SET GLOBAL offline_mode = OFF.")
        let locked = Self.overview("db1", .suspect, seen: { ServerSamples.stall(&$0) { $0.isLocked = true } })
        #expect(locked.alerts.contains { $0.has(.primaryStuck) })
    }

    @Test func `nothing is undone at a suspect former primary`() {
        let overview = Self.overview("db1", .suspect, ServerSamples.replace) { view in
            ServerSamples.replaced(&view)
            view["db1"].facts!.executed = ServerSamples.set("db1:1-11")
        }
        #expect(overview.decision.next == .idle)
    }

    @Test func `a server gets back its last transactions, and none from before later ones`() {
        func next(_ executed: String) -> FailoverDecision.Action {
            Self.overview("db1", .synced, ServerSamples.replace) { view in
                ServerSamples.replaced(&view)
                (view["db1"].facts!.executed, view["db1"].facts!.variables["skip_replica_start"]) = (ServerSamples.set(executed), "ON")
            }.decision.next
        }
        #expect(next("db1:1-8") == .perform(.replicate(recovering: ServerSamples.set("db1:9-10")), on: "db1"))
        guard case .change(.standing(.held, "db1", _, _, _)) = next("db1:1-7:9-10") else {
            Issue.record("\(next("db1:1-7:9-10"))")
            return
        }
        let holes = ServerSamples.set("db1:1-10,db2:1-3").holes(in: ServerSamples.set("db1:2-4:7"))
        #expect(holes == ServerSamples.set("db1:1:5-6"))
    }

    @Test(arguments: [("db1:5-10", "db1:1-4", true), ("db1:5-10", "db1:1-5", false), ("db1:5-11", "db1:1-4", false)])
    func `a torn relay log is fetched again only if the nodes can serve all of it`(retrieved: String, purged: String, isFetched: Bool) {
        var overview = ServerSamples.overview(seen: { view in
            var channel = view["db2"].facts!.channels[0]
            (channel.isApplying, channel.applierErrorCode) = (false, ErrorCode(rawValue: 13121))
            (channel.retrieved, view.purged) = (ServerSamples.set(retrieved), ServerSamples.set(purged))
            (view["db2"].facts!.channels, view["db2"].facts!.executed) = ([channel], ServerSamples.set("db1:1-4"))
        })
        let refetch = FailoverDecision.Action.perform(.refetchRelayLog(inRun: 0), on: "db2")
        #expect((overview.decision.next == refetch) == isFetched)
        overview.view["db2"].evidence = .init(refetchedRun: 0)
        #expect(overview.decision.next != refetch)
    }
}
