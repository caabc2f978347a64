import Common

/// A test of one column of a table, prepared for its rows.
struct ColumnTest: Sendable {
    /// The index of the column in the table.
    let column: Int
    /// The column and its table, for messages.
    let name: String
    /// Whether messages must not show its values.
    let isSecret: Bool
    let test: ValueTest

    /// - Parameter scratch: memory for the value's text, if it is needed. It also takes a near match.
    func truth(of value: borrowing RowValue, _ scratch: inout ComparisonScratch) -> Truth {
        if let truth = test.truth(of: value, &scratch) { return truth }
        let isOrder = if case .comparison(let comparison, _) = test { comparison.isOrder } else { false }
        scratch.nearMatch = NearMatch(scratch.text(of: value), in: name, isSecret: isSecret, isOrder: isOrder)
        if case .isIn(_, hasNull: true) = test { return [.yes, .unknown] }
        return [.yes, .no]
    }
}

/// A comparison with a column's values.
enum ValueTest: Sendable {
    case isNull
    /// A comparison with NULL. Its result is always UNKNOWN.
    case isUnknown
    case comparison(ConditionTest.Comparison, ColumnValue)
    /// `hasNull`: whether NULL is in the list. If it is, the result for a value that is not in the list is UNKNOWN.
    case isIn(ValueList, hasNull: Bool)
    /// The same for a sorted list of integers.
    case isAmong([Int128], hasNull: Bool)
    /// Comparisons with `=` that OR connects. Unlike with IN, the result for a damaged value is UNKNOWN.
    case equalsAny(ValueList)
    case isLike(TextPattern)

    /// Nil for a near match.
    fileprivate func truth(of value: borrowing RowValue, _ scratch: inout ComparisonScratch) -> Truth? {
        if value.isNull {
            switch self {
            case .isNull: return .yes
            case .comparison(.identical, _): return .no
            default: return .unknown
            }
        }
        if let unsigned = value.unsignedReading, let signed = value.wholeNumber, let truth = truth(of: signed, or: Int128(unsigned)) {
            return truth
        }
        switch self {
        case .isNull: return .no
        case .isUnknown: return .unknown
        case .comparison(let comparison, let other):
            guard let order = other.order(of: value, &scratch, isEquality: !comparison.isOrder) else { return .unknown }
            return order.isSubset(of: comparison.orders) ? .yes : order.isDisjoint(with: comparison.orders) ? .no : nil
        case .isIn(let others, let hasNull):
            return others.find(value, &scratch).truth(ifDifferent: hasNull ? .unknown : .no, ifIncomparable: hasNull ? .unknown : .no)
        case .equalsAny(let others): return others.find(value, &scratch).truth(ifDifferent: .no, ifIncomparable: .unknown)
        case .isAmong(let others, let hasNull):
            guard let integer = value.wholeNumber else { return .unknown }
            return others.sortedContains(integer) ? .yes : hasNull ? .unknown : .no
        case .isLike(let pattern): return pattern.matches(scratch.text(of: value)).map { $0 ? .yes : .no }
        }
    }
}

extension ValueTest {
    /// The result for an integer if the binlog does not say whether its column is unsigned; nil for tests that do not compare numbers.
    ///
    /// The bytes can be read as a signed or as an unsigned number. A test for equality matches if one of the two is equal, because users
    /// write the value that the column shows. If only one of the two fulfils `<`, `>` or a similar comparison, the result is not known.
    private func truth(of signed: Int128, or unsigned: Int128) -> Truth? {
        switch self {
        case .comparison(let comparison, .integer(let other)):
            let holds = [signed, unsigned].map { comparison.orders.contains($0 == other ? .equal : $0 < other ? .less : .greater) }
            if holds[0] == holds[1] { return holds[0] ? .yes : .no }
            return comparison.isOrder ? .missing : comparison == .notEqual ? .no : .yes
        case .comparison(let comparison, .above(let floor)):
            let holds = [signed, unsigned].map { comparison.orders.contains($0 <= floor ? .less : .greater) }
            return holds[0] == holds[1] ? holds[0] ? .yes : .no : .missing
        case .isAmong(let others, let hasNull):
            return others.sortedContains(signed) || others.sortedContains(unsigned) ? .yes : hasNull ? .unknown : .no
        case .isIn, .isLike: return .missing
        default: return nil
        }
    }
}

extension ValueList.Finding {
    /// Nil for a near match.
    fileprivate func truth(ifDifferent different: Truth, ifIncomparable incomparable: Truth) -> Truth? {
        switch self {
        case .equal: .yes
        case .near: nil
        case .different: different
        case .incomparable: incomparable
        }
    }
}

extension ConditionTest.Comparison {
    /// The orders of the first side to the second in which the comparison holds.
    fileprivate var orders: Order {
        switch self {
        case .equal, .identical: .equal
        case .notEqual: .different
        case .less: .less
        case .lessOrEqual: [.less, .equal]
        case .greater: .greater
        case .greaterOrEqual: [.greater, .equal]
        }
    }
}

extension [Int128] {
    fileprivate func sortedContains(_ value: Int128) -> Bool {
        var (low, high) = (0, count)
        while low < high {
            let middle = (low + high) / 2
            if self[middle] == value { return true }
            if self[middle] < value { low = middle + 1 } else { high = middle }
        }
        return false
    }
}

extension RowValue {
    /// The value of an integer, BIT, YEAR, ENUM or SET column; nil for others.
    var wholeNumber: Int128? {
        guard let bits = integer else { return nil }
        if case .integer(_, isUnsigned: false) = kind { return Int128(Int64(bitPattern: bits)) }
        return Int128(bits)
    }
}

/// Memory for the text of values, which is kept from one row to the next.
struct ComparisonScratch: ~Copyable {
    private static let keptBytes = 1 << 20

    private var writer = ValueWriter()
    private var sink = ByteSink(capacity: 1 << 10)
    /// The last one that a test has met. It matters only if the rest of the condition does not decide about the row.
    var nearMatch: NearMatch?
    var keys: ValueKeys = ValueKeys()

    /// Like ``text(of:)``, but without a copy if the row has these bytes.
    mutating func comparedBytes(of value: borrowing RowValue) -> UnsafeRawBufferPointer {
        switch value.kind {
        case .text where value.charset == .utf8mb4 || value.charset == .utf8mb3 || value.charset == .ascii, .binary: value.raw
        default: text(of: value)
        }
    }

    /// The text of a value that is not NULL, without quotes, or the bytes of a binary value. It is valid until the next call.
    mutating func text(of value: borrowing RowValue) -> UnsafeRawBufferPointer {
        sink.removeAll(keeping: Self.keptBytes)
        _ = writer.write(plain: value, into: &sink)
        return sink.unsafeBytes
    }
}
