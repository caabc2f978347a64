import ClusterAPI
import Common
import LogFormat
import MySQLClient
import NIOCore
import NodeAdmin
import Testing

@testable import NodeFailover
@testable import NodeStatus

/// A primary is closed only if another server can be opened, and nothing of a former leader takes effect.
struct OpeningTests {
    private typealias View = FailoverDecision.View

    private static func next(_ change: (inout ClusterSettings) -> Void, seen: (inout View) -> Void) -> FailoverDecision.Action {
        ServerSamples.overview(change, seen: seen).decision.next
    }

    private static func leaving(_ settings: inout ClusterSettings) { _ = settings.leavePrimary(to: "db2", at: 1) }

    private static func chosen(_ cause: PrimaryStep.Cause) -> (inout ClusterSettings) -> Void {
        {
            _ = $0.closePrimary(of: 1, because: cause, to: cause == .request ? "db2" : "", at: 1)
            _ = $0.choosePrimary("db2", of: 2, at: 1)
        }
    }

    private static func takeOut(_ name: String, _ view: inout View) {
        (view[name].facts!.isReadOnly, view[name].facts!.channels) = (false, [ReplicationChannel()])
    }

    @Test(arguments: ["db3 is writable", "it has a backup lock", "a new login of the Kingbus account fails there"])
    func `the dry run, the command and the leader refuse a planned change for the same reason`(_ reason: String) throws {
        func spoil(_ view: inout View) {
            view.isOwnStep = true
            if reason.contains("writable") { Self.takeOut("db3", &view) }
            view["db2"].facts!.hasBackupLock = reason.contains("backup")
            if reason.contains("login") { view["db2"].refusesLogin = true }
        }
        let (overview, request) = (ServerSamples.overview(seen: spoil), FailoverRequest(to: "db2"))
        #expect(try overview.plan(for: request).refusal == "no server can take over from db1: db2: \(reason)")
        #expect(throws: AdminError.self) { try overview.check(request) }
        #expect(Self.next(Self.leaving, seen: spoil) == .wait(for: "db2, which cannot be promoted now (\(reason))"))
    }

    @Test(arguments: ["db1:1-9", "db1:1-10"])
    func `a switchover is refused if a stopped applier has transactions left`(_ executed: String) throws {
        let overview = ServerSamples.overview(seen: {
            ($0["db2"].facts!.executed, $0["db2"].facts!.channels[0].isApplying) = (ServerSamples.set(executed), false)
        })
        let refusal = executed == "db1:1-9" ? "no server can take over from db1: db2: its applier is stopped" : nil
        #expect(try overview.plan(for: FailoverRequest(to: "db2")).refusal == refusal)
        #expect(try overview.plan(for: FailoverRequest(to: "db2", force: true)).next == "db2")
    }

    @Test func `a forced change is refused, too, while a server that nobody may close accepts writes`() throws {
        let overview = ServerSamples.overview(seen: { Self.takeOut("db3", &$0) })
        #expect(try overview.plan(for: FailoverRequest(to: "db2", force: true)).refusal?.hasSuffix("db3 is writable") == true)
        #expect(try overview.plan(for: FailoverRequest(to: "db3", force: true)).next == "db3")
    }

    @Test func `a failover prefers a server without a backup, and else ends the backup`() {
        func failed(_ view: inout View) {
            view["db1"].facts = nil
            view["db2"].facts!.hasBackupLock = true
        }
        #expect(Self.next({ _ = $0.closePrimary(of: 1, because: .silence, at: 1) }, seen: failed) == .change(.choose("db3")))
        #expect(Self.next(Self.chosen(.silence), seen: failed) == .change(.choose("db3")))
        let alone = ServerSamples.overview(Self.chosen(.silence)) {
            failed(&$0)
            $0["db3"].facts = nil
            let (facts, log) = ($0["db2"].facts!, LogMoment(required: $0.required))
            for time: Int64 in [0, 3] { $0["db2"].progress.record(facts, log: log, at: .uptimeNanoseconds(0) + .seconds(time)) }
        }
        #expect(alone.decision.next == .perform(.killLockHolders, on: "db2"))
        #expect(alone.decision.reasonToPrefer("db2", besides: []).hasSuffix("kills the session that holds a backup lock on it"))
    }

