import Common
import MySQLClient

/// A column of a compared table, as information_schema shows it.
struct ComparedColumn: Hashable {
    /// What decides how a value is hashed, and how it is written in a condition.
    enum Kind: Hashable {
        case integer(byteCount: Int)
        case decimal
        /// BIT and YEAR.
        case numbered
        /// ENUM and SET. They are hashed by their labels, and ordered by their numbers.
        case labelled
        case time
        case floatingPoint
        /// CHAR, VARCHAR, BINARY and VARBINARY.
        case string
        case json
        /// TEXT, BLOB, geometries, and whatever a later release adds.
        case large
    }

    /// The columns of information_schema.COLUMNS for ``init(_:place:)``.
    static let selection: String =
        "COLUMN_NAME, DATA_TYPE, COLUMN_TYPE, CHARACTER_SET_NAME, COLLATION_NAME, GENERATION_EXPRESSION <> '', IS_NULLABLE, CHARACTER_OCTET_LENGTH"
    /// Longer strings get a hash of their own.
    private static let maxShortBytes = 1024

    let name: String
    /// Its index in the table's row events.
    let place: Int
    let kind: Kind
    /// As `varchar`, and as `varchar(20)`.
    let type: String, fullType: String
    /// Empty for bytes, and for values that are not strings.
    let charset: String, collation: String
    let isGenerated: Bool, isNullable: Bool
    private let isShort: Bool

    init(_ row: [String], place: Int) {
        // Releases before 8.0.30 call utf8mb3 `utf8`.
        func modern(_ name: String) -> String { name == "utf8" || name.hasPrefix("utf8_") ? "utf8mb3" + name.dropFirst(4) : name }
        (name, self.place, type, fullType) = (row[0], place, row[1], row[2])
        (charset, collation, isGenerated, isNullable) = (modern(row[3]), modern(row[4]), row[5] == "1", row[6] == "YES")
        isShort = Int(row[7]) ?? .max <= Self.maxShortBytes
        kind =
            switch row[1] {
            case "tinyint": .integer(byteCount: 1)
            case "smallint": .integer(byteCount: 2)
            case "mediumint": .integer(byteCount: 3)
            case "int": .integer(byteCount: 4)
            case "bigint": .integer(byteCount: 8)
            case "decimal": .decimal
            case "bit", "year": .numbered
            case "enum", "set": .labelled
            case "date", "time", "datetime", "timestamp": .time
            case "float", "double": .floatingPoint
            case "char", "varchar", "binary", "varbinary": .string
            case "json": .json
            default: .large
            }
    }

    var quoted: String { SQLText.identifier(name) }
    /// MySQL ignores the letter case of column names.
    var foldedName: String { name.lowercased() }

    /// Its part of the row's hash. A FLOAT counts as it is printed, because a replica that was loaded from a SQL dump has no more digits.
    var hashed: String {
        let form: RowChecksum.Form =
            switch kind {
            case .integer, .decimal, .numbered: .number
            case .time: .printed
            case .floatingPoint: .floatingPoint
            case .string, .labelled: isShort ? .short : .long
            case .json, .large: .long
            }
        return RowChecksum.value(quoted, as: form)
    }

    /// Whether equal values of both columns have the same hash. The limit of a string and the display width of an integer may differ.
    func isComparable(with other: ComparedColumn) -> Bool {
        let printsByType = [.decimal, .time, .floatingPoint].contains(kind) || type == "binary"
        return type == other.type && charset == other.charset && fullType.contains(" unsigned") == other.fullType.contains(" unsigned")
            && (!printsByType || fullType == other.fullType)
    }
}
