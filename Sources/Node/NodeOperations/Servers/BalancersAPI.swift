import LogFormat
import NodeAdmin
import NodeConsensus
import NodeFailover
import NodeStatus

/// Answers load balancers from this node's log, and from what it last heard from a server.
struct BalancersAPI: BalancersBackend {
    let consensus: Consensus
    let failover: Failover
    let observer: ClusterObserver

    func reasonNotToWrite(to name: String) -> String? {
        consensus.reasonNotToRoute
            ?? failover.healthCheck(of: name).reasonNotToWrite(to: name, isWritableForOthers: observer.clusterView().isWritable(name))
    }

    func reasonNotToRead(from name: String, maxLag: UInt64?, in region: String?) -> String? {
        let check = failover.healthCheck(of: name)
        return consensus.reasonNotToRoute ?? check.reasonNotToRead(from: name, maxLag: maxLag) ?? check.reason(for: name, outside: region)
    }
}

extension Consensus {
    /// Why this node must send no client to any server; nil if its cluster has authority over the servers.
    var reasonNotToRoute: String? {
        guard generations.replacement == nil else { return "this node's cluster was replaced by a recovery" }
        return committed.snapshot.state.settings.failover.awaitsClaim ? "this node's cluster has not completed its recovery" : nil
    }
}
