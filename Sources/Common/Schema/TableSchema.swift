/// The definition of a table, from the server's own description. It completes binlogs that do not contain all of it.
///
///     let tables = try TableSchema.tables(parsing: dump)
///     try tables[0].apply(to: &map)   // names, signs, charsets, labels
public struct TableSchema: Hashable, Sendable {
    /// Empty if the description does not name it.
    public var database: String
    public var name: String
    public var columns: [ColumnSchema]
    /// The columns of the primary key by name. Each has the number of characters that the key uses, or 0 for the whole column.
    public var primaryKey: [KeyPart]
    /// Names of the columns that are NOT NULL, as far as that is known.
    public var mandatoryColumns: Set<String> = []
    /// The charset of new columns; nil if it is not known.
    var charset: Charset?
    public var foreignKeys: [ForeignKey] = []
    /// Names of the triggers; nil if the account that read the schema may not see them.
    public var triggers: [String]? = []
    /// Whether MariaDB keeps old versions of changed and deleted rows (WITH SYSTEM VERSIONING).
    public var isVersioned = false
    /// The ALTERs that a schema file has for the table, from the first to the last.
    var revisions: [Revision] = []
    package var mentions = ColumnMentions()

    private static let periodColumns = ["row_start", "row_end"].map { name in
        var column = ColumnSchema(name: name, type: "timestamp")
        column.numbers = [6]
        column.isGenerated = true
        column.isVisible = false
        return column
    }

    /// The same table with its period columns, which contain the time when a row version began and ended. The binlog of a versioned table has
    /// these columns. The server's description has them only if the CREATE TABLE named them.
    public var withPeriodColumns: TableSchema {
        let isNamed = columns.count { $0.isGenerated && !$0.isVirtual && ["timestamp", "bigint"].contains($0.type) } > 1
        guard isVersioned, !isNamed else { return self }
        var table = self
        table.columns += Self.periodColumns
        return table
    }

    public struct KeyPart: Hashable, Sendable {
        public var column: String
        public var prefixLength: Int

        public init(column: String, prefixLength: Int) {
            self.column = column
            self.prefixLength = prefixLength
        }
    }

    public init(database: String, name: String, columns: [ColumnSchema] = [], primaryKey: [KeyPart] = []) {
        self.database = database
        self.name = name
        self.columns = columns
        self.primaryKey = primaryKey
    }

    /// Why a schema does not fit the table in a binlog.
    public enum Mismatch: Error, Hashable, Sendable, CustomStringConvertible {
        case columnCount(binlog: Int, schema: Int)
        case type(column: String, position: Int, schema: String)

        public var description: String {
            switch self {
            case .columnCount(let binlog, let schema): "the table has \(binlog) columns in the binlog, but \(schema) in the schema"
            case .type(let column, let position, let schema):
                "the type of column \(position) in the binlog does not match `\(column)` \(schema) in the schema"
            }
        }
    }

    /// Fills in what the event does not contain.
    ///
    /// - Throws: ``Mismatch`` if the columns are not those of the event. The event is not changed then.
    public func apply(to map: inout TableMapEvent) throws(Mismatch) {
        guard let fitting = columns(for: map.columns.map(\.name)) else {
            throw .columnCount(binlog: map.columns.count, schema: columns.count)
        }
        for (index, column) in fitting.enumerated() where !column.fits(map.columns[index]) {
            throw .type(column: column.name, position: index + 1, schema: column.typeText)
        }
        for (index, column) in fitting.enumerated() {
            column.apply(to: &map.columns[index])
            // A column of the user can have the name of a hash column.
            guard column.name.hasPrefix(TableMapEvent.hashColumnPrefix) else { continue }
            if columns.contains(column) { map.columns[index].use.remove(.hash) } else { map.columns[index].use.insert(.hash) }
        }
        applyKey(to: &map)
    }

    /// Fills in the primary key if the event does not contain it but has the names of its columns.
    func applyKey(to map: inout TableMapEvent) {
        guard map.primaryKey.isEmpty else { return }
        let key = primaryKey.compactMap { part in
            map.columns.firstIndex { $0.name == part.column }.map { TableMapEvent.KeyPart(column: $0, prefixLength: part.prefixLength) }
        }
        if key.count == primaryKey.count { map.primaryKey = key }
    }

    /// Whether these are the names of the columns. Letter case does not matter, as in MySQL.
    public func hasColumns(named names: [String?]) -> Bool {
        columns(for: names)?.map { $0.name.lowercased() } == names.map { $0?.lowercased() }
    }

    /// Whether the table agrees with everything that an event contains about it.
    func describes(_ map: TableMapEvent) -> Bool {
        var visible = map.columns.filter { $0.name?.hasPrefix("!hidden!") != true }
        var found = columns(for: visible.map(\.name)) ?? withPeriodColumns.columns(for: visible.map(\.name))
        if found == nil, visible.count > columns.count, visible.allSatisfy({ $0.name == nil }) {
            // MySQL appends a hidden column for each expression in an index. An event without names does not show which columns these are.
            visible.removeLast(visible.count - columns.count)
            found = columns
        }
        guard let columns = found else { return false }
        return zip(columns, visible).allSatisfy { column, mapped in
            guard !column.contradicts(mapped), !(mapped.isNullable && mandatoryColumns.contains(column.name)) else { return false }
            guard let name = mapped.name, name != column.name else { return true }
            return name.lowercased() == column.name.lowercased()
        }
    }

    /// The columns that an event with these names has; nil if their number is wrong.
    ///
    /// A server may leave out virtual columns in the binlog. And the binlog may have columns that the server does not show: MariaDB's hashes
    /// of long unique keys, and MySQL's generated primary key.
    private func columns(for names: [String?]) -> [ColumnSchema]? {
        guard names.count > columns.count else { return [columns, columns.filter { !$0.isVirtual }].first { $0.count == names.count } }
        if names.count == columns.count + 1, names.first == Self.generatedKey.name, primaryKey.isEmpty {
            return [Self.generatedKey] + columns
        }
        let extra = names[columns.count...]
        if extra.allSatisfy({ $0?.hasPrefix(TableMapEvent.hashColumnPrefix) == true }) {
            return columns + extra.map { Self.hidden($0 ?? "") }
        }
        guard extra.count == mentions.hashKeyCount, extra.allSatisfy({ $0 == nil }) else { return nil }
        return columns + hashColumnNames.map { Self.hidden($0) }
    }

    /// The names that MariaDB gives to its hash columns.
    var hashColumnNames: [String] {
        let names = (1...).lazy.map { TableMapEvent.hashColumnPrefix + String($0) }.filter { name in !columns.contains { $0.name == name } }
        return Array(names.prefix(mentions.hashKeyCount))
    }

    /// The primary key that MySQL adds with `sql_generate_invisible_primary_key=ON`.
    static let generatedKey: ColumnSchema = hidden("my_row_id", isGenerated: false)

    /// A column that a server adds by itself.
    static func hidden(_ name: String, isGenerated: Bool = true) -> ColumnSchema {
        var column = ColumnSchema(name: name, type: "bigint")
        column.isUnsigned = true
        column.isGenerated = isGenerated
        column.isVisible = false
        return column
    }
}
