import Common
import LogFormat
import NIOCore
import Raft

@testable import NodeConsensus
@testable import NodeStatus

/// Nodes that run an older build until they are upgraded, and leaders that raise the feature level after that.
extension Simulation {
    /// Installs this build on a node that has an older one. If the node runs, it is restarted.
    func upgrade(_ node: SimulatedNode) {
        guard node.level < .supported else { return }
        note(node, "is upgraded")
        oracle.totals.upgrades += 1
        node.level = .supported
        end(node, .kill)
    }

    /// Lets a leader raise the feature level, as `Node` does once a second. An older build has no level to raise.
    func raiseLevel(_ life: Life) {
        guard life.isLeader, life.node.level == .supported else { return }
        let raft = life.consensus.raft
        var support = LevelSupport(term: raft.term, leader: raft.id)
        if sabotage == .raisesLevelUnasked {
            for member in raft.configuration.members { support.record(.supported, of: member, in: raft.term) }
        }
        let maxAge = UInt64(ClusterReports.reportTimeout.nanoseconds / 1000)
        for (member, report) in life.levels where now - report.time <= maxAge {
            support.record(report.level, of: member, in: report.term)
        }
        life.consensus.raiseFeatureLevel(support)
    }
}
