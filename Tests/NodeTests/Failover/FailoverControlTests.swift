import ClusterAPI
import Common
import Hummingbird
import LogFormat
import MySQLClient
import Testing

@testable import NodeAdmin
@testable import NodeFailover
@testable import NodeOperations
@testable import NodeStatus

/// How settings, maintenance and zones change what the leader does and reports. The time is 10000.
@Suite struct FailoverControlTests {
    private typealias Change = (inout ClusterSettings) -> Void
    private typealias Seen = (inout FailoverDecision.View) -> Void

    private static func overview(_ change: Change = { _ in }, seen: Seen = { _ in }) -> ServerOverview {
        ServerSamples.overview(
            {
                $0.failover.isAutomatic = true
                change(&$0)
            }, seen: seen)
    }

    private static func next(_ change: Change = { _ in }, seen: Seen = { _ in }) -> FailoverDecision.Action {
        overview(change, seen: seen).decision.next
    }

    private static func maintain(_ server: String, until: UInt64 = 10_001, then change: @escaping Change = { _ in }) -> Change {
        {
            $0.failover.begin(Maintenance(server: server, since: 1, until: until, reason: "work", epoch: 1))
            change(&$0)
        }
    }

    private static func place(_ settings: inout ClusterSettings, _ name: String, zone: String, priority: UInt64 = 100) {
        guard var server = settings.failover[name] else { return }
        (server.zone, server.priority) = (zone, priority)
        settings.register(server, at: 1)
    }

    private static func silent(_ view: inout FailoverDecision.View) { (view["db1"].facts, view.isPrimaryUnreachable) = (nil, true) }

    private static func restarted(_ view: inout FailoverDecision.View) {
        (view["db1"].facts!.isReadOnly, view["db1"].facts!.waitsForACK) = (true, false)
    }

    // MARK: - Settings

    @Test(arguments: [(3.0, false), (9.9, false), (10.0, true)])
    func `a silent primary is replaced only after the time that is set`(quiet: Double, isReplaced: Bool) {
        let overview = Self.overview({ $0.failover.policy.detectSeconds = 10 }) {
            Self.silent(&$0)
            $0.primaryQuietSeconds = quiet
        }
        #expect((overview.decision.next == .change(.stopAcknowledging(.silence))) == isReplaced)
        #expect(overview.alerts.contains { $0.message.hasSuffix("after 10 s without a response") } == !isReplaced)
    }

    @Test(arguments: [1, 3, 5] as [UInt64])
    func `as many primaries are replaced within an hour as is set`(limit: UInt64) {
        var settings = ServerSamples.settings { ($0.failover.isAutomatic, $0.failover.policy.maxPerHour) = (true, limit) }
        for epoch in 1...limit {
            #expect(settings.failover.mayChangeAutomatically(at: 9000))
            _ = settings.closePrimary(of: epoch, because: .silence, at: 8000 + epoch)
            _ = settings.choosePrimary("db1", of: epoch + 1, at: 1)
            _ = settings.openPrimary("db1", of: epoch + 1, at: 1)
        }
        #expect(!settings.failover.mayChangeAutomatically(at: 11_600) && settings.failover.mayChangeAutomatically(at: 11_601))
        let alerts = Self.overview { (state: inout ClusterSettings) in state = settings }.alerts
        #expect(alerts.first?.hint.hasPrefix("Automatic failover resumes in 27 min.") == true)
    }

