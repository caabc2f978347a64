import ClusterAPI
import LogFormat
import MySQLClient
import NIOCore
import Testing

@testable import NodeFailover
@testable import NodeStatus

/// When a leader runs its hook, and what waits for it.
@Suite struct HookScheduleTests {
    /// A leader and its log.
    private struct Leader {
        var settings = ServerSamples.settings()
        let hook: FailoverHook
        var schedule: HookSchedule
        var now = NIODeadline.uptimeNanoseconds(0)

        init(hasHook: Bool = true, isRequired: Bool = false) {
            hook = FailoverHook(path: "hook", timeoutSeconds: 10, isRequired: isRequired)
            schedule = HookSchedule(for: hasHook ? hook : nil)
            settings.featureLevel = .supported
            _ = view()
        }

        mutating func commit(_ change: (inout ClusterSettings) -> Bool) {
            let old = settings
            let fits = change(&settings)
            #expect(fits)
            settings.recordChanges(since: old, at: 9_000_000, by: "")
            _ = view()
        }

        mutating func view(stepAge: Double = 0) -> FailoverDecision.View {
            var view = ServerSamples.overview().view
            (view.settings, view.isOwnStep, view.stepAge) = (settings.failover, true, stepAge)
            view["db2"].facts!.channels = []
            schedule.update(&view, settings, at: now)
            return view
        }

        mutating func next(stepAge: Double = 0) -> FailoverDecision.Action { FailoverDecision(view(stepAge: stepAge)).next }

        var wanted: [String] { schedule.wanted.map(\.name) }

        mutating func end(_ name: String, failure: String? = nil) throws {
            schedule.recordEnd(try #require(schedule.wanted.first { $0.name == name }), failure: failure, at: now)
            record()
        }

        mutating func record() {
            let schedule = schedule
            commit { schedule.record(in: &$0, at: 1) || true }
        }

        /// Another node leads.
        mutating func change() {
            schedule = HookSchedule(for: hook)
            record()
        }

        mutating func choose() {
            commit { $0.closePrimary(of: 1, because: .silence, at: 1) }
            commit { $0.choosePrimary("db2", of: 2, at: 1) }
        }

        var alerts: [String] {
            var overview = ServerSamples.overview()
            overview.history = settings.history
            return overview.alerts.map { "\($0.code): \($0.message)" }
        }
    }

    @Test func `the time of a planned change begins when its hook has ended`() throws {
        var leader = Leader()
        leader.commit { $0.leavePrimary(to: "db2", at: 1) }
        #expect(leader.next(stepAge: 9) == .wait(for: "the hook 'before-change'"))
        #expect(leader.schedule.wanted.first?.input.contains(#""planned":true"#) == true)
        try leader.end("before-change")
        #expect(leader.next(stepAge: 9) == .perform(.makeReadOnly, on: "db1"))
        leader.now = leader.now + .seconds(5)
        #expect(leader.next(stepAge: 14) == .change(.abortSwitchover))
    }

    @Test func `a failure of that hook gives the change up, and the next change asks again`() throws {
        var leader = Leader()
        leader.commit { $0.leavePrimary(to: "db2", at: 1) }
        try leader.end("before-change", failure: "exited with code 1")
        #expect(leader.settings.failover.primary?.step == .open && leader.wanted == ["failed"])
        #expect(leader.settings.history.events.last?.message.hasSuffix("canceled the switchover: it exited with code 1") == true)
        leader.commit { $0.leavePrimary(to: "db2", at: 1) }
        #expect(leader.wanted == ["failed"])
        try leader.end("failed")
        #expect(leader.wanted == ["before-change"])
    }

    @Test func `the next primary is opened after the hook for the closed one, also if that fails`() throws {
        var leader = Leader()
        leader.choose()
        leader.change()
        #expect(leader.next() == .wait(for: "the hook 'closed'"))
        #expect(
            leader.schedule.wanted.map(\.input) == [
                #"{"cause":"silence","cluster":null,"epoch":2,"event":"closed","from":"db1","from_address":"db1:3306","#
                    + #""message":"Kingbus no longer acknowledges commits from db1: it was unresponsive for at least 3 s","planned":false,"#
                    + #""server":"db1","server_address":"db1:3306","to":null,"to_address":null}"# + "\n"
            ])
        try leader.end("closed", failure: "timed out after 10 seconds")
        #expect(leader.next() == .change(.promote("db2")) && leader.alerts == [])
        leader.commit { $0.openPrimary("db2", of: 2, at: 1) }
        #expect(leader.wanted == ["promoted"])
        try leader.end("promoted")
        #expect(leader.wanted == [])
    }

