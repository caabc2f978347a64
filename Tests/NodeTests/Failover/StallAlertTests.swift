import ClusterAPI
import Common
import MySQLClient
import NIOCore
import Testing

@testable import LogFormat
@testable import NodeFailover
@testable import NodeStatus
@testable import NodeUpstream

/// Commits that wait, or will wait after the next step, are an alert.
@Suite struct StallAlertTests {
    @Test func `commits that wait behind a large transaction are reported, and the primary does not count as stuck`() {
        var overview = ServerSamples.overview(seen: { view in
            (view["db1"].facts!.isAwaitingACK, view["db1"].facts!.owned) = (true, ServerSamples.set("db1:11"))
            for second in 0...8 {
                view["db1"].progress.record(
                    view["db1"].facts!, log: LogMoment(required: view.required, index: UInt64(second)),
                    at: .uptimeNanoseconds(0) + .seconds(Int64(second)))
            }
        })
        #expect(overview.alerts.first?.message.hasSuffix("behind earlier transactions that the cluster is still storing") == true)
        overview.openRun = LogState.OpenRun(index: 1, offset: 0, gtid: try! GTID(parsing: "\(ServerSamples.uuid("db1")):11"))
        overview.openRun?.lastOffset = 48_000_000
        #expect(overview.alerts.map(\.code) == ["large_transaction"])
        #expect(overview.alerts.first?.message.hasSuffix("a1:11 (48 MB stored)") == true)
        #expect(overview.view["db1"].progress.reasonForWaiting == nil)
    }

    @Test func `a node without a standby is reported while commits wait for the cluster`() {
        var cluster = ServerSamples.overview().cluster
        (cluster.own.standbyProblem, cluster.own.upstream.state, cluster.own.upstream.semiSync) = ("the account is locked", .running, false)
        #expect(!cluster.alerts.contains { $0.has(.noStandby) })
        cluster.own.upstream.semiSync = true
        #expect(cluster.alerts.filter { $0.has(.noStandby) }.map(\.subject) == ["n1"])
    }

    @Test func `a lock is reported after five seconds, also if the last answer was quicker than the first`() {
        var (facts, progress) = (ServerSamples.facts("db1"), ServerProgress())
        facts.isLocked = true
        for answer in Int64(0)...5 {
            #expect(progress.reasonForWaiting == nil)
            progress.record(
                facts, log: LogMoment(required: facts.executed, index: 1), at: .uptimeNanoseconds(0) + .milliseconds(999 * answer))
        }
        #expect(progress.reasonForWaiting == "a global read lock has been held for 5 s")
    }

    @Test(arguments: [true, false]) func `a follower that is behind shows a surplus only if commits do not wait`(waits: Bool) {
        var overview = ServerSamples.overview(seen: {
            ($0["db1"].facts!.executed, $0["db1"].facts!.waitsForACK) = (ServerSamples.set("db1:1-11"), waits)
        })
        var leader = ClusterFixture.report("n2", role: .leader)
        leader.upstream.state = .running
        overview.cluster = ClusterFixture.view(own: ClusterFixture.report("n1"), leader: "n2", heard: [(leader, .seconds(1))])
        #expect(overview.answer.servers[0].surplusGTIDSet?.isEmpty == waits)
    }

    @Test func `a node that may have missed a failover advises neither to close the new primary nor to open the former one`() {
        var overview = ServerSamples.overview(seen: {
            ($0["db1"].facts!.isReadOnly, $0["db2"].facts!.isReadOnly, $0["db2"].facts!.channels) = (true, false, [])
        })
        func withSQL() -> Set<String> { Set(overview.alerts.filter { $0.hint.contains("Run on") }.map(\.code)) }
        #expect(withSQL().isSuperset(of: ["primary_closed", "server_writable"]))
        // In the middle of a change, the leader names no primary.
        let changing = ClusterFixture.report("n2", role: .leader)
        var leader = ClusterFixture.report("n2", role: .leader)
        leader.failover = FailoverReport(primary: .init(name: "db2", ageSeconds: 0, unstored: "", isWritable: true))
        for cluster in [
            ClusterFixture.view(own: ClusterFixture.report("n1"), leader: nil, heard: []),
            ClusterFixture.view(own: ClusterFixture.report("n1"), leader: "n2", heard: [(leader, .seconds(1))]),
            ClusterFixture.view(own: ClusterFixture.report("n1", role: .leader), leader: "n1", heard: []),
            ClusterFixture.view(own: ClusterFixture.report("n1"), leader: "n2", heard: [(changing, .seconds(1))]),
        ] {
            overview.cluster = cluster
            #expect(withSQL() == [] && overview.alerts.contains { $0.has(.serverWritable) })
        }
    }

    @Test func `the log's hint for a lock-out names its condition and its risk`() {
        let hint = UpstreamFailure.stalledLogin("no answer").hint
        #expect(hint.contains("only if all of this holds: the server is still the primary"))
        #expect(hint.contains("confirmed to clients before the cluster has stored them"))
    }

