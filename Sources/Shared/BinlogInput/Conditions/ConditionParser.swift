import Common

/// Parses the text of a ``RowCondition``: comparisons as in SQL, with AND, OR, XOR, NOT and parentheses.
///
/// A shell removes quotes, so values do not need them. A value without quotes ends before the next AND, OR, XOR, `&&` or `||`, before the
/// parenthesis that closes the expression, or at the end. All other characters are part of the value. A comparison must follow each of
/// these words. So a text that contains such a word is refused, and not cut off there.
struct ConditionParser {
    typealias Expression = LogicalExpression<ConditionTest>

    static let example = "use a condition such as id=42, or status='done' AND deleted_at IS NULL"

    let text: String
    /// The text without the spaces and the `;` at its end.
    let source: [UInt8]
    /// Bytes that were read.
    var at = 0
    /// Open parentheses around comparisons.
    private(set) var openGroups = 0
    /// The number of nested levels in the last expression. Each pair of parentheses is a level, and so is each `IS TRUE` or similar test
    /// after one. The functions that parse or evaluate an expression call themselves once for each level.
    private var depth = 0
    private(set) var columns: [ConditionColumn] = []
    var hints: [String] = []

    init(_ text: String) {
        self.text = text
        var source = Array(text.utf8)
        while let last = source.last, last.isSQLSpace || last == UInt8(ascii: ";") { source.removeLast() }
        self.source = source
    }

    /// Parses the whole text.
    mutating func condition() throws(RowCondition.ParseError) -> Expression {
        if let word = token(at: 0), word.keyword == .where, !isName(word), word.end < source.count { at = word.end }
        let expression = try expression(joinedBy: .or)
        guard token(at: at)?.kind == .end else { throw unexpected() }
        return expression
    }

    // MARK: - AND, OR, XOR, NOT

    /// The operators between comparisons, from the lowest precedence to the highest.
    enum Joint { case or, xor, and }

    private mutating func expression(joinedBy joint: Joint) throws(RowCondition.ParseError) -> Expression {
        var parts = [try part(of: joint)]
        var deepest = depth
        while skip(joint) {
            parts.append(try part(of: joint))
            deepest = max(deepest, depth)
        }
        depth = deepest
        guard parts.count > 1 else { return parts[0] }
        return switch joint {
        case .or: .any(parts)
        case .xor: .odd(parts)
        case .and: .all(parts)
        }
    }

    private mutating func part(of joint: Joint) throws(RowCondition.ParseError) -> Expression {
        switch joint {
        case .or: try expression(joinedBy: .xor)
        case .xor: try expression(joinedBy: .and)
        case .and: try negation()
        }
    }

    private mutating func negation() throws(RowCondition.ParseError) -> Expression {
        var isNegated = false
        while let word = token(at: at), word.keyword == .not, !isName(word) {
            at = word.end
            isNegated.toggle()
        }
        let expression = try predicate()
        return isNegated ? .not(expression) : expression
    }

    /// One comparison, or an expression in parentheses.
    private mutating func predicate() throws(RowCondition.ParseError) -> Expression {
        skipSpaces()
        let start = at
        if byte() == UInt8(ascii: "(") { return try truthTests(of: try parenthesised()) }
        if byte() == UInt8(ascii: "!"), byte(1) != UInt8(ascii: "=") {
            at += 1
            skipSpaces()
            guard byte() == UInt8(ascii: "(") else { throw error(at: start, "in SQL, ! binds more tightly than a comparison; write NOT") }
            return try truthTests(of: .not(try parenthesised()))
        }
        depth = 0
        switch try operand() {
        case .column(let column): return try test(of: column, from: start)
        case .value(let value): return try comparison(of: value, from: start)
        }
    }

    private mutating func parenthesised() throws(RowCondition.ParseError) -> Expression {
        let start = at
        depth = 0
        try nest(at: start)
        openGroups += 1
        at += 1
        let expression = try expression(joinedBy: .or)
        openGroups -= 1
        try nest(at: start)
        skipSpaces()
        guard byte() == UInt8(ascii: ")") else {
            throw at == source.count ? error(at: start, "this parenthesis is never closed") : unexpected()
        }
        at += 1
        return expression
    }

    /// Adds a level around the last expression.
    private mutating func nest(at place: Int) throws(RowCondition.ParseError) {
        depth += 1
        guard openGroups + depth <= SQLLimits.maxNesting else {
            throw error(
                at: place,
                "the condition is nested more than \(SQLLimits.maxNesting) levels deep; each parenthesis counts, as does each IS after one")
        }
    }

