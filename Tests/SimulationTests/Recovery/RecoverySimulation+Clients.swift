import ClusterAPI
import Common
import LogFormat
import MySQLClient
import NIOCore
import NodeBase
import NodeConsensus

@testable import NodeFailover
@testable import NodeServing
@testable import NodeStatus
@testable import Proxy

/// A proxy on an application's host.
final class SimulatedProxy {
    private static let rules = ClusterKnowledge.ReaderRules(maxLagSeconds: 5, zone: nil)

    let name: String
    var knowledge: ClusterKnowledge
    /// What its state file has.
    var file: ProxyState?
    /// The highest generation to whose own primary it has sent a client. The judge keeps this.
    var followed: Generation = .first

    init(name: String, endpoints: [String]) {
        self.name = name
        knowledge = ClusterKnowledge(endpoints: endpoints, rules: Self.rules, saved: nil)
    }

    func restart(endpoints: [String], readsFile: Bool) {
        knowledge = ClusterKnowledge(endpoints: endpoints, rules: Self.rules, saved: readsFile ? file : nil)
    }
}

/// A consumer of changes that reads by GTID from the newest cluster that it has found.
struct SimulatedReader {
    var transactions: [GTID: SimulatedServer.Transaction] = [:]
    var held = GTIDSet()
    var generation: Generation = .first
}

extension RecoverySimulation {
    // MARK: - Proxies

    func pollNodes(for proxy: SimulatedProxy) {
        later(draw(300_000...900_000)) { $0.pollNodes(for: proxy) }
        if chance(70) {
            proxy.file = proxy.knowledge.state
            proxy.knowledge.recordSaved(proxy.knowledge.state)
        }
        for cluster in clusters.shuffled(using: &random) where proxy.knowledge.endpoints.contains(cluster.name) {
            guard cluster.isRunning, reaches(proxy.name, cluster.name) else {
                _ = proxy.knowledge.noteFailure(of: cluster.name, reason: "it does not respond", at: clock)
                continue
            }
            if let known = proxy.knowledge.state.generation {
                cluster.met = max(cluster.met, known.value)
                cluster.watch.record(signed: known.token, at: "proxy \(proxy.name)")
            }
            proxy.knowledge.take(answer(of: cluster), to: RoutingQuery(), from: cluster.name, hasLeader: !cluster.isReplaced, at: clock)
        }
    }

    /// What `RoutingAPI` responds.
    private func answer(of cluster: SimulatedCluster) -> RoutingAnswer {
        var answer = RoutingAnswer(primary: PrimaryAnswer(cluster.failover), index: cluster.contents.state.index)
        (answer.primary.cluster, answer.generation) = ("shop", cluster.watch.token)
        if let facts = cluster.failover.openPrimary.flatMap({ cluster.responses[$0.name] })?.facts {
            (answer.writable, answer.seenMilliseconds) = (!facts.isReadOnly && !facts.isOffline, 0)
        }
        if !cluster.hasAuthority { answer.standAside(isReplaced: cluster.isReplaced) }
        return answer
    }

    /// The server to which a proxy sends a writer now.
    func destination(of proxy: SimulatedProxy) -> SharedServer? {
        guard case .connect(let destination) = proxy.knowledge.directions(at: clock).choice(for: .writer),
            let generation = proxy.knowledge.primary?.order
        else { return nil }
        if generation < proxy.followed { fail("\(proxy.name) goes back from generation \(proxy.followed) to \(generation)") }
        // A proxy stays at the same server without a pause, even before it has saved the new generation.
        if proxy.file?.highest == generation || destination != proxy.file?.lastPrimary { proxy.followed = generation }
        return server(destination.name)
    }

    /// A client with a read token sends a generation that nobody has claimed.
    func sendInventedGeneration(to cluster: SimulatedCluster) {
        let invented = Generation(after: .first, at: wallClock + 1_000_000, random: 1)
        cluster.watch.record(signed: "\(invented).abcd", at: "a proxy")
        if sabotage == .trustsUnsigned { cluster.watch.record(invented, at: "a proxy") }
        if let found = cluster.watch.replacement?.generation, !claimed.contains(found) {
            fail("\(cluster.name) is replaced by \(found), which nobody has claimed")
        }
    }

    // MARK: - The reader

    func request(of held: GTIDSet, uuid: String) -> ReplicaRequest {
        ReplicaRequest(
            start: .gtids(held), serverID: 9, isNonBlocking: false, wantsHeartbeatV2: true, announcedChecksum: .crc32, replicaUUID: uuid)
    }

    func read() {
        later(draw(300_000...(chance(5) ? 20 * Self.second : Self.second))) { $0.read() }
        guard let cluster = pick(clusters.filter { $0.isRunning && !$0.isReplaced && $0.failover.generation >= reader.generation }) else {
            return
        }
        var request = request(of: reader.held, uuid: "reader")
        if let failure = request.refusal(afterRecoveryOf: cluster.contents.state) {
            guard !failure.isTemporary else { return }
            note("\(cluster.name) refuses the reader, which has \(reader.held)")
            checkRefusalOfReader(at: cluster)
            totals.refusedReaders += 1
            return reader = SimulatedReader(generation: cluster.failover.generation)
        }
        request.postponeCheck(afterRecoveryOf: cluster.contents.state)
        let new = cluster.contents.log.filter { !reader.held.contains($0.gtid) }
            .prefix { !request.isCheckPostponed || !Generation.isFirstTransaction($0.gtid) }
        guard !new.isEmpty else { return }
        if !request.isCheckPostponed { checkReader(at: cluster) }
        reader.generation = cluster.failover.generation
        for transaction in new {
            reader.transactions[transaction.gtid] = transaction
            reader.held.insert(transaction.gtid)
        }
    }
}
