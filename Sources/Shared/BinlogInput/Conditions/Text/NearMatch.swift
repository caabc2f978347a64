import Common

/// A value of which only the server knows whether it fulfils a comparison, because that depends on the column's collation.
struct NearMatch: Sendable {
    private static let maxBytes: Int = 100

    /// The column, as in `` `city` of shop.users``.
    private let column: String
    private let value: String
    /// Whether the comparison is `<`, `>` or a similar one.
    private let isOrder: Bool

    init(_ value: UnsafeRawBufferPointer, in column: String, isOrder: Bool) {
        (self.column, self.isOrder) = (column, isOrder)
        self.value = String(decoding: value.prefix(Self.maxBytes), as: UTF8.self)
    }

    /// Why the condition is refused, and the way on.
    func reason(hidingValue: Bool) -> String {
        let way = isOrder ? "or list the values with IN" : "and list each spelling that you mean, with IN or OR"
        return
            "whether \(hidingValue ? "one of the values" : "'\(value)'".onOneLine) in \(column) matches depends on the column's collation; "
            + "write BINARY before each string to compare exact characters, as in name = BINARY 'a', \(way)"
    }
}