    /// Parses `IS TRUE` and similar tests after a parenthesis.
    private mutating func truthTests(of expression: Expression) throws(RowCondition.ParseError) -> Expression {
        var expression = expression
        while let word = token(at: at), word.keyword == .is {
            try nest(at: word.start)
            at = word.end
            let (truth, isNegated) = try truth()
            expression = isNegated ? .not(.has(expression, truth)) : .has(expression, truth)
        }
        return expression
    }

    /// Parses the word after IS. NULL means the same as UNKNOWN.
    private mutating func truth() throws(RowCondition.ParseError) -> (truth: Truth, isNegated: Bool) {
        var isNegated = false
        if let word = token(at: at), word.keyword == .not {
            at = word.end
            isNegated = true
        }
        guard let word = token(at: at), let truth = Self.truth(word) else {
            throw error(at: at, "IS or IS NOT must be followed by NULL, TRUE, FALSE or UNKNOWN")
        }
        at = word.end
        return (truth, isNegated)
    }

    private static func truth(_ token: SQLToken) -> Truth? {
        switch token.keyword {
        case .null: .unknown
        case .true: .yes
        case .false: .no
        default: token.isWord("unknown") ? .unknown : nil
        }
    }

    // MARK: - Comparisons

    private static let comparisons: [SQLSymbol: ConditionTest.Comparison] = [
        .equal: .equal, .nullSafeEqual: .identical, .notEqual: .notEqual, .bangEqual: .notEqual,
        .less: .less, .lessOrEqual: .lessOrEqual, .greater: .greater, .greaterOrEqual: .greaterOrEqual,
    ]

    /// Parses the test of a column whose name begins at `start`.
    private mutating func test(of column: Int, from start: Int) throws(RowCondition.ParseError) -> Expression {
        if let comparison = try comparison() {
            let value = try value(in: .comparison)
            return .test(test(of: column, comparison, value))
        }
        guard var word = token(at: at) else { throw comparesNothing(from: start) }
        if word.keyword == .is {
            at = word.end
            return try truthTest(of: column)
        }
        let isNegated = word.keyword == .not
        if isNegated {
            at = word.end
            guard let next = token(at: at) else { throw comparesNothing(from: start) }
            word = next
        }
        let test: Expression
        switch word.keyword {
        case .in:
            at = word.end
            test = .test(ConditionTest(column: column, kind: .isIn(try list())))
        case .like:
            at = word.end
            let pattern = try value(in: .pattern)
            test = .test(ConditionTest(column: column, kind: .isLike(pattern, escape: try escape())))
        case .between:
            at = word.end
            let low = try value(in: .bound)
            guard skip(.and) else { throw error(at: word.start, "BETWEEN needs two values with AND between them") }
            let high = try value(in: .bound)
            test = .all([.test(self.test(of: column, .greaterOrEqual, low)), .test(self.test(of: column, .lessOrEqual, high))])
        default:
            if word.isWord("regexp") || word.isWord("rlike") {
                throw error(at: word.start, "regular expressions are not supported; use LIKE")
            }
            throw comparesNothing(from: start)
        }
        return isNegated ? .not(test) : test
    }

    /// Parses the test after IS.
    private mutating func truthTest(of column: Int) throws(RowCondition.ParseError) -> Expression {
        let (truth, isNegated) = try truth()
        let test: Expression =
            truth == .unknown
            ? .test(ConditionTest(column: column, kind: .isNull)) : .has(.test(ConditionTest(column: column, kind: .isTrue)), truth)
        return isNegated ? .not(test) : test
    }

    /// Parses a comparison that begins with the value.
    private mutating func comparison(of value: ConditionValue, from start: Int) throws(RowCondition.ParseError) -> Expression {
        guard let comparison = try comparison() else {
            throw error(at: start, "expected a column, not a value; put a name that looks like a value in `backticks`")
        }
        skipSpaces()
        let place = at
        guard case .column(let column) = try operand() else {
            throw error(at: place, "one side of a comparison must be a column; put a name that looks like a value in `backticks`")
        }
        return .test(test(of: column, comparison.reversed, value))
    }

