/// A statement of a binlog, as messages name it.
public struct LoggedStatement: Hashable, Sendable, CustomStringConvertible {
    /// Its number in the log. The caller numbers all statements and events, and the numbers grow along the log.
    public let order: UInt64
    /// Where to find it in the binlog: `binlog.000012 at byte 4711, 3e11fa47-71ca-11e1-9e33-c80aa9429562:23`.
    public let place: String
    /// The beginning of its text, on one line.
    public let excerpt: String
    var clock = StatementClock()

    public var description: String { "\(excerpt) (\(place))" }
}

/// Why the columns of a table, or its later changes, are not known.
public struct SchemaGap: Error, Hashable, Sendable, CustomStringConvertible {
    /// A phrase without a full stop.
    public let reason: String
    /// The statement that is the reason; nil if none is.
    public let statement: LoggedStatement?

    /// Whether only the old position of a column is not known.
    package var isOfPosition: Bool { reason.hasPrefix(Self.positionPrefix) }
    static let positionPrefix = "where the column"

    public var description: String { statement.map { "\(reason): \($0)" } ?? reason }
}
