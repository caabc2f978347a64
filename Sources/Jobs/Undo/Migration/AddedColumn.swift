import Common

/// What a row that is inserted again gets in a column that was added after its time: the value that ADD COLUMN would have given it, after
/// all later changes of the column.
struct AddedColumn {
    enum Fill {
        /// The column is left out, because its default is still that value.
        case byDefault
        case null
        case value([UInt8])
        /// An SQL expression, for a value that only the server can compute.
        case expression(String)
        case refused(MigrationRefusal)
    }

    let migration: ColumnMigration
    private(set) var fill = Fill.byDefault

    init(_ column: TableToday.Column, for target: TableMigration.Target, isMariaDB: Bool) {
        let stages = column.settledStages
        var declared: DeclaredColumn?
        var schema = column.definition
        if case .defined(let first, let made)? = stages.first?.kind { (declared, schema) = (first, made) }
        let type = schema.map { ValueType($0, isCompressed: declared?.isCompressed ?? false, isMariaDB: isMariaDB) } ?? .unknown
        migration = ColumnMigration(from: type, through: Array(stages.dropFirst()), to: column, differs: true, isMariaDB: isMariaDB)
        guard let addition = column.addition, let declared, column.definition?.isGenerated != true else { return }
        let isRedefined = stages.dropFirst().contains { $0.declared != nil }
        if case .constant = addition.fill, !isRedefined { return }
        fill = Self.fill(declared, of: type, addedBy: addition.statement, migration, target, isMariaDB: isMariaDB)
        // A server gives the implicit default to a column that a row event does not have, but warns if SQL leaves it out.
        if target == .binlog, addition.fill == .implicit, !isRedefined, case .value = fill { fill = .byDefault }
    }

    private static func fill(
        _ declared: DeclaredColumn, of type: ValueType, addedBy statement: LoggedStatement, _ migration: ColumnMigration,
        _ target: TableMigration.Target, isMariaDB: Bool
    ) -> Fill {
        let unknown = MigrationRefusal(problem: "is unknown", statement: statement, remedy: .none)
        func conversion(from source: ValueType) -> ValueConversion {
            ValueConversion(from: source, to: type, declared: declared, statement: statement, isMariaDB: isMariaDB)
        }
        var value: [UInt8] = []
        var literal = conversion(from: .string(.utf8mb4))
        let misfit: ValueConversion.Misfit?
        switch declared.valueOfExistingRows(statement.clock) {
        case .null: return migration.nullRefusal.map { .refused($0) } ?? .null
        case .implicit:
            guard let implicit = type.implicitValue else { return .refused(unknown) }
            value = implicit
            misfit = type.family == .string ? literal.fit(&value) : nil
        case .number(let text) where type.family == .string && Int64(text).map(String.init) == text,
            .text(let text) where type.family != .floating && (type.charset != .binary || text.isASCII):
            value = Array(text.utf8)
            misfit = literal.convert(&value)
        case .number(let text) where [.integer, .decimal, .floating, .bit, .year].contains(type.family),
            .text(let text) where type.family == .floating:
            misfit = Array(text.utf8).withUnsafeBytes { type.encode(text: $0, into: &value) } ? nil : .rule
        case .bytes(let bytes) where type.family == .string:
            value = bytes
            literal = conversion(from: .string(.binary))
            misfit = literal.convert(&value)
        case .bytes(let bytes) where bytes.count <= 8 && [.integer, .bit].contains(type.family):
            misfit = type.encode(magnitude: bytes.withUnsafeBytes(bigEndian), isNegative: false, into: &value) ? nil : .rule
        case .now(let digits):
            guard let text = time(statement.clock, in: declared, digits: digits) else { return .refused(unknown) }
            literal = conversion(from: ValueType(TableMapEvent.Column(type: .timestamp2, metadata: 6, isNullable: false)))
            literal.text.append(utf8: text)
            misfit = literal.parseText(into: &value)
            if misfit == .timeZone, migration.conversions.isEmpty, let zone = statement.clock.timeZone, zone.utf8.allSatisfy(isOfZone) {
                guard target == .binlog else { return .expression("CONVERT_TZ('\(text)','+00:00','\(zone)')") }
                var refusal = migration.refusal(.timeZone, of: literal)
                refusal.remedy = .sql
                return .refused(refusal)
            }
        default: return .refused(unknown)
        }
        if let misfit { return .refused(misfit == .newType || misfit == .timeZone ? migration.refusal(misfit, of: literal) : unknown) }
        return migration.migrate(&value).map { .refused($0) } ?? .value(value)
    }

    /// The time of a statement in UTC, with the digits of its column; nil if it is not known.
    private static func time(_ clock: StatementClock, in column: DeclaredColumn, digits named: Int?) -> String? {
        let digits = column.schema.numbers.first ?? 0
        guard ["timestamp", "datetime"].contains(column.schema.type), named ?? digits == digits, digits <= 6,
            let seconds = clock.seconds, let microseconds = digits == 0 ? 0 : clock.microseconds
        else { return nil }
        var text = ByteSink(capacity: 32)
        text.append(secondsSince1970: UInt64(seconds))
        guard digits > 0 else { return text.string }
        text.append(UInt8(ascii: "."))
        text.append(decimal: UInt64(microseconds) % 1_000_000 / powersOfTen[6 - digits], width: digits)
        return text.string
    }

    /// Whether a byte can be in the name of a time zone. None of them ends a string in SQL.
    private static func isOfZone(_ byte: UInt8) -> Bool { byte.isASCIIDigit || (byte | 0x20) &- 0x61 < 26 || "/_+-".utf8.contains(byte) }
}
