import Common

/// Transactions that only the cluster from before a recovery had, as one server, node or archive timeline has them.
///
/// Clients may have been told that they are committed. So they are never merged, and are rolled back only on an operator's request.
package struct AbandonedTransactions: Hashable, Sendable {
    /// Where they are saved.
    package struct Copy: Hashable, Sendable {
        /// The node on whose host the files are; empty for an archive.
        package var node: String
        /// The inputs of `binlog-inspect`, as words of a shell; empty if they are not saved.
        package var inputs: String
        /// The inputs once a replaced node is a member again; empty if the files do not move.
        package var inputsAfterReturn: String

        package init(node: String = "", inputs: String = "", inputsAfterReturn: String = "") {
            (self.node, self.inputs, self.inputsAfterReturn) = (node, inputs, inputsAfterReturn)
        }
    }

    /// The generation that has continued without them.
    package var generation: Generation
    /// Such as "server db1" or "node kb2".
    package var holder: String
    package var gtids: GTIDSet
    /// The first and the last commit, in seconds since 1970; nil if they are not known.
    package var times: ClosedRange<UInt64>?
    package var copy: Copy
    /// When they were found, in seconds since 1970, if they were new, and no registered server could have them. Otherwise nil.
    package internal(set) var orphanedAt: UInt64?

    package init(generation: Generation, holder: String, gtids: GTIDSet, times: ClosedRange<UInt64>? = nil, copy: Copy = Copy()) {
        (self.generation, self.holder, self.gtids, self.times, self.copy) = (generation, holder, gtids, times, copy)
    }

    fileprivate mutating func add(_ later: AbandonedTransactions) {
        gtids.formUnion(later.gtids)
        orphanedAt = later.orphanedAt ?? orphanedAt
        if !later.copy.inputs.isEmpty { copy = later.copy }
        guard let new = later.times else { return }
        times = min(times?.lowerBound ?? .max, new.lowerBound)...max(times?.upperBound ?? 0, new.upperBound)
    }
}

extension ClusterSettings {
    /// Adds to ``Recovery/abandoned``.
    ///
    /// - Parameter emptied: the GTIDs that the log has, or will get, as empty transactions. They become ``RegisteredServer/unchecked``.
    /// - Parameter server: the name of the server that has the transactions; nil for another holder.
    package mutating func abandon(_ transactions: AbandonedTransactions, emptied: GTIDSet, of server: String?, at now: UInt64) -> Bool {
        guard var recovery = failover.recovery, recovery.stage == .claimed else { return false }
        var transactions = transactions
        let isAtServer = server != nil || failover.servers.contains { $0.standing == .held || failover.isUncompared($0.serverUUID) }
        transactions.orphanedAt = isAtServer || transactions.gtids.isSubset(of: recovery.abandonedGTIDs) ? nil : now
        if let index = recovery.abandoned.firstIndex(where: { ($0.generation, $0.holder) == (transactions.generation, transactions.holder) }
        ) {
            recovery.abandoned[index].add(transactions)
        } else {
            recovery.abandoned.append(transactions)
        }
        failover.recovery = recovery
        let new = emptied.subtracting(failover.covered)
        if !new.isEmpty { failover.covers["", default: GTIDSet()].formUnion(new) }
        for other in failover.servers { failover.update(other.name) { $0.unchecked.formUnion(other.name == server ? emptied : new) } }
        return true
    }
}

extension FailoverSettings {
    /// The abandoned transactions that a reader with this GTID set has received from a replaced cluster. A reader that has the
    /// ``Generation/firstTransaction`` has got empty transactions for these GTIDs instead.
    package func abandoned(atReader gtids: GTIDSet) -> GTIDSet {
        (recovery?.abandoned ?? []).filter { !$0.generation.firstTransaction.isSubset(of: gtids) }
            .reduce(GTIDSet()) { $0.union($1.gtids.intersection(gtids)) }
    }
}

// MARK: - Bytes

extension AbandonedTransactions {
    private enum Tag {
        static let generation: UInt16 = 1, holder: UInt16 = 2, gtids: UInt16 = 3, firstTime: UInt16 = 4, lastTime: UInt16 = 5
        static let inputs: UInt16 = 6, orphanedAt: UInt16 = 7, node: UInt16 = 8, inputsAfterReturn: UInt16 = 9
    }

    func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        writer.field(Tag.generation, "\(generation)")
        writer.field(Tag.holder, holder)
        writer.field(Tag.gtids, gtids.encoded())
        writer.field(Tag.firstTime, times?.lowerBound)
        writer.field(Tag.lastTime, times?.upperBound)
        writer.field(Tag.inputs, copy.inputs)
        writer.field(Tag.orphanedAt, orphanedAt)
        writer.field(Tag.node, copy.node)
        writer.field(Tag.inputsAfterReturn, copy.inputsAfterReturn)
        return writer.bytes
    }

    init(decoding bytes: RawSpan) throws(CodecError) {
        self.init(generation: .first, holder: "", gtids: GTIDSet())
        var first: UInt64?
        var last: UInt64?
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.generation: generation = try fields.generation(value)
            case Tag.holder: holder = value.string
            case Tag.gtids: gtids = try GTIDSet(decoding: value)
            case Tag.firstTime: first = try fields.integer(value)
            case Tag.lastTime: last = try fields.integer(value)
            case Tag.orphanedAt: orphanedAt = try fields.integer(value)
            case Tag.inputs: copy.inputs = value.string
            case Tag.node: copy.node = value.string
            case Tag.inputsAfterReturn: copy.inputsAfterReturn = value.string
            default: throw fields.unknownField()
            }
        }
        if let first, let last, first <= last { times = first...last }
    }
}
