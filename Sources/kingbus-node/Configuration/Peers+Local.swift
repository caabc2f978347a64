import Common
import LogStore
import NodePeers

extension Peers.Local {
    /// This node's identity, as other nodes get it. A nil cluster means that its log is empty.
    init(
        _ configuration: NodeConfiguration, _ identity: MemberIdentity, _ clusterID: SourceID?, _ run: PeerRun
    ) {
        self.init(
            name: identity.name, incarnation: identity.incarnation, clusterID: clusterID,
            initialCluster: configuration.initialCluster.map(String.init(describing:)) ?? "", peer: "\(configuration.peerAdvertise)",
            mysql: "\(configuration.mysqlAdvertise)", admin: "\(configuration.adminAdvertise)",
            segmentSize: configuration.segmentSize ?? NodeConfiguration.defaultSegmentSize, run: run)
    }
}
