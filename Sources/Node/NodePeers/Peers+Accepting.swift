import NIOCore

/// Connections that other nodes have opened.
extension Peers {
    /// Accepts a new connection. ``PeerGate`` checks its first bytes.
    func accept(_ channel: any Channel) throws {
        // If there are too many connections, close one without a hello. Otherwise, clients that connect again and again would keep the
        // members out. Choose it at random: if it were always the oldest, many new connections could close a member's before its hello
        // arrives.
        if accepted.count >= Self.maxConnections || strangers.count >= Self.maxStrangers, let stranger = strangers.randomElement() {
            noteStranger(stranger.remoteAddress, "was disconnected to make room for another: \(accepted.count) connections are open")
            forgetStranger(stranger)
            stranger.close(promise: nil)
            handlers.crowded()
        }
        guard !isClosed, accepted.count < Self.maxConnections else {
            noteStranger(channel.remoteAddress, "was rejected: \(accepted.count) connections are open")
            handlers.crowded()
            return channel.close(promise: nil)
        }
        let key = ObjectIdentifier(channel)
        accepted[key] = channel
        strangers.append(channel)
        channel.closeFuture.whenComplete { _ in
            self.accepted[key] = nil
            self.forgetStranger(channel)
        }
        let peer = InboundPeer(
            owner: self, deadline: channel.eventLoop.now + InboundPeer.handshakeTimeout, spoolDirectory: spoolDirectory)
        try channel.pipeline.syncOperations.addHandler(PeerGate(owner: self, peer: peer))
    }

    /// Call this when the other side is known, or the connection has ended.
    func forgetStranger(_ channel: any Channel) { strangers.removeAll { $0 === channel } }

    /// Notes that a member was let in. If it has an older connection, that one is dead, because no node opens two.
    func admitted(_ peer: InboundPeer) {
        guard let member = peer.member else { return }
        let older = inbound.updateValue(peer, forKey: member)
        older?.replace()
    }

    /// Notes that a connection has ended, whether the other side was let in or not.
    func ended(_ peer: InboundPeer) {
        guard let member = peer.member, inbound[member] === peer else { return }
        inbound[member] = nil
        dismiss(member)
        handlers.closed(member)
    }
}
