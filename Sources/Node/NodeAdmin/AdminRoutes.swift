import ClusterAPI
import HTTPTypes

/// The operation and the description of each route of ``API``.
///
/// Each group of routes has a file `AdminRoutes+GROUP` with the protocol of its backend. The API may call a backend from any thread, and
/// several methods at once. The client sees the answers, so they must contain no secrets. Changes answer once they are committed, and succeed
/// if there is nothing to change.
package struct AdminRoutes: Sendable {
    let all: [AdminRoute]
    let leader: any LeaderBackend
    let cluster: any ClusterBackend

    package init(
        leader: any LeaderBackend, status: any StatusBackend, log: any LogBackend, members: any MembersBackend,
        upstream: any UpstreamBackend, servers: any ServersBackend, errant: any ErrantBackend, balancers: any BalancersBackend,
        failover: any FailoverBackend, retention: any RetentionBackend, consumers: any ConsumersBackend, users: any UsersBackend,
        archive: any ArchiveBackend, drill: any DrillBackend, controls: any ControlsBackend, metrics: any MetricsBackend,
        probes: any ProbesBackend, cluster: any ClusterBackend, handover: any HandoverBackend, routing: any RoutingBackend,
        access: any AccessBackend, rows: any RowsBackend, regions: any RegionsBackend
    ) {
        let groups: [[AdminRoute]] = [
            Self.status(status), Self.log(log), Self.members(members), Self.upstream(upstream), Self.servers(servers), Self.errant(errant),
            Self.balancers(balancers), Self.failover(failover), Self.retention(retention), Self.consumers(consumers), Self.users(users),
            Self.archive(archive), Self.drill(drill), Self.controls(controls), [Self.page, Self.metrics(metrics)], Self.probes(probes),
            Self.cluster(cluster), Self.handover(handover), [Self.routing(routing)], Self.access(access), Self.rows(rows),
            Self.regions(regions),
        ]
        all = Self.described(groups.flatMap(\.self))
        self.leader = leader
        self.cluster = cluster
    }

    private static let page = AdminRoute(
        API.page, "A live status page for the cluster. The page itself requires no token.", answer: .page
    ) { (_) async throws(AdminError) in LivePage.answer }

    /// The routes, followed by the one that describes them and itself.
    private static func described(_ routes: [AdminRoute]) -> [AdminRoute] {
        let description = AdminRoute(API.openAPI, "This OpenAPI document.", answer: .object) {
            (_) async throws(AdminError) in try .json(OpenAPIDocument.make(described(routes)))
        }
        return routes + [description]
    }
}

/// The way to the leader, which makes all changes.
package protocol LeaderBackend: Sendable {
    /// Passes a change on to the leader.
    ///
    /// - Returns: the leader's answer; nil if this node has to carry the change out itself.
    func forward(_ change: ForwardedChange) async throws(AdminError) -> AdminAnswer?

    /// Whether the node leads or knows a leader. If not, what it knows about the cluster may be out of date.
    var hasLeader: Bool { get }
}
