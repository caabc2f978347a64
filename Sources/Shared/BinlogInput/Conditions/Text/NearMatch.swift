import Common

/// A value of which only the server knows whether it fulfils a comparison, because that depends on the column's collation.
struct NearMatch: Sendable {
    private static let maxBytes: Int = 100

    /// The column, as in `` `city` of shop.users``.
    private let column: String
    /// Nil if it may be a password or its hash.
    private let value: String?
    /// Whether the comparison is `<`, `>` or a similar one.
    private let isOrder: Bool

    /// - Parameter isSecret: whether the column may have passwords or their hashes.
    init(_ value: UnsafeRawBufferPointer, in column: String, isSecret: Bool, isOrder: Bool) {
        (self.column, self.isOrder) = (column, isOrder)
        let text = String(decoding: value.prefix(Self.maxBytes), as: UTF8.self)
        // Applications store hashes as crypt(3) does, such as `$2y$…`, or as Django does, such as `pbkdf2_sha256$…$…`.
        let isHash = AccountTables.isHash(value) || text.contains(/^\w*\$[^\s$]+\$\S{16}|^[0-9a-fA-F]{32,}$/)
        self.value = isSecret || isHash ? nil : text
    }

    /// Why the condition is refused, and the way on.
    func reason(hidingValue: Bool) -> String {
        let way = isOrder ? "or list the values with IN" : "and list each spelling that you mean, with IN or OR"
        let shown = value.flatMap { hidingValue ? nil : "'\($0)'".onOneLine }
        return
            "whether \(shown ?? "one of the values") in \(column) matches depends on the column's collation; "
            + "write BINARY before each string to compare exact characters, as in name = BINARY 'a', \(way)"
    }
}
