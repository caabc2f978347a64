import LogFormat

@testable import NodeFailover
@testable import NodeStatus

/// The site of ``ServerSamples`` in two regions: n1 to n3, db1 and db2 in east; n4 to n6 and db3 in west.
enum RegionSamples {
    static let regions = Regions(names: ["east": ["n1", "n2", "n3", "db1", "db2"], "west": ["n4", "n5", "n6", "db3"]])

    /// One letter for each of n1 and so on: v for a voter, l for a learner.
    static func membership(_ roles: String) -> Membership {
        Membership(members: roles.enumerated().map { ClusterFixture.member("n\($0 + 1)", role: $1 == "v" ? .voter : .learner) })
    }

    static func settings(_ change: (inout ClusterSettings) -> Void = { _ in }) -> ClusterSettings {
        ServerSamples.settings { settings in
            (settings.failover.regions, settings.failover.isAutomatic) = (regions, true)
            change(&settings)
        }
    }

    /// What the leader n1 knows. n2 and n4 report that all is well.
    static func overview(
        votes: String = "east", _ change: (inout ClusterSettings) -> Void = { _ in },
        seen: (inout FailoverDecision.View) -> Void = { _ in },
        standby: (inout ClusterReport) -> Void = { _ in }
    ) -> ServerOverview {
        let site = ServerSamples.overview {
            $0 = settings(change)
        } seen: { view in
            view.votingRegion = votes
            seen(&view)
        }
        return ServerOverview(view: site.view, cluster: cluster(standby: standby))
    }

    static func cluster(
        roles: String = "vvvl", own: (inout ClusterReport) -> Void = { _ in }, standby: (inout ClusterReport) -> Void = { _ in }
    )
        -> ClusterView
    {
        var (leader, far) = (ClusterFixture.report("n1", role: .leader), ClusterFixture.report("n4", role: .learner))
        far.standby = ClusterReport.Standby(logAgeSeconds: 1, proxies: ["app1:6446"])
        own(&leader)
        standby(&far)
        let heard = [ClusterFixture.report("n2"), ClusterFixture.report("n3"), far]
        var cluster = ClusterFixture.view(own: leader, leader: "n1", heard: heard.map { ($0, .seconds(1)) }, membership: membership(roles))
        cluster.regions = regions
        return cluster
    }
}
