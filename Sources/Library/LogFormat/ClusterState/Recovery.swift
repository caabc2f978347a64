import Common

/// The last `recover` of a cluster with registered servers, and how far the cluster has come since.
///
/// The recovered log may be older than the servers, and the old cluster may still run. So the cluster acknowledges nothing and changes no
/// server until it has claimed its generation.
package struct Recovery: Hashable, Sendable {
    package enum Stage: UInt64, Hashable, Sendable {
        /// The cluster watches for the old one, and compares the servers with its log.
        case waiting = 0
        /// The cluster has authority over the servers, until it meets a higher generation.
        case claimed = 1
    }

    package var generation: Generation
    /// The last claimed generation of the recovered log.
    package var former: Generation
    package var stage: Stage = .waiting
    /// The index of the last entry that the recovered log had. The old cluster may have other entries after it.
    package var forkIndex: UInt64
    /// Proves ``generation`` to nodes that have the secret of the time of the claim. Empty before the claim, and without a secret.
    package var signature: [UInt8] = []
    /// The nodes that the leader calls, to watch them before the claim, and to stop them after it.
    package var formerMembers: Membership = Membership()

    /// The primary's epoch before the claim; 0 unless this log has made the claim, for servers that are still registered.
    package internal(set) var formerEpoch: UInt64 = 0
    /// The first sign that the old cluster was still running, as a clause; empty if there was none. This cluster may then be a copy that
    /// somebody has forgotten, so it never claims its generation by itself.
    package var signOfLife: String = ""
    /// The transactions that have the same rows everywhere, even if ``isForked(_:log:)``: those from before the first generation.
    package internal(set) var recovered: GTIDSet = GTIDSet()
    /// The transactions with which this generation begins: all that the log had once it had read the primary's, and the
    /// ``Generation/firstTransaction``. Nil until then. All other transactions of the old cluster are abandoned, even if the log gets
    /// their GTIDs later.
    package internal(set) var inherited: GTIDSet?
    /// The primary's `server_uuid` if it was writable when ``inherited`` was set, otherwise empty. Both clusters may have read its later
    /// transactions.
    package internal(set) var continuingUUID: String = ""
    /// The `server_uuid` of each server that was registered at a recovery, sorted.
    package internal(set) var sources: [String] = []
    /// The `server_uuid` of each server that the leader has yet to compare with ``inherited``, sorted. Such a server gets no events. It
    /// stays here after its removal, because it may be registered again.
    package internal(set) var uncompared: [String] = []
    /// The oldest first, also those of earlier recoveries. They stay for good, because a reader may have received them.
    package internal(set) var abandoned: [AbandonedTransactions] = []

    /// The primary's epoch after the claim. It is the generation's time, so that it is above every epoch of the old cluster.
    package var claimedEpoch: UInt64 { max(formerEpoch + 1, generation.time) }
    package var abandonedGTIDs: GTIDSet { abandoned.reduce(GTIDSet()) { $0.union($1.gtids) } }

    package init(generation: Generation, former: Generation, forkIndex: UInt64) {
        (self.generation, self.former, self.forkIndex) = (generation, former, forkIndex)
    }

    /// A recovery of a log with these settings. It keeps what an earlier recovery has found out about servers and transactions.
    package init(generation: Generation, of failover: FailoverSettings, forkIndex: UInt64) {
        self.init(generation: generation, former: failover.generation, forkIndex: forkIndex)
        guard let earlier = failover.recovery else { return }
        (sources, uncompared, abandoned) = (earlier.sources, earlier.uncompared, earlier.abandoned)
        // If there was only one generation, a server or reader that has missed it shares all that it has inherited.
        let isOnly = earlier.inherited.map { Generation.firstTransactions(in: $0) == earlier.generation.firstTransaction } == true
        recovered = isOnly ? earlier.inherited ?? GTIDSet() : earlier.recovered
    }

    /// Whether a server or reader is on the other side of an earlier recovery: only it or the log has the ``Generation/firstTransaction``.
    /// That recovery may have given empty transactions to GTIDs, so equal GTIDs beyond ``recovered`` do not prove equal rows.
    ///
    /// - Parameter log: every committed transaction.
    package func isForked(_ gtids: GTIDSet, log: GTIDSet) -> Bool {
        let own = generation.firstTransaction
        return stage == .claimed && !own.isSubset(of: gtids)
            && Generation.firstTransactions(in: gtids) != Generation.firstTransactions(in: inherited ?? log).subtracting(own)
    }

    /// The transactions that have the same rows in the log and at a server or reader that ``isForked(_:log:)``. None are known if it has
    /// followed a recovery that the log has not: that recovery may have abandoned the end of the recovered log.
    package func beforeFork(of gtids: GTIDSet, log: GTIDSet) -> GTIDSet {
        Generation.firstTransactions(in: gtids).isSubset(of: inherited ?? log) ? recovered : GTIDSet()
    }

    mutating func addSources(_ serverUUIDs: [String], areRegistered: Bool) {
        sources = Set(sources + serverUUIDs).sorted()
        if areRegistered { uncompared = Set(uncompared + serverUUIDs).sorted() }
    }
}

