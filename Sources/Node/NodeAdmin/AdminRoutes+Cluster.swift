import ClusterAPI
import HTTPTypes

/// Which cluster the node belongs to.
package protocol ClusterBackend: Sendable {
    /// This is asked for many requests, so it must not wait.
    func clusterAnswer() -> ClusterAnswer
    func nameCluster(_ naming: ClusterNaming) async throws(AdminError) -> ClusterAnswer
}

extension AdminRoutes {
    static func cluster(_ node: any ClusterBackend) -> [AdminRoute] {
        [
            .read(API.cluster, "The cluster's UUID and name.", node.clusterAnswer),
            .change(API.nameCluster, "Sets or changes the cluster's name.", body: node.nameCluster),
        ]
    }
}

extension ClusterAnswer {
    /// - Parameter wanted: the name or the UUID of the cluster that a request is for.
    /// - Throws: 409 if this is another cluster.
    func check(wanted: String) throws(AdminError) {
        guard wanted != name, wanted != id else { return }
        throw AdminError(
            .conflict, code: .otherCluster,
            message: "this node belongs to the cluster \(shownName), not to \(wanted.prefix(64))",
            hint: "Correct the addresses." + (name == nil ? " If this is the right cluster, set its name with kingbus-ctl apply." : ""))
    }
}
