import ClusterAPI
import LogFormat

/// The damaged segments that the checks of this node's log have found, and how many were replaced. It feeds the alerts and the metrics.
package struct RepairStatus: Sendable {
    package var damaged: [SegmentDamage] = []
    /// When the last round through all closed segments ended, in seconds since 1970; nil before the first.
    package var lastRound: UInt64?
    /// Segments that were replaced since the process began.
    package var replaced = 0

    package init() {}
}

/// A segment that is known to be damaged and has not been replaced yet.
package struct SegmentDamage: Hashable, Sendable {
    /// The index of the segment entry that the segment begins with.
    package var firstIndex: UInt64
    package var path: String
    /// The damage; nil if an earlier run of the process found it and this run has not checked the file yet.
    package var reason: String?
    /// Why it has not been replaced yet; nil before the first attempt has failed.
    package var obstacle: String?

    package init(firstIndex: UInt64, path: String, reason: String? = nil, obstacle: String? = nil) {
        self.firstIndex = firstIndex
        self.path = path
        self.reason = reason
        self.obstacle = obstacle
    }
}

extension AlertAnswer {
    /// The alert about a damaged segment of this node's log. The hint depends on where an intact copy can come from: another member,
    /// unless this node `isAlone` as a voter; the archive; or a backup.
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
