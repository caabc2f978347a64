import Common
import FoundationEssentials
import LogFormat
import NIOCore
import NodeConsensus

/// The request of a recovered cluster's leader to a node of the cluster from before the recovery. It travels as JSON on a probe connection.
package struct FormerMemberCall: Codable, Hashable, Sendable {
    package struct Response: Codable, Hashable, Sendable {
        /// Whether the node belongs to a cluster that has a quorum.
        package var hasLeader: Bool = false
        package var isReplaced: Bool = false
        /// Whether the node gives up its log now, and restarts empty.
        package var isReturning: Bool = false
        /// Why a replaced node does not return although it was admitted.
        package var obstacle: String?
        private var gtids: String?
        private var times: ClosedRange<UInt64>?
        private var inputs: String?
        private var inputsAfterReturn: String?

        package init() {}

        /// See ``GenerationWatch/Abandoned``.
        package mutating func report(_ abandoned: GTIDSet, times: ClosedRange<UInt64>?, copy: AbandonedTransactions.Copy) {
            (gtids, self.times, inputs, inputsAfterReturn) = ("\(abandoned)", times, copy.inputs, copy.inputsAfterReturn)
        }

        fileprivate func abandoned(at node: String) -> GenerationWatch.Abandoned? {
            let copy = AbandonedTransactions.Copy(node: node, inputs: inputs ?? "", inputsAfterReturn: inputsAfterReturn ?? "")
            return gtids.flatMap { try? GTIDSet(parsing: $0) }.map { .init(node: "node \(node)", gtids: $0, times: times, copy: copy) }
        }

        package func encoded() -> [UInt8] { (try? JSONEncoder().encode(self)).map(Array.init) ?? [] }
    }

    /// A larger GTID set is left out, so that the generation still arrives.
    private static let maxGTIDBytes: Int = PeerFrame.maxRequestBytes / 2

    private var generation: String
    private var gtids: String?
    private var former: String
    private var forkIndex: UInt64
    /// The caller's log and archive may lack entries before this one, although its retention settings would keep them.
    package private(set) var completeFrom: UInt64
    /// Whether an operator adds the node to the caller's cluster.
    package private(set) var admits: Bool

    /// - Parameters:
    ///   - state: the caller's committed log.
    ///   - firstIndex: where that log begins.
    ///   - shared: the transactions that mean the same in that log and in the old cluster's.
    package init(_ state: LogState, from firstIndex: UInt64, shared: GTIDSet = GTIDSet(), admits: Bool = false) {
        let failover = state.settings.failover
        let text = "\(shared)"
        // Without an archive, the log was not restored from one, and lacks only what the retention settings have given up.
        // Nobody has looked for gaps in an archive that is still paused.
        completeFrom =
            state.settings.archive.map { archive in
                archive.holes.isEmpty && archive.pause == nil ? state.settings.firstReadable(withLogFrom: firstIndex) : firstIndex
            } ?? 0
        generation = "\(failover.generation)"
        former = "\(failover.recovery?.former ?? .first)"
        gtids = failover.awaitsClaim || text.utf8.count > Self.maxGTIDBytes ? nil : text
        (forkIndex, self.admits) = (failover.recovery?.forkIndex ?? 0, admits)
    }

    /// Nil if the bytes are not a call.
    package init?(decoding bytes: [UInt8]) {
        guard let call = try? JSONDecoder().decode(Self.self, from: Data(bytes)) else { return nil }
        self = call
    }

    /// The last generation that the caller has claimed.
    package var claimed: Generation { Generation(parsing: generation) ?? .first }

    /// The last entry that a log with these settings shares with the caller's; 0 if more recoveries lie between them, so that it is unknown.
    package func lastSharedIndex(with failover: FailoverSettings) -> UInt64 {
        guard let recovery = failover.recovery else { return former == "\(Generation.first)" ? forkIndex : 0 }
        if former == "\(recovery.generation)" { return forkIndex }
        return former == "\(recovery.former)" ? min(forkIndex, recovery.forkIndex) : 0
    }

    /// The caller's transactions; nil if it has not sent them.
    package var stored: GTIDSet? { gtids.flatMap { try? GTIDSet(parsing: $0) } }
}

extension Peers {
    private static let callTimeout: TimeAmount = .seconds(3)

    /// Calls the node at an address, and records the abandoned transactions that it reports.
    ///
    /// - Returns: no response from a member of this cluster, an empty node, or a node of release 0.8.0.
    /// - Throws: ``PeerError`` if no node responds, or if it belongs to another cluster.
    package func call(_ address: HostPort, with call: FormerMemberCall) async throws
        -> (hello: PeerHello, response: FormerMemberCall.Response?)
    {
        let body = Array(try JSONEncoder().encode(call))
        let outcome = loop.makePromise(of: (PeerHello, [UInt8]?).self)
        connectOnce(address, expecting: nil, isProbe: true, timeout: Self.callTimeout) { [self] peer, hello in
            let isMember = members.contains { $0.name == hello.name && $0.incarnation == hello.incarnation }
            guard hello.clusterID != nil, hello.supportedLevel >= .nine, !isMember else {
                outcome.succeed((hello, nil))
                return true
            }
            let response = loop.makePromise(of: [UInt8].self)
            response.futureResult.whenComplete { result in
                outcome.completeWith(result.map { (hello, $0) })
                peer.end()
            }
            peer.request(body, timeout: Self.callTimeout, promise: response)
            return false
        }.cascadeFailure(to: outcome)
        let (hello, bytes) = try await outcome.futureResult.get()
        let response = bytes.flatMap { try? JSONDecoder().decode(FormerMemberCall.Response.self, from: Data($0)) }
        if let abandoned = response?.abandoned(at: hello.name) { generations.record(abandoned) }
        return (hello, response)
    }

    /// This node's hello for an answer.
    var answeringHello: PeerHello {
        var hello = PeerHello(local)
        hello.generation = generations.current
        return hello
    }

    /// Records the generation in another node's answer.
    ///
    /// - Returns: the refusal in the answer. A recovered node refuses its former members with `olderCopy`, at which release 0.8.0 exits.
    ///   If the generations differ, they decide instead which of the two clusters stops.
    func recordGeneration(in answer: PeerAnswer) -> PeerError? {
        guard let hello = answer.hello, hello.clusterID != nil, hello.clusterID == local.clusterID else { return answer.refusal }
        generations.record(hello.generation, at: "node \(hello.name)")
        guard answer.refusal?.code == .olderCopy, generations.replacement != nil || hello.generation < generations.current else {
            return answer.refusal
        }
        return PeerError(.otherMember, "\(hello.name) belongs to another generation of the cluster")
    }
}
