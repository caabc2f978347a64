import ClusterAPI
import Common
import LogFormat

@testable import NodeFailover
@testable import NodeStatus

/// Two regions with one node each: the link between them, the votes, and an operator who moves the primary there and back.
extension FailoverSimulation {
    private var regions: Regions { settings.failover.regions }
    var votingRegion: String? { regions.voting(in: membership) }

    /// The addresses at which replicas connect to the leader and to the other node. An outgoing voter leads until the change ends.
    var nodes: [HostPort] { [.learner, .incomingVoter].contains(membership.members[0].role) ? Self.nodes.reversed() : Self.nodes }

    var sources: ReplicaSources {
        var sources = ReplicaSources(serving: nodes.filter { !lostNodes.contains($0) }, lost: lostNodes, all: nodes)
        for node in nodes { sources.regions[node] = regions.region(of: node.host) }
        return sources
    }

    func beginRegions() {
        let east = servers.prefix(servers.count > 2 && chance(75) ? 2 : 1).map(\.name)
        settings.failover.regions.names = ["east": Set(east + ["n1"]), "west": Set(servers.map(\.name) + ["n2"]).subtracting(east)]
        membership.members.append(Member(named: "n2", .learner))
        // Only with the true time does the leader give a move up before it expires.
        if chance(50) { wallSecond = 1_000_000 }
        later(0) { $0.assignVotes() }
        later(draw(1_000_000...10_000_000)) { $0.requestMove() }
        later(draw(1_000_000...Self.duration)) { $0.cutLink() }
    }

    // MARK: - Moves

    /// Does what `Consensus` does at each heartbeat. The leader that has lost its vote steps down.
    private func assignVotes() {
        later(draw(50_000...400_000)) { $0.assignVotes() }
        guard hasLeader, !isLinkCut else { return }
        if membership.isJoint {
            membership = membership.leavingJoint()
            note("\(votingRegion ?? "") has the votes")
            changeLeader(within: 300_000)
        } else if let next = settings.failover.nextMembership(after: membership, hasCaughtUp: { _ in true }) {
            membership = membership.enteringJoint(to: next)
        } else {
            return
        }
        disturbMove()
    }

    private func requestMove() {
        guard !isHealed else { return }
        later(draw(3_000_000...15_000_000)) { $0.requestMove() }
        let standby = servers.filter { regions.region(of: $0.name) != settings.failover.primaryRegion }
        guard hasLeader, !isLinkCut, settings.failover.primary?.step == .open, let target = standby.randomElement(using: &random) else {
            return
        }
        requestChange(to: target.name, isForced: false)
    }

    /// Does what `FailoverAPI` does with a switchover to the standby region.
    ///
    /// - Returns: false if the request is for an ordinary change.
    func beginMove(to target: String, isForced: Bool) -> Bool {
        guard hasRegions, overview.movesVotes(for: FailoverRequest(to: target, force: isForced, epoch: nil)), !target.isEmpty else {
            return false
        }
        guard regions.move == nil else { return true }
        var move = Regions.Move(to: target, at: wallClock)
        move.until = wallClock + Regions.Move.seconds * 1_000_000 / wallSecond
        commit(by: "ann") { settings in
            settings.failover.regions.move = move
            return true
        }
        note("a person wants \(target), and the votes move first")
        totals.moves += 1
        disturbMove()
        return true
    }

    /// Counts how a move ends, and lets faults meet its switchover.
    func recordMove(after change: FailoverDecision.Change) {
        switch change {
        case .beginSwitchover: disturbMove()
        case .endMove: totals.movesGivenUp += 1
        case .promote(let name) where regions.region(of: name) != settings.failover.primary.flatMap({ regions.region(of: $0.former) }):
            totals.regionChanges += 1
        default: break
        }
    }

    // MARK: - Faults

    /// Chance alone rarely meets the few seconds of a move.
    private func disturbMove() {
        guard !isHealed, chance(15) else { return }
        totals.faultsInMoves += 1
        later(draw(0...500_000)) { simulation in
            guard !simulation.isHealed else { return }
            if simulation.chance(40) { simulation.cutLink() } else { simulation.causeOneFault() }
        }
    }

    /// The leader loses the other region's node and servers. While the votes move, neither region has a quorum.
    private func cutLink() {
        guard !isHealed, !isLinkCut else { return }
        let time = draw(500_000...20_000_000)
        let far = servers.filter { regions.region(of: $0.name) != regions.region(of: nodes[0].host) }
        note("the link fails")
        (isLinkCut, lostNodes) = (true, [nodes[1]])
        for server in far { (server.isReachable, server.isRejected) = (false, false) }
        if membership.isJoint { changeLeader(after: time) }
        later(time) { simulation in
            simulation.note("the link returns")
            (simulation.isLinkCut, simulation.lostNodes) = (false, [])
            for server in far { server.isReachable = true }
        }
    }

    // MARK: - Rules

    /// Only an operator promotes a server of the standby region, and no move outlasts its time.
    func checkRegions(_ action: FailoverDecision.Action, _ view: FailoverDecision.View) {
        guard hasRegions, let primary = settings.failover.primary else { return }
        if action == .idle, let move = regions.move, wallClock >= move.until { fail("the move to \(move.server) does not end") }
        // The clients of a bypass write there already.
        guard case .change(.choose(let name)) = action, name != primary.target,
            view[name].facts.map(FailoverDecision(view).isBypassed) != true
        else { return }
        if ![votingRegion, regions.region(of: primary.former)].contains(regions.region(of: name)) {
            fail("\(name) is chosen in the standby region, and nobody has named it")
        }
    }

    /// What the regions lack after all faults have ended; nil if nothing.
    func unfinishedInRegions() -> String? {
        guard hasRegions, let primary = settings.failover.openPrimary?.name else { return nil }
        guard regions.move == nil, votingRegion == regions.region(of: primary) else { return "the votes are not in the primary's region" }
        let far = servers.first { !$0.isLost && $0.name != primary && regions.region(of: $0.name) != regions.region(of: $0.source.host) }
        return far.map { "\($0.name) replicates from the other region" }
    }
}

extension Member {
    /// A member whose name is also its host.
    init(named name: String, _ role: Role) {
        self.init(name: name, incarnation: 1, role: role, peerAddress: "\(name):1", mysqlAddress: "\(name):3307", adminAddress: "\(name):2")
    }
}
