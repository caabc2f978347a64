import LogFormat
import NIOCore
import Raft
import TestSupport

@testable import NodeConsensus

extension Simulation {
    private static let interval: UInt64 = 250_000

    /// Does the work of an operator for nodes that have lost their data directory: the leader removes the old incarnation, then adds the new
    /// one as a learner. The learner gets the first entry, and votes when it has caught up.
    func operate() {
        defer { later(Self.interval) { $0.operate() } }
        guard let life = nodes.compactMap(\.life).first(where: { $0.isLeader && $0.node.pausedUntil <= now }) else { return }
        let members = life.consensus.factory.state.membership.members
        for node in nodes {
            if let old = members.first(where: { $0.name == node.name && $0.incarnation != node.incarnation }) {
                return change(life, "removes \(old.name)'s old incarnation") { $0.members.removeAll { $0 == old } }
            }
            if !members.contains(where: { $0.name == node.name }) {
                guard node.level >= life.consensus.factory.state.settings.featureLevel else { return upgrade(node) }
                let member = Self.member(node, .learner)
                return change(life, "adds \(node.name)") { $0.members.append(member) }
            }
            let committed = life.consensus.committed.snapshot.state.membership.members
            if !node.isAdmitted, committed.contains(where: { $0.name == node.name && $0.incarnation == node.incarnation }) {
                oracle.totals.joins += 1
                node.isAdmitted = true
                start(node)
            }
        }
    }

    private func change(_ life: Life, _ what: String, _ change: @escaping (inout Membership) -> Void) {
        later(0, on: life) { simulation, life in
            do {
                try life.consensus.changeMembership(change) { _ in }
                simulation.note(life.node, what)
            } catch { simulation.note(life.node, "cannot yet: \(what): \(error)") }
        }
    }

    /// Whether all nodes run, and know that all of them have their final roles. Only then may one lose its data: entries that two of three nodes have lost
    /// cannot be restored.
    ///
    /// - Parameter lost: the node that is to lose its data. It does not have to run.
    private func isWhole(but lost: SimulatedNode? = nil) -> Bool {
        let others = nodes.filter { $0 !== lost }
        let lives = others.compactMap(\.life)
        return nodes.count > 1 && lives.count == others.count
            && lives.allSatisfy { life in
                Set(life.consensus.factory.state.membership.members) == finalMembers(with: life.consensus.factory.state.settings)
                    && life.consensus.committed.snapshot.state.membership == life.consensus.factory.state.membership
            }
    }

    /// Removes some nodes, or turns them into learners, in one change. The leader may be one of them. Removed nodes keep their data
    /// directories and are added again. Learners become voters again without help.
    func changeMembers(by life: Life) {
        guard isWhole() else { return }
        let count = Int.random(in: 1..<max(2, nodes.count), using: &random)
        let chosen = nodes.shuffled(using: &random).prefix(count).map { (name: $0.name, isRemoved: chance(60)) }
        for (_, isRemoved) in chosen { if isRemoved { oracle.totals.removals += 1 } else { oracle.totals.demotions += 1 } }
        let what = chosen.map { ($0.isRemoved ? "removes " : "demotes ") + $0.name }.joined(separator: ", ")
        change(life, what) { membership in
            membership.members = membership.members.compactMap { member in
                guard let choice = chosen.first(where: { $0.name == member.name }) else { return member }
                guard !choice.isRemoved else { return nil }
                var member = member
                member.role = .learner
                return member
            }
        }
    }

    /// Whether the others have all entries that this node would lose.
    func mayLose(_ node: SimulatedNode) -> Bool {
        isWhole(but: node) && !mayVoteAlone(node) && !nodes.contains { $0 !== node && $0.isRotten }
    }

    /// Empties a node's data directory.
    func wipe(_ node: SimulatedNode) {
        guard node.life != nil, mayLose(node) else { return }
        end(node, .kill)
        lose(node)
    }

    /// Replaces the data directory of a node that does not run with an empty one.
    func lose(_ node: SimulatedNode) {
        note(node, "loses its data directory")
        oracle.totals.wipes += 1
        node.disk = SimulatedFileSystem(seed: random.next(), shortTransfers: plan.hasShortTransfers, isEncrypted: plan.isEncrypted)
        if let sabotage { Self.damage(node.disk, sabotage) }
        if sabotage == .wipedMemberVotes {
            node.isFounded = false
            node.record.durable = []
            node.record.term = 0
            node.record.vote = 0
            // The others forget the node, too.
            for other in nodes { other.memories[node.id] = nil }
            return
        }
        node.record.isWiped = true
        node.record = MemberRecord(name: node.name, isFirst: false)
        node.isFounded = false
        node.isAdmitted = false
        node.incarnation += 1000
        node.isOldCopy = false
        node.isRefused = false
        node.memories = [:]
        oracle.records[node.id] = node.record
    }
}
