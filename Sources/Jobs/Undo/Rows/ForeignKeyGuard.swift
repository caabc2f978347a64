import Common

/// Finds the rows that an undoing has left without their parent.
///
/// The server's own checks are off while rows are written: they would delete children ON DELETE CASCADE, and demand an order that the log
/// does not have. The queries come after the writes. The locks of those keep new children out, and a query locks the parents that it finds.
struct ForeignKeyGuard: ~Copyable {
    /// A query that finds nothing if all is well.
    struct Check {
        let query: [UInt8]
        let place: EventPlace?
        fileprivate let columns: [String]
        fileprivate let describe: (String) -> String

        /// - Returns: nil if all rows have their parent.
        func violation(on target: Target) throws(ToolError) -> String? {
            var found: [String] = []
            var statement = ByteSink(capacity: query.count)
            statement.append(contentsOf: query)
            try target.setZone(isWriters: false)
            try target.execute(statement) { row in
                let values = row.map { $0.map { String(decoding: $0.prefix(maxShownBytes), as: UTF8.self) } ?? "NULL" }
                found.append(zip(columns, values).map { "\($0)=\($1)" }.joined(separator: ", ").onOneLine)
            }
            guard !found.isEmpty else { return nil }
            return describe(found.prefix(maxShownRows).joined(separator: "; ") + (found.count > maxShownRows ? "; …" : ""))
        }
    }

    private static let maxShownRows = 5
    private static let maxShownBytes = 64
    private static let maxListedValues = 500

    private var keys = KeyCondition()
    private var writer = ValueWriter()
    private var statement = ByteSink(capacity: 1 << 12)

    /// The checks for the writes of one table. Only the query for a single row can be longer than `maxBytes`.
    mutating func checks(after writes: [RowWriter.Write], of changes: RowChanges, maxBytes: Int) -> [Check] {
        guard let table = writes.first.map({ changes[$0.change].table }) else { return [] }
        /// The changes whose undoing writes one of the columns, or adds or removes the whole row.
        func touching(_ names: [String], orKey: Bool = false, hasImage: (RowChanges.Change) -> Bool) -> [Int] {
            let positions = names.map(table.position)
            let isGenerated = positions.contains { $0 ?? .max >= table.writtenCount }
            return writes.filter { write in
                let change = changes[write.change]
                return hasImage(change)
                    && (change.before == nil || change.after == nil || isGenerated || orKey && change.key != change.oldKey
                        || write.assigned.contains { positions.contains($0) })
            }.map(\.change)
        }
        var checks: [Check] = []
        for key in table.target.parents {
            // The query finds a row by the key that it has after all writes.
            let rows = touching(key.columns, orKey: true) { $0.before != nil }
            var parts = StatementParts(rows, maxCount: KeyCondition.maxRows(table.layout), maxBytes: maxBytes)
            while let part = parts.current {
                let check = checkParents(of: Array(part), key, changes)
                if parts.accept(bytes: check.query.count) { checks.append(check) }
            }
        }
        for (child, key) in table.target.children {
            let rows = touching(key.parentColumns) { $0.after != nil }
            var parts = StatementParts(rows, maxCount: Self.maxListedValues, maxBytes: maxBytes)
            while let part = parts.current {
                let check = checkChildren(of: Array(part), in: child, key, changes)
                if parts.accept(bytes: check.query.count) { checks.append(check) }
            }
        }
        return checks
    }

    private mutating func checkParents(of rows: [Int], _ key: ForeignKey, _ changes: RowChanges) -> Check {
        let name = changes[rows[0]].table.layout.name
        let parent = TableName(database: key.parentDatabase, table: key.parentTable)
        let columns = key.columns.map(Self.quoted)
        begin(selecting: columns, from: name)
        keys.append(rows.lazy.map { ($0, true) }, of: changes, into: &statement)
        for column in columns { statement.append(utf8: " AND \(column) IS NOT NULL") }
        end(key, parent: parent, locking: " LOCK IN SHARE MODE")
        return Check(query: statement.bytes.array, place: changes[rows[0]].source.place, columns: columns) {
            "restored rows of \(name.quoted) would have no parent in \(parent.quoted) (`\(key.name)`): \($0)"
        }
    }

    private mutating func checkChildren(of rows: [Int], in child: TableSchema, _ key: ForeignKey, _ changes: RowChanges) -> Check {
        let layout = changes[rows[0]].table.layout
        let name = TableName(database: child.database, table: child.name)
        let primary = child.primaryKey.map(\.column)
        let columns = (primary + key.columns.filter { !primary.contains($0) }).map(Self.quoted)
        begin(selecting: columns, from: name)
        statement.append(utf8: "(\(key.columns.map(Self.quoted).joined(separator: ","))) IN (")
        let referred = key.parentColumns.map { name in layout.map.columns.firstIndex { $0.name?.lowercased() == name.lowercased() } }
        for row in rows {
            statement.append(row == rows[0] ? "(" : ",(")
            changes.read(row) { row, sql in
                for (position, column) in referred.enumerated() {
                    if position > 0 { statement.append(",") }
                    if let column, sql.afterIndices[column] >= 0 || sql.beforeIndices[column] >= 0 {
                        SQLOutput.write(column, row, sql, &writer, into: &statement)
                    } else {
                        // The value is not in the log, so any value of the child matches.
                        statement.append(utf8: Self.quoted(key.columns[position]))
                    }
                }
            }
            statement.append(")")
        }
        statement.append(")")
        end(key, parent: layout.name, locking: "")
        return Check(query: statement.bytes.array, place: changes[rows[0]].source.place, columns: columns) {
            "rows of \(name.quoted) would lose their parent in \(layout.name.quoted) (`\(key.name)`): \($0)"
        }
    }

    private mutating func begin(selecting columns: [String], from child: TableName) {
        statement.removeAll()
        statement.append(utf8: "SELECT \(columns.joined(separator: ",")) FROM \(child.quoted) AS child WHERE ")
    }

    private mutating func end(_ key: ForeignKey, parent: TableName, locking: String) {
        let join = zip(key.parentColumns, key.columns).map { "parent.\(Self.quoted($0))=child.\(Self.quoted($1))" }.joined(
            separator: " AND ")
        // A server may turn NOT EXISTS into a join that reads and locks the whole parent table.
        statement.append(
            utf8: " AND (SELECT 1 FROM \(parent.quoted) AS parent WHERE \(join) LIMIT 1\(locking)) IS NULL LIMIT \(Self.maxShownRows + 1)")
    }

    private static func quoted(_ name: String) -> String { String(decoding: ByteSink.identifier(name), as: UTF8.self) }
}
