import Common
import Glibc

/// A value of a condition, converted to the type of the column that it is compared with.
enum ColumnValue: Sendable {
    case integer(Int128)
    /// A number between this integer and the next one.
    case above(Int128)
    case decimal(ExactNumber)
    case float(Float)
    case double(Double)
    /// In the units of ``TemporalText``.
    case dateTime(Int64)
    case time(Int64)
    case text(ComparedText)
    case bytes([UInt8])

    /// The orders in which a column's value may stand to this one. Only text may have several. Nil if a damaged value cannot be compared.
    ///
    /// - Parameters:
    ///   - value: not NULL.
    ///   - isEquality: whether the caller only needs to know if the values are equal.
    func order(of value: borrowing RowValue, _ scratch: inout ComparisonScratch, isEquality: Bool) -> Order? {
        switch self {
        case .integer(let other): return Self.order(value.wholeNumber, other)
        case .above(let floor): return value.wholeNumber.map { $0 <= floor ? .less : .greater }
        case .decimal(let other): return other.order(of: scratch.text(of: value)).map(Order.init(sign:))
        case .float(let other): return Self.order(value.floatingPoint.map { Float($0) }, other)
        case .double(let other): return Self.order(value.floatingPoint, other)
        case .dateTime(let other): return Self.order(TemporalText.dateTime(scratch.text(of: value)), other)
        case .time(let other): return Self.order(TemporalText.time(scratch.text(of: value)), other)
        case .text(let other): return other.order(of: scratch.comparedBytes(of: value), isEquality: isEquality)
        case .bytes(let other): return Order(sign: Self.order(scratch.comparedBytes(of: value), other))
        }
    }

    private static func order<Value: Comparable>(_ first: Value?, _ second: Value) -> Order? {
        guard let first else { return nil }
        return first == second ? .equal : first < second ? .less : first > second ? .greater : nil
    }

    /// Compares the bytes. For UTF-8, this is the order of code points.
    static func order(_ first: UnsafeRawBufferPointer, _ second: [UInt8]) -> Int {
        second.withUnsafeBytes { second in
            guard let left = first.baseAddress, let right = second.baseAddress else { return first.count - second.count }
            let order = Int(memcmp(left, right, min(first.count, second.count)))
            return order == 0 ? first.count - second.count : order
        }
    }
}
