import ClusterAPI
import LogFormat

extension AlertAnswer {
    /// The alert about a damaged segment of this node's log. The hint depends on where an intact copy can come from.
    ///
    /// - Parameter isAlone: whether this node is the only voter.
    init(_ damage: SegmentDamage, directory: String, isAlone: Bool, hasArchive: Bool = false) {
        let reason = damage.reason.map { ": \($0)" } ?? " (detected before this node was last started)"
        let obstacle = damage.obstacle.map { "; \($0)" } ?? ""
        self.init(
            code: .segmentDamaged, message: "\(damage.path) is damaged\(reason)\(obstacle)",
            hint: isAlone && hasArchive
                ? "The file is restored from the archive automatically. If it is not archived, stop the node and restore the file from "
                    + "a backup."
                : isAlone
                    ? "All other segments are still served. Stop the node, restore the file from a backup, and start the node. Or start "
                        + "the node with an empty data directory, if the upstream still has all binlogs that the replicas need."
                    : "The file is replaced automatically with another member's copy. Until then, the other members elect a leader "
                        + "without this node if they can.")
    }
}
