/// What a server does with a column besides storing its value. A TABLE_MAP does not contain this; it comes from a schema.
package struct ColumnUse: OptionSet, Hashable, Sendable {
    package let rawValue: UInt8

    package init(rawValue: UInt8) { self.rawValue = rawValue }

    /// A TIMESTAMP that is generated, or that a generated column, a functional index or a CHECK constraint reads. The server computes these
    /// in the time zone of the session that writes the row.
    package static let zoned = ColumnUse(rawValue: 1)
    /// A ``zoned`` column of a table with a functional index, or with an index of a virtual column. The server computes the old entry of such
    /// an index again to remove it.
    package static let zonedInIndex = ColumnUse(rawValue: 128)
    /// A column of a table for which ``TableToday/mayHaveShiftedTimes`` is true, or that was rebuilt.
    package static let shifted = ColumnUse(rawValue: 64)
    /// A generated column whose value the server keeps, in the row or in an index, and whose expression is still the same.
    package static let keptResult = ColumnUse(rawValue: 2)
    /// A generated column that the server computes whenever it is read.
    package static let virtual = ColumnUse(rawValue: 4)
    package static let indexed = ColumnUse(rawValue: 8)
    /// The column in which MariaDB keeps the hash of a long unique key.
    package static let hash = ColumnUse(rawValue: 16)
    /// A column that none of the table's expressions reads, in a table that has expressions.
    package static let unread = ColumnUse(rawValue: 32)
}

extension TableMapEvent.Column {
    /// Whether the server has added the column for an index. SQL can neither write nor read it.
    package var isHidden: Bool {
        use.contains(.hash) || name?.hasPrefix("!hidden!") == true || isGenerated && name?.hasPrefix(TableMapEvent.hashColumnPrefix) == true
    }

    package var isTimestamp: Bool { type == .timestamp || type == .timestamp2 }
}

extension TableMapEvent {
    /// The name of MariaDB's hash columns, without their number.
    static let hashColumnPrefix = "DB_ROW_HASH_"

    /// Whether the time zone of a session affects what the server stores for a row.
    package var dependsOnTimeZone: Bool { columns.contains { $0.use.contains(.zoned) } }

    /// Treats every TIMESTAMP as ``ColumnUse/zoned``, for a table whose expressions are not known.
    package mutating func markAllTimestamps() {
        for index in columns.indices where columns[index].isTimestamp { columns[index].use.insert(.zoned) }
    }

    /// Sets ``ColumnUse/shifted`` according to ``fate``.
    ///
    /// - Parameter wasRebuilt: See ``TableHistory/wasRebuilt(database:table:since:)``.
    package mutating func markShiftedTimes(wasRebuilt: Bool) {
        var mayHaveShifted = wasRebuilt
        if case .exists(let today)? = fate, today.mayHaveShiftedTimes { mayHaveShifted = true }
        guard mayHaveShifted else { return }
        for index in columns.indices { columns[index].use.insert(.shifted) }
    }

    /// Finds MariaDB's hash columns by their names. They come after all other columns.
    mutating func markHashColumns() {
        for index in columns.indices.dropFirst().reversed() {
            guard columns[index].type == .longLong, columns[index].name?.hasPrefix(Self.hashColumnPrefix) == true else { return }
            columns[index].use.insert(.hash)
        }
    }
}
