import Common

/// The keys that the rows of a history have got.
struct RowTrail {
    struct Key: Hashable {
        let table: TableName
        let values: [String]
    }

    /// A transaction that is prepared.
    struct Prepared {
        /// Its GTID, or its place.
        let name: String
        /// Whether changes of it were printed.
        let isPrinted: Bool
        fileprivate let steps: [(key: Key, wasFollowed: Bool)]
    }

    /// The XA transactions whose printed changes are not decided yet.
    final class Undecided {
        fileprivate(set) var byXID: [[UInt8]: Prepared] = [:]
    }

    private var keys: Set<Key> = []
    /// What the open transaction has done to them.
    private var steps: [(key: Key, wasFollowed: Bool)] = []

    var isEmpty: Bool { keys.isEmpty }

    func follows(_ key: Key) -> Bool { keys.contains(key) }

    mutating func set(_ key: Key, isFollowed: Bool) {
        guard isFollowed ? keys.insert(key).inserted : keys.remove(key) != nil else { return }
        steps.append((key, !isFollowed))
    }

    mutating func endTransaction() { steps = [] }

    func prepare(_ xid: [UInt8], as name: String, isPrinted: Bool, in undecided: Undecided) {
        if isPrinted || !steps.isEmpty { undecided.byXID[xid] = Prepared(name: name, isPrinted: isPrinted, steps: steps) }
    }

    /// Takes an XA COMMIT or XA ROLLBACK.
    ///
    /// - Returns: The name of the transaction; nil if nothing of it was printed.
    mutating func decide(_ xid: [UInt8], isCommitted: Bool, in undecided: Undecided) -> String? {
        guard let found = undecided.byXID.removeValue(forKey: xid) else { return nil }
        for (key, wasFollowed) in found.steps.reversed() where !isCommitted {
            if wasFollowed { keys.insert(key) } else { keys.remove(key) }
        }
        return found.isPrinted ? found.name : nil
    }
}
