import Common
import LogFormat

/// What the comparison of one table has found at one replica so far.
struct TableFinding {
    /// The first keys of a ``RowRecord/Difference``, which the log has sealed.
    struct Keys: Codable, Equatable {
        /// See ``TableKey/signature``.
        var signature: String
        var values: [RowKey]
        /// For people: `missing (id=3)`.
        var texts: [String]
        /// The last pass that had begun when the table was found to be gone; nil while the primary has it.
        var goneAfterPass: UInt64?
    }

    private static let maxKeys = 5
    private static let maxKeyBytes = 1024
    private static let maxNamedColumns = 3

    /// What is proved to be wrong with the table as a whole, as a clause.
    var flaw: String?
    /// The rows that are proved to differ, and the key by which they were read.
    var rows: [Inquiry.Difference] = []
    var key: TableKey?
    /// Why some rows or columns could not be compared, as a clause.
    var unproven: String?
    /// Whether reads have timed out until they were given up, as they do while the table is locked.
    var hasTimedOut = false

    var differs: Bool { flaw != nil || !rows.isEmpty }

    /// The ``flaw`` of a replica that lacks some of a table's columns, or all of them.
    static func flaw(missing names: [String], isWholeTable: Bool) -> String {
        if isWholeTable { return "the table is missing" }
        return names.count == 1 ? "column \(names[0]) is missing" : "columns \(list(names)) are missing"
    }

    /// The first of some names of columns.
    static func list(_ names: [String]) -> String {
        names.prefix(maxNamedColumns).joined(separator: ", ")
            + (names.count > maxNamedColumns ? " and \(names.count - maxNamedColumns) more" : "")
    }

    /// - Parameter isComplete: whether the whole table was read.
    func summary(isComplete: Bool) -> String {
        if let flaw { return flaw }
        let counts = Verdict.Kind.allCases.compactMap { kind in
            let count = rows.count { $0.kind == kind }
            return count == 0 ? nil : "\(count) \(kind.rawValue) \(count == 1 ? "row" : "rows")"
        }
        return (isComplete && rows.count < Inquiry.maxDifferences ? "" : "at least ") + counts.joined(separator: ", ")
    }

    /// As many of the first keys as the record has room for; nil if there is none.
    var firstKeys: Keys? {
        guard let key else { return nil }
        var (keys, byteCount) = (Keys(signature: key.signature, values: [], texts: []), 0)
        for row in rows.prefix(Self.maxKeys) {
            byteCount += row.key.joined().utf8.count
            guard byteCount <= Self.maxKeyBytes else { break }
            keys.values.append(row.key)
            keys.texts.append("\(row.kind.rawValue) (\(key.text(of: row.key)))")
        }
        return keys.values.isEmpty ? nil : keys
    }

    /// The same at two replicas that differ from the primary in the same way. The first row alone is the same however far the scan has come.
    var identity: [UInt8] { Array((flaw ?? rows.first?.key.joined(separator: ",") ?? "").utf8) + (rows.first?.replicaHash ?? []) }
}
