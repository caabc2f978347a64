import Common

/// The tables of `--old-schema`. One that is as it is today is probably from a dump that is too new. The log cannot show that: after two
/// MODIFYs of an ENUM, any first list of values leads to that of today.
extension SchemaStore {
    /// The definitions with which the history begins.
    var formerTables: [TableSchema] {
        (former?.tables.values.map(\.self) ?? []).compactMap { old in
            guard !namesakes(like: old).isEmpty else { return old }
            guard trustsFormer else { return nil }
            // The history ignores a table that equals today's, too. It reads NOT NULL only for that comparison.
            var trusted = old
            trusted.mandatoryColumns.insert("")
            return trusted
        }
    }

    /// The tables for which ``former`` is not used. The database is empty if it is not known.
    package var ignoredFormerTables: [TableName] {
        guard let former, !trustsFormer else { return [] }
        return former.tables.values.flatMap(namesakes).map { TableName(database: $0.database, table: $0.table) }.sorted()
    }

    /// Whether ``former`` has a table of today with the same columns.
    func isSameInFormer(_ today: TableSchema) -> Bool {
        let name = Name(database: today.database, table: today.name)
        return former?.table(name).map { namesakes(like: $0).contains(name) } ?? false
    }

    /// The tables of today that have the name and the columns of a former one. A dump may lack databases and character sets.
    private func namesakes(like old: TableSchema) -> [Name] {
        let name = Name(database: old.database, table: old.name)
        let found = old.database.isEmpty ? tables.values.filter { $0.name.lowercased() == old.name.lowercased() } : table(name).map { [$0] }
        return (found ?? []).filter { today in
            today.mandatoryColumns == old.mandatoryColumns
                && today.columns.elementsEqual(old.columns) { one, other in
                    one.name == other.name && one.fullType == other.fullType && one.labels == other.labels
                        && one.charset ?? other.charset == other.charset ?? one.charset
                }
        }.map { Name(database: $0.database.isEmpty ? old.database : $0.database, table: $0.name) }
    }
}
