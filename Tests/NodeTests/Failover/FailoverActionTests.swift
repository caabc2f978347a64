import ClusterAPI
import Common
@testable import LogFormat
import MySQLClient
import NIOCore
import NodeAdmin
import Testing

@testable import NodeFailover
@testable import NodeOperations
@testable import NodeStatus

/// A primary that cannot commit, scheduled events, adoption, and covered GTIDs.
@Suite struct FailoverActionTests {
    private typealias View = FailoverDecision.View

    // MARK: - A primary that cannot commit

    /// - Parameter answer: changes the primary's answer in each second.
    private func overview(
        seconds: Int64, _ change: (inout ClusterSettings) -> Void = { _ in }, lossRisk: String? = nil,
        answer: (inout ObservedServer, _ second: Int64) -> Void = { facts, _ in facts.slowCommits = [7] }
    ) -> ServerOverview {
        ServerSamples.overview(
            { settings in
                (settings.failover.isAutomatic, settings.failover.policy.stuckSeconds) = (true, 8)
                change(&settings)
            },
            seen: { view in
                view.lossRisk = lossRisk
                var progress = ServerProgress()
                for second in 0...seconds {
                    var facts = ServerSamples.facts("db1")
                    answer(&facts, second)
                    progress.record(facts, log: LogMoment(required: view.required), at: .uptimeNanoseconds(0) + .seconds(second))
                }
                view["db1"].progress = progress
            })
    }

