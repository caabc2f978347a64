import ClusterAPI
import Common
import LogFormat
import MySQLClient
import NIOCore

@testable import NodeFailover
@testable import NodeStatus
@testable import Proxy

/// The application's proxy, with the product's ``ClusterKnowledge``.
extension FailoverSimulation {
    /// The longest time for which the proxy may keep writers from a server that confirms commits, while the leader stays or
    /// stays away, in microseconds.
    private static let proxyTimeout: UInt64 = 15_000_000

    func followNodes() {
        later(draw(50_000...500_000)) { $0.followNodes() }
        // Without a leader, a node that is left answers, or none does.
        if hasLeader || term.isMultiple(of: 2) {
            var answer = RoutingAnswer(primary: PrimaryAnswer(settings.failover), index: entryCount)
            if let name = settings.failover.openPrimary?.name, !isSilent(name), let facts = answers[name]?.facts {
                (answer.writable, answer.seenMilliseconds) = (!facts.isReadOnly && !facts.isOffline, 0)
            }
            if settings.failover.interruptedPrimary != nil { answer.mayUseFormer = true }
            answer.drain = hasLeader && answer.primary.step == .leaving ? proxyDrain.request?.number ?? 0 : 0
            // Under some leaders, it never completes a drain.
            _ = proxyDrain.recordPoll("app", drained: term.isMultiple(of: 3) ? 0 : answer.drain, at: clock)
            proxy.take(answer, to: RoutingQuery(), from: "n1", hasLeader: hasLeader, at: clock)
        } else {
            _ = proxy.noteFailure(of: "n1", reason: "it is down", at: clock)
        }
        guard let server = serverWithWriters, case let choice = proxy.directions(at: clock).choice(for: .writer),
            choice != .connect(Destination(name: server.name, address: settings.failover[server.name]?.address ?? ""))
        else { return routedAt = now }
        if now - routedAt > Self.proxyTimeout { fail("\(server.name) confirms commits, and the proxy does this: \(choice)") }
    }

    /// The server at which commits can end: that of a bypass, or the primary.
    private var serverWithWriters: SimulatedServer? {
        let writable = servers.filter { $0.isRunning && !$0.isReadOnly && !$0.isOffline }
        guard !isBypassOverruled, !writable.contains(where: \.isTampered) else { return nil }
        guard let bypassing = writable.first(where: \.isBypassing) else { return writable.first { $0 === source && isPulling } }
        // The log has got a FLUSH of the next primary. An operator must decide which of the two gives up its transactions.
        guard executed.isSubset(of: bypassing.logged) else { return nil }
        // A known limit: the nodes have died after they named the next primary, or had begun to fence the former one.
        return hasLeader || source === bypassing || settings.failover.interruptedPrimary?.name == bypassing.name ? bypassing : nil
    }
}