    @Test func `a change of the settings keeps those that it does not name, and refuses values out of range`() throws {
        var failover = ServerSamples.settings().failover
        try failover.apply(FailoverSettingsChange(detectAfter: AgeAmount(seconds: 9), stuckAfter: .at(AgeAmount(seconds: 30))))
        try failover.apply(FailoverSettingsChange(enableEvents: true))
        #expect(failover.policy.summary == "detect-after 9s, stuck-after 30s, max-per-hour 3, enable-events")
        let wrong = [
            FailoverSettingsChange(detectAfter: AgeAmount(seconds: 2)), FailoverSettingsChange(stuckAfter: .at(AgeAmount(seconds: 4))),
            FailoverSettingsChange(maxPerHour: 0), FailoverSettingsChange(maxPerHour: .max),
        ]
        for change in wrong { #expect(throws: AdminError.self) { try failover.apply(change) } }
        try failover.apply(FailoverSettingsChange(stuckAfter: .unlimited))
        #expect(failover.policy.summary == "detect-after 9s, stuck-after never, max-per-hour 3, enable-events")
    }

    // MARK: - Maintenance

    @Test(arguments: ["", "db1"])
    func `in maintenance a primary is neither replaced nor opened`(server: String) {
        #expect(
            Self.next(seen: Self.silent) == .change(.stopAcknowledging(.silence))
                && Self.next(seen: Self.restarted) == .perform(.makeWritable, on: "db1"))
        #expect(Self.next(Self.maintain(server), seen: Self.silent) == .idle)
        #expect(
            Self.next(Self.maintain(server), seen: Self.restarted) == (server.isEmpty ? .wait(for: "maintenance to end") : .idle))
        #expect(Self.overview(Self.maintain(server)).answer.paused == "\(server.isEmpty ? "the cluster" : server) is in maintenance")
    }

    @Test func `maintenance ends at its time, also before the leader has removed it`() {
        let overview = Self.overview(Self.maintain("db2", until: 10_000))
        #expect(overview.decision.next == .change(.endMaintenance))
        #expect(overview.answer.maintenance == [] && overview.answer.next == "db2")
    }

    @Test func `a server in maintenance is not chosen, raises no alert, and gets no readers`() {
        let overview = Self.overview(Self.maintain("db2")) { $0["db2"].facts!.channels = [] }
        #expect(overview.alerts == [] && overview.answer.next == "db3" && overview.answer.servers[1].choice == "it is in maintenance")
        let check = HealthCheck(settings: overview.settings, log: overview.view.log, now: 10_000)
        #expect(check.reasonNotToRead(from: "db2", maxLag: nil) == "it is in maintenance")
        // The other replica still has to be ready.
        #expect(Self.overview(Self.maintain("db2")) { $0["db3"].facts = nil }.alerts.contains { $0.has(.noCandidate) })
        #expect(Self.overview(Self.maintain("db2", then: Self.maintain("db3"))).alerts == [])
    }

    @Test(arguments: ["", "db2"])
    func `a replica that leaves out changes is marked in maintenance, too`(server: String) {
        let action = Self.next(Self.maintain(server)) { $0["db2"].facts!.channels[0].filters = ["replicate_ignore_db": "shop"] }
        #expect(action == .change(.filtered("db2")))
    }

    @Test(arguments: ["", "db1"])
    func `a person can replace the primary in maintenance`(server: String) throws {
        try Self.overview(Self.maintain(server)).check(FailoverRequest())
        #expect(
            Self.next(Self.maintain(server) { _ = $0.leavePrimary(to: "", at: 1) }) { $0.isOwnStep = true }
                == .perform(.makeReadOnly, on: "db1"))
    }

    @Test func `a change during maintenance of the cluster is finished, and then nothing is opened again`() {
        let changed = Self.maintain("", then: ServerSamples.replace)
        func unopened(_ view: inout FailoverDecision.View) { view["db2"].facts!.channels = [ReplicationChannel()] }
        #expect(Self.next(changed, seen: unopened) == .perform(.makeWritable, on: "db2"))
        #expect(Self.next(changed, seen: ServerSamples.replaced) == .change(.resumeMaintenance))
        let resumed: Change = {
            changed(&$0)
            _ = FailoverDecision.Change.resumeMaintenance.apply(to: &$0, epoch: 2, at: 10_000)
        }
        #expect(Self.next(resumed, seen: ServerSamples.replaced) == .perform(.replicate(recovering: GTIDSet()), on: "db1"))
        let restarted = Self.next(resumed) {
            unopened(&$0)
            $0["db1"].facts = nil
        }
        #expect(restarted == .wait(for: "maintenance to end"))
    }

    @Test(arguments: ["", "db1"])
    func `a former primary is fenced in maintenance, and does not return`(server: String) {
        let left: Change = {
            ServerSamples.replace(&$0)
            $0.failover.begin(Maintenance(server: server, since: 2, until: 10_001, reason: "work", epoch: 2))
        }
        let fenced: Change = {
            left(&$0)
            _ = $0.setStanding(.fenced, of: "db1")
        }
        let open: Seen = {
            ServerSamples.replaced(&$0)
            $0["db1"].facts = ServerSamples.facts("db1")
        }
        #expect(Self.next(left, seen: open) == .change(.standing(.fenced, of: "db1")))
        #expect(Self.next(fenced, seen: open) == .perform(.fence, on: "db1"))
        #expect(Self.next(fenced, seen: ServerSamples.replaced) == (server.isEmpty ? .wait(for: "maintenance to end") : .idle))
    }

    @Test func `a server that is being given back is not fenced`() {
        let next = Self.next {
            ServerSamples.replace(&$0)
            _ = $0.setStanding(.fenced, of: "db1") && $0.setLeaving(true, of: "db1")
        } seen: {
            ServerSamples.replaced(&$0)
            $0["db1"].facts = ServerSamples.facts("db1")
        }
        #expect(next == .idle)
    }

    @Test func `no server is opened while one in maintenance accepts writes`() {
        let promoted = Self.overview(Self.maintain("db2")) {
            Self.silent(&$0)
            $0["db2"].facts!.isReadOnly = false
            $0["db2"].facts!.channels = []
        }
        #expect(promoted.decision.next == .idle && promoted.alerts.contains { $0.has(.serverWritable) })
        let writable = Self.next(Self.maintain("db2")) {
            Self.restarted(&$0)
            $0["db2"].facts!.isReadOnly = false
        }
        #expect(writable == .wait(for: "db2 to become read-only"))
    }

    @Test func `maintenance of the primary does not hide that it is gone, or that commits can be lost`() {
        #expect(Self.overview(Self.maintain("db1"), seen: Self.silent).alerts.contains { $0.has(.primaryGone) })
        let weak = Self.overview(Self.maintain("db1")) { $0["db1"].facts!.waitsForACK = false }
        #expect(weak.alerts.contains { $0.has(.primarySemiSync) })
    }

    @Test func `silence before the hook has allowed a change is judged as in an automatic failover`() {
        func action(lossRisk: String?) -> FailoverDecision.Action {
            Self.next({ _ = $0.leavePrimary(to: "", at: 1) }) {
                Self.silent(&$0)
                ($0.waitsForHook, $0.lossRisk) = (true, lossRisk)
            }
        }
        #expect(action(lossRisk: nil) == .change(.stopAcknowledging(.silence)) && action(lossRisk: "d") == .wait(for: "db1"))
    }

    @Test func `a forced dry run warns if commits can be lost`() throws {
        let overview = Self.overview(seen: { $0.lossRisk = "d" })
        #expect(try overview.plan(for: FailoverRequest(force: true)).warning?.hasSuffix("can be lost: d") == true)
        #expect(try overview.plan(for: FailoverRequest()).warning == nil)
    }

    @Test func `maintenance needs a known server, an end within a week, and a reason`() throws {
        var failover = ServerSamples.settings().failover
        func begin(_ server: String?, _ seconds: UInt64, _ reason: String, epoch: UInt64 = 1) throws(AdminError) {
            try failover.begin(MaintenanceRequest(server: server, seconds: seconds, reason: reason), at: 5, by: "ann", completeEpoch: epoch)
        }
        let wrong: [(String?, UInt64, String)] = [
            ("db9", 1, "r"), ("", 1, "r"), (nil, 0, "r"), (nil, 604_801, "r"), (nil, .max, "r"), (nil, 1, " "),
            (nil, 1, String(repeating: "x", count: 201)),
        ]
        for (server, seconds, reason) in wrong { #expect(throws: AdminError.self) { try begin(server, seconds, reason) } }
        try begin(nil, 60, "first")
        try begin(nil, 604_800, "a\nb", epoch: 0)
        #expect(failover.maintenance == [Maintenance(server: "", since: 5, until: 604_805, reason: "a?b", author: "ann", epoch: 1)])
    }

    // MARK: - Zones and reasons

    @Test func `the primary's zone comes before the priority, and a near server before the zone`() {
        let zones: Change = {
            Self.place(&$0, "db1", zone: "east")
            Self.place(&$0, "db2", zone: "west", priority: 200)
            Self.place(&$0, "db3", zone: "east")
        }
        let answer = Self.overview(zones).answer
        #expect(answer.servers.map(\.choice) == [nil, "it is not in zone east, so db3 is preferred", "it is in zone east"])
        #expect(answer.next == "db3" && answer.servers.map(\.isCandidate) == [false, true, true])
        let closed = Self.overview(
            {
                zones(&$0)
                _ = $0.closePrimary(of: 1, because: .silence, at: 1)
            }, seen: Self.silent
        ).decision
        #expect(
            closed.next == .change(.choose("db3"))
                && closed.event(for: .choose("db3"))?.message == "db3 was chosen for promotion: it is in zone east")
        let behind = Self.overview(zones) {
            $0["db3"].facts!.executed = ServerSamples.set("db1:1")
            $0["db3"].facts!.channels[0].lagSeconds = 11
        }
        #expect(behind.answer.next == "db2")
        // A primary without a zone prefers none.
        #expect(Self.overview { Self.place(&$0, "db3", zone: "west", priority: 200) }.answer.next == "db3")
    }

    @Test func `a dry run gives the reason for each server`() throws {
        let overview = Self.overview { Self.place(&$0, "db2", zone: "", priority: 0) }
        var plan = try overview.plan(for: FailoverRequest())
        #expect(plan.next == "db3" && plan.servers.map(\.reason) == ["its priority is 0", "no other server can be promoted"])
        plan = try overview.plan(for: FailoverRequest(to: "db2"))
        #expect(plan.next == nil && plan.refusal == "no server can take over from db1: db2: its priority is 0")
        #expect(try overview.plan(for: FailoverRequest(to: "db1")).refusal == "db1 is already the primary")
        #expect(throws: AdminError.self) { try overview.plan(for: FailoverRequest(to: "db9")) }
    }

    // MARK: - The API

    @Test func `settings and maintenance are changed over HTTP, and the history has a limit`() async throws {
        let fixture = AdminFixture()
        #expect(try await fixture.change(.put, "/v1/failover/settings", #"{"detect_after":"1m","stuck_after":null}"#).status == 200)
        #expect(try await fixture.change(.put, "/v1/failover/settings", #"{"detect_after":4}"#).status == 200)
        #expect(try await fixture.change(.put, "/v1/maintenance", #"{"server":"db2","duration":"2h","reason":"disk"}"#).status == 200)
        #expect(try await fixture.change(.put, "/v1/maintenance", #"{"reason":"without an end"}"#).status == 400)
        #expect(try await fixture.change(.delete, "/v1/maintenance", "{}").status == 200)
        #expect(
            fixture.changed == [
                "detect after 60, stuck after never", "detect after 4, stuck after as before", "maintain db2 for 7200 s: disk",
                "end the maintenance of all",
            ])
        for (query, numbers) in [("", [1, 2, 3]), ("?limit=2", [2, 3]), ("?limit=0", []), ("?limit=\(UInt64.max)", [1, 2, 3])] {
            #expect(
                try await fixture.ask(.get, "/v1/history\(query)").decoded(as: HistoryAnswer.self).events.map { Int($0.number) } == numbers)
        }
        #expect(try await fixture.ask(.get, "/v1/history?limit=-1").status == 400)
    }
}