    @Test func `without a majority, the hint has the bypass if that would help, and no failover is promised`() throws {
        func alerts(seen: (inout FailoverDecision.View) -> Void) -> [AlertAnswer] {
            var overview = ServerSamples.overview({ $0.failover.isAutomatic = true }, seen: seen)
            overview.cluster = ClusterFixture.view(own: ClusterFixture.report("n1"), leader: nil, heard: [])
            return overview.cluster.alerts(at: overview.primaryState) + overview.alerts
        }
        func wait(_ view: inout FailoverDecision.View) {
            ServerSamples.stall(&view) { ($0.isAwaitingACK, $0.owned) = (true, ServerSamples.set("db1:11")) }
        }
        #expect(alerts(seen: wait)[0].hint.hasSuffix("without them. If commits must go on now, run kingbus-ctl bypass."))
        let (open, closed) = (alerts { _ in }[0], alerts { $0["db1"].facts!.isReadOnly = true }[0])
        let replaced = alerts {
            wait(&$0)
            ($0["db2"].facts!.isReadOnly, $0["db2"].facts!.channels) = (false, [])
        }[0]
        for alert in [open, closed, replaced] {
            #expect(alert.message == "there is no leader" && alert.hint.contains("cannot tell whether the application can commit"))
        }
        #expect(open.hint.contains("If commits are blocked and") && closed.hint.contains("If no server is writable and"))
        #expect(!replaced.hint.contains("bypass"))
        let bypassed = alerts { view in
            view.settings.bypasses = [BypassRecord(id: 1, primaryUUID: ServerSamples.uuid("db1"))]
            view.setBypasses(marks: [])
        }[0]
        #expect(bypassed.message == "there is no leader" && !bypassed.hint.contains("bypass"))
        let gone = alerts { ($0["db1"].facts, $0.isPrimaryUnreachable) = (nil, true) }
        #expect(!gone[0].hint.contains("bypass"))
        #expect(
            gone.first { $0.has(.primaryGone) }?.message.hasSuffix("failover cannot start until the cluster has a leader") == true)
    }

    @Test func `two voters are a warning`() {
        var cluster = ServerSamples.overview().cluster
        #expect(cluster.pairWarning == nil)
        cluster.membership.members.removeLast()
        #expect(cluster.pairWarning?.contains("losing either one") == true)
    }

    @Test func `a follower whose log is a moment behind does not report a paused failover`() {
        let overview = ServerSamples.overview({ $0.failover.isAutomatic = true }, seen: { $0.lossRisk = "it has committed more" })
        #expect(overview.alerts.isEmpty)
    }

    @Test func `a chosen server whose replication has stopped without an error is reported`() {
        let overview = ServerSamples.overview(
            { _ = $0.closePrimary(of: 1, because: .request, at: 1) && $0.choosePrimary("db2", of: 2, at: 1) },
            seen: { ($0["db2"].facts!.executed, $0["db2"].facts!.channels[0].isApplying) = (ServerSamples.set("db1:1-9"), false) })
        #expect(overview.alerts.contains { $0.has(.serverReplication) && $0.subject == "db2" })
        #expect(overview.answer.servers.map(\.isChosen) == [nil, true, nil])
    }

    @Test func `a former primary on its way back would not be next`() {
        #expect(ServerSamples.overview(ServerSamples.replace, seen: ServerSamples.replaced).nextPrimary == "db3")
    }

    @Test func `the history says why a change was given up, and who has read what is undone`() {
        var view = ServerSamples.overview().view
        (view.isOwnStep, view.switchoverWait) = (true, "db2 to catch up")
        view["db1"].formerReaders = [DirectReader(serverID: 7, serverUUID: ServerSamples.uuid("db7"))]
        let decision = FailoverDecision(view)
        #expect(decision.event(for: .abortSwitchover)?.message.hasSuffix("it timed out waiting for db2 to catch up") == true)
        view["db1"].isBackingOff = true
        #expect(
            FailoverDecision(view).event(for: .abortSwitchover)?.message.hasSuffix("a statement that Kingbus ran on db1 failed") == true)
        #expect(
            decision.event(for: .standing(.undoing, of: "db1"))?.message.hasPrefix("the replica with server_id 7 replicated from db1")
                == true)
    }

    @Test func `a replica that lacks skipped transactions is not told to start its replication`() {
        let overview = ServerSamples.overview(seen: { view in
            view.log.formUnion(ServerSamples.set("db3:1-50"))
            (view["db2"].facts!.channels[0].isReceiving, view["db2"].facts!.channels[0].receiverError) = (false, "purged")
        })
        #expect(overview.alerts.first { $0.subject == "db2" }?.hint.contains("SET GLOBAL gtid_purged = '+") == true)
    }
}
