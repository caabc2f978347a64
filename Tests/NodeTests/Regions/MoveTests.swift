import ClusterAPI
import Common
import LogFormat
import MySQLClient
import NIOCore
import NodeAdmin
import Testing

@testable import NodeFailover
@testable import NodeStatus

/// The leader's decisions, and the status, with two regions.
@Suite struct MoveTests {
    private func move(_ settings: inout ClusterSettings) { settings.failover.regions.move = Regions.Move(to: "db3", at: 10_000) }

    private func refusal(_ overview: ServerOverview, to name: String?) -> String? {
        do throws(AdminError) { try overview.check(FailoverRequest(to: name)) } catch { return error.message }
        return nil
    }

    @Test func `a server of the standby region is promoted only by name`() {
        let overview = RegionSamples.overview(seen: { $0["db2"].facts = nil })
        #expect(overview.decision.automaticCandidates == [] && overview.decision.switchoverTarget(named: nil) == nil)
        #expect(refusal(overview, to: nil)?.contains("db3: it is in the standby region west") == true)
        #expect(refusal(overview, to: "db3") == nil && overview.movesVotes(for: FailoverRequest(to: "db3")))
        let failed = RegionSamples.overview(seen: { ($0["db1"].facts, $0["db2"].facts, $0.isPrimaryUnreachable) = (nil, nil, true) })
        #expect(failed.decision.replacePrimary(because: .silence) == nil && !failed.movesVotes(for: FailoverRequest(to: "db3")))
    }

    @Test func `a load balancer's readers stay in the primary's region, unless it names the other`() {
        let check = HealthCheck(settings: RegionSamples.settings().failover, log: GTIDSet())
        #expect(check.reason(for: "db2", outside: nil) == nil && check.reason(for: "db3", outside: "west") == nil)
        #expect(check.reason(for: "db3", outside: nil) == "it is in region west, not in east")
    }

    @Test func `a move needs nodes that could lead`() {
        let behind = RegionSamples.overview(standby: { $0.standby?.logAgeSeconds = 30 })
        #expect(refusal(behind, to: "db3") == "region west cannot take over the votes: n4 has not caught up with the cluster log")
        let blind = RegionSamples.overview(standby: { $0.failover = FailoverReport(silent: ["db3"]) })
        #expect(refusal(blind, to: "db3")?.hasSuffix("n4 cannot reach db3") == true)
        #expect(refusal(RegionSamples.overview(move), to: "db2") == "a primary change to db3 is already in progress")
    }

    @Test func `the switchover begins when the votes have arrived`() {
        #expect(RegionSamples.overview(move).decision.next == .idle)
        #expect(RegionSamples.overview(votes: "west", move).decision.next == .change(.beginSwitchover))
        var settings = RegionSamples.settings(move)
        #expect(FailoverDecision.Change.beginSwitchover.apply(to: &settings, epoch: 1, at: 2))
        #expect(settings.failover.primary?.step == .leaving && settings.failover.primary?.target == "db3")
        #expect(settings.failover.regions.move == nil)
    }

    @Test func `a move ends if the votes do not arrive, or the target fails`() {
        let late = RegionSamples.overview(move, seen: { $0.now += Regions.Move.seconds })
        #expect(late.decision.next == .change(.endMove(reason: "the nodes of its region did not catch up")))
        func next(after seconds: Double) -> FailoverDecision.Action {
            RegionSamples.overview(
                votes: "west", move, seen: { ($0["db3"].facts, $0.stepAge, $0.now) = (nil, seconds, 10_000 + UInt64(seconds)) }
            ).decision.next
        }
        #expect(next(after: 1) == .idle)
        #expect(next(after: FailoverDecision.moveTimeout) == .change(.endMove(reason: "db3 could not be promoted: it does not respond")))
    }

    @Test func `the voting region replaces a primary that fails during a move`() {
        let overview = RegionSamples.overview(votes: "west", move, seen: { ($0["db1"].facts, $0.isPrimaryUnreachable) = (nil, true) })
        #expect(overview.decision.automaticCandidates == ["db3", "db2"])
        guard case .change(.stopAcknowledging(.silence, _, _, _, _)) = overview.decision.next else {
            Issue.record("\(overview.decision.next)")
            return
        }
    }