    @Test func `a planned change that cannot end goes back, but not after a person could have stepped in`() {
        func next(after seconds: Double, hasClients: Bool = false, _ change: (inout ClusterSettings) -> Void = { _ in })
            -> FailoverDecision.Action
        {
            Self.next {
                Self.chosen(.request)(&$0)
                _ = $0.setStanding(.member, of: "db1")
                change(&$0)
            } seen: { view in
                view.switchoverAge = seconds
                (view["db1"].facts!.isReadOnly, view["db1"].facts!.waitsForACK) = (true, false)
                Self.takeOut("db3", &view)
                view["db3"].isBackingOff = true
                if hasClients { view["db3"].facts!.executed.formUnion(ServerSamples.set("db3:1")) }
            }
        }
        let waiting = FailoverDecision.Action.wait(for: "db3 to become read-only")
        #expect([4, 5, 20].map { next(after: $0) } == [waiting, .change(.choose("db1")), waiting])
        #expect(next(after: 6) { _ = $0.choosePrimary("db1", of: 2, at: 1) } == .change(.promote("db1")))
        #expect(next(after: 6, hasClients: true) != .change(.choose("db1")))
        #expect(next(after: 6, hasClients: true) { _ = $0.choosePrimary("db1", of: 2, at: 1) } != .change(.promote("db1")))
    }

    @Test(arguments: ["db1", "db3"])
    func `a chosen server is not given up because its answer after a task is still missing`(_ name: String) {
        let next = Self.next {
            Self.chosen(.request)(&$0)
            _ = $0.setStanding(.member, of: "db1")
            _ = $0.choosePrimary(name, of: 2, at: 1)
            _ = $0.setStanding(.member, of: "db2")
        } seen: { view in
            (view.switchoverAge, view.stepAge, view[name].response) = (name == "db1" ? 9 : nil, 4, .outdated)
        }
        #expect(next == .wait(for: name))
    }

    @Test func `a second person is told that a change is under way`() {
        for change in [Self.leaving, Self.chosen(.request)] {
            let error = #expect(throws: AdminError.self) { try ServerSamples.overview(change).check(FailoverRequest(to: "db3")) }
            #expect(error?.message == "a primary change to db2 is already in progress")
        }
    }

