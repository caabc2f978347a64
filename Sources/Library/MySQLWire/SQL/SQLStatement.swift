/// A parsed statement of a client, with the details that a binlog server needs.
///
///     let statement = try SQLStatement(parsing: bytes, version: 90704)
public enum SQLStatement: Hashable, Sendable {
    case select(SQLSelect)
    case set([SQLAssignment])
    case show(SQLShow)
    case kill(SQLExpression, queryOnly: Bool)
    case use(String)
    /// BEGIN, COMMIT and similar statements. They have no effect, because a binlog server has no transactions of its clients.
    case transactionControl
    /// `DO expression, …`
    case evaluate([SQLExpression])
    /// A statement of MySQL that a binlog server does not run; its first word in upper case.
    case refused(String)
}

/// `SELECT items [FROM table] [WHERE …] [LIMIT …]`.
public struct SQLSelect: Hashable, Sendable {
    public struct Item: Hashable, Sendable {
        public var expression: SQLExpression
        /// The name of the column in the result. As in MySQL, it is the alias, or the source text of the expression.
        public var name: String
    }

    public var items: [Item]
    /// The first table of FROM, after the name of its schema if there is one. The rest of the statement is parsed only for PROCESSLIST. Nil
    /// without FROM and for DUAL.
    public var table: [String]?
    public var filter: SQLExpression?
    public var offset: UInt64 = 0
    /// The most rows in the result.
    public var limit: UInt64 = .max
}

/// One part of a SET statement.
public enum SQLAssignment: Hashable, Sendable {
    case userVariable(String, SQLExpression)
    /// A nil value is DEFAULT.
    case systemVariable(SQLVariableScope?, String, SQLExpression?)
    /// `NAMES charset [COLLATE collation]`; nil is DEFAULT.
    case names(charset: String?, collation: String?)
    /// `CHARACTER SET charset`; nil is DEFAULT.
    case characterSet(String?)
    /// `TRANSACTION ISOLATION LEVEL …` and `TRANSACTION READ ONLY | WRITE`.
    case transaction(SQLVariableScope?, isolation: String?, isReadOnly: Bool?)
}

/// A SHOW statement.
public struct SQLShow: Hashable, Sendable {
    public enum Subject: Hashable, Sendable {
        case variables(SQLVariableScope)
        case status(SQLVariableScope)
        case binaryLogStatus, binaryLogs
        /// The column names of the result depend on the word in the statement: SLAVE or REPLICA.
        case replicas(isOldName: Bool)
        case replicaStatus(isOldName: Bool)
        case grants, warnings, processList, databases, collations, characterSets, engines
        /// `BINLOG EVENTS LIMIT 1`. Clients use it to find the beginning of the oldest binlog file.
        case firstBinlogEvent
        /// Valid in MySQL, but not supported here. The text has the words after SHOW, in upper case.
        case unsupported(String)
    }

    public var subject: Subject
    public var like: SQLExpression?
    public var filter: SQLExpression?
}