    @Test func `a replica reads in its own region while a node there is current`() {
        func node(_ name: String) -> HostPort { HostPort(host: name, port: 2) }
        func next(
            of server: String, from source: String, tried: Set<HostPort> = [], _ change: (inout ClusterReport) -> Void = { _ in }
        ) -> FailoverDecision.Action {
            RegionSamples.overview(seen: { view in
                view.sources = RegionSamples.cluster(standby: change).sources
                (view["db2"].facts!.channels[0].source, view["db3"].facts!.channels[0].source) = (node("n2"), node("n4"))
                (view[server].facts!.channels[0].source, view[server].triedSources) = (node(source), tried)
            }).decision.next
        }
        #expect(next(of: "db3", from: "n4") == .idle && next(of: "db3", from: "balancer") == .idle)
        #expect(next(of: "db3", from: "n2") == .perform(.receive(from: node("n4")), on: "db3"))
        #expect(next(of: "db2", from: "n4") == .perform(.receive(from: node("n1")), on: "db2"))
        #expect(next(of: "db3", from: "n2", tried: [node("n4")]) == .idle)
        #expect(next(of: "db3", from: "n2") { $0.standby?.logAgeSeconds = nil } == .idle)
    }

    @Test func `the alerts name what a disaster would cost, a proxy that could not follow, and a single voter`() {
        func alerts(_ cluster: ClusterView, proxies: [String] = ["app1:6446"]) -> [String] {
            cluster.regionAlerts(primary: nil, proxies: proxies).map { "\($0.code): \($0.message)" }
        }
        #expect(alerts(RegionSamples.cluster(own: { $0.regionLossSeconds = 59 })) == [])
        #expect(
            alerts(RegionSamples.cluster(own: { $0.regionLossSeconds = 61.5 }))
                == ["region_behind: region west lacks the commits of the last 61 s, which a loss of region east would cost"])
        #expect(alerts(RegionSamples.cluster(roles: "vvv")).first?.hasPrefix("region_behind: region west has no node") == true)
        #expect(
            alerts(RegionSamples.cluster(), proxies: ["app1:6446", "app2:6446"])
                == ["region_behind: the proxy app2:6446 polls no node in region west, so it could not follow a move to that region"])
        #expect(
            alerts(RegionSamples.cluster(roles: "lllv"))
                == ["region_alone: only n4 in region west can vote, so all commits block if one node fails there"])
    }

    @Test func `votes that cannot follow the primary are an alert`() {
        var cluster = RegionSamples.cluster(standby: { $0.failover = FailoverReport(silent: ["db3"]) })
        cluster.primaryRegion = "west"
        #expect(
            cluster.regionAlerts(primary: "db3", proxies: []).map(\.message)
                == ["commits on db3 wait for the other region, because region west cannot take over the votes: n4 cannot reach db3"])
    }

    @Test func `a node that has missed a move does not count on its neighbours' votes`() {
        func hasQuorum(others role: MemberStatus.Role) -> Bool {
            let heard = ["n2", "n3"].map { (ClusterFixture.report($0, role: role), TimeAmount.seconds(1)) }
            var cluster = ClusterFixture.view(own: ClusterFixture.report("n1"), leader: nil, heard: heard)
            cluster.regions = RegionSamples.regions
            return cluster.hasQuorum(in: "east")
        }
        #expect(hasQuorum(others: .follower) && !hasQuorum(others: .learner))
    }

    @Test func `without a leader, a standby node keeps its readers unless a neighbour is better`() {
        func view(roles: String, neighbourAge: Double?) -> ClusterView {
            var neighbour = ClusterFixture.report("n5", role: .learner)
            neighbour.standby = ClusterReport.Standby(logAgeSeconds: neighbourAge, proxies: [])
            var cluster = ClusterFixture.view(
                own: ClusterFixture.report("n4", role: .learner), leader: nil, heard: neighbourAge == nil ? [] : [(neighbour, .seconds(1))],
                membership: RegionSamples.membership(roles))
            (cluster.regions, cluster.primaryRegion) = (RegionSamples.regions, "east")
            return cluster
        }
        #expect(view(roles: "vvvl", neighbourAge: nil).keepsReadersWithoutLeader)
        #expect([nil, 1, 30].map { view(roles: "vvvll", neighbourAge: $0).keepsReadersWithoutLeader } == [false, false, true])
        #expect(view(roles: "vvvl", neighbourAge: nil).alerts.first?.hint.contains("failover --region-lost --to SERVER") == true)
    }

    @Test func `a proxy counts as missing a region only after it has had the time to find it`() {
        let (proxies, start) = (KnownProxies(), ClusterFixture.now)
        func hear(_ second: Int64) {
            let sender = RoutingQuery.Sender(name: "app1:6446", run: 1, sequence: UInt64(second))
            proxies.recordReported([KnownProxies.Contact(sender: sender, epoch: 1, ageMilliseconds: 0)], at: start + .seconds(second))
        }
        hear(1)
        hear(10)
        #expect(proxies.established(at: start + .seconds(10)) == [])
        hear(20)
        #expect(proxies.established(at: start + .seconds(20)) == ["app1:6446"] && proxies.polling(at: start + .seconds(20)) == [])
        #expect(proxies.established(at: start + .seconds(26)) == [])
    }
}
