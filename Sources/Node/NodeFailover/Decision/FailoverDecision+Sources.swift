import Common
import LogFormat
import MySQLClient
import MySQLWire

/// The addresses at which replicas connect to the nodes.
package struct ReplicaSources: Sendable {
    /// The nodes that get new transactions, this one first.
    var serving: [HostPort] = []
    /// The nodes that are gone or cut off.
    var lost: Set<HostPort> = []
    /// Each member's address once, those of ``serving`` first; empty if one is not known.
    var all: [HostPort] = []

    package init(serving: [HostPort] = [], lost: Set<HostPort> = [], all: [HostPort] = []) {
        (self.serving, self.lost, self.all) = (serving, lost, all)
    }
}

/// Replicas whose node sends nothing. MySQL waits for `replica_net_timeout` several times, and may then choose the same node again.
extension FailoverDecision {
    /// The task for a replica that has missed a change of its password; nil if it needs none.
    func renewLogin(_ server: RegisteredServer, _ facts: ObservedServer) -> Action? {
        // MySQL stops the receiver after a refused login.
        guard let channel = facts.channel, channel.user == ClusterSettings.serverUser, !channel.isConnected,
            channel.receiverErrorCode == .accessDenied, !view[server.name].wasRestored
        else { return nil }
        return .perform(.renewLogin, on: server.name)
    }

    /// The task that gives a replica another node; nil if it needs none. A replica that a person has stopped, or has given a source that is not the
    /// address of a node, stays as it is.
    func move(_ server: RegisteredServer, _ facts: ObservedServer) -> Action? {
        guard let channel = facts.channel, channel.usesGTIDs, channel.isApplying, facts.isReadOnly, !channel.isRefused,
            let first = view.sources.serving.first
        else { return nil }
        // A STOP REPLICA IO_THREAD during a failed attempt looks the same. STOP REPLICA does not, because it stops the applier.
        if channel.hasGivenUp, view.sources.all.contains(channel.source) {
            let others = view.sources.serving.drop { $0 != channel.source }.dropFirst()
            return .perform(.receive(from: others.first ?? first), on: server.name)
        }
        guard channel.isReceiving else {
            return view[server.name].isUnmoved ? .perform(.receive(from: first), on: server.name) : nil
        }
        if view.sources.lost.contains(channel.source) { return .perform(.receive(from: first), on: server.name) }
        // The link between the replica and its node may be broken.
        guard let place = view.sources.serving.firstIndex(of: channel.source), twin(of: server.name) == nil,
            view[server.name].progress.starvedSeconds >= ServerProgress.stuckSeconds
        else { return nil }
        // One very large event looks the same while it arrives, and each move begins it again. So a connected replica is moved only once.
        let next = channel.isConnected ? first : view.sources.serving[(place + 1) % view.sources.serving.count]
        return next == channel.source ? nil : .perform(.receive(from: next), on: server.name)
    }
}
