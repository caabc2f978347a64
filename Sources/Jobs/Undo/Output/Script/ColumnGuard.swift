import BinlogInput
import Common

/// Stops rollback SQL if a column is missing, or cannot hold its former values any more. Strict mode is not enough: a server rounds
/// numbers and times without an error. A column that was only widened passes.
struct ColumnGuard {
    private static let maxKnown = 4096

    /// The results of ``comparison(for:)``. A site with a database for each customer has thousands of equal tables.
    private var known: [ScriptSurvey.Table: String] = [:]

    private let mayBeLenient: Bool

    /// - Parameter mayBeLenient: Whether the script may run outside of strict mode, where a server cuts or replaces a value that does not fit.
    init(mayBeLenient: Bool) { self.mayBeLenient = mayBeLenient }

    mutating func make(for table: TableName, _ survey: ScriptSurvey.Table) -> ScriptGuards.Guard {
        let found = known[survey]
        let comparison = found ?? self.comparison(for: survey)
        if found == nil, known.count < Self.maxKnown { known[survey] = comparison }
        return ScriptGuards.Guard(
            if: "(SELECT COUNT(*) FROM information_schema.COLUMNS WHERE \(ScriptGuards.condition(table))\(comparison)",
            "This table was altered, or this account cannot read it. Use flashback --repair: \(table.quoted)")
    }

    /// The end of the query for the columns that fit, and the test of their number.
    private func comparison(for survey: ScriptSurvey.Table) -> String {
        var demands: [String: Set<String>] = [:]
        for column in survey.columns where !column.isGenerated && survey.names(column) {
            guard let name = column.name else { continue }
            demands[name, default: []].formUnion(Self.conditions(for: column))
            guard mayBeLenient, survey.assigns(column), case let more = Self.lenientConditions(for: column), !more.isEmpty else { continue }
            demands[name]?.insert("(\(ScriptGuards.strictMode) LIKE '%STRICT%' OR \(more.joined(separator: " AND ")))")
        }
        // The binlog does not show whether a column was FLOAT(M,D) already.
        for (name, decimals) in survey.decimals { demands[name]?.insert("(NUMERIC_SCALE<\(decimals)) IS NOT TRUE") }
        let fits = demands.sorted { $0.key < $1.key }.map { name, conditions in
            "\n  OR " + (["COLUMN_NAME=\(ScriptGuards.literal(name))"] + conditions.sorted()).joined(separator: " AND ")
        }
        return " AND (0\(fits.joined())))<\(demands.count)"
    }

    private static let integerTypes: [(type: ColumnType, name: String)] = [
        (.tiny, "tinyint"), (.short, "smallint"), (.int24, "mediumint"), (.long, "int"), (.longLong, "bigint"),
    ]

    /// Conditions on the column's row in `information_schema.COLUMNS`.
    private static func conditions(for column: TableMapEvent.Column) -> [String] {
        func isOneOf(_ names: [String]) -> String { "DATA_TYPE IN (\(SQLText.list(names)))" }
        if let index = integerTypes.firstIndex(where: { $0.type == column.type }) { return [isOneOf(integerTypes[index...].map(\.name))] }
        let size = column.metadata
        switch column.type {
        case .newDecimal:
            let (precision, scale) = (size >> 8, size & 0xff)
            return [isOneOf(["decimal"]), "NUMERIC_SCALE>=\(scale)", "NUMERIC_PRECISION>=NUMERIC_SCALE+\(precision - scale)"]
        case .float: return [isOneOf(["float", "double"])]
        case .double: return [isOneOf(["double"])]
        case .bit: return [isOneOf(["bit"]), "NUMERIC_PRECISION>=\(size)"]
        case .year: return [isOneOf(["year"])]
        case .date, .newDate: return [isOneOf(["date", "datetime"])]
        case .time, .time2: return [isOneOf(["time"]), "DATETIME_PRECISION>=\(size)"]
        case .dateTime, .dateTime2: return [isOneOf(["datetime"]), "DATETIME_PRECISION>=\(size)"]
        case .timestamp, .timestamp2: return [isOneOf(["timestamp"]), "DATETIME_PRECISION>=\(size)"]
        case .enumeration: return [isOneOf(["enum"])]
        case .set: return [isOneOf(["set"])]
        case .json: return [isOneOf(["json"])]
        case .varchar, .varString, .varcharCompressed, .tinyBlob, .blob, .mediumBlob, .longBlob, .blobCompressed:
            return ["DATA_TYPE REGEXP '^var|text|blob'"] + length(of: column)
        case .string where column.charset == .binary:
            // MariaDB logs its address types as BINARY, and has no length for them.
            return ["IF(DATA_TYPE='binary',CHARACTER_OCTET_LENGTH=\(size),DATA_TYPE REGEXP 'varbinary|blob|uuid|inet')"]
        case .string: return ["DATA_TYPE REGEXP 'char|text|binary|uuid|inet'"] + length(of: column)
        default: return []
        }
    }

    /// Conditions for which strict mode otherwise checks each value.
    private static func lenientConditions(for column: TableMapEvent.Column) -> [String] {
        var conditions = column.isNullable ? ["IS_NULLABLE='YES'"] : []
        switch column.type {
        case .tiny, .short, .int24, .long, .longLong, .newDecimal, .float, .double:
            if let isUnsigned = column.isUnsigned { conditions.append("COLUMN_TYPE \(isUnsigned ? "" : "NOT ")LIKE '%unsigned%'") }
        case .tinyBlob, .blob, .mediumBlob, .longBlob, .blobCompressed:
            conditions.append("CHARACTER_OCTET_LENGTH>=POW(256,\(column.metadata))-1")
        case .enumeration, .set:
            conditions += column.labelTexts.map { "LOCATE(\(ScriptGuards.literal(shown(label: $0))),COLUMN_TYPE)" }
        default: break
        }
        if column.charset != .unknown, column.charset != .binary {
            // Older servers call utf8mb3 utf8.
            let names: Set<String> = [column.charset.name, column.charset == .utf8mb3 ? "utf8" : "utf8mb4", "utf8mb4"]
            conditions.append("(CHARACTER_SET_NAME IN (\(ScriptGuards.list(names)))) IS NOT FALSE")
        }
        return conditions
    }

    private static let escapes: [Unicode.Scalar: String] = ["\\": "\\\\", "'": "''", "\n": "\\n", "\r": "\\r", "\0": "\\0"]

    /// A label as COLUMN_TYPE shows it. That column has no characters beyond U+FFFF, and a server refuses to compare it with one.
    private static func shown(label: String) -> String {
        "'\(label.unicodeScalars.map { escapes[$0] ?? ($0.value > 0xffff ? "?" : String($0)) }.joined())'"
    }

    private static func length(of column: TableMapEvent.Column) -> [String] {
        [.varchar, .varString, .string].contains(column.type) ? ["(CHARACTER_OCTET_LENGTH<\(column.metadata)) IS NOT TRUE"] : []
    }
}
