import ClusterAPI
import Common
import LogFormat
import MySQLClient
import MySQLWire
import NIOCore
import NodeAdmin
import NodeBase
import NodeConsensus
import NodeFailover
import NodeStatus
import Synchronization

/// Answers proxies from this node's log, and from what it last heard from the servers.
final class RoutingAPI: RoutingBackend {
    /// All waiting requests share one answer until something changes, but not longer than this: a server's answer also gets too old.
    private static let maxAnswerAge = TimeAmount.milliseconds(200)

    private let consensus: Consensus
    private let failover: Failover
    private let observer: ClusterObserver
    private let sealer: Sealer
    private let last = Mutex<(answer: RoutingAnswer, changes: UInt64, at: NIODeadline)?>(nil)

    init(consensus: Consensus, failover: Failover, observer: ClusterObserver, sealer: Sealer) {
        self.sealer = sealer
        self.consensus = consensus
        self.failover = failover
        self.observer = observer
    }

    func routingAnswer(to query: RoutingQuery) async -> RoutingAnswer {
        if let token = query.generation {
            consensus.generations.record(signed: token, at: query.sender.map { "proxy \($0.name)" } ?? "a proxy")
        }
        var answer = await awaitAnswer(to: query)
        if query.sender == nil { (answer.servers, answer.password) = (nil, nil) }
        return answer
    }

    private func awaitAnswer(to query: RoutingQuery) async -> RoutingAnswer {
        let deadline = ContinuousClock.now + RoutingAnswer.maxWait
        if let sender = query.sender {
            observer.proxies.recordPoll(sender, epoch: query.epoch)
            if failover.proxyDrain.recordPoll(sender.name, drained: sender.isStopping ? nil : query.drained) { failover.wake() }
        }
        // Usually this node is behind for a moment. If it still is with all that a majority has, the cluster was restored.
        if query.sender?.isStopping != true, mayOverrule(query), await catchUp(), mayOverrule(query) {
            var answer = newAnswer()
            answer.confirmed = true
            return answer
        }
        return await observer.serverChanges.value(of: sharedAnswer, until: deadline) { $0.tag != query.after }
    }

    /// Whether this node is behind the proxy, and may lead it back. Generations decide after a recovery, on either side: a proxy of release
    /// 0.8.0 knows none, and would follow the cluster that confirms last. A cluster without servers may be a detached copy.
    private func mayOverrule(_ query: RoutingQuery) -> Bool {
        let state = consensus.committed.snapshot.state
        let settings = state.settings.failover
        guard settings.recovery == nil, consensus.generations.replacement == nil, settings.primary != nil,
            query.epoch <= PrimaryAnswer.maxEpochWithoutRecovery
        else { return false }
        return (settings.epoch, state.index) < (query.epoch, query.index)
    }

    private func catchUp() async -> Bool {
        await withCheckedContinuation { continuation in
            consensus.loop.execute { [consensus] in consensus.catchUp(timeout: 1) { continuation.resume(returning: $0) } }
        }
    }

    private func sharedAnswer() -> RoutingAnswer {
        let (changes, now) = (observer.serverChanges.count, NIODeadline.now())
        if let last = last.withLock({ $0 }), last.changes == changes, now - last.at < Self.maxAnswerAge { return last.answer }
        let answer = newAnswer()
        last.withLock { $0 = (answer, changes, now) }
        return answer
    }

    private func newAnswer() -> RoutingAnswer {
        // A drain ends after its step. In the other order, an answer could have that step without the drain.
        let drain = failover.proxyDrain.request
        let state = consensus.committed.snapshot.state
        let settings = state.settings.failover
        var answer = RoutingAnswer(primary: PrimaryAnswer(settings), index: state.index)
        answer.primary.cluster = "\(state.clusterID)"
        // The generation comes from the same state as the primary, because a proxy compares primaries by it.
        let isReplaced = consensus.generations.replacement != nil
        let signature = String(decoding: settings.recovery?.signature ?? [], as: UTF8.self)
        answer.generation =
            isReplaced ? consensus.generations.token : settings.generation == .first ? nil : "\(settings.generation).\(signature)"
        answer.servers = settings.servers.map { routed($0, settings) }
        if !settings.servers.isEmpty { answer.password = sealer.serverLogin(state.settings).map(ProxyAccount.password) }
        if let seen = settings.openPrimary.flatMap(failover.writability) {
            answer.writable = seen.isWritable
            answer.seenMilliseconds = UInt64(clamping: (NIODeadline.now() - seen.askedAt).nanoseconds / 1_000_000)
        }
        if settings.interruptedPrimary != nil { answer.mayUseFormer = true }
        answer.drain = answer.primary.step == .leaving ? drain?.number ?? 0 : 0
        if answer.drain != 0, drain?.closesPaused == true { answer.cutsWaiting = true }
        let replicas: [ReadableReplica] = settings.servers.compactMap { server in
            guard let lag = failover.lagSeconds(ofReadable: server.name) else { return nil }
            var replica = ReadableReplica(
                name: server.name, address: server.address, zone: server.zone.isEmpty ? nil : server.zone, lagSeconds: lag)
            if failover.isFull(server.name) { replica.full = true }
            return replica
        }
        answer.standbyRegion = settings.primaryRegion.flatMap(settings.regions.other)
        let standby = answer.standbyRegion.flatMap { settings.regions.names[$0] }
        answer.replicas = replicas.filter { standby?.contains($0.name) != true }
        answer.standbyReplicas = standby.map { names in replicas.filter { names.contains($0.name) } }
        if isReplaced || settings.awaitsClaim { answer.standAside(isReplaced: isReplaced) }
        var hasher = Hasher()
        hasher.combine(answer.generation)
        hasher.combine(answer.servers)
        hasher.combine(answer.primary)
        hasher.combine(answer.writable)
        hasher.combine(answer.replicas)
        hasher.combine(answer.standbyRegion)
        hasher.combine(answer.standbyReplicas)
        hasher.combine(answer.drain)
        hasher.combine(answer.cutsWaiting)
        answer.tag = String(UInt(bitPattern: hasher.finalize()), radix: 36)
        return answer
    }

    private func routed(_ server: RegisteredServer, _ settings: FailoverSettings) -> RoutedServer {
        var routed = RoutedServer(name: server.name, address: server.address, serverUUID: server.serverUUID)
        routed.issuer = server.issuer?.text
        routed.candidate = server.priority > 0
        routed.replica =
            settings.primary?.server == server.name
            ? settings.primary?.step == .chosen : server.standing == .member && !failover.wasWritable(server.name)
        routed.maintenance = server.isLeaving || settings.maintenance(of: server.name, at: UnixTime.now.seconds) != nil
        return routed
    }
}
