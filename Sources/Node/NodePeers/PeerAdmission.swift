import LogFormat

/// Decides whether a node that sends a hello is let in. The decision depends only on the hello and on this node's own state.
package struct PeerAdmission: Hashable, Sendable {
    enum Verdict: Hashable, Sendable {
        /// A member that will send messages.
        case member
        /// A node of this cluster that only looks at this one, or asks for files of its log.
        case prober
        /// This node is empty, and the other one only asks for its identity.
        case probe
        /// This node is empty and gets the first entry of its cluster. It accepts nothing else.
        case founding
        case refused(PeerError)
    }

    var local: Peers.Local
    var members: [LogFormat.Member]
    /// What the other node has reported before.
    var memory: PeerMemory?
    /// Whether this node takes part in the cluster. It does not while it repairs its log.
    var takesPart = true
    /// Whether this node was recovered, and has not claimed its generation yet.
    var awaitsClaim: Bool = false

    func check(_ hello: PeerHello) -> Verdict {
        guard hello.version == PeerHello.currentVersion else { return .refused(Self.otherVersion(hello.version, local)) }
        guard let clusterID = local.clusterID else { return checkAsEmpty(hello) }
        guard let theirs = hello.clusterID else { return .refused(checkEmpty(hello)) }
        guard theirs == clusterID else {
            return .refused(
                PeerError(
                    .otherCluster, "\(local.name) belongs to cluster \(clusterID), but \(hello.name) belongs to cluster \(theirs)"))
        }
        guard hello.expected == nil || hello.expected == identity else {
            return .refused(isFormerMember(hello) ? formerMember(hello) : otherMember(hello))
        }
        if let memory, memory.isAhead(of: hello.run) { return .refused(olderCopy(hello, memory)) }
        if hello.isProbe { return .prober }
        guard takesPart else {
            return .refused(
                PeerError(.wait, "\(local.name) cannot take part in the cluster until it has replaced a corrupt log segment"))
        }
        return .member
    }

    /// The refusal for a node with another protocol version. The rest of its hello cannot be read.
    static func otherVersion(_ version: UInt16, _ local: Peers.Local) -> PeerError {
        PeerError(
            .version,
            "\(local.name) uses version \(PeerHello.currentVersion) of the peer protocol, not version \(version): "
                + "run the same release of kingbus-node on all members")
    }

    private var identity: PeerIdentity { PeerIdentity(name: local.name, incarnation: local.incarnation) }

    /// The refusal for an empty node that connects to a node with a log.
    private func checkEmpty(_ hello: PeerHello) -> PeerError {
        if members.contains(where: { $0.name == hello.name && $0.incarnation == hello.incarnation }) {
            return PeerError(.wait, "the leader will send the cluster's first entry")
        }
        let address = hello.peer.isEmpty ? "<peer address>" : hello.peer
        guard members.contains(where: { $0.name == hello.name }) else {
            return PeerError(
                .clusterExists, "this cluster already exists; add the node with kingbus-ctl members add \(hello.name) \(address)")
        }
        return PeerError(
            .clusterExists,
            "\(hello.name) is already a member of this cluster, but its data directory is now empty: "
                + Self.rejoinAdvice(name: hello.name, address: address))
    }

    private func olderCopy(_ hello: PeerHello, _ memory: PeerMemory) -> PeerError {
        let address = hello.peer.isEmpty ? "<peer address>" : hello.peer
        return PeerError(
            .olderCopy,
            "the data directory of \(hello.name) is an outdated copy: it ends at Raft log entry \(hello.run.lastIndex) with "
                + "\(Self.shown(hello.run.ballot)), but \(hello.name) previously reported entry \(memory.keptIndex) and "
                + "\(Self.shown(memory.ballot)) to \(local.name), so \(hello.name) must not vote. "
                + Self.newBeginning(name: hello.name, address: address))
    }

    private static func shown(_ ballot: UInt64) -> String { (ballot & 1 == 1 ? "its vote in term " : "term ") + "\(ballot >> 1)" }

    /// How the user can replace a data directory that cannot be used any more.
    package static func newBeginning(name: String, address: String) -> String {
        "To rejoin the node: move its data directory aside and start it, then run kingbus-ctl members remove \(name) and "
            + "kingbus-ctl members add \(name) \(address) while the node is running"
    }

    private static func rejoinAdvice(name: String, address: String) -> String {
        "the node has lost its Raft vote and its log. To rejoin the node: run kingbus-ctl members remove \(name), "
            + "then kingbus-ctl members add \(name) \(address) while the node is running"
    }

    /// Whether the other node is still in the cluster that this one has left. A new member may also expect this node's former data directory, while
    /// it reads the part of the log from before `--force-new-cluster`.
    private func isFormerMember(_ hello: PeerHello) -> Bool {
        hello.expected.map(local.formerMembers.contains) ?? false && local.formerMembers.contains(hello.identity)
    }

    /// This error code ends the process of the other node, unless a generation stops it. Otherwise, if two lost members returned, they could
    /// continue the old cluster. Before the claim, that cluster still has authority.
    private func formerMember(_ hello: PeerHello) -> PeerError {
        guard !awaitsClaim else {
            return PeerError(
                .wait,
                "\(local.name) has left this cluster with kingbus-ctl recover, and waits to replace it. To undo that, start \(local.name) "
                    + "with an empty data directory, and run kingbus-ctl apply")
        }
        return PeerError(
            .olderCopy,
            "\(local.name) has left the cluster of \(hello.name) with --force-new-cluster, after most members were lost, and continues "
                + "without \(hello.name). To add \(hello.name) to the new cluster: move its data directory aside, and start it with --join "
                + "and the URL of \(local.name)'s admin port"
                + (local.admin.isEmpty ? "" : ", http://\(local.admin) or https://\(local.admin)"))
    }

    private func checkAsEmpty(_ hello: PeerHello) -> Verdict {
        // If the other node does not expect a certain member, it only asks for this node's identity, as before a node is added to a
        // cluster.
        guard hello.clusterID != nil, hello.expected != nil, !hello.isProbe else { return .probe }
        guard hello.expected == identity else { return .refused(otherMember(hello)) }
        return .founding
    }

    private func otherMember(_ hello: PeerHello) -> PeerError {
        let found = "\(local.name) with data directory ID \(Self.hexadecimal(local.incarnation))"
        let wanted = hello.expected.map { "\($0.name) with data directory ID \(Self.hexadecimal($0.incarnation))" } ?? "a member"
        var message = "\(hello.name) expects \(wanted) at this address, but this is \(found)"
        if local.clusterID == nil {
            message += ", which is empty"
            if hello.expected == nil || hello.expected?.name == local.name {
                let address = local.peer.isEmpty ? "<peer address>" : local.peer
                message += ": " + Self.rejoinAdvice(name: local.name, address: address)
            }
        }
        return PeerError(.otherMember, message)
    }

    private static func hexadecimal(_ incarnation: UInt64) -> String { String(incarnation, radix: 16) }
}
