import Common

/// Prepares a condition for the rows of one table. The meaning of a value in it depends on the type of the column that it is compared with.
///
/// A value that does not fit the type is refused. Otherwise the comparison would silently find nothing, or the wrong rows.
struct ConditionCompiler {
    let condition: RowCondition
    let map: TableMapEvent
    /// For each column of the condition, the index of the table's column.
    let indices: [Int]
    /// Possible reasons why no row matches.
    var hints: [String] = []
    /// The words without quotes that were compared as text.
    private var words: [String] = []

    /// A column that something is compared with.
    struct Column {
        let column: TableMapEvent.Column
        let kind: ColumnKind
        /// The name in the condition.
        let name: String

        /// Whether the value has a character that the column's labels, which are from a schema, show as `?`.
        func masks(_ value: ConditionValue) -> Bool { column.hasMaskedLabels && value.text?.isBeyondBMP == true }

        /// How its values are compared with a value as text.
        func collation(for value: ConditionValue) -> Collation {
            // Without a charset, the column may be binary, and bytes in the condition say so.
            if value.isBinary || column.collation == nil && value.bytes != nil { return .exact }
            switch kind {
            case .text, .compressed(_, isText: true), .enumeration, .set: return Collation(of: column)
            default: return .exact
            }
        }
    }

    init(_ condition: RowCondition, _ map: TableMapEvent, indices: [Int]) {
        self.condition = condition
        self.map = map
        self.indices = indices
    }

    mutating func compile() throws(RowCondition.ParseError) -> LogicalExpression<ColumnTest> {
        // The database is not compared, because --rewrite-db may have renamed it.
        let secrets = AccountTables.names.contains(map.table) ? AccountTables.secretColumns(of: map) : nil
        return try tests().map { test in
            ColumnTest(
                column: indices[test.column], name: "`\(condition.columns[test.column].name)` of \(tableName)",
                isSecret: secrets?[indices[test.column]] == true, test: test.test)
        }
    }

    private mutating func tests() throws(RowCondition.ParseError) -> LogicalExpression<CompiledTest> {
        let (expression, columns) = (condition.expression, indices.map { map.columns[$0] })
        if let known = condition.compilations?.find(columns) {
            for word in known.words { noteName(word) }
            return known.tests
        }
        // The condition has a column for each mention of a name.
        let names = condition.columns.map(\.parts)
        let firstMentions = Dictionary(zip(names, names.indices)) { first, _ in first }
        let tests = try expression.map { (test) throws(RowCondition.ParseError) in
            CompiledTest(column: firstMentions[names[test.column]] ?? test.column, test: try self.test(test))
        }.joiningEqualities
        // Hints name the table, so each table needs its own.
        if hints.isEmpty { condition.compilations?.add((tests, words), for: columns) }
        return tests
    }

    private mutating func test(_ test: ConditionTest) throws(RowCondition.ParseError) -> ValueTest {
        let named = condition.columns[test.column]
        let definition = map.columns[indices[test.column]]
        let kind: ColumnKind
        do { kind = try ColumnKind(definition) } catch { throw self.error(at: named.place, error.reason) }
        let column = Column(column: definition, kind: kind, name: named.name)
        switch test.kind {
        case .isNull: return .isNull
        case .isTrue: return .comparison(.notEqual, try zero(of: column, at: named.place))
        case .comparison(.identical, let value) where value.isNull: return .isNull
        case .comparison(_, let value) where value.isNull: return .isUnknown
        case .comparison(let comparison, let value):
            let other = try self.value(value, comparison, column)
            if case .text = other, case .plain(let word) = value.content {
                words.append(word)
                noteName(word)
            }
            return .comparison(comparison, other)
        case .isIn(let values): return try list(values, column)
        case .isLike(let value, _) where value.isNull: return .isUnknown
        case .isLike(let value, let escape): return try pattern(value, escape: escape, column)
        }
    }

    private mutating func list(_ values: [ConditionValue], _ column: Column) throws(RowCondition.ParseError) -> ValueTest {
        var others: [ColumnValue] = []
        // As in MySQL, one BINARY applies to the whole list.
        let isBinary = values.contains { $0.isBinary }
        for var value in values where !value.isNull {
            value.isBinary = isBinary
            others.append(try self.value(value, .equal, column))
        }
        let hasNull = others.count < values.count
        return others.sortedIntegers.map { .isAmong($0, hasNull: hasNull) } ?? .isIn(ValueList(others), hasNull: hasNull)
    }

    private func pattern(
        _ value: ConditionValue, escape: Unicode.Scalar?, _ column: Column
    ) throws(RowCondition.ParseError) -> ValueTest {
        let isBinary: Bool
        switch column.kind {
        case .binary, .fixedBinary, .compressed(_, isText: false): isBinary = true
        case .float, .double, .bit, .year, .geometry, .vector, .null:
            throw error(at: value.place, "LIKE requires text, but `\(column.name)` of \(tableName) is not text")
        case .enumeration where column.column.labels.isEmpty, .set where column.column.labels.isEmpty: throw unknownLabels(value, column)
        case .enumeration where column.masks(value), .set where column.masks(value): throw maskedLabels(value, column)
        default: isBinary = false
        }
        guard let text = value.text else { throw error(at: value.place, "LIKE requires a string") }
        return .isLike(TextPattern(text, escape: escape, isBinary: isBinary, column.collation(for: value)))
    }

    // MARK: - Notes

    var tableName: String { "\(map.database).\(map.table)" }

    func error(at place: Int, _ reason: String) -> RowCondition.ParseError { RowCondition.ParseError(condition.text, at: place, reason) }

    /// Notes that a word was compared as text, although it is the name of a column.
    private mutating func noteName(_ text: String) {
        let name = text.lowercased()
        guard map.columns.contains(where: { $0.name?.lowercased() == name }) else { return }
        hints.append("'\(text)' was treated as a string, although \(tableName) has a column of this name: two columns cannot be compared")
    }
}
