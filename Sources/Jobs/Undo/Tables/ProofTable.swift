import BinlogInput
import Common

/// How the rows of a table are read back from a server: the parts that are the same for all rows with the same columns.
final class ProofTable {
    /// A column that is read and compared.
    struct Column {
        /// Which column of the TABLE_MAP it is.
        var index: Int
        var name: String
        var readBack: ReadBack
    }

    /// A column by which the server selects the rows that are read.
    struct Filter {
        var index: Int
        /// The SQL before `IN`.
        var subject: [UInt8]
        /// Whether the value is written as seconds since 1970. In a zone other than UTC, a local time can mean two instants.
        var readsSeconds: ReadBack?
        var isGenerated: Bool
    }

    /// How a query selects several rows.
    enum Selection {
        /// Each filter has a list of the rows' values. With several filters, other rows may be selected, too.
        case lists
        /// Each row has a condition on the columns of its key.
        case conditions
    }

    let map: TableMapEvent
    let name: TableName
    /// The columns that identify a row come first: the key, or all columns that are not generated.
    let columns: [Column]
    let identityCount: Int
    let hasKey: Bool
    /// Whether the key is one CHAR, VARCHAR, BINARY or VARBINARY column, such as a UUID.
    let hasStringKey: Bool
    let selection: Selection
    let filters: [Filter]
    /// Follows SELECT, UPDATE or DELETE, and makes MySQL find rows by their key; empty or with a space at its end.
    ///
    /// The statistics of a table can be far too low after a bulk load. The optimizer then scans the whole table for each range of keys.
    let indexHint: String
    /// `SELECT … FROM …`.
    let head: [UInt8]
    /// Whether rows are read in the zone of their writers, because the server computes a virtual column when it is read.
    let isReadInZone: Bool
    /// Which columns of the TABLE_MAP the images have.
    let present: [UInt8]

    /// Types that every server finds by a list of literals.
    private static let listedTypes: Set<ColumnType> = [
        .tiny, .short, .int24, .long, .longLong, .newDecimal, .date, .newDate, .dateTime, .dateTime2, .timestamp, .timestamp2, .string,
        .varchar, .varString, .blob,
    ]

    /// - Parameters:
    ///   - present: A bit for each column that the images have.
    ///   - readsGenerated: Whether ``columns`` include generated ones.
    init(_ table: UndoTable, present: [UInt8], readsGenerated: Bool = true) {
        let map = table.map
        self.map = map
        self.present = present
        name = TableName(map)
        let written = map.columns.indices.filter { present[bit: $0] && table.isNamed[$0] }
        // MySQL 5.7 logs wrong values for virtual JSON columns.
        let computed = map.columns.indices.filter { index in
            let column = map.columns[index]
            return readsGenerated && present[bit: index] && column.name != nil && column.use.contains(.keptResult)
                && !(column.type == .json && column.use.contains(.virtual))
        }
        let key = map.primaryKey.map(\.column)
        let hasKey = !key.isEmpty && key.allSatisfy(written.contains)
        let identity = hasKey ? key : written
        let isReadInZone = map.dependsOnTimeZone && computed.contains { map.columns[$0].use.contains(.virtual) }
        let columns = (identity + (hasKey ? written.filter { !key.contains($0) } : []) + computed).map { index in
            Column(
                index: index, name: String(decoding: table.names[index], as: UTF8.self),
                readBack: ReadBack(map.columns[index], name: table.names[index]))
        }
        self.hasKey = hasKey
        self.isReadInZone = isReadInZone
        self.columns = columns
        identityCount = identity.count
        hasStringKey =
            hasKey && key.count == 1 && [.string, .varchar, .varString].contains(map.columns[key[0]].type)
            && map.columns[key[0]].address == nil
        selection = hasKey && (key.count > 1 || !map.columns[key[0]].type.isInteger) ? .conditions : .lists
        let isListed = { (index: Int) in
            Self.listedTypes.contains(map.columns[index].type) && map.columns[index].address == nil
        }
        filters = columns.filter { hasKey ? key.contains($0.index) : isListed($0.index) }.map { column in
            let (index, definition) = (column.index, map.columns[column.index])
            var filter = Filter(index: index, subject: table.names[index], isGenerated: definition.isGenerated)
            if isReadInZone, definition.isTimestamp {
                (filter.subject, filter.readsSeconds) = (column.readBack.expression, column.readBack)
            } else if table.isText[index], !definition.use.contains(.indexed) {
                filter.subject = Array("CAST(".utf8) + table.names[index] + Array(" AS BINARY)".utf8)
            }
            return filter
        }
        let expressions = columns.isEmpty ? [Array("1".utf8)] : columns.map(\.readBack.expression)
        // Other servers take the hint for a comment, which an asterisk in the name could end.
        let alias = String(decoding: ByteSink.identifier(map.table), as: UTF8.self)
        indexHint = hasKey && !alias.utf8.contains(UInt8(ascii: "*")) ? "/*+ INDEX(\(alias)) */ " : ""
        head = Array("SELECT \(indexHint)".utf8) + expressions.joined(separator: Array(", ".utf8)) + Array(" FROM \(name.quoted)".utf8)
    }

    /// Whether the rows of both tables can be read and identified in the same way.
    func isLike(_ other: ProofTable) -> Bool {
        self === other
            || head == other.head && identityCount == other.identityCount && hasKey == other.hasKey
                && columns.elementsEqual(other.columns) { $0.readBack == $1.readBack }
                && filters.elementsEqual(other.filters) { $0.subject == $1.subject }
    }
}
