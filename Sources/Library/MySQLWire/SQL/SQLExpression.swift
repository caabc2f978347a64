/// An expression of a SELECT list, a WHERE clause or an assignment.
///
/// ``SQLLimits/maxOperators`` and ``SQLLimits/maxNesting`` limit the depth of the tree, so recursive functions cannot exhaust the stack.
public indirect enum SQLExpression: Hashable, Sendable {
    case literal(SQLValue)
    /// A `?` of a prepared statement, by its number, which is counted from 0.
    case parameter(Int)
    /// `@name`; the name in lower case.
    case userVariable(String)
    /// `@name := value`.
    case assignment(String, SQLExpression)
    /// `@@name`, `@@global.name`; the name in lower case.
    case systemVariable(SQLVariableScope?, String)
    /// Any other name: a column with its qualifiers or, in `SET`, a word such as `ON`.
    case column([String])
    /// The name in lower case.
    case call(String, [SQLExpression])
    case unary(SQLUnaryOperator, SQLExpression)
    case binary(SQLBinaryOperator, SQLExpression, SQLExpression)
    case isNull(SQLExpression)
    case isIn(SQLExpression, [SQLExpression])
    case isBetween(SQLExpression, SQLExpression, SQLExpression)
    case isLike(SQLExpression, pattern: SQLExpression, escape: Character?)
    /// `*` or `t.*`.
    case allColumns
    /// An expression that is valid in MySQL but not supported here. The text describes it for the error message.
    case unsupported(String)
}

public enum SQLVariableScope: Hashable, Sendable { case global, session, persist, persistOnly }

public enum SQLUnaryOperator: Hashable, Sendable { case not, minus, plus }

public enum SQLBinaryOperator: Hashable, Sendable {
    case or, xor, and
    case equal, nullSafeEqual, notEqual, less, lessOrEqual, greater, greaterOrEqual
    case add, subtract, multiply, divide, integerDivide, modulo
}
