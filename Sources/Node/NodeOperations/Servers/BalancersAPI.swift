import NodeAdmin
import NodeFailover
import NodeStatus

/// Answers load balancers from this node's log, and from what it last heard from a server.
struct BalancersAPI: BalancersBackend {
    let failover: Failover
    let observer: ClusterObserver

    func reasonNotToWrite(to name: String) -> String? {
        failover.healthCheck(of: name).reasonNotToWrite(to: name, isWritableForOthers: observer.clusterView().isWritable(name))
    }

    func reasonNotToRead(from name: String, maxLag: UInt64?) -> String? {
        failover.healthCheck(of: name).reasonNotToRead(from: name, maxLag: maxLag)
    }
}
