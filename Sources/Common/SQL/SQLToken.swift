/// A token of a statement, and its place in the statement.
package struct SQLToken: Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
        /// An unquoted identifier or keyword, as written.
        case word(String, SQLKeyword?)
        /// `` `…` ``, unescaped.
        case quotedName(String)
        /// `'…'` or `"…"`, unescaped.
        case string(String)
        /// Digits, `0x…` or `0b…` that fit 64 bits.
        case integer(UInt64)
        /// A number with a fraction or an exponent, or beyond 64 bits; as written.
        case decimal(String)
        /// `@name`, `` @`name` ``, `@'name'`: the name.
        case userVariable(String)
        case symbol(SQLSymbol)
        /// A byte that cannot begin a token, or a hexadecimal or binary literal that does not fit 64 bits.
        case unknown
        case end
    }

    package var kind: Kind
    /// Bytes from the beginning of the statement.
    package var start: Int
    package var end: Int

    package var keyword: SQLKeyword? {
        if case .word(_, let keyword) = kind { keyword } else { nil }
    }
}

/// Operators and punctuation.
package enum SQLSymbol: String, Hashable, Sendable, CaseIterable {
    case nullSafeEqual = "<=>"
    case lessOrEqual = "<="
    case greaterOrEqual = ">="
    case notEqual = "<>"
    case bangEqual = "!="
    case assign = ":="
    case systemVariable = "@@"
    case logicalAnd = "&&"
    case logicalOr = "||"
    case equal = "="
    case less = "<"
    case greater = ">"
    case plus = "+"
    case minus = "-"
    case star = "*"
    case slash = "/"
    case percent = "%"
    case bang = "!"
    case openParenthesis = "("
    case closeParenthesis = ")"
    case comma = ","
    case dot = "."
    case semicolon = ";"
    /// Stands for a value in a prepared statement.
    case parameter = "?"

    /// For each byte, the symbols that begin with it. The longest come first, so that `<=` is not read as `<`.
    static let table: [[(symbol: SQLSymbol, bytes: [UInt8])]] = {
        let all = allCases.map { (symbol: $0, bytes: Array($0.rawValue.utf8)) }.sorted { $0.bytes.count > $1.bytes.count }
        return (UInt8.min...UInt8.max).map { byte in all.filter { $0.bytes[0] == byte } }
    }()
}