    @Test func `a primary whose commits wait for its disk is an alert, and is replaced after the time that is set`() {
        #expect(overview(seconds: 4).alerts == [])
        #expect(
            overview(seconds: 7).alerts.map { "\($0.code): \($0.hint)" } == ["primary_stuck: Kingbus fails over once this has lasted 8 s."]
        )
        #expect(overview(seconds: 7).decision.next == .idle)
        #expect(overview(seconds: 8).decision.next == .change(.stopAcknowledging(.stuck)))
    }

    @Test func `it stays without that setting, without automatic failover, and if commits could be lost`() {
        let kept = [
            ("--stuck-after", overview(seconds: 60) { $0.failover.policy.stuckSeconds = nil }),
            ("automatic failover is disabled", overview(seconds: 60) { $0.failover.isAutomatic = false }),
            ("could be lost", overview(seconds: 60, lossRisk: "d")),
        ]
        for (hint, overview) in kept {
            #expect(overview.decision.next == .idle)
            #expect(overview.alerts.first?.hint.contains(hint) == true, "\(overview.alerts)")
        }
    }

    @Test func `the time begins again if a commit ends, or one waits for the cluster`() {
        let answers: [(inout ObservedServer, Int64) -> Void] = [
            { $0.slowCommits = [UInt64($1 / 5)] },
            { $0.slowCommits = $1 == 5 ? [] : [7] },
            { ($0.slowCommits, $0.executed) = ([7], ServerSamples.set("db1:1-\(10 + $1 / 5)")) },
            { ($0.slowCommits, $0.binlogBytes) = ([7], UInt64($1 / 5)) },
            { facts, _ in (facts.owned, facts.isLocked) = (ServerSamples.set("db1:11"), true) },
        ]
        for answer in answers { #expect(overview(seconds: 12, answer: answer).decision.next == .idle) }
    }

    // MARK: - Scheduled events

    private static func names(_ letters: String) -> [ScheduledEvents.Name] { letters.map { .init(database: "d", name: "\($0)") } }

    /// db2 has replaced db1, at which the events a and b were enabled.
    private func events(enabled: String, disabled: String, enables: Bool = false, seen: (inout View) -> Void = { _ in }) -> ServerOverview {
        ServerSamples.overview(
            { settings in
                settings.failover.scheduledEvents = ScheduledEvents(Self.names("ab"), epoch: 1)
                settings.failover.policy.enablesEvents = enables
                ServerSamples.replace(&settings)
                _ = settings.unregister("db1")
            },
            seen: { view in
                ServerSamples.replaced(&view)
                var events = ServerEvents()
                (events.enabled, events.stopped) = (Set(Self.names(enabled)), Set(Self.names(disabled)))
                view["db2"].facts!.events = events
                seen(&view)
            })
    }

    @Test func `only events that were enabled at the former primary are named, or enabled`() {
        let overview = events(enabled: "", disabled: "abc")
        #expect(overview.decision.next == .idle)
        #expect(overview.alerts.map(\.code) == ["events_disabled"] && overview.alerts[0].message.hasSuffix(": d.a, d.b"))
        #expect(events(enabled: "", disabled: "abc", enables: true).decision.next == .perform(.enableEvents(Self.names("ab")), on: "db2"))
        #expect(events(enabled: "", disabled: "abc", enables: true) { $0.areEventsBackingOff = true }.decision.next == .idle)
    }

    @Test func `the log keeps a stopped event until it is enabled, disabled or dropped`() {
        func list(_ letters: String, _ epoch: UInt64) -> FailoverDecision.Action {
            .change(.events(ScheduledEvents(Self.names(letters), epoch: epoch)))
        }
        #expect(events(enabled: "x", disabled: "bc").decision.next == list("bx", 1))
        #expect(events(enabled: "a", disabled: "c").decision.next == list("a", 2))
    }

    @Test func `the history says that events are enabled on the new primary, which may have had them enabled all along`() {
        var settings = ServerSamples.settings(ServerSamples.replace)
        (settings.featureLevel, settings.failover.scheduledEvents) = (.supported, ScheduledEvents(Self.names("ab"), epoch: 1))
        let old = settings
        _ = settings.recordScheduledEvents(ScheduledEvents(Self.names("a"), epoch: 2))
        settings.recordChanges(since: old, at: 1, by: "")
        #expect(settings.history.events.last?.message == "scheduled events are enabled on db2: d.a")
    }

    @Test func `an event for which the log has no room is named, and not enabled`() {
        let all = (1000..<3000).map { ScheduledEvents.Name(database: "d", name: "e\($0)") }
        let overview = events(enabled: "", disabled: "", enables: true) { view in
            view.settings.scheduledEvents = ScheduledEvents(all, epoch: 1)
            view["db2"].facts!.events!.stopped = [all[1999]]
        }
        #expect(overview.decision.stoppedEvents == [all[1999]] && overview.decision.next == .idle)
    }

    @Test(
        arguments: [
            (true, "a", "8.4.2", "EVENT, SET_ANY_DEFINER"), (true, "a", "8.0.33", "EVENT, SUPER"), (true, "", "8.4.2", nil),
            (false, "a", "8.4.2", nil),
        ] as [(Bool, String, String, String?)])
    func `privileges are asked for only if events are to be enabled, and all servers know them`(
        enables: Bool, events: String, oldest: String, privileges: String?
    ) {
        let overview = ServerSamples.overview(
            { ($0.failover.policy.enablesEvents, $0.failover.scheduledEvents) = (enables, ScheduledEvents(Self.names(events), epoch: 1)) },
            seen: { $0["db1"].facts!.version = oldest })
        var facts = ServerSamples.facts("db2")
        facts.grants = Grants(["GRANT PROCESS ON *.* TO `k`@`%`"])
        let hint = overview.eventPrivilegesAlert(overview.settings["db2"]!, facts)?.hint
        #expect(hint?.firstMatch(of: /GRANT (.*) ON/).map { String($0.1) } == privileges)
    }

    @Test func `events are enabled by default, also after an upgrade, and a later choice stays`() {
        var new = ClusterSettings(segmentSize: 1 << 20)
        new.raiseFeatureLevel(to: .nine)
        new.register(RegisteredServer(name: "db1", url: "mysql://k@db1", sealedPassword: [], serverUUID: ServerSamples.uuid("db1")), at: 1)
        #expect(new.failover.policy == .initial && new.failover.policy.enablesEvents)
        var upgraded = ServerSamples.settings { $0.featureLevel = .eight }
        upgraded.raiseFeatureLevel(to: .nine)
        #expect(upgraded.failover.policy.enablesEvents)
        upgraded.failover.policy.enablesEvents = false
        upgraded.raiseFeatureLevel(to: .supported)
        #expect(!upgraded.failover.policy.enablesEvents)
    }

    @Test func `an upgrade does not start the events that were left disabled after a failover`() {
        var settings = ServerSamples.settings { settings in
            settings.featureLevel = .eight
            settings.failover.scheduledEvents = ScheduledEvents([.init(database: "shop", name: "bill")], epoch: settings.failover.epoch)
            ServerSamples.replace(&settings)
        }
        settings.raiseFeatureLevel(to: .nine)
        #expect(!settings.failover.policy.enablesEvents)
    }

    @Test func `a server whose binlog filters are not known is not chosen`() {
        let overview = ServerSamples.overview(seen: { $0["db2"].facts!.areBinlogFiltersKnown = false })
        #expect(overview.decision.candidates(besides: ["db1"]) == ["db3"])
    }

    // MARK: - Adoption

    /// A person has promoted db2, and written there.
    private func adoption(_ change: (inout View) -> Void = { _ in }) throws(Adoption.Refusal) -> Adoption {
        var view = ServerSamples.overview().view
        (view["db2"].facts!.isReadOnly, view["db2"].facts!.channels) = (false, [])
        view["db2"].facts!.executed = ServerSamples.set("db1:1-10,db2:1")
        change(&view)
        return try Adoption(of: view.settings["db2"]!, view)
    }

    @Test func `a server is adopted only if it was promoted, and has the whole log`() {
        #expect(throws: Adoption.Refusal.notPromoted) { try adoption { $0["db2"].facts!.isReadOnly = true } }
        #expect(throws: Adoption.Refusal.lacks(ServerSamples.set("db1:11"))) {
            try adoption { $0.required = ServerSamples.set("db1:1-11") }
        }
        #expect(throws: Adoption.Refusal.unsuitable("it does not respond")) { try adoption { $0["db2"].facts = nil } }
        #expect(throws: Adoption.Refusal.unsuitable("it is in maintenance")) {
            try adoption { $0.settings.begin(Maintenance(server: "db2", since: 0, until: 20_000, reason: "r")) }
        }
    }

    @Test func `a server is not adopted if rows may be missing`() {
        #expect(throws: Adoption.Refusal.lossRisk("d")) { try adoption { $0.lossRisk = "d" } }
        #expect(throws: Adoption.Refusal.self) { try adoption { $0["db2"].facts!.purged = ServerSamples.set("db2:1") } }
        let held = ServerSamples.settings { _ = $0.setStanding(.held, of: "db2", reason: "it may have left out changes") }
        #expect(throws: Adoption.Refusal.unsuitable("it is held until an operator acts")) { try adoption { $0.settings = held.failover } }
    }

    @Test(arguments: ["", "db2", "db3"])
    func `only a person replaces an adopted server that does not answer`(chosen: String) {
        var settings = ServerSamples.settings()
        _ = settings.adoptPrimary("db2", of: 1, at: 1)
        _ = settings.choosePrimary(chosen, of: 2, at: 1)
        var view = ServerSamples.overview().view
        (view.settings, view["db1"].facts, view["db2"].facts, view.stepAge) = (settings.failover, nil, nil, 60)
        view["db3"].facts = ServerSamples.facts("db3")
        #expect(FailoverDecision(view).next == .wait(for: "db2, which was promoted manually, or for an operator to specify another server"))
        _ = settings.redirectPrimary(to: "db3", of: 2)
        view.settings = settings.failover
        let expected: FailoverDecision.Action = chosen == "db3" ? .perform(.stopReplication, on: "db3") : .change(.choose("db3"))
        #expect(FailoverDecision(view).next == expected)
    }

    @Test func `the old primary stays open if it has committed more since the check`() throws {
        let adoption = try adoption { view in
            view.lossRisk = "d"
            view["db1"].facts!.isReadOnly = true
        }
        var settings = ServerSamples.settings()
        let results = ["db1:1-11", "db1:1-10"].map { adoption.apply(to: &settings, required: ServerSamples.set($0), at: 1) }
        #expect(results == [false, true])
        #expect(settings.failover.primary?.target == "db2" && settings.failover["db1"]?.reason == "d")
    }

    @Test func `an adopted server is not given up because a task there has failed, or has just ended`() {
        let start = NIODeadline.uptimeNanoseconds(1 << 40)
        var memory = FailoverMemory()
        func next(second: Int64, askedAt asked: Int64) -> FailoverDecision.Action {
            var view = ServerSamples.overview({ settings in
                _ = settings.adoptPrimary("db2", of: 1, at: 1)
                _ = settings.choosePrimary("db2", of: 2, at: 1)
            }).view
            (view["db2"].facts!.isReadOnly, view["db2"].facts!.channels) = (false, [])
            view["db2"].facts!.executed = ServerSamples.set("db1:1-10,db2:1")
            var answers = view.allFacts.mapValues { ServerMonitor.Response(facts: $0, queriedAt: start + .seconds(second)) }
            answers["db2"]!.queriedAt = start + .seconds(asked)
            memory.fillIn(&view, with: answers, at: start + .seconds(second))
            return FailoverDecision(view).next
        }
        _ = next(second: 0, askedAt: 0)
        memory.recordTaskStart(.examine(ServerSamples.set("db2:1"), unprovedReason: "d"), for: "db2")
        memory.recordTaskEnd(for: "db2", with: .init(failure: ServerTaskError(reason: "r", needsOperator: true)), at: start + .seconds(4))
        let actions = [next(second: 5, askedAt: 3), next(second: 7, askedAt: 7)]
        #expect(actions == [.wait(for: "db2"), .change(.promote("db2"))])
    }

    @Test func `a missing privilege is reported beside the text`() {
        var status = FailoverStatus()
        status.recordTaskEnd(at: "db1", failure: "any wording", isDenied: true, at: .now())
        status.recordTaskEnd(at: "db2", failure: "denied", at: .now())
        let report = FailoverReport(problems: status.problems, denied: status.denied)
        #expect(report.isDenied(at: "db1") && !report.isDenied(at: "db2"))
    }

    // MARK: - Covered GTIDs

    @Test func `covering lets a server go that was held for these transactions, and no other one`() {
        let purged = ErrantExamination(ServerSamples.set("db2:1"), executed: GTIDSet()).reasonToKeep(unprovedReason: nil) ?? ""
        for (reason, standing) in [(purged, RegisteredServer.Standing.fenced), ("it has skipped transactions", .held)] {
            let overview = ServerSamples.overview({ _ = $0.setStanding(.held, of: "db2", reason: reason) })
            #expect(overview.alerts[0].hint.contains("servers errant db2") == (standing == .fenced))
            var settings = ServerSamples.settings { _ = $0.setStanding(.held, of: "db2", reason: reason) }
            settings.noteCover(of: ServerSamples.set("db2:1"), at: "db2", isForced: true, releases: true)
            #expect(settings.failover["db2"]?.standing == standing)
        }
    }

    @Test func `the cause of a hold is stored`() throws {
        var settings = ServerSamples.settings { $0.featureLevel = .supported }
        let change = FailoverDecision.Change.standing(.held, of: "db2", reason: "any wording", holdCause: .ownTransactions)
        _ = change.apply(to: &settings, epoch: settings.failover.primary?.epoch ?? 0, at: 0)
        try settings.checkLevel()
        let bytes = try #require(settings.failover["db2"]).encoded()
        let server = try RegisteredServer(decoding: bytes.span.bytes)
        #expect(server.standing == .held && server.isHeldForOwnTransactions)
        _ = settings.setStanding(.fenced, of: "db2")
        #expect(settings.failover["db2"]?.holdCause == nil)
    }

    @Test func `nothing is covered for a server that accepts writes or is being undone, or without a primary`() {
        func refusal(_ overview: ServerOverview) -> String? {
            do { _ = try overview.primaryToCover(for: overview.settings["db2"]!) } catch { return error.code }
            return nil
        }
        #expect(refusal(ServerSamples.overview()) == nil)
        #expect(refusal(ServerSamples.overview(seen: { $0["db2"].facts!.isReadOnly = false })) == "server_writable")
        #expect(refusal(ServerSamples.overview({ _ = $0.setStanding(.undoing, of: "db2") })) == "change_in_progress")
        #expect(refusal(ServerSamples.overview(seen: { $0.isReadingBinlog = false })) == "no_primary")
    }
}
