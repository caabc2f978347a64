import ClusterAPI
import HTTPTypes

/// The cluster's members, and its leader.
package protocol MembersBackend: Sendable {
    func membersAnswer() async -> MembersAnswer
    func addMember(_ addition: MemberAddition) async throws(AdminError) -> MembersAnswer
    func removeMember(_ name: String) async throws(AdminError) -> MembersAnswer
    func promoteMember(_ name: String) async throws(AdminError) -> MembersAnswer
    func transferLeadership(_ transfer: LeaderTransfer) async throws(AdminError) -> LeaderAnswer
}

extension AdminRoutes {
    static func members(_ node: any MembersBackend) -> [AdminRoute] {
        [
            .read("/v1/members", "The cluster's members.", node.membersAnswer),
            .change(
                .post, "/v1/members", "Adds a node that has an empty data directory. It votes once its log is complete.",
                body: node.addMember),
            .change(.delete, "/v1/members/{name}", "Removes a member from the cluster.", name: node.removeMember),
            .change(.post, "/v1/members/{name}/promote", "Makes a learner whose log is complete a voter.", name: node.promoteMember),
            .change(
                .post, "/v1/leader/transfer",
                "Makes another member the leader: the one that is named, or the one with the most complete log.",
                body: node.transferLeadership),
        ]
    }
}
