import ClusterAPI
import MySQLClient
import NIOCore
import NodeAdmin
import Testing

@testable import LogFormat
@testable import NodeFailover
@testable import NodeStatus

struct BypassDecisionTests {
    /// db2 has replaced db1, which does not answer. It is read-only, and the log has all its transactions.
    private func overview(during bypass: BypassRecord, isLeaving: Bool, wasOpened: Bool) -> ServerOverview {
        ServerSamples.overview { settings in
            ServerSamples.replace(&settings)
            if isLeaving { _ = settings.leavePrimary(to: "db3", at: 1) }
        } seen: { view in
            view["db1"].facts = nil
            view["db2"].facts?.channels = [ReplicationChannel()]
            view["db2"].facts?.waitsForACK = wasOpened
            for name in view.allFacts.keys { view[name].facts?.bypass = BypassMark(bypass) }
            view.settings.bypasses = [bypass]
            view.setBypasses(marks: [])
        }
    }

    /// The decision after several answers.
    private func action(_ overview: ServerOverview) -> FailoverDecision.Action {
        var (view, progress) = (overview.view, BypassProgress())
        for now in (1...4).map(NIODeadline.uptimeNanoseconds) {
            progress.update(view, view.allFacts.mapValues { ServerMonitor.Response(facts: $0, queriedAt: now) }, at: now)
        }
        view.bypassProgress = progress
        return FailoverDecision(view).next
    }

    @Test(arguments: ["db1", "db2"], [false, true])
    func `a planned change ends only a bypass of the primary that it leaves`(bypassed: String, wasOpened: Bool) {
        let bypass = BypassRecord(id: 1, primaryUUID: ServerSamples.uuid(bypassed))
        let open = overview(during: bypass, isLeaving: false, wasOpened: wasOpened)
        var refusal: String?
        do { try open.check(FailoverRequest(to: "db3")) } catch { refusal = error.code }
        #expect(refusal == (bypassed == "db2" ? nil : "bypass_running"))

        // The leader may see the mark only after it has accepted the request.
        let next = action(overview(during: bypass, isLeaving: true, wasOpened: wasOpened))
        if bypassed == "db2" {
            #expect(next == .change(.bypasses([bypass.at(.ended)])))
        } else {
            #expect(wasOpened ? next.waitsFor.hasPrefix("the server that is in bypass mode") : next == .change(.abortSwitchover))
        }
    }

    @Test(arguments: ["db1", "db2"]) func `a read-only primary proves only the end of its own bypass`(bypassed: String) {
        let bypass = BypassRecord(id: 1, primaryUUID: ServerSamples.uuid(bypassed)).at(.ending)
        let next = action(overview(during: bypass, isLeaving: false, wasOpened: true))
        #expect((next == .change(.bypasses([bypass.at(.ended)]))) == (bypassed == "db2"))
    }

    @Test(arguments: [true, false]) func `a primary that comes back for an interrupted bypass does not stay read-only`(isReadOnly: Bool) {
        let bypass = BypassRecord(id: 1, primaryUUID: ServerSamples.uuid("db1"))
        let overview = ServerSamples.overview { settings in
            _ = settings.closePrimary(of: 1, because: .request, at: 1)
            _ = settings.choosePrimary("db1", of: 2, at: 1)
        } seen: { view in
            view["db1"].facts?.isReadOnly = isReadOnly
            for name in view.allFacts.keys { view[name].facts?.bypass = BypassMark(bypass) }
            view.settings.bypasses = [bypass]
            view.setBypasses(marks: [])
        }
        #expect(FailoverDecision(overview.view).next == (isReadOnly ? .perform(.makeWritable, on: "db1") : .change(.promote("db1"))))
    }
}
