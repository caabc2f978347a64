/// The result of a test: SQL's three values, and a fourth.
enum Truth: Sendable {
    case no, yes
    /// SQL's UNKNOWN: a comparison with NULL.
    case unknown
    /// The row image does not hold the column (binlog_row_image is not FULL), or only a part of its value; or the value is a
    /// ``NearMatch``. Unlike UNKNOWN, it stays unknown after `IS TRUE` and similar tests.
    case missing

    func and(_ other: Truth) -> Truth {
        if self == .no || other == .no { return .no }
        if self == .missing || other == .missing { return .missing }
        return self == .yes ? other : self
    }

    func or(_ other: Truth) -> Truth { self.not.and(other.not).not }

    func xor(_ other: Truth) -> Truth {
        if self == .missing || other == .missing { return .missing }
        if self == .unknown || other == .unknown { return .unknown }
        return self == other ? .no : .yes
    }

    var not: Truth {
        switch self {
        case .no: .yes
        case .yes: .no
        case .unknown, .missing: self
        }
    }

    /// `IS TRUE`, `IS FALSE`, `IS UNKNOWN`.
    func `is`(_ wanted: Truth) -> Truth { self == .missing ? .missing : self == wanted ? .yes : .no }
}

/// Tests with AND, OR, XOR and NOT between them. The depth of the expression depends on the parentheses in its text, and not on the number
/// of tests.
indirect enum LogicalExpression<Test: Sendable>: Sendable {
    case test(Test)
    case not(LogicalExpression)
    /// All of them, connected by AND.
    case all([LogicalExpression])
    /// All of them, connected by OR.
    case any([LogicalExpression])
    /// All of them, connected by XOR.
    case odd([LogicalExpression])
    /// `(…) IS TRUE`, `IS FALSE` or `IS UNKNOWN`.
    case has(LogicalExpression, Truth)

    /// The same expression with other tests.
    func map<Other: Sendable>(
        _ transform: (Test) throws(RowCondition.ParseError) -> Other
    ) throws(RowCondition.ParseError) -> LogicalExpression<Other> {
        switch self {
        case .test(let test): .test(try transform(test))
        case .not(let part): .not(try part.map(transform))
        case .all(let parts): .all(try Self.map(parts, transform))
        case .any(let parts): .any(try Self.map(parts, transform))
        case .odd(let parts): .odd(try Self.map(parts, transform))
        case .has(let part, let truth): .has(try part.map(transform), truth)
        }
    }

    private static func map<Other: Sendable>(
        _ parts: [LogicalExpression], _ transform: (Test) throws(RowCondition.ParseError) -> Other
    ) throws(RowCondition.ParseError) -> [LogicalExpression<Other>] {
        var mapped: [LogicalExpression<Other>] = []
        for part in parts { mapped.append(try part.map(transform)) }
        return mapped
    }
}
