import LogFormat
import Raft
import TestSupport

@testable import NodeConsensus
@testable import NodeFailover

/// The two regions of a run. The first nodes and the first primary are in east. Times are in microseconds.
struct RegionPlan {
    static let servers: [String: String] = ["east": "db1", "west": "db2"]

    var eastNodes: Int
    var westNodes: Int
    /// The time that the link adds to each message, even after the faults.
    var distance: UInt64
    /// Whether all nodes vote at first, and an operator sets the regions later.
    var isSetLater: Bool
    /// How often the link fails, or a node dies, just when a node gets a configuration of a move.
    var cutPercent: Int
    var deathPercent: Int
    /// Whether the link also fails at other times, and in only one direction.
    var hasOtherCuts: Bool = true

    init(_ random: inout SeededGenerator) {
        (eastNodes, westNodes) = [(3, 1), (3, 1), (3, 3), (1, 1)].randomElement(using: &random)!
        distance = UInt64.random(in: 2000...40_000, using: &random)
        isSetLater = random.oneIn(4)
        cutPercent = [0, 10, 20].randomElement(using: &random)!
        deathPercent = [0, 10, 30].randomElement(using: &random)!
    }

    func region(of node: SimulatedNode) -> String { node.number < eastNodes ? "east" : "west" }
}

/// A standby region: the link to it, the moves of the primary and the votes, and the rules about who votes.
///
/// The steps of a primary change are only entries here, and the source stays the same. ``FailoverSimulation`` checks the decisions.
extension Simulation {
    private typealias Change = FailoverDecision.Change

    private func region(of node: SimulatedNode) -> String? { plan.regions?.region(of: node) }
    private func nodes(in region: String?) -> [SimulatedNode] { nodes.filter { self.region(of: $0) == region } }
    private func isFar(_ link: Link) -> Bool { region(of: nodes[link.from]) != region(of: nodes[link.to]) }

    func distance(of link: Link) -> UInt64 { isFar(link) ? plan.regions?.distance ?? 0 : 0 }

    /// Registers a server in each region, and lists them with the nodes.
    static func setRegions(_ plan: RegionPlan, of nodes: [SimulatedNode], in settings: inout ClusterSettings) {
        for (region, name) in RegionPlan.servers.sorted(by: { $0.key < $1.key }) {
            settings.register(RegisteredServer(name: name, url: "mysql://k@\(name)", sealedPassword: [], serverUUID: name), at: 0)
            settings.failover.regions.names[region] = Set([name] + nodes.filter { plan.region(of: $0) == region }.map(\.name))
        }
    }

    /// The region of the server that the settings name; nil without regions.
    private func home(in settings: ClusterSettings) -> String? {
        settings.failover.primary.flatMap { settings.failover.regions.region(of: $0.server) }
    }

    /// The members that a cluster with these settings must end with.
    func finalMembers(with settings: ClusterSettings) -> Set<Member> {
        let home = home(in: settings)
        return Set(nodes.map { Self.member($0, home == nil || region(of: $0) == home ? .voter : .learner) })
    }

    /// Whether a run with regions has yet to set them, or to complete a primary change.
    func isMoving(_ settings: ClusterSettings) -> Bool {
        plan.regions != nil && (settings.failover.primary?.step != .open || settings.failover.regions.move != nil)
    }

    /// Whether a node votes alone, or may do so soon. Only a recovery could replace its data.
    func mayVoteAlone(_ node: SimulatedNode) -> Bool {
        guard let region = region(of: node), nodes(in: region).count == 1 else { return false }
        return nodes.compactMap(\.life).map(\.consensus.latestState.settings).contains { isMoving($0) || home(in: $0) == region }
    }

    // MARK: - Moves

    func beginRegions() {
        guard let regions = plan.regions else { return }
        later(regions.isSetLater ? draw(0...plan.duration / 2) : 0) { $0.changePrimary() }
        if regions.hasOtherCuts { later(draw(0...2_000_000)) { $0.cutLinkAtTimes() } }
    }

    /// Lets the leaders take the next step of a primary change, again and again.
    private func changePrimary() {
        later(draw(30_000...200_000)) { $0.changePrimary() }
        for life in nodes.compactMap(\.life) where life.isLeader { later(0, on: life) { $0.takeStep(by: $1) } }
    }

    private func takeStep(by life: Life) {
        let state = life.consensus.committed.snapshot.state
        guard let regions = plan.regions, life.isLeader, state.settings == life.consensus.latestState.settings,
            state.settings.featureLevel == .supported
        else { return }
        var next = state.settings
        if let primary = next.failover.primary {
            guard let change = nextChange(after: primary, in: state) else { return requestMove(by: life) }
            guard change.apply(to: &next, epoch: primary.epoch, at: now) else { return }
            note(life.node, "proposes \(change)")
        } else {
            note(life.node, "sets the regions")
            Self.setRegions(regions, of: nodes, in: &next)
        }
        propose(next, by: life)
    }

    private func nextChange(after primary: PrimaryStep, in state: LogState) -> Change? {
        let (regions, givesUp) = (state.settings.failover.regions, !isHealed && chance(8))
        switch primary.step {
        case .open:
            guard let move = regions.move else { return nil }
            let hasVotes = regions.voting(in: state.membership) == regions.region(of: move.server)
            return givesUp ? .endMove(reason: "it timed out") : hasVotes ? .beginSwitchover : nil
        case .leaving: return givesUp ? .abortSwitchover : .stopAcknowledging(.request)
        case .closed: return .choose(givesUp ? primary.former : primary.target)
        case .chosen: return .promote(primary.server)
        }
    }