extension FailoverSettings {
    /// The last generation that this log has claimed.
    package var generation: Generation { recovery.map { $0.stage == .claimed ? $0.generation : $0.former } ?? .first }

    /// Whether the cluster was recovered, and has not claimed its generation yet.
    package var awaitsClaim: Bool { recovery?.stage == .waiting }

    /// Whether the cluster was recovered, and its log may still lack transactions that the old cluster has confirmed.
    package var isInheriting: Bool { recovery.map { $0.inherited == nil && ($0.stage == .waiting || $0.formerEpoch > 0) } ?? false }

    /// Whether a server may have transactions that only the cluster from before a recovery had.
    package func isUncompared(_ serverUUID: String) -> Bool { recovery?.uncompared.contains(serverUUID) == true }
}

// MARK: - Bytes

extension Recovery {
    private enum Tag {
        static let generation: UInt16 = 1, former: UInt16 = 2, stage: UInt16 = 3, forkIndex: UInt16 = 4, signature: UInt16 = 5
        static let formerEpoch: UInt16 = 6, recovered: UInt16 = 7, inherited: UInt16 = 8, continuingUUID: UInt16 = 9
        static let source: UInt16 = 10, uncompared: UInt16 = 11, abandoned: UInt16 = 12, signOfLife: UInt16 = 13
        static let formerMembers: UInt16 = 20
    }

    func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        writer.field(Tag.generation, "\(generation)")
        writer.field(Tag.former, "\(former)")
        writer.field(Tag.stage, stage.rawValue)
        writer.field(Tag.forkIndex, forkIndex)
        if !signature.isEmpty { writer.field(Tag.signature, signature) }
        if !signOfLife.isEmpty { writer.field(Tag.signOfLife, signOfLife) }
        if formerEpoch > 0 { writer.field(Tag.formerEpoch, formerEpoch) }
        if !recovered.isEmpty { writer.field(Tag.recovered, recovered.encoded()) }
        if let inherited { writer.field(Tag.inherited, inherited.encoded()) }
        if !continuingUUID.isEmpty { writer.field(Tag.continuingUUID, continuingUUID) }
        for serverUUID in sources { writer.field(Tag.source, serverUUID) }
        for serverUUID in uncompared { writer.field(Tag.uncompared, serverUUID) }
        for transactions in abandoned { writer.field(Tag.abandoned, transactions.encoded()) }
        if !formerMembers.members.isEmpty { writer.field(Tag.formerMembers, formerMembers.encoded()) }
        return writer.bytes
    }

    init(decoding bytes: RawSpan) throws(CodecError) {
        self.init(generation: .first, former: .first, forkIndex: 0)
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.generation: generation = try fields.generation(value)
            case Tag.former: former = try fields.generation(value)
            case Tag.stage: stage = try fields.word(value)
            case Tag.forkIndex: forkIndex = try fields.integer(value)
            case Tag.signature: signature = value.array
            case Tag.signOfLife: signOfLife = value.string
            case Tag.formerEpoch: formerEpoch = try fields.integer(value)
            case Tag.recovered: recovered = try GTIDSet(decoding: value)
            case Tag.inherited: inherited = try GTIDSet(decoding: value)
            case Tag.continuingUUID: continuingUUID = value.string
            case Tag.source: sources.append(value.string)
            case Tag.uncompared: uncompared.append(value.string)
            case Tag.abandoned: abandoned.append(try AbandonedTransactions(decoding: value))
            case Tag.formerMembers: formerMembers = try Membership(decoding: value)
            default: throw fields.unknownField()
            }
        }
    }
}

extension TaggedFieldReader {
    func generation(_ value: RawSpan) throws(CodecError) -> Generation {
        guard let generation = Generation(parsing: value.string) else {
            throw CodecError(.invalid, at: offset, "field \(tag) is not a generation")
        }
        return generation
    }
}
