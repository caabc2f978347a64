import LogStore
import TestSupport

@testable import NodeConsensus
@testable import NodePeers
@testable import Raft

/// Data directories that are replaced with an older copy. Other nodes notice it with `PeerMemory`.
extension Simulation {
    /// Copies a node's data directory, and some seconds later replaces the directory with the copy.
    func putBackLater(_ node: SimulatedNode) {
        guard node.life != nil, !node.isRotten else { return }
        let id = node.id
        let copy = node.disk.copy()
        copy.mend()
        copy.kill()
        later(draw(300_000...5_000_000)) { $0.putBack(copy, node, id) }
    }

    private func putBack(_ copy: SimulatedFileSystem, _ node: SimulatedNode, _ id: MemberID) {
        guard !isHealed, let life = node.life, node.id == id, mayLose(node) else { return }
        // Wait until the node can report everything that it has confirmed to all others. Then the copy is older than their last report.
        guard life.consensus.appliedIndex == life.consensus.raft.log.lastIndex, reachable(from: node).count == nodes.count - 1 else {
            return later(50_000) { $0.putBack(copy, node, id) }
        }
        logLine(life)
        end(node, .kill)
        note(node, "gets an older copy of its data directory")
        node.disk = copy
        node.isOldCopy = true
    }

    /// Reports the state of a node's data directory to the others. One of them may notice only now that the directory is an older copy.
    func logLine(_ life: Life) {
        let node = life.node
        let kept = min(life.consensus.raft.durableIndex, life.consensus.appliedIndex)
        for other in reachable(from: node) {
            var memory = other.memories[node.id] ?? PeerMemory()
            if memory.isAhead(of: life.run) { return refuse(node, by: other) }
            memory.begin(life.run)
            memory.merge(ballot: life.log.durableBallot, keptIndex: kept)
            other.memories[node.id] = memory
            other.life?.levels[node.id] = (node.level, life.term, now)
        }
    }

    private func reachable(from node: SimulatedNode) -> [SimulatedNode] {
        nodes.filter { $0 !== node && $0.life != nil && !cuts.contains(Link(from: node.number, to: $0.number)) }
    }

    /// Asks the others whether the node's data directory is an older copy, before the node takes part in anything.
    ///
    /// - Returns: whether the node may start. Here an older copy starts only if it reaches all others. In the product it also starts if the
    ///   members that it reaches remember less than it has.
    func isLetIn(_ node: SimulatedNode, _ run: PeerRun) -> Bool {
        let others = reachable(from: node)
        if let other = others.first(where: { $0.memories[node.id]?.isAhead(of: run) ?? false }) {
            refuse(node, by: other)
            return false
        }
        guard !node.isOldCopy || others.count == nodes.count - 1 else {
            later(100_000) { $0.start(node) }
            return false
        }
        // Nothing has changed since the copy was made.
        node.isOldCopy = false
        return true
    }

    private func refuse(_ node: SimulatedNode, by other: SimulatedNode) {
        guard node.isOldCopy else {
            return fail(Violation("\(other.name) treats the data directory of \(node.name) as an older copy, and it is not one"))
        }
        note(node, "is refused by \(other.name): its data directory is an older copy")
        node.isRefused = true
        end(node, .kill)
        beginAgain(node)
    }

    /// Empties a data directory that was refused, as an operator does, when the others have everything that it lacks.
    private func beginAgain(_ node: SimulatedNode) {
        guard mayLose(node) else { return later(100_000) { $0.beginAgain(node) } }
        oracle.totals.oldCopies += 1
        lose(node)
        start(node)
    }
}