    @Test func `an automatic failover stays in the zone if a person wants that, and a person can cross it`() throws {
        func zones(_ settings: inout ClusterSettings) {
            (settings.failover.isAutomatic, settings.failover.policy.crossesZones) = (true, false)
            for var server in settings.failover.servers {
                server.zone = server.name == "db1" ? "east" : "west"
                settings.register(server, at: 1)
            }
        }
        let before = ServerSamples.overview(zones)
        #expect(before.alerts.map(\.code) == ["no_candidate"] && before.alerts[0].message.contains("it is not in zone east"))
        let after = ServerSamples.overview(zones) { ($0["db1"].facts, $0.isPrimaryUnreachable) = (nil, true) }
        #expect(
            after.decision.next == .wait(for: "a server in zone east to replace the failed primary (other zones need a manual failover)"))
        #expect(before.nextPrimary == nil && before.successors == ["db2", "db3"])
        #expect(try after.plan(for: FailoverRequest()).next == "db2")
    }

    @Test func `an answer from before the end of a person's request does not show an earlier task`() {
        let end = NIODeadline.uptimeNanoseconds(10)
        var changes = RequestedChanges()
        func servers(queriedAt time: NIODeadline) -> Set<String> {
            changes.servers(in: ServerSamples.overview().view.allFacts.mapValues { ServerMonitor.Response(facts: $0, queriedAt: time) })
        }
        changes.begin(at: "db2")
        #expect(servers(queriedAt: end) == ["db2"] && changes.isRunning(at: "db2"))
        changes.end(at: "db2", end)
        #expect(servers(queriedAt: end - .nanoseconds(1)) == ["db2"] && !changes.isRunning(at: "db2"))
        #expect(servers(queriedAt: end + .nanoseconds(1)).isEmpty)
    }

    @Test func `an answer from before a rejoin does not count`() {
        var memory = FailoverMemory()
        func counts(_ standing: RegisteredServer.Standing, queriedAt: UInt64, at now: UInt64) -> Bool {
            var view = ServerSamples.overview { _ = $0.setStanding(standing, of: "db2") }.view
            let answers = view.allFacts.mapValues { ServerMonitor.Response(facts: $0, queriedAt: .uptimeNanoseconds(queriedAt)) }
            memory.fillIn(&view, with: answers, at: .uptimeNanoseconds(now))
            return view["db2"].facts != nil
        }
        _ = counts(.held, queriedAt: 1, at: 1)
        #expect(counts(.held, queriedAt: 2, at: 3))
        #expect(!counts(.fenced, queriedAt: 2, at: 4))
        #expect(counts(.fenced, queriedAt: 5, at: 6))
    }

    @Test func `a leader relies on no server at which another session holds the lock of tasks`() {
        var memory = FailoverMemory()
        func decide(at second: Int64, hasTask: Bool) -> (FailoverDecision.Action, Bool) {
            var view = ServerSamples.overview().view
            let now = NIODeadline.uptimeNanoseconds(0) + .seconds(second)
            var answers = view.allFacts.mapValues { ServerMonitor.Response(facts: $0, queriedAt: now) }
            answers["db2"]?.hasTask = hasTask
            memory.fillIn(&view, with: answers, at: now)
            return (FailoverDecision(view).next, view["db2"].facts != nil)
        }
        _ = decide(at: 1, hasTask: true)
        #expect(decide(at: 2, hasTask: true) == (.perform(.killEarlierTask, on: "db2"), false))
        #expect(decide(at: 3, hasTask: false) == (.idle, true))
        memory.recordTaskStart(.restoreReplica, for: "db2")
        #expect(decide(at: 4, hasTask: true).1)
    }

    @Test func `commits wait for the cluster again only when it has all that the primary can send`() {
        func next(executed: String, purged: String = "") -> FailoverDecision.Action {
            ServerSamples.overview(seen: { view in
                view["db1"].facts!.waitsForACK = false
                (view["db1"].facts!.executed, view["db1"].facts!.purged) = (ServerSamples.set(executed), ServerSamples.set(purged))
            }).decision.next
        }
        #expect(next(executed: "db1:1-500") == .idle)
        #expect(next(executed: "db1:1-10") == .perform(.restoreSemiSync, on: "db1"))
        #expect(next(executed: "db1:1-10,db3:1-50", purged: "db3:1-50") == .perform(.restoreSemiSync, on: "db1"))
    }

    @Test func `a writable replica with the priority 0 keeps no primary closed, unless it has stopped replicating`() {
        func next(priority: UInt64, isReplicating: Bool) -> FailoverDecision.Action {
            Self.next { settings in
                var server = settings.failover["db3"]!
                server.priority = priority
                settings.register(server, at: 1)
            } seen: { view in
                (view["db1"].facts!.isReadOnly, view["db1"].facts!.waitsForACK) = (true, false)
                view["db3"].facts!.isReadOnly = false
                view["db3"].facts!.executed.formUnion(ServerSamples.set("db3:1"))
                if !isReplicating { Self.takeOut("db3", &view) }
                view["db3"].isBackingOff = true
            }
        }
        #expect(next(priority: 0, isReplicating: true) == .perform(.makeWritable, on: "db1"))
        #expect(next(priority: 0, isReplicating: false) == .wait(for: "db3 to become read-only"))
        #expect(next(priority: 50, isReplicating: true) == .wait(for: "db3 to become read-only"))
    }

    @Test func `a failover ends what blocks the applier of the chosen server, unless another server has everything`() {
        func next(stalledFor seconds: Int64, hasOther: Bool = false) -> FailoverDecision.Action {
            Self.next(Self.chosen(.silence)) { view in
                view["db1"].facts = nil
                if !hasOther { view["db3"].facts = nil }
                view["db2"].facts!.executed = ServerSamples.set("db1:1-9")
                var progress = ServerProgress()
                for time in [0, seconds] {
                    progress.record(view["db2"].facts!, log: LogMoment(required: view.required), at: .uptimeNanoseconds(0) + .seconds(time))
                }
                view["db2"].progress = progress
            }
        }
        #expect(next(stalledFor: 2) == .wait(for: "db2 to catch up"))
        #expect(next(stalledFor: 3) == .perform(.killLockHolders, on: "db2"))
        #expect(next(stalledFor: 3, hasOther: true) == .wait(for: "db2 to catch up"))
    }

    @Test func `a replica whose own transactions change no data replaces a lost primary, also after a change of the leader`() {
        let own = ServerSamples.set("db2:1")
        func next(_ change: (inout ClusterSettings) -> Void, _ evidence: ServerRecord.Evidence?) -> FailoverDecision.Action {
            Self.next(change) { view in
                (view["db1"].facts, view["db3"].facts, view.isPrimaryUnreachable, view["db2"].evidence) = (
                    nil, nil, true, evidence ?? .init()
                )
                view["db2"].facts!.executed.formUnion(own)
            }
        }
        func automatic(_ settings: inout ClusterSettings) { settings.failover.isAutomatic = true }
        func closed(_ settings: inout ClusterSettings) { _ = settings.closePrimary(of: 1, because: .silence, at: 1) }
        let examine = FailoverDecision.Action.perform(.examine(own, unprovedReason: "a client wrote directly to this replica"), on: "db2")
        for step in [automatic, closed, Self.chosen(.silence)] { #expect(next(step, nil) == examine) }
        #expect(next(automatic, .init(expendable: own)) == .change(.stopAcknowledging(.silence)))
        #expect(next(closed, .init(expendable: own)) == .change(.choose("db2")))
        #expect(next(Self.chosen(.silence), .init(expendable: own)) == .perform(.stopReplication, on: "db2"))
        #expect(next(closed, .init(reasonToHold: "it has changed rows")) == .wait(for: FailoverDecision.anyCandidate))
    }
}
