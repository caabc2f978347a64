import ClusterAPI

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
            .read(API.members, "The cluster's members.", node.membersAnswer),
            .change(
                API.addMember, "Adds a node that has an empty data directory. It becomes a voter once it has caught up.",
                body: node.addMember),
            .change(API.removeMember, "Removes a member from the cluster.", name: node.removeMember),
            .change(API.promoteMember, "Promotes a learner that has caught up to a voter.", name: node.promoteMember),
            .change(
                API.transferLeadership,
                "Transfers leadership to the specified member, or to the member with the most complete log.",
                body: node.transferLeadership),
        ]
    }
}
