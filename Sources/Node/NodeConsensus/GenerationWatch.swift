import Common
import LogFormat
import NIOCore
import NodeBase
import Synchronization

/// Collects what the parts of a node find out about other generations of its cluster. Any thread may use it.
///
/// As soon as ``replacement`` is set, ``Consensus`` stops for good: the node no longer votes, leads or commits. Work that needs no leader,
/// such as a bypass, must check ``replacement`` itself.
package final class GenerationWatch: Sendable {
    /// The transactions that a replaced node has, and that this cluster lacked when it asked.
    package struct Abandoned: Hashable, Sendable {
        /// Such as "node kb2".
        package var node: String
        package var gtids: GTIDSet
        /// The first and the last commit, in seconds since 1970; nil if the node could not read them.
        package var times: ClosedRange<UInt64>?
        package var copy: AbandonedTransactions.Copy

        package init(node: String, gtids: GTIDSet, times: ClosedRange<UInt64>?, copy: AbandonedTransactions.Copy) {
            (self.node, self.gtids, self.times, self.copy) = (node, gtids, times, copy)
        }
    }

    /// A clause of ``signsOfLife`` counts for this long. Its source repeats it every second or two.
    private static let signLifetime: TimeAmount = .seconds(5)

    private struct State {
        var knowledge: GenerationKnowledge
        var clusterID: SourceID?
        /// Of the committed log.
        var claimed: Generation = .first
        var signature: [UInt8] = []
        var awaitsClaim: Bool = false
        var signs: [String: NIODeadline] = [:]
        var abandoned: [String: Abandoned] = [:]
        var onChange: @Sendable () -> Void = {}
    }

    private let sealer: Sealer?
    private let state: Mutex<State>

    /// - Parameters:
    ///   - sealer: nil if nothing can be signed or verified.
    ///   - replacement: what an earlier process has saved.
    package init(sealer: Sealer? = nil, replacement: GenerationKnowledge.Sighting? = nil) {
        self.sealer = sealer
        state = Mutex(State(knowledge: GenerationKnowledge(replacement: replacement)))
    }

    // MARK: - Generations

    /// Nil unless a higher generation has replaced this node's cluster.
    package var replacement: GenerationKnowledge.Sighting? { state.withLock { $0.knowledge.replacement } }

    /// The highest generation that this node has found anywhere.
    package var highestSeen: Generation { state.withLock { $0.knowledge.highestSeen } }

    /// The generation that is in force, as far as this node knows: the replacing one, or else the last claim of its committed log.
    package var current: Generation { state.withLock { $0.knowledge.replacement?.generation ?? $0.claimed } }

    /// Whether this node's log has a recovery whose claim is not known to be committed.
    package var awaitsClaim: Bool { state.withLock { $0.awaitsClaim } }

    /// ``current`` and its signature, as `GENERATION.SIGNATURE`, for proxies to pass on. Nil if the cluster was never recovered.
    package var token: String? {
        let (replacement, claimed, stored) = state.withLock { ($0.knowledge.replacement, $0.claimed, $0.signature) }
        // The other replaced nodes have this node's secret, even if the new cluster has lost it.
        let (generation, signature) = replacement.map { ($0.generation, self.signature(for: $0.generation)) } ?? (claimed, stored)
        return generation == .first ? nil : "\(generation).\(String(decoding: signature, as: UTF8.self))"
    }

    /// The value for ``Recovery/signature``.
    package func signature(for generation: Generation) -> [UInt8] { Array((sealer?.signature(of: signedText(generation)) ?? "").utf8) }

    /// Records a claimed generation from a source that is believed: a server's mark, a timeline of the archive, or a node. The caller has
    /// checked that it belongs to this cluster's id.
    ///
    /// - Parameter source: such as "server db2" or "the archive".
    package func record(_ generation: Generation, at source: String) { update { $0.knowledge.record(generation, at: source) } }

    /// Records the ``token`` that a proxy has sent, if its signature is valid. A read token must not be enough to stop a cluster.
    package func record(signed token: String, at source: String) {
        let parts = token.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 2, let generation = Generation(parsing: parts[0]), generation > highestSeen,
            sealer?.hasSigned(signedText(generation), with: String(parts[1])) == true
        else { return }
        record(generation, at: source)
    }

    /// Two clusters may share a secret.
    private func signedText(_ generation: Generation) -> String {
        "generation \(generation) of \(state.withLock { $0.clusterID }.map { "\($0)" } ?? "")"
    }

    /// Takes over the node's log. Only a committed claim is passed on to others.
    package func follow(latest: LogState, committed: LogState, isMember: Bool) {
        update { state in
            state.clusterID = latest.clusterID
            state.claimed = committed.settings.failover.generation
            state.awaitsClaim = latest.settings.failover.recovery.map { $0.generation > state.claimed } ?? false
            // A waiting recovery has no signature of the generation before it.
            state.signature = committed.settings.failover.recovery?.signature ?? []
            state.knowledge.follow(latest.settings.failover, isMember: isMember)
        }
    }

    /// - Parameter onChange: called on any thread after ``current`` or ``replacement`` has changed.
    func observe(_ onChange: @escaping @Sendable () -> Void) { state.withLock { $0.onChange = onChange } }

    private func update(_ change: (inout State) -> Void) {
        let onChange = state.withLock { state -> (@Sendable () -> Void)? in
            let before = (state.knowledge.replacement, state.claimed)
            change(&state)
            return before == (state.knowledge.replacement, state.claimed) ? nil : state.onChange
        }
        onChange?()
    }

    // MARK: - The old cluster

    /// Records that the cluster from before the recovery still runs. Repeat it for as long as that is seen.
    ///
    /// - Parameter clause: the same words each time, such as "the former members kb2 and kb3 have a quorum".
    package func recordSignOfLife(_ clause: String) {
        let now = NIODeadline.now()
        state.withLock { state in
            state.signs = state.signs.filter { now - $0.value < Self.signLifetime }
            state.signs[clause] = now
        }
    }

    /// The clauses of the last few seconds, sorted.
    package var signsOfLife: [String] {
        let now = NIODeadline.now()
        return state.withLock { $0.signs.filter { now - $0.value < Self.signLifetime }.keys.sorted() }
    }

    /// Replaces the last report of the same node.
    package func record(_ report: Abandoned) { state.withLock { $0.abandoned[report.node] = report.gtids.isEmpty ? nil : report } }

    /// The last report of each replaced node that has abandoned transactions, by name. Only a leader gets them.
    package var abandoned: [Abandoned] { state.withLock { $0.abandoned.values.sorted { $0.node < $1.node } } }
}

extension Consensus {
    /// Whether this cluster may acknowledge commits and change servers: it was not replaced, and does not wait to claim its generation.
    package var hasAuthority: Bool { !committed.snapshot.state.settings.failover.awaitsClaim && generations.replacement == nil }
}