    private mutating func test(of column: Int, _ comparison: ConditionTest.Comparison, _ value: ConditionValue) -> ConditionTest {
        if value.isNull, comparison != .identical {
            hints.append("a comparison with NULL never matches; use IS NULL, or 'NULL' in quotes for the string")
        }
        return ConditionTest(column: column, kind: .comparison(comparison, value))
    }

    /// Parses `=`, `<` and similar operators; nil if there is none.
    private mutating func comparison() throws(RowCondition.ParseError) -> ConditionTest.Comparison? {
        guard let token = token(at: at), case .symbol(let symbol) = token.kind, let comparison = Self.comparisons[symbol] else {
            return nil
        }
        at = token.end
        guard symbol != .equal || byte() != UInt8(ascii: "=") else {
            throw error(at: token.start, "SQL has no == operator; use =, or quote a value that starts with =")
        }
        return comparison
    }

    private mutating func list() throws(RowCondition.ParseError) -> [ConditionValue] {
        skipSpaces()
        let start = at
        guard byte() == UInt8(ascii: "(") else { throw error(at: at, "the values of IN must be in parentheses") }
        var values: [ConditionValue] = []
        repeat {
            at += 1
            values.append(try value(in: .list))
            skipSpaces()
        } while byte() == UInt8(ascii: ",")
        guard byte() == UInt8(ascii: ")") else {
            throw at == source.count ? error(at: start, "this parenthesis is never closed") : unexpected()
        }
        at += 1
        return values
    }

    /// Parses `ESCAPE '…'` after a pattern.
    private mutating func escape() throws(RowCondition.ParseError) -> Unicode.Scalar? {
        guard let word = token(at: at), word.keyword == .escape else { return "\\" }
        guard let quoted = token(at: word.end), case .string(let text) = quoted.kind, text.unicodeScalars.count <= 1 else {
            throw error(at: word.end, "ESCAPE needs one character in quotes")
        }
        at = quoted.end
        return text.unicodeScalars.first
    }

    // MARK: - Tokens

    /// The next token from a place on, without spaces and comments before it; nil if the text is not a token, such as a quote that is never
    /// closed.
    func token(at place: Int) -> SQLToken? {
        var tokenizer = SQLTokenizer(source, version: 0, at: place, keepsOtherEscapes: true)
        return try? tokenizer.next()
    }

    func byte(_ distance: Int = 0) -> UInt8? { at + distance < source.count ? source[at + distance] : nil }

    mutating func skipSpaces() { while byte()?.isSQLSpace == true { at += 1 } }

    private mutating func skip(_ joint: Joint) -> Bool {
        guard let token = token(at: at), token.joint == joint else { return false }
        at = token.end
        return true
    }

    /// Whether a word is the name of a column, because a comparison operator follows it.
    private func isName(_ word: SQLToken) -> Bool {
        guard let next = token(at: word.end), case .symbol(let symbol) = next.kind else { return false }
        return Self.comparisons[symbol] != nil
    }

    /// Adds a column, and returns its index in the condition.
    mutating func add(_ column: ConditionColumn) -> Int {
        columns.append(column)
        return columns.count - 1
    }

    // MARK: - Errors

    func error(at place: Int, _ reason: String) -> RowCondition.ParseError { RowCondition.ParseError(text, at: place, reason) }

    private func comparesNothing(from start: Int) -> RowCondition.ParseError {
        let isAfterJoint = !columns.dropLast().isEmpty
        return error(
            at: start,
            isAfterJoint
                ? "expected a comparison; quote a string that contains AND, OR or XOR"
                : "this is not a comparison; \(Self.example)")
    }

    private func unexpected() -> RowCondition.ParseError {
        let place = token(at: at)?.start ?? at
        if token(at: at)?.isWord("collate") == true {
            return error(at: place, "COLLATE is not supported; to compare exact characters, write BINARY before the string")
        }
        return error(at: place, "expected AND or OR after the previous comparison")
    }
}

extension SQLToken {
    /// Whether it is a word without quotes, in any letter case.
    func isWord(_ lowercase: String) -> Bool {
        if case .word(let word, _) = kind { word.lowercased() == lowercase } else { false }
    }

    /// The operator for a word between comparisons; nil for other words.
    var joint: ConditionParser.Joint? {
        switch kind {
        case .word(_, .or), .symbol(.logicalOr): .or
        case .word(_, .xor): .xor
        case .word(_, .and), .symbol(.logicalAnd): .and
        default: nil
        }
    }
}
