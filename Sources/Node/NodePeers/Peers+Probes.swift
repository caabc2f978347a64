import Common
import LogFormat
import LogStore
import Logging
import NIOCore
import Networking

/// Short connections to nodes that may not be members: to ask for their identity, and to give an empty node its first entry.
extension Peers {
    /// Asks the node at `address` for its identity.
    ///
    /// - Parameters:
    ///   - expecting: the node that must be there; nil for any.
    ///   - lookupTimeout: see ``Connector/lookupTimeout``.
    /// - Throws: ``PeerError`` with the reason of a refusal, if no node responds, or if its release is too old.
    package func probe(
        _ address: HostPort, expecting: (name: String, incarnation: UInt64)?, lookupTimeout: TimeAmount = Connector.defaultLookupTimeout
    ) async throws -> PeerHello {
        let timeout = Self.connectTimeout + OutboundPeer.handshakeTimeout
        let hello = try await connectOnce(address, expecting: expecting, isProbe: true, timeout: timeout, lookupTimeout: lookupTimeout)
            .get()
        // An empty node answers any other empty node.
        if let expecting, hello.name != expecting.name || hello.incarnation != expecting.incarnation {
            let (wanted, found) = (String(expecting.incarnation, radix: 16), String(hello.incarnation, radix: 16))
            throw PeerError(
                .otherMember,
                "the node at \(address) is \(hello.name) with data directory ID \(found), not \(expecting.name) with ID \(wanted)")
        }
        if let refusal = hello.releaseRefusal(hasOldLog: false) { throw refusal }
        return hello
    }

    /// Asks the other members, before this node votes, whether its data directory is an older copy.
    ///
    /// It waits for slow lookups until the first member has answered or failed. The others then have one more second, so that a single
    /// name without an answer does not delay the start.
    ///
    /// - Throws: ``PeerError`` with the code `olderCopy`.
    package func checkIn(with members: [LogFormat.Member]) async throws {
        let end = loop.makePromise(of: Void.self)
        let visits = members.compactMap { member -> EventLoopFuture<PeerHello>? in
            guard let address = HostPort(parsing: member.peerAddress) else { return nil }
            return connectOnce(address, expecting: (member.name, member.incarnation), isProbe: true, timeout: Self.connectTimeout).always {
                self.loop.scheduleTask(in: Self.connectTimeout) { end.succeed() }
                switch $0 {
                case .success: break
                case .failure(let error as PeerError) where error.code != .olderCopy:
                    self.logger.debug("failed to query \(member.name) about this node's data directory: \(error)")
                case .failure(let error): end.fail(error)
                }
            }
        }
        EventLoopFuture.andAllComplete(visits, on: loop).cascade(to: end)
        try await end.futureResult.get()
    }

    /// Gives an empty node the first entry. Returns when the entry is durable there.
    ///
    /// - Throws: ``PeerError`` as ``probe(_:expecting:)``, or if the node does not take the entry.
    func found(_ entry: LogEntry, at address: HostPort, expecting: (name: String, incarnation: UInt64)) async throws {
        let isSent = NIOLoopBoundBox.makeBoxSendingValue(false, eventLoop: loop)
        _ = try await connectOnce(address, expecting: expecting, isProbe: false, timeout: Self.foundingTimeout) { peer, _ in
            // The first answer is for the hello, the second for the entry.
            if isSent.value { return true }
            isSent.value = true
            peer.send(founding: entry)
            return false
        }.get()
    }

    /// Connects to a node, and calls `onAccepted` for each answer that is not a refusal. If it returns true, the visit ends with the hello
    /// in that answer. `timeout` begins when the connection is open.
    func connectOnce(
        _ address: HostPort, expecting: (name: String, incarnation: UInt64)?, isProbe: Bool, timeout: TimeAmount,
        lookupTimeout: TimeAmount = Connector.defaultLookupTimeout,
        onAccepted: @escaping @Sendable (OutboundPeer, PeerHello) -> Bool = { _, _ in true }
    ) -> EventLoopFuture<PeerHello> {
        let expected = expecting.map { PeerIdentity(name: $0.name, incarnation: $0.incarnation) }
        return loop.flatSubmit { () -> EventLoopFuture<PeerHello> in
            let promise = self.loop.makePromise(of: PeerHello.self)
            guard !self.isClosed else {
                promise.fail(PeerError(.unreachable, "this node is shutting down"))
                return promise.futureResult
            }
            let peer = OutboundPeer(
                hello: PeerHello(self.local, expected: expected, isProbe: isProbe), address: address, catalog: self.catalog)
            let key = ObjectIdentifier(peer)
            self.probes[key] = peer
            let finish: (Result<PeerHello, any Error>) -> Void = { result in
                guard let peer = self.probes.removeValue(forKey: key) else { return }
                promise.completeWith(result)
                peer.end(PeerError(.unreachable, "the probe is complete"))
            }
            peer.onAnswer = { [weak peer] answer in
                if let refusal = self.recordGeneration(in: answer) { return finish(.failure(refusal)) }
                guard let peer, let hello = answer.hello else {
                    return finish(.failure(PeerError(.foreign, "\(address) did not send its name")))
                }
                if onAccepted(peer, hello) { finish(.success(hello)) }
            }
            peer.onEnd = { finish(.failure($0)) }
            self.connect(peer, to: address, lookupTimeout: lookupTimeout).assumeIsolated().whenComplete { result in
                if case .failure(let error) = result {
                    return finish(.failure(PeerError(.unreachable, "\(address) cannot be reached: \(ConnectionReason.describe(error))")))
                }
                let deadline = self.loop.scheduleTask(in: timeout) { peer.end(PeerError(.timeout, "\(address) did not respond in time")) }
                promise.futureResult.whenComplete { _ in deadline.cancel() }
            }
            return promise.futureResult
        }
    }
}
