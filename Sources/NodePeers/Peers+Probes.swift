import Common
import Log
import Logging
import MySQLClient
import NIOCore

/// Short connections to nodes that may not be members: to ask for their identity, and to give an empty node its first entry.
extension Peers {
    /// Asks the node at `address` for its identity.
    ///
    /// - Parameter expecting: the node that must be there; nil for any.
    /// - Throws: ``PeerError`` with the reason of a refusal, or if no node answers.
    package func probe(_ address: HostPort, expecting: (name: String, incarnation: UInt64)?) async throws -> PeerHello {
        let timeout = Self.connectTimeout + OutboundPeer.handshakeTimeout
        let hello = try await connectOnce(address, expecting: expecting, isProbe: true, timeout: timeout) { _ in true }
        // An empty node answers any other empty node.
        if let expecting, hello.name != expecting.name || hello.incarnation != expecting.incarnation {
            let (wanted, found) = (String(expecting.incarnation, radix: 16), String(hello.incarnation, radix: 16))
            throw PeerError(
                .otherMember,
                "at \(address) is \(hello.name) with data directory \(found), and not \(expecting.name) with data directory \(wanted)")
        }
        return hello
    }

    /// Asks the other members, before this node votes, whether its data directory is an older copy. It does not wait longer than a second.
    ///
    /// - Throws: ``PeerError`` with the code `olderCopy`.
    package func checkIn(with members: [Common.Member]) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for member in members {
                guard let address = HostPort(parsing: member.peerAddress) else { continue }
                group.addTask {
                    do {
                        _ = try await self.connectOnce(
                            address, expecting: (member.name, member.incarnation), isProbe: true, timeout: Self.connectTimeout
                        ) { _ in true }
                    } catch let error as PeerError where error.code != .olderCopy {
                        self.logger.debug("\(member.name) was not asked about this node's data directory: \(error)")
                    }
                }
            }
            try await group.waitForAll()
        }
    }

    /// Gives an empty node the first entry. Returns when the entry is durable there.
    ///
    /// - Throws: ``PeerError`` as ``probe(_:expecting:)``, or if the node does not take the entry.
    func found(_ entry: LogEntry, at address: HostPort, expecting: (name: String, incarnation: UInt64)) async throws {
        let isSent = NIOLoopBoundBox.makeBoxSendingValue(false, eventLoop: loop)
        _ = try await connectOnce(address, expecting: expecting, isProbe: false, timeout: Self.foundingTimeout) { peer in
            // The first answer is for the hello, the second for the entry.
            if isSent.value { return true }
            isSent.value = true
            peer.send(founding: entry)
            return false
        }
    }

    /// Connects to a node, and calls `onAccepted` for each answer that is not a refusal. If it returns true, the visit ends with the hello
    /// in that answer.
    private func connectOnce(
        _ address: HostPort, expecting: (name: String, incarnation: UInt64)?, isProbe: Bool, timeout: TimeAmount,
        onAccepted: @escaping @Sendable (OutboundPeer) -> Bool
    ) async throws -> PeerHello {
        let expected = expecting.map { PeerIdentity(name: $0.name, incarnation: $0.incarnation) }
        return try await loop.flatSubmit { () -> EventLoopFuture<PeerHello> in
            let promise = self.loop.makePromise(of: PeerHello.self)
            guard !self.isClosed else {
                promise.fail(PeerError(.unreachable, "this node stops"))
                return promise.futureResult
            }
            let peer = OutboundPeer(
                hello: PeerHello(self.local, expected: expected, isProbe: isProbe), address: address, catalog: self.catalog)
            let key = ObjectIdentifier(peer)
            self.probes[key] = peer
            let deadline = self.loop.assumeIsolated().scheduleTask(in: timeout) { [weak peer] in
                peer?.end(PeerError(.timeout, "\(address) does not answer in time"))
            }
            let finish: (Result<PeerHello, any Error>) -> Void = { result in
                guard let peer = self.probes.removeValue(forKey: key) else { return }
                deadline.cancel()
                promise.completeWith(result)
                peer.end(PeerError(.unreachable, "the visit is over"))
            }
            peer.onAnswer = { [weak peer] answer in
                if let refusal = answer.refusal { return finish(.failure(refusal)) }
                guard let peer, let hello = answer.hello else {
                    return finish(.failure(PeerError(.foreign, "\(address) does not send its name")))
                }
                if onAccepted(peer) { finish(.success(hello)) }
            }
            peer.onEnd = { finish(.failure($0)) }
            self.connect(peer, to: address).assumeIsolated().whenFailure { error in
                finish(.failure(PeerError(.unreachable, "\(address) cannot be reached: \(ConnectionReason.describe(error))")))
            }
            return promise.futureResult
        }.get()
    }
}
