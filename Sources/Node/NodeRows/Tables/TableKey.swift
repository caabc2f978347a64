import Common

/// The values of a ``TableKey`` in one row, as text. Strings are in hexadecimal, so that keys are matched by their bytes.
typealias RowKey = [String]

extension RowKey {
    /// About how much memory it takes, with the headers of the array and its strings.
    var byteCount: Int { reduce(32) { $0 + 32 + $1.utf8.count } }
}

/// The unique index by which a table is read in chunks, and the SQL for its ranges.
struct TableKey: Hashable {
    struct Part: Hashable {
        let column: ComparedColumn
        let isDescending: Bool

        /// Whether MySQL reads a range of this column from the index, and selects exactly the rows with a value.
        var isUsable: Bool { !column.isNullable && ![.floatingPoint, .json, .large].contains(column.kind) && column.type != "set" }
    }

    let index: String
    let parts: [Part]

    /// The columns of a query that are a row's ``RowKey``.
    var selection: String {
        parts.map(\.column).map { $0.kind == .string ? "HEX(\($0.quoted))" : $0.kind == .time ? $0.quoted : "\($0.quoted) + 0" }
            .joined(separator: ", ")
    }

    /// Says what a ``RowKey`` means. A stored key is of use only while this stays the same.
    var signature: String {
        parts.map { "\($0.column.foldedName) \($0.column.type) \($0.column.collation) \($0.isDescending)" }.joined(separator: ",")
    }

    /// Whether the same conditions select the same rows with both keys.
    func isComparable(with other: TableKey) -> Bool {
        signature == other.signature
            && zip(parts.map(\.column), other.parts.map(\.column)).allSatisfy {
                $0.isComparable(with: $1) && ($0.kind != .labelled || $0.fullType == $1.fullType)
            }
    }

    /// The terms of ORDER BY.
    func order(isReversed: Bool = false) -> String {
        parts.map { $0.column.quoted + ($0.isDescending != isReversed ? " DESC" : "") }.joined(separator: ", ")
    }

    /// The condition for the row with a key.
    func condition(at key: RowKey) -> String { "(\(parts.indices.map { term($0, "=", key) }.joined(separator: " AND ")))" }

    /// The condition for the rows after `low`, up to and including `high`; nil for no bound.
    func condition(after low: RowKey?, through high: RowKey?) -> String {
        let bounds = [low.map { beyond($0, isAfter: true) }, high.map { "(\(beyond($0, isAfter: false)) OR \(condition(at: $0)))" }]
        return low == nil && high == nil ? "TRUE" : bounds.compactMap(\.self).joined(separator: " AND ")
    }

    /// It is written out with OR, because MySQL reads no range of an index for `(a, b) > (1, 2)`.
    private func beyond(_ key: RowKey, isAfter: Bool) -> String {
        let cases = parts.indices.map { last in
            ((0..<last).map { term($0, "=", key) } + [term(last, isAfter != parts[last].isDescending ? ">" : "<", key)])
                .joined(separator: " AND ")
        }
        return "(\(cases.joined(separator: " OR ")))"
    }

    private func term(_ index: Int, _ comparison: String, _ key: RowKey) -> String {
        let (column, value) = (parts[index].column, key[index])
        if column.type == "enum", comparison != "=", let number = Int(value) {
            // MySQL reads no range of an index for < and > on an ENUM. A label with these characters only makes the list longer.
            let numbers = (0...column.fullType.ranges(of: "','").count + 1).filter { comparison == ">" ? $0 > number : $0 < number }
            return numbers.isEmpty ? "FALSE" : "\(column.quoted) IN (\(numbers.map(String.init).joined(separator: ", ")))"
        }
        let literal =
            switch column.kind {
            case .string: column.charset.isEmpty ? "X'\(value)'" : "_\(column.charset) X'\(value)'"
            case .time: SQLText.quoted(value)
            default: value
            }
        return "\(column.quoted) \(comparison) \(literal)"
    }

    /// A key for people, in a form that works in a WHERE clause: `id=3, name='a'`.
    func text(of key: RowKey) -> String {
        zip(parts.map(\.column), key).map { column, value in
            // The reader's session may have another time zone.
            if column.type == "timestamp", !value.hasPrefix("0000") { return "\(column.name)=\(SQLText.quoted(value + "+00:00"))" }
            guard column.kind == .string else { return "\(column.name)=\(column.kind == .time ? SQLText.quoted(value) : value)" }
            let bytes = [UInt8](hexadecimal: value)
            let isPlain = column.charset.hasPrefix("utf8") || bytes.allSatisfy { (0x20..<0x7f).contains($0) }
            return "\(column.name)=\(isPlain ? SQLText.quoted(String(decoding: bytes, as: UTF8.self)) : "X'\(value)'")"
        }.joined(separator: ", ")
    }
}

extension [UInt8] {
    /// The bytes that MySQL's `HEX` has printed.
    init(hexadecimal text: String) {
        let digits = Array(text.utf8)
        self = stride(from: 1, to: digits.count, by: 2).compactMap {
            UInt8(String(decoding: digits[$0 - 1...$0], as: UTF8.self), radix: 16)
        }
    }
}
