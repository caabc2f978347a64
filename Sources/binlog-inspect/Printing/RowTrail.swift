import Common

/// The keys that the rows of a history have got, and the XA transactions whose printed changes are not decided yet.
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

    private var keys: Set<Key> = []
    /// What the open transaction has done to them.
    private var steps: [(key: Key, wasFollowed: Bool)] = []
    /// By their XIDs.
    private(set) var prepared: [[UInt8]: Prepared] = [:]

    var isEmpty: Bool { keys.isEmpty }

    func follows(_ key: Key) -> Bool { keys.contains(key) }

    mutating func set(_ key: Key, isFollowed: Bool) {
        guard isFollowed ? keys.insert(key).inserted : keys.remove(key) != nil else { return }
        steps.append((key, !isFollowed))
    }

    mutating func endTransaction() { steps = [] }

    mutating func prepare(_ xid: [UInt8], as name: String, isPrinted: Bool) {
        if isPrinted || !steps.isEmpty { prepared[xid] = Prepared(name: name, isPrinted: isPrinted, steps: steps) }
    }

    /// Takes an XA COMMIT or XA ROLLBACK.
    ///
    /// - Returns: The name of the transaction; nil if nothing of it was printed.
    mutating func decide(_ xid: [UInt8], isCommitted: Bool) -> String? {
        guard let found = prepared.removeValue(forKey: xid) else { return nil }
        for (key, wasFollowed) in found.steps.reversed() where !isCommitted {
            if wasFollowed { keys.insert(key) } else { keys.remove(key) }
        }
        return found.isPrinted ? found.name : nil
    }
}
