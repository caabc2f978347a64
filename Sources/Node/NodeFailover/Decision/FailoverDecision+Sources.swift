import Common
import LogFormat
import MySQLClient
import MySQLWire

/// The addresses at which replicas connect to the nodes.
package struct ReplicaSources: Sendable {
    /// The nodes that get new transactions, this one first.
    var serving: [HostPort] = []
    /// The nodes that are down or partitioned.
    var lost: Set<HostPort> = []
    /// Each member's address once, with ``serving`` first; empty if an address is not known.
    var all: [HostPort] = []
    /// The region of each node; empty without regions.
    package var regions: [HostPort: String] = [:]
    /// The nodes of the standby region that still copy older parts of the log.
    package var behind: Set<HostPort> = []

    package init(serving: [HostPort] = [], lost: Set<HostPort> = [], all: [HostPort] = []) {
        self.serving = serving
        self.lost = lost
        self.all = all
    }

    /// The ``serving`` nodes of a region that are not ``behind``.
    func local(to region: String?) -> [HostPort] { serving.filter { region != nil && regions[$0] == region && !behind.contains($0) } }

    /// The nodes that a replica in a region should use.
    func nearest(to region: String?) -> [HostPort] {
        let local = local(to: region)
        return local.isEmpty ? serving : local
    }
}

/// Keeps each replica connected to a node that works; ``ReplicaRules`` call these functions. If a node fails, MySQL by itself waits for
/// `replica_net_timeout` several times, and may then choose the same node again. So the leader changes the replica's source.
extension FailoverDecision {
    /// The task for a replica that has missed a change of the replication password; nil if it needs none.
    func renewLogin(_ server: RegisteredServer, _ facts: ObservedServer) -> Action? {
        // MySQL stops the I/O thread after a refused login.
        guard let channel = facts.channel, channel.user == ClusterSettings.serverUser, !channel.isConnected,
            channel.receiverErrorCode == .accessDenied, !view[server.name].justRanOptionalTask
        else { return nil }
        return .perform(.renewLogin, on: server.name)
    }

    /// The task that points a replica at another node, unless an operator has stopped the replica or given it a source that is not a node.
    func moveToAnotherNode(_ server: RegisteredServer, _ facts: ObservedServer) -> Action? {
        let near = view.sources.nearest(to: view.settings.regions.region(of: server.name))
        let serving = near + view.sources.serving.filter { !near.contains($0) }
        guard let channel = facts.channel, channel.usesGTIDs, channel.isApplying, facts.isReadOnly, !channel.isRefused,
            let first = serving.first
        else { return nil }
        // The I/O thread has stopped with a network error, so try the next node. An operator's STOP REPLICA IO_THREAD during a failed
        // attempt looks the same. A plain STOP REPLICA does not, because it also stops the applier.
        if channel.hasGivenUp, view.sources.all.contains(channel.source) || view.sources.lost.contains(channel.source) {
            let others = serving.drop { $0 != channel.source }.dropFirst()
            return .perform(.receive(from: others.first ?? first), on: server.name)
        }
        // A stopped I/O thread is started only if an incomplete task of Kingbus may have stopped it.
        guard channel.isReceiving || view[server.name].isMoveIncomplete else { return nil }
        if !channel.isReceiving || view.sources.lost.contains(channel.source) { return .perform(.receive(from: first), on: server.name) }
        // The node works, but the replica lacks transactions and has received nothing for a while. The link between them may be broken.
        guard let place = serving.firstIndex(of: channel.source), twin(of: server.name) == nil,
            view[server.name].progress.starvedSeconds >= ServerProgress.stuckSeconds
        else { return moveToOwnRegion(server, from: channel.source) }
        // One very large event looks the same while it arrives, and each move restarts its transfer. So a connected replica is moved only
        // once, to the leader or to its region's first node.
        let next = channel.isConnected ? first : serving[(place + 1) % serving.count]
        return next == channel.source ? nil : .perform(.receive(from: next), on: server.name)
    }

    /// The task that ends a replica's reading across the distance. The replica may be unable to reach a node that the leader reaches, so
    /// each node gets only one attempt in a while.
    private func moveToOwnRegion(_ server: RegisteredServer, from source: HostPort) -> Action? {
        guard view.settings.primary?.step == .open, view.settings.regions.move == nil,
            let region = view.settings.regions.region(of: server.name),
            view.sources.regions[source].map({ $0 != region }) == true,
            let node = view.sources.local(to: region).first(where: { !view[server.name].triedSources.contains($0) })
        else { return nil }
        return .perform(.receive(from: node), on: server.name)
    }
}