    /// An operator wants the other region's server. With `--force`, the votes follow it afterwards.
    private func requestMove(by life: Life) {
        var next = life.consensus.latestState.settings
        guard !isHealed, !isMoving(next), chance(50), let region = home(in: next).flatMap(next.failover.regions.other),
            let server = RegionPlan.servers[region], nodes(in: region).contains(where: \.isFounded)
        else { return }
        let isForced = chance(15)
        note(life.node, "is to promote \(server)\(isForced ? " at once" : "")")
        if isForced {
            _ = next.closePrimary(of: next.failover.epoch, because: .request, to: server, at: now)
        } else {
            next.failover.regions.move = Regions.Move(to: server, at: now)
        }
        propose(next, by: life)
    }

    private func propose(_ next: ClusterSettings, by life: Life) {
        let isFirst = life.consensus.latestState.settings.failover.regions.isEmpty
        do {
            try life.consensus.changeSettings({ $0 = next }) { [unowned self] outcome in
                if isFirst, case .committed = outcome { oracle.totals.regionsSet += 1 }
            }
        } catch { fail(error) }
    }

    /// Does what `LeadershipPolicy` does before a leader gives up its vote: it waits for a moment, or does not allow it yet.
    func prepareLossOfVote(of life: Life, _ proceed: @escaping @Sendable () -> Void) {
        if !chance(20) { later(draw(0...100_000), on: life) { _, _ in proceed() } }
    }

    // MARK: - Faults

    private func links(where isIncluded: (Link) -> Bool) -> Set<Link> {
        Set(nodes.indices.flatMap { from in nodes.indices.map { Link(from: from, to: $0) } }.filter(isIncluded))
    }

    /// The link in both directions, or only in one.
    private func drawLink() -> Set<Link> {
        let sender = plan.regions?.hasOtherCuts == true && chance(30) ? chance(50) ? "east" : "west" : nil
        return links { isFar($0) && (sender == nil || region(of: nodes[$0.from]) == sender) }
    }

    private func cutLinkAtTimes() {
        guard !isHealed else { return }
        later(draw(1_000_000...5_000_000)) { $0.cutLinkAtTimes() }
        oracle.totals.linkFailures += 1
        cut(drawLink())
    }

    /// Chance alone rarely meets the few round trips in which the votes move.
    private func disturbMove(at life: Life) {
        guard let regions = plan.regions, !isHealed else { return }
        if chance(regions.deathPercent) {
            oracle.totals.deathsInMoves += 1
            let node = chance(60) ? life.node : nodes.randomElement(using: &random)!
            later(draw(0...regions.distance)) { if !$0.isHealed { $0.end(node, $0.randomDeath()) } }
        }
        guard chance(regions.cutPercent), !isLinkCut else { return }
        oracle.totals.cutsInMoves += 1
        committersInCuts.append([])
        cut(drawLink())
    }

    private var isLinkCut: Bool { !cuts.isEmpty && links(where: isFar).isSubset(of: cuts) }

    // MARK: - Rules

    /// Checks a node's last step, before the ``Oracle`` records it: a node of the standby region gets a vote only in a move.
    func observeRegions(at life: Life) throws {
        guard let own = region(of: life.node) else { return }
        let (raft, settings) = (life.consensus.raft, life.consensus.latestState.settings)
        if raft.commitIndex > oracle.committed.count, let last = committersInCuts.indices.last, !isHealed, isLinkCut {
            committersInCuts[last].insert(own)
        }
        let (before, after) = (life.configuration.configuration, raft.configuration)
        guard before != after, let primary = settings.failover.primary else { return }
        func regions(voting configuration: Configuration) -> Set<String> {
            Set(nodes.filter { configuration.isVoter($0.id) }.compactMap(region))
        }
        if regions(voting: before) != regions(voting: after) { disturbMove(at: life) }
        let server = settings.failover.regions.move?.server ?? (primary.step == .chosen ? primary.former : primary.server)
        guard life.isLeader, let wanted = settings.failover.regions.region(of: server) else { return }
        for node in nodes where after.isVoter(node.id) && !before.isVoter(node.id) {
            guard let region = region(of: node), region != wanted, regions(voting: before) != [region] else { continue }
            throw Violation("\(life.node.name) gives \(node.name) a vote, although \(region) is the standby region")
        }
        if !regions(voting: before).contains(wanted), regions(voting: after).contains(wanted) { oracle.totals.moves += 1 }
    }

    /// No commit waits for the link: at the end of a run, clients go on without it, and without one of three voters.
    func commitWithoutLink(then end: @escaping (Simulation) -> Void) {
        guard let settings = nodes[0].life?.consensus.latestState.settings, let home = home(in: settings) else { return end(self) }
        let voters = nodes(in: home)
        let lost = voters.count > 2 ? voters.randomElement(using: &random) : nil
        trace.note(now, "--", "the link fails, and so does \(lost?.name ?? "no node")")
        cuts = drawLink().union(links { $0.from == lost?.number || $0.to == lost?.number })
        lastWrites = 3
        write()
        wait(until: { $0.waitingClients.map { "without the link, \($0)" } }) { simulation in
            simulation.trace.note(simulation.now, "--", "messages pass again")
            simulation.cuts = []
            simulation.wait(until: { $0.unfinished() }, then: end)
        }
    }

    /// The effect of ``Sabotage/promotesRemoteLearner``.
    func promoteRemoteLearner(by life: Life) {
        let consensus = life.consensus
        guard let learner = consensus.latestState.membership.members.first(where: { $0.role == .learner && consensus.hasCaughtUp($0) })
        else { return }
        try? consensus.changeMembership({ $0.setRole(.voter, of: learner) }, completion: { _ in })
    }
}
