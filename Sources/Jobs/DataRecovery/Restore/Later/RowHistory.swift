import Common

/// What the row events after the recovery point have done to the keys and the columns of one table.
///
/// A key is the text of an SQL row, such as `(7,'a')`. Columns have the names that they had at the recovery point.
struct RowHistory {
    /// What a key takes in a set besides its text: the slot, the free slots beside it, and the head of its storage.
    private static let bytesPerKey: Int = 64
    /// A statement of the script lists at most so many keys.
    static let maxListedKeys: Int = 10_000

    /// The columns of the unique key that identifies a row.
    let key: [String]
    /// Whether a cascade can delete rows. Most releases do not log that, so each inserted key may be a reused one.
    let hasCascade: Bool
    /// The key's columns that are UNSIGNED. The log of MySQL 5.7 does not show that.
    private let unsigned: Set<String>

    /// The keys whose rows were deleted, or have got another key.
    private(set) var vacated: Set<String> = []
    /// The keys that another row has got.
    private(set) var reused: Set<String> = []
    /// The keys whose rows have got another key.
    private(set) var moved: Set<String> = []
    /// Those of ``vacated`` that were changed by another connection than that of the incident.
    private(set) var deletedByOthers: Set<String> = []
    /// The columns that an UPDATE has changed.
    private(set) var updatedColumns: Set<String> = []
    /// For each column that was added again: the keys whose value was written since.
    private(set) var written: [String: Set<String>] = [:]
    /// Those of them that were written several times. They may have the default again.
    private(set) var rewritten: [String: Set<String>] = [:]
    /// An estimate of the memory that the keys took when they were added.
    private(set) var byteCount: Int = 0

    init(key: [String], hasCascade: Bool = false, unsigned: Set<String> = []) {
        (self.key, self.hasCascade, self.unsigned) = (key, hasCascade, unsigned)
    }

    /// The keys that no longer identify their restored rows; nil if they are too many for a statement.
    var staleKeys: Set<String>? { [vacated.union(reused), reused].first { $0.count <= Self.maxListedKeys } }

    /// The condition that the restored row `r` has one of these keys.
    func isAmong(_ keys: Set<String>) -> String {
        guard !keys.isEmpty else { return "FALSE" }
        return "(\(key.map { "r.\(SQLText.identifier($0))" }.joined(separator: ", "))) IN (\(keys.sorted().joined(separator: ",")))"
    }

    /// Forgets the keys that no restored row has. In a busy table, these are most of them.
    ///
    /// - Parameter count: gives the number of restored rows `r` with a condition.
    mutating func keepRestoredKeys(count: (String) -> UInt64?) {
        func restored(among keys: Set<String>) -> Set<String> {
            let sorted = keys.sorted()
            var parts = stride(from: 0, to: sorted.count, by: 1000).map { sorted[$0...].prefix(1000) }
            var found: Set<String> = []
            while let part = parts.popLast() {
                guard found.count <= Self.maxListedKeys, let hits = count(isAmong(Set(part))) else { return keys }
                if hits >= part.count { found.formUnion(part) }
                if hits > 0, hits < part.count { parts += [part.prefix(part.count / 2), part.dropFirst(part.count / 2)] }
            }
            return found
        }
        let kept = [vacated, reused, moved, deletedByOthers].map(restored)
        let values = [written, rewritten].map { $0.mapValues(restored) }
        (vacated, reused, moved, deletedByOthers) = (kept[0], kept[1], kept[2], kept[3])
        (written, rewritten) = (values[0], values[1])
    }

    /// Adds the rows of an event.
    ///
    /// - Parameter isByOthers: whether another connection than that of the incident has sent it.
    /// - Returns: false if the history cannot be continued, because an image lacks the key.
    mutating func add(_ rows: inout RowReader, of columns: [ColumnLineage.Column], isByOthers: Bool) throws(CodecError) -> Bool {
        let positions = key.compactMap { name in columns.firstIndex { $0.origin == name && $0.addedAs == nil } }
        guard positions.count == key.count else { return false }
        var (before, after) = ([Int?](), [Int?]())
        for position in columns.indices {
            before.append(rows.beforeIndex(of: position))
            after.append(rows.afterIndex(of: position))
        }
        let action = rows.event.action
        guard positions.allSatisfy({ (action == .insert ? after : before)[$0] != nil }) else { return false }
        var writer = ValueWriter()
        var sink = ByteSink()
        while try rows.next() {
            var texts: [String?] = [nil, nil]
            for side in 0..<2 where side == 0 ? action != .insert : action != .delete {
                sink.removeAll(keeping: 1 << 12)
                var isNull = false
                for (name, position) in zip(key, positions) {
                    sink.append(UInt8(ascii: sink.count == 0 ? "(" : ","))
                    if side == 1, let index = after[position] {
                        append(rows.after(index), of: name, &writer, to: &sink, isNull: &isNull)
                    } else if let index = before[position] {
                        append(rows.before(index), of: name, &writer, to: &sink, isNull: &isNull)
                    }
                }
                texts[side] = isNull ? nil : sink.bytes.string + ")"
            }
            record(from: texts[0], to: texts[1], isDelete: action == .delete, isByOthers: isByOthers)
            guard action != .insert, action != .delete else { continue }
            for (position, column) in columns.enumerated() {
                guard let origin = column.origin, let new = after[position] else { continue }
                if let old = before[position], rows.after(new).isSame(as: rows.before(old)) { continue }
                updatedColumns.insert(origin)
                guard column.addedAs != nil, let text = texts[1] else { continue }
                // A MINIMAL image does not show whether the value has changed, so the default may have been written on purpose.
                if !Self.insert(text, into: &written[origin, default: []], &byteCount) || before[position] == nil {
                    Self.insert(text, into: &rewritten[origin, default: []], &byteCount)
                }
            }
        }
        return true
    }

    private func append(
        _ value: borrowing RowValue, of column: String, _ writer: inout ValueWriter, to sink: inout ByteSink, isNull: inout Bool
    ) {
        if value.isNull { isNull = true }
        if let number = value.unsignedReading, unsigned.contains(column) {
            sink.append(utf8: String(number))
        } else {
            writer.write(value, as: .sql, into: &sink)
        }
    }

    private mutating func record(from old: String?, to new: String?, isDelete: Bool, isByOthers: Bool) {
        guard old != new else { return }
        if let old, Self.insert(old, into: &vacated, &byteCount), !reused.contains(old) {
            if !isDelete { Self.insert(old, into: &moved, &byteCount) }
            if isByOthers { Self.insert(old, into: &deletedByOthers, &byteCount) }
        }
        if let new, hasCascade || vacated.contains(new) { Self.insert(new, into: &reused, &byteCount) }
    }

    /// - Returns: whether the key is new.
    @discardableResult
    private static func insert(_ key: String, into keys: inout Set<String>, _ byteCount: inout Int) -> Bool {
        guard keys.insert(key).inserted else { return false }
        byteCount += bytesPerKey + key.utf8.count
        return true
    }
}
