import Common

/// The SQL for a table that depends on the session's time zone: see ``WriterZone``. It is made once for a TABLE_MAP.
package final class ZonedTable {
    /// Whether statements write the before image, and not the after image.
    private let isUndone: Bool
    /// The TIMESTAMP columns. Those that expressions read come first. `isLookedUp` says whether an index may find the row by its value.
    private let timestamps: [(column: Int, isZoned: Bool, isLookedUp: Bool)]
    /// See ``ColumnUse/zonedInIndex``.
    let hasComputedIndex: Bool
    /// The columns that find the row, and the generated columns that are then compared.
    private let inputs: [Term]
    private let results: [Term]
    private let checkHead: [UInt8]
    private let checkEnd: [UInt8]

    /// A comparison of a column with a value.
    private struct Term {
        var column: Int
        var label: [UInt8]
        var ending: [UInt8]
    }

    /// - Parameters:
    ///   - map: The table, with its names on the server that executes the statements. Columns without a name are not used.
    ///   - comparisons: How each column is compared with a value on that server.
    ///   - isUndone: Whether statements write the before image, and not the after image.
    /// - Returns: Nil if the table does not depend on the time zone.
    package init?(_ map: TableMapEvent, _ parts: TableSQL, _ comparisons: [ColumnComparison], isUndone: Bool) {
        guard map.dependsOnTimeZone else { return nil }
        self.isUndone = isUndone
        let key = Set(map.primaryKey.map(\.column))
        let all = map.columns.indices.filter { map.columns[$0].isTimestamp }.map { column in
            let use = map.columns[column].use
            return (column: column, isZoned: use.contains(.zoned), isLookedUp: key.isEmpty ? use.contains(.indexed) : key.contains(column))
        }
        timestamps = all.filter(\.isZoned) + all.filter { !$0.isZoned }
        hasComputedIndex = map.columns.contains { $0.use.contains(.zonedInIndex) }
        // Servers do not find every FLOAT or JSON value by a literal.
        let usable = map.columns.indices.filter {
            map.columns[$0].name != nil && !map.columns[$0].isHidden && ![.float, .json].contains(map.columns[$0].type)
        }
        let terms = usable.map { column in
            let isKey = key.contains(column) && !map.columns[column].isGenerated
            let comparison = comparisons[column]
            return Term(
                column: column, label: comparison.label(parts.columnNames[column], isKey: isKey), ending: comparison.ending(isKey: isKey))
        }
        inputs = terms.filter { !map.columns[$0.column].isGenerated }
        results = terms.filter { map.columns[$0.column].use.contains(.keptResult) }
        let names = results.map { String(decoding: parts.columnNames[$0.column], as: UTF8.self) }.joined(separator: " or ")
        checkHead = ScriptStop.head + Array("EXISTS(SELECT 1 FROM ".utf8) + parts.name + Array(" WHERE ".utf8)
        checkEnd =
            Array("))".utf8)
            + ScriptStop.end("use --writer-time-zone: \(names) of \(String(decoding: parts.name, as: UTF8.self)) differs from the binlog")
    }

    /// Appends the TIMESTAMPs that the statement for a row has, without zeros. Those that expressions read come first.
    func appendInstants(of row: borrowing RowReader, to instants: inout [RowInstant]) {
        for (column, isZoned, isLookedUp) in timestamps {
            for isBefore in [isUndone, !isUndone] {
                guard let index = isBefore ? row.beforeIndex(of: column) : row.afterIndex(of: column) else { continue }
                let seconds = isBefore ? row.before(index).secondsSince1970 : row.after(index).secondsSince1970
                guard let seconds, seconds > 0 else { continue }
                let isExact = isBefore == isUndone || isLookedUp
                if let known = instants.firstIndex(where: { $0.seconds == seconds }) {
                    if isExact { instants[known].isExact = true }
                } else {
                    instants.append(RowInstant(seconds: seconds, isZoned: isZoned, isExact: isExact))
                }
            }
        }
    }

    /// Appends a statement that stops a script if the server has computed other generated columns for a row than the binlog has. It appends
    /// nothing if there is nothing to compare.
    package func appendCheck(of row: borrowing RowReader, _ writer: inout ValueWriter, into sink: inout ByteSink) {
        guard results.contains(where: { place(of: $0.column, in: row, isWritten: true) != nil }) else { return }
        sink.append(contentsOf: checkHead)
        for term in inputs
        where append(term, of: row, isWritten: true, &writer, &sink) || append(term, of: row, isWritten: false, &writer, &sink) {
            sink.append(" AND ")
        }
        sink.append("NOT(")
        for term in results where append(term, of: row, isWritten: true, &writer, &sink) { sink.append(" AND ") }
        sink.append("1")
        sink.append(contentsOf: checkEnd)
    }

    /// The index of a column in the image that is written, or in the other one.
    private func place(of column: Int, in row: borrowing RowReader, isWritten: Bool) -> Int? {
        isWritten == isUndone ? row.beforeIndex(of: column) : row.afterIndex(of: column)
    }

    /// - Returns: False if the image does not have the column.
    private func append(
        _ term: Term, of row: borrowing RowReader, isWritten: Bool, _ writer: inout ValueWriter, _ sink: inout ByteSink
    ) -> Bool {
        guard let index = place(of: term.column, in: row, isWritten: isWritten) else { return false }
        sink.append(contentsOf: term.label)
        if isWritten == isUndone {
            writer.write(row.before(index), as: .sql, into: &sink)
        } else {
            writer.write(row.after(index), as: .sql, into: &sink)
        }
        sink.append(contentsOf: term.ending)
        return true
    }
}

/// A TIMESTAMP in the statement for a row.
struct RowInstant {
    /// Since 1970.
    let seconds: UInt64
    /// Whether an expression reads it.
    let isZoned: Bool
    /// Whether the server stores it, or looks it up in an index. Otherwise it only compares local times.
    var isExact: Bool
}

/// A statement that fails with a message if a condition is true: ``head``, the condition, ``end(_:)``.
///
/// SIGNAL cannot have a condition outside of a stored program, and creating one needs a privilege. But every server refuses a wrong value
/// for a session variable, and quotes up to 200 characters of it. The client then ends, and the server rolls the transaction back.
package enum ScriptStop {
    package static let head = Array("SET @@SESSION.sql_safe_updates=IF(".utf8)

    package static func end(_ message: String) -> [UInt8] {
        var sink = ByteSink(capacity: 256)
        sink.append(",")
        Array(message.utf8).withUnsafeBytes { sink.append(sqlText: $0) }
        sink.append(",'OFF');\n")
        return sink.bytes.array
    }
}
