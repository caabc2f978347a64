import Common
import LogFormat
import LogStore
import Logging
import NIOCore
import NIOPosix
import NIOSSL
import Networking
import NodeConsensus
import Raft

/// The members to which this node connects.
extension Peers {
    /// Connects to all other members that have an address, if this node takes part, and closes the connections to former members.
    package func setMembers(_ members: [LogFormat.Member]) {
        onLoop {
            guard !self.isClosed else { return }
            self.members = members
            let ids = Set(members.map(memberID))
            // A node that is connected may be a member that this node does not know yet.
            self.memories = self.memories.filter { ids.contains($0.key) || self.inbound[$0.key] != nil }
            var kept: [MemberID: PeerDialer] = [:]
            // A member with this node's name is this node, or was in its place before.
            for member in members where self.takesPart && member.name != self.local.name {
                let id = MemberID(name: member.name, incarnation: member.incarnation)
                if let dialer = self.dialers[id], dialer.follow(member) {
                    kept[id] = dialer
                } else if let address = HostPort(parsing: member.peerAddress) {
                    kept[id] = PeerDialer(member: member, address: address, owner: self)
                } else if !member.peerAddress.isEmpty {
                    self.logger.error("\(member.name) cannot be reached: \(member.peerAddress) is not a valid address")
                }
            }
            self.guests = self.guests.filter { !ids.contains($0) }
            for id in self.guests { kept[id] = self.dialers[id] }
            let old = self.dialers
            self.dialers = kept
            for (id, dialer) in old where kept[id] !== dialer { dialer.stop() }
            for (id, dialer) in kept where old[id] !== dialer { dialer.start() }
            self.publish()
        }
    }

    /// The connection for messages to a node.
    ///
    /// A node that has connected to this one may be the leader although it is not a known member: this log may end before the entry that
    /// added it. This node must answer to get the missing entries. So it connects to the other node for as long as that one is connected.
    func dialer(for id: MemberID) -> PeerDialer? {
        if let dialer = dialers[id] { return dialer }
        guard takesPart, !isClosed, let hello = inbound[id]?.hello, let address = HostPort(parsing: hello.peer) else { return nil }
        let member = LogFormat.Member(
            name: hello.name, incarnation: hello.incarnation, role: .learner, peerAddress: hello.peer, mysqlAddress: hello.mysql,
            adminAddress: hello.admin)
        let dialer = PeerDialer(member: member, address: address, owner: self)
        dialers[id] = dialer
        guests.insert(id)
        dialer.start()
        return dialer
    }

    /// Whether the messages and reports of a connected node may be handled.
    ///
    /// A leader of release 0.7.0 or older must not rule this node's log. But a hello does not show the release; only the answer to this node's
    /// own hello does. So while the log has an old feature level, this node waits for that answer from the process that is connected. From
    /// ``FeatureLevel/oldestWritten`` on, it need not wait, because an old release cannot win an election any more.
    func mayListen(to id: MemberID, run: PeerRun) -> Bool {
        guard let probed = (hasOldLog ? dialer(for: id) : dialers[id])?.probed, probed.run == run.id else { return !hasOldLog }
        return probed.isSupported
    }

    /// Closes the connection to a node that is not a member, after the node has disconnected.
    func dismiss(_ id: MemberID) {
        guard guests.remove(id) != nil else { return }
        dialers.removeValue(forKey: id)?.stop()
        publish()
    }

    /// The first entry of the log, which contains the state of everything that is purged.
    ///
    /// - Throws: ``LogError`` if it cannot be read or is damaged, because no node may begin with it then.
    func firstEntry() throws -> LogEntry {
        guard let segment = catalog.segments().first else { throw LogError(.io, file: "the log", "it is empty") }
        var reader = SegmentReader(segment: segment)
        guard let header = try reader.nextEntry(through: segment.firstIndex) else {
            throw LogError(.io, file: segment.path, index: segment.firstIndex, "the log's first entry is missing")
        }
        let payload = try reader.restOfPayload()
        guard CRC32C.checksum(of: payload.span.bytes) == header.payloadChecksum else {
            throw LogError(.corruption, file: segment.path, index: header.index, "the payload does not match its checksum")
        }
        return LogEntry(header: header, payload: .bytes(payload))
    }

    /// Opens a connection. The peer then does the rest.
    func connect(
        _ peer: OutboundPeer, to address: HostPort, lookupTimeout: TimeAmount = Connector.defaultLookupTimeout
    ) -> EventLoopFuture<Void> {
        let connector = Connector(timeout: Self.connectTimeout, lookupTimeout: lookupTimeout) {
            $0.channelOption(.tcpOption(.tcp_nodelay), value: 1)
                .channelOption(.socketOption(.so_keepalive), value: 1)
                .channelOption(.tcpOption(.userTimeout), value: Self.unacknowledgedMilliseconds)
                .channelOption(.writeBufferWaterMark, value: .init(low: 256 << 10, high: 512 << 10))
        }
        return connector.connect(to: address, on: loop) { [tls] channel in
            let pipeline = channel.pipeline.syncOperations
            if let tls { try pipeline.addHandler(NIOSSLClientHandler(context: tls.client, serverHostname: nil)) }
            try pipeline.addHandler(peer)
        }
    }
}

extension NIOBSDSocket.Option {
    /// TCP_USER_TIMEOUT of `linux/tcp.h`: milliseconds after which unacknowledged bytes end the connection.
    fileprivate static let userTimeout = NIOBSDSocket.Option(rawValue: 18)
}
