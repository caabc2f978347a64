import ClusterAPI
import Common
import LogFormat
import Logging
import NodeAdmin
import NodeBase
import NodeConsensus
import NodeOperations
import NodePeers
import NodeStatus
import Synchronization

/// Calls the members of the cluster from before a recovery, while this node leads.
///
/// Before the claim, the calls change nothing, and show whether the old cluster still has a quorum. After it, they stop each former member
/// that comes back, however late. If a region lists that member, it is then added again.
final class FormerMemberCaller: Sendable {
    /// What was last found at a former member's address.
    struct Finding: Sendable {
        var hello: PeerHello
        /// Nil from release 0.8.0.
        var response: FormerMemberCall.Response?
    }

    private struct State {
        var findings: [HostPort: Finding] = [:]
        /// Each address has a call of its own, so that a host that is off does not delay the others.
        var calling: Set<HostPort> = []
        var rounds: Int = 0
        /// Why the node at an address was last refused, so that the log has each reason once.
        var refusals: [HostPort: String] = [:]
    }

    /// An hour after the recovery, only every fifth round calls: the hosts may be gone for good.
    private static let (eagerSeconds, laterRounds): (UInt64, Int) = (3600, 5)

    private let consensus: Consensus
    private let peers: Peers
    private let observer: ClusterObserver
    private let members: MembersAPI
    private let logger: Logger
    private let state: Mutex<State> = Mutex(State())

    init(consensus: Consensus, peers: Peers, observer: ClusterObserver, members: MembersAPI, logger: Logger) {
        (self.consensus, self.peers, self.observer, self.members, self.logger) = (consensus, peers, observer, members, logger)
    }

    /// Reports what the last calls have found, and begins the next ones. Call this once a second.
    func callAll() {
        let log = consensus.committed.snapshot.state
        let failover = log.settings.failover
        // Without servers, a cluster claims nothing that the old one could still have.
        let former = consensus.currentRole.isLeader && !failover.servers.isEmpty ? failover.recovery?.formerMembers.members ?? [] : []
        let addresses = Set(former.compactMap { HostPort(parsing: $0.peerAddress) })
        let isEager = failover.awaitsClaim || UnixTime.now.seconds < failover.generation.time + Self.eagerSeconds
        func isMember(_ finding: Finding) -> Bool {
            log.membership.members.contains { $0.name == finding.hello.name && $0.incarnation == finding.hello.incarnation }
        }
        let (findings, due) = state.withLock { state in
            state.findings = state.findings.filter { addresses.contains($0.key) }
            state.rounds += 1
            let called = isEager || state.rounds.isMultiple(of: Self.laterRounds) ? addresses : []
            let due = called.subtracting(state.calling).filter { state.findings[$0].map(isMember) != true }
            state.calling.formUnion(due)
            return (state.findings.values.filter { !isMember($0) }.sorted { $0.hello.name < $1.hello.name }, due)
        }
        if failover.awaitsClaim, let sign = Self.signOfLife(in: findings, of: former) { consensus.generations.recordSignOfLife(sign) }
        observer.formerMemberAlerts.set(failover.awaitsClaim ? [] : findings.compactMap(Self.alert))
        guard !due.isEmpty else { return }
        let call = observer.formerMemberCall(admits: false)
        for address in due { Task { await self.call(address, with: call) } }
    }

    private func call(_ address: HostPort, with call: FormerMemberCall) async {
        let found = try? await peers.call(address, with: call)
        if let found, found.hello.clusterID == nil || found.response?.isReplaced == true { await addAgain(found.hello.name, at: address) }
        state.withLock { state in
            state.calling.remove(address)
            state.findings[address] = found.flatMap { $0.hello.clusterID == nil ? nil : Finding(hello: $0.hello, response: $0.response) }
        }
    }

    /// Adds a replaced node of a region, or one that is empty because an earlier leader has admitted it.
    private func addAgain(_ name: String, at address: HostPort) async {
        let log = consensus.committed.snapshot.state
        // Until the log has inherited, it is not known which of the node's transactions are abandoned.
        guard log.settings.failover.regions.region(of: name) != nil, !log.settings.failover.isInheriting,
            !log.membership.members.contains(where: { $0.name == name })
        else { return }
        do throws(AdminError) { _ = try await members.addMember(MemberAddition(name: name, peer: "\(address)")) } catch {
            guard !error.has(.changeInProgress),
                state.withLock({ $0.refusals.updateValue(error.message, forKey: address) }) != error.message
            else { return }
            logger.warning("failed to add the former member \(name) again: \(error.message)")
        }
    }

    /// The nodes may be between two leaders, and release 0.8.0 does not report its leader. So a running majority of the voters counts, too.
    static func signOfLife(in findings: [Finding], of former: [Member]) -> String? {
        let running = findings.filter { $0.response?.isReplaced != true }
        let voters = former.filter { $0.role != .learner }
        let runningVoters = voters.count { voter in running.contains { $0.hello.name == voter.name } }
        guard 2 * runningVoters > voters.count || running.contains(where: { $0.response?.hasLeader == true }) else { return nil }
        return "the former members still have a quorum (running: \(running.map(\.hello.name).joined(separator: ", ")))"
    }

    private static func alert(about finding: Finding) -> AlertAnswer? {
        guard finding.hello.supportedLevel < .nine else { return nil }
        let name = finding.hello.name
        return AlertAnswer(
            code: .memberOutdated, subject: name,
            message: "the former member \(name) runs a release that does not recognize a recovery, so it may continue the old cluster",
            hint: "Stop kingbus-node on \(name) now. Install release \(FeatureLevel.nine.release) or newer before you start it again.")
    }
}
