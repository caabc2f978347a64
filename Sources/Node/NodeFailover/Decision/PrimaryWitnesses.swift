import Common

/// What all nodes have seen of the primary, from their reports to each other. The failover decision uses this instead of the leader's own
/// connection alone, so that one broken link causes no failover.
package protocol PrimaryWitnesses: Sendable {
    /// Whether a quorum of the voters has no contact with a server, and no voter that could become the leader has any.
    func isUnreachable(_ server: String) -> Bool

    /// Whether a server's host refuses the connections of a quorum of the voters, and no reachable voter has contact with the server.
    func isRefusing(_ server: String) -> Bool

    /// Whether a server's host does not even respond to this node's TCP probes; see ``HostSilence``.
    func isHostSilent(_ server: String) -> Bool

    /// The time since any voter last had contact with a server, in seconds.
    func quietSeconds(of server: String) -> Double

    /// Which nodes can serve replicas.
    var sources: ReplicaSources { get }

    /// Why the cluster may lack commits that the primary has confirmed; nil if its last response to any member shows no reason.
    func lossRisk(about primary: String, log: GTIDSet) -> String?

    /// The time of the primary's last response, in seconds since 1970 by the primary's clock; nil if there is none.
    func timeOfLastResponse(of primary: String) -> UInt64?
}
