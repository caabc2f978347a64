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

    /// Negative if a column's value is smaller than this one, 0 if it is equal, positive if it is greater; nil if a damaged value cannot be
    /// compared.
    ///
    /// - Parameters:
    ///   - value: not NULL.
    ///   - isEquality: whether the caller only needs to know if the values are equal.
    func order(of value: borrowing RowValue, _ scratch: inout ComparisonScratch, isEquality: Bool) -> Int? {
        switch self {
        case .integer(let other): return Self.order(value.wholeNumber, other)
        case .above(let floor): return value.wholeNumber.map { $0 <= floor ? -1 : 1 }
        case .decimal(let other): return other.order(of: scratch.text(of: value))
        case .float(let other): return Self.order(value.floatingPoint.map { Float($0) }, other)
        case .double(let other): return Self.order(value.floatingPoint, other)
        case .dateTime(let other): return Self.order(TemporalText.dateTime(scratch.text(of: value)), other)
        case .time(let other): return Self.order(TemporalText.time(scratch.text(of: value)), other)
        case .text(let other):
            if case .text = value.kind, value.charset == .utf8mb4 || value.charset == .utf8mb3 || value.charset == .ascii {
                return value.bytes.withUnsafeBytes { other.order(of: $0, isEquality: isEquality) }
            }
            return other.order(of: scratch.text(of: value), isEquality: isEquality)
        case .bytes(let other):
            if case .binary = value.kind { return value.bytes.withUnsafeBytes { Self.order($0, other) } }
            return Self.order(scratch.text(of: value), other)
        }
    }

    private static func order<Value: Comparable>(_ first: Value?, _ second: Value) -> Int? {
        guard let first else { return nil }
        return first == second ? 0 : first < second ? -1 : first > second ? 1 : nil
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

/// Text that columns are compared with exactly, by its characters and without a collation.
struct ComparedText: Sendable {
    private let bytes: [UInt8]
    /// The text without spaces at its end, in lower and in upper case. If these differ in length, both are the text itself.
    private let lowercase: [UInt8]
    private let uppercase: [UInt8]
    private let nearMiss: NearMiss

    init(_ bytes: [UInt8], _ nearMiss: NearMiss) {
        self.bytes = bytes
        self.nearMiss = nearMiss
        let text = bytes.prefix(Self.countWithoutSpaces(bytes.count) { bytes[$0] })
        let letters = String(decoding: text, as: UTF8.self)
        let (lowercase, uppercase) = (Array(letters.lowercased().utf8), Array(letters.uppercased().utf8))
        let isPaired = lowercase.count == uppercase.count
        self.lowercase = isPaired ? lowercase : Array(text)
        self.uppercase = isPaired ? uppercase : Array(text)
    }

    /// Like ``ColumnValue/order(of:_:isEquality:)``.
    func order(of text: UnsafeRawBufferPointer, isEquality: Bool) -> Int {
        let order = ColumnValue.order(text, bytes)
        if isEquality, order != 0, nearMiss.isOpen, isNear(text) { nearMiss.take(text) }
        return order
    }

    private func isNear(_ text: UnsafeRawBufferPointer) -> Bool {
        guard Self.countWithoutSpaces(text.count, { text[$0] }) == lowercase.count else { return false }
        return lowercase.indices.allSatisfy { text[$0] == lowercase[$0] || text[$0] == uppercase[$0] }
    }

    private static func countWithoutSpaces(_ count: Int, _ byte: (Int) -> UInt8) -> Int {
        var count = count
        while count > 0, byte(count - 1) == UInt8(ascii: " ") { count -= 1 }
        return count
    }
}
