/// The results that a test may have on the server, out of SQL's three. It has several if the row image does not hold the column
/// (binlog_row_image is not FULL) or only a part of its value, and for a ``NearMatch``.
struct Truth: OptionSet, Sendable {
    let rawValue: UInt8

    static var no: Truth { Truth(rawValue: 1) }
    static var yes: Truth { Truth(rawValue: 2) }
    /// SQL's UNKNOWN: a comparison with NULL.
    static var unknown: Truth { Truth(rawValue: 4) }
    /// The value is not known.
    static var missing: Truth { Truth(rawValue: 7) }

    /// Whether only the server knows if it is true.
    var isUndecided: Bool { contains(.yes) && self != .yes }

    func and(_ other: Truth) -> Truth {
        let (either, both) = (union(other), intersection(other))
        let mayBeUnknown = either.contains(.unknown) && self != .no && other != .no
        return either.intersection(.no).union(both.intersection(.yes)).union(Truth.unknown.only(if: mayBeUnknown))
    }

    func or(_ other: Truth) -> Truth { self.not.and(other.not).not }

    func xor(_ other: Truth) -> Truth {
        let (mayBeEqual, mayDiffer) = (!intersection(other).isSubset(of: .unknown), !intersection(other.not).isSubset(of: .unknown))
        return union(other).intersection(.unknown).union(Truth.no.only(if: mayBeEqual)).union(Truth.yes.only(if: mayDiffer))
    }

    var not: Truth { intersection(.unknown).union(Truth.no.only(if: contains(.yes))).union(Truth.yes.only(if: contains(.no))) }

    /// `IS TRUE`, `IS FALSE`, `IS UNKNOWN`.
    func `is`(_ wanted: Truth) -> Truth { Truth.yes.only(if: contains(wanted)).union(Truth.no.only(if: self != wanted)) }

    private func only(if isPossible: Bool) -> Truth { isPossible ? self : Truth(rawValue: 0) }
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
