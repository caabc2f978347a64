import Common

/// One `--where`: a condition on rows, as in a WHERE clause.
///
///     try RowCondition(parsing: "status='done' AND id IN (2, 3)")
///     try RowCondition(parsing: "created>=2026-01-05 13:05 OR deleted_at IS NULL")
///
/// ``ConditionParser`` describes the syntax. The meaning of a value depends on the column: see ``ConditionCompiler``.
package struct RowCondition: Sendable {
    /// The text on the command line.
    package private(set) var text: String
    let expression: LogicalExpression<ConditionTest>
    /// The columns in the condition. Each test has the index of its column.
    let columns: [ConditionColumn]
    /// Possible reasons why no row matches.
    let hints: [String]
    /// Nil for a short condition.
    let compilations: Compilations?
    /// Whether it is a `--changed`. Then ``text`` names the only column, and ``expression`` is not used.
    package private(set) var isChange = false
    /// Whether it is a `--became`: it must hold after an UPDATE, and not before it.
    package internal(set) var isOutcome = false
    /// Whether it compares the value of a column that it names by its number, as `@1`.
    package var comparesNumbered: Bool { !isChange && columns.contains { $0.name.hasPrefix("@") } }

    /// The names of its columns, as they were typed.
    package var columnNames: [String] { columns.map(\.name) }
    /// The option that gave it.
    package var option: String { isChange ? "--changed" : isOutcome ? "--became" : "--where" }

    /// - Throws: ``ParseError`` if a part of the text cannot be parsed. No part is ignored.
    package init(parsing text: String) throws(ParseError) {
        var parser = ConditionParser(text)
        expression = try parser.condition()
        columns = parser.columns
        hints = parser.hints
        compilations = text.utf8.count < Compilations.minConditionBytes ? nil : Compilations()
        self.text = text
    }

    /// The condition that an update changes a column; nil if the text is not the name of one column.
    init?(changed name: String) {
        guard !name.contains(",") || name.contains("`"), let test = try? Self(parsing: "\(name) IS NULL"), test.columns.count == 1,
            case .test = test.expression
        else { return nil }
        self = test
        (text, isChange) = (name, true)
    }

    /// Why a condition cannot be parsed, or cannot be compared with the columns of a table.
    package struct ParseError: Error, CustomStringConvertible {
        private static let maxCharactersAround = 60

        /// The reason with the place in the condition, counted in characters from 1.
        package let description: String
        /// Whether rows may match all the same, because only the labels of an ENUM or SET are not known.
        var lacksLabels: Bool = false

        /// - Parameter offset: the place in bytes.
        init(_ text: String, at offset: Int, _ reason: String) {
            let before = String(decoding: text.utf8.prefix(offset), as: UTF8.self)
            let after = String(decoding: text.utf8.dropFirst(offset), as: UTF8.self)
            let start = before.count > Self.maxCharactersAround ? "…" + before.suffix(Self.maxCharactersAround) : before
            let end = after.count > Self.maxCharactersAround ? after.prefix(Self.maxCharactersAround) + "…" : after
            description = "\"\(start)\(end)\", character \(before.count + 1): \(reason)"
        }
    }
}

/// A column in a condition: `id`, `orders.id`, `shop.orders.id`, or `@` and its number from 1.
struct ConditionColumn: Sendable {
    /// The names between the dots, without backticks.
    let parts: [String]
    /// The offset in the condition.
    let place: Int

    var name: String { parts.joined(separator: ".") }

    /// The index of the column in a table; nil if the table does not have it, as far as the names of its columns are known.
    func index(in map: TableMapEvent) -> Int? {
        if let index = Self.index(of: name, in: map) { return index }
        if let index = map.columns.indices.first(where: { "@\($0 + 1)" == name }) { return index }
        return isQualified(for: map) ? parts.last.flatMap { Self.index(of: $0, in: map) } : nil
    }

    /// Whether one of the columns without a name may be this one.
    func mayBeNameless(in map: TableMapEvent) -> Bool {
        !name.hasPrefix("@") && map.columns.contains { $0.name == nil } && (parts.count == 1 || isQualified(for: map))
    }

    private func isQualified(for map: TableMapEvent) -> Bool {
        parts.count == 2 && parts[0] == map.table || parts.count == 3 && parts[0] == map.database && parts[1] == map.table
    }

    /// MySQL's column names are not case-sensitive.
    private static func index(of name: String, in map: TableMapEvent) -> Int? {
        if let index = map.columns.firstIndex(where: { $0.name == name }) { return index }
        let lowercase = name.lowercased()
        if let index = map.columns.firstIndex(where: { $0.name?.lowercased() == lowercase }) { return index }
        // The column may have got this name later.
        guard case .exists(let today)? = map.fate else { return nil }
        return today.columns.first { $0.name.lowercased() == lowercase }?.origin
    }
}

/// A test of one column in a condition.
struct ConditionTest: Sendable {
    enum Kind: Sendable {
        case isNull
        /// The value is a number other than 0.
        case isTrue
        case comparison(Comparison, ConditionValue)
        case isIn([ConditionValue])
        /// Without an escape character, every `%` and `_` is a wildcard.
        case isLike(ConditionValue, escape: Unicode.Scalar?)
    }

    enum Comparison: Sendable {
        case equal, notEqual, less, lessOrEqual, greater, greaterOrEqual
        /// `<=>`, which compares NULL like any other value.
        case identical

        var isOrder: Bool {
            switch self {
            case .less, .lessOrEqual, .greater, .greaterOrEqual: true
            case .equal, .notEqual, .identical: false
            }
        }

        /// The same comparison with its sides exchanged.
        var reversed: Comparison {
            switch self {
            case .less: .greater
            case .lessOrEqual: .greaterOrEqual
            case .greater: .less
            case .greaterOrEqual: .lessOrEqual
            case .equal, .notEqual, .identical: self
            }
        }
    }

    /// The index of the column in the condition.
    let column: Int
    let kind: Kind
}
