import ClusterAPI
import Common
import LogFormat

extension AlertAnswer {
    init(_ damage: SegmentDamage, directory: String, isAlone: Bool, hasArchive: Bool = false) {
        let reason = damage.reason.map { ": \($0)" } ?? ", as was found before this start"
        let obstacle = damage.obstacle.map { "; \($0)" } ?? ""
        self.init(
            code: .segmentDamaged, message: "\(damage.path) is damaged\(reason)\(obstacle)",
            hint: isAlone && hasArchive
                ? "The archive's copy takes its place by itself. If the archive lacks it, stop the node and put the file back from a backup."
                : isAlone
                    ? "Everything else is served. Stop the node, put the file back from a backup, and start it; or begin with an empty data "
                        + "directory, if the upstream still has all that the replicas need."
                    : "Another member's copy takes its place by itself; until then the others vote and lead without this node if they can.")
    }
}