    @Test func `a required hook is repeated until it succeeds, also by the next leader`() throws {
        var leader = Leader(isRequired: true)
        leader.choose()
        leader.schedule.waivedEpoch = 1
        try leader.end("closed", failure: "exited with code 1")
        let reason = "the hook 'closed' to succeed (it exited with code 1), or for kingbus-ctl failover --to db2 --force"
        #expect(leader.next() == .wait(for: reason) && leader.wanted == [])
        leader.now = leader.now + HookSchedule.repeatPause
        #expect(leader.next() == .wait(for: reason) && leader.wanted == ["closed"])
        try leader.end("closed", failure: "exited with code 1")
        leader.change()
        #expect(leader.next() == .wait(for: "the hook 'closed'"))
        try leader.end("closed")
        #expect(leader.next() == .change(.promote("db2")))
    }

    @Test func `a required hook stops no change that a person has asked for or has forced`() throws {
        var leader = Leader(isRequired: true)
        var requested = leader
        requested.commit { $0.closePrimary(of: 1, because: .request, at: 1) }
        requested.commit { $0.choosePrimary("db2", of: 2, at: 1) }
        try requested.end("closed", failure: "exited with code 1")
        #expect(requested.next() == .change(.promote("db2")))

        leader.choose()
        try leader.end("closed", failure: "exited with code 1")
        leader.schedule.waivedEpoch = 2
        #expect(leader.next() == .change(.promote("db2")))
        leader.record()
        #expect(leader.settings.history.events.contains { $0.hook == .failed("exited with code 1") })
        leader.change()
        #expect(leader.next() == .change(.promote("db2")))
    }

    @Test func `the next leader repeats only the calls that have not ended`() throws {
        var leader = Leader()
        leader.choose()
        try leader.end("closed")
        leader.change()
        #expect(leader.next() == .change(.promote("db2")))
        leader.commit { $0.openPrimary("db2", of: 2, at: 1) }
        leader.commit { $0.setStanding(.held, of: "db1", reason: "r") }
        leader.change()
        #expect(leader.wanted == ["promoted"])
        try leader.end("promoted")
        leader.change()
        #expect(leader.wanted == ["held"])
        // A failover does not wait for it.
        leader.commit { $0.closePrimary(of: 2, because: .request, at: 1) }
        #expect(leader.wanted == ["closed", "held"] && leader.schedule.wanted[0].input.contains(#""planned":false"#))
    }

    @Test func `no server is closed while the hook still sends clients to it`() throws {
        var leader = Leader()
        leader.choose()
        try leader.end("closed")
        leader.commit { $0.openPrimary("db2", of: 2, at: 1) }
        var planned = leader
        planned.commit { $0.leavePrimary(to: "db3", at: 1) }
        #expect(planned.wanted == ["promoted"] && planned.view().waitsForHook)
        try planned.end("promoted")
        #expect(planned.wanted == ["before-change"])

        leader.commit { $0.closePrimary(of: 2, because: .silence, at: 1) }
        #expect(leader.wanted == ["closed"])
        leader.change()
        #expect(leader.wanted == ["closed"] && leader.settings.history.awaitingHook.map(\.kind) == [.closed] && leader.alerts == [])
    }

    @Test func `without a hook nothing waits, and a later leader runs nothing for these events`() {
        var leader = Leader(hasHook: false)
        leader.choose()
        #expect(leader.next() == .change(.promote("db2")))
        leader.commit { $0.openPrimary("db2", of: 2, at: 1) }
        var late = leader
        leader.record()
        #expect(leader.settings.history.awaitingHook == [])
        // The leader has died before that. The closed server must not be powered off now.
        late.change()
        #expect(late.wanted == ["promoted"] && late.settings.history.awaitingHook.map(\.kind) == [.promoted])
    }

    @Test func `a failure is an alert until the same event succeeds`() throws {
        var leader = Leader()
        func giveUp(failure: String?) throws {
            leader.commit { $0.leavePrimary(to: "", at: 1) }
            leader.commit { $0.keepPrimary(at: 1) }
            try leader.end("failed", failure: failure)
        }
        try giveUp(failure: "exited with code 2")
        leader.commit { $0.setStanding(.held, of: "db3", reason: "r") }
        try leader.end("held")
        #expect(leader.alerts == ["hook_failed: the hook for the event 'failed' of db1 at 1970-01-01T02:30:00Z exited with code 2"])
        var later = ServerSamples.overview(seen: { $0.now = 9000 + 3600 })
        later.history = leader.settings.history
        #expect(later.alerts == [])
        try giveUp(failure: nil)
        #expect(leader.alerts == [])
    }
}
