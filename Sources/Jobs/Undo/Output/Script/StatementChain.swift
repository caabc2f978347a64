import Common

/// Makes each statement of rollback SQL depend on the success of all earlier ones, without a statement for each check.
///
///     SET @kingbus_ok=@kingbus_ok AND @@autocommit,…,autocommit=0;
///     UPDATE … WHERE … AND @kingbus_ok LIMIT 1;
///     DELETE … WHERE … AND ROW_COUNT()>0 LIMIT 1;
///     SET autocommit=IF(ROW_COUNT()>0,'ON',…);
///
/// `ROW_COUNT()` is 0 after a statement that has found no row, and -1 after an error. No later statement then changes a row, even if the
/// client continues after errors. The last statement either commits or fails with a message. BEGIN and COMMIT cannot be used, because
/// both would commit half of a transaction in such a client. After a reconnect, the variables are NULL, which also breaks the chain.
///
/// A comment must not stand inside a transaction: `mysql` sends it as a statement, which resets `ROW_COUNT()`.
struct StatementChain {
    /// The kind of the last statement.
    private enum Link {
        /// `@kingbus_ok` is up to date.
        case recorded
        /// It must have changed ``StatementChain/writtenCount`` rows.
        case write
        /// It must not have failed.
        case check
    }

    private var last = Link.recorded
    private var writtenCount = 1
    /// False in a transaction of tables that cannot roll back, such as MyISAM. Its write is then put into a version comment. A client runs
    /// what it has of the last statement if the script is cut off; the comment makes that a syntax error, and not an UPDATE without WHERE.
    var canRollBack: Bool = true

    /// Begins a statement that records whether the check before it has succeeded.
    static let afterCheck: StaticString = "SET @kingbus_ok=@kingbus_ok AND ROW_COUNT()=0"

    /// Counts the transaction before it if that was committed, and begins a transaction.
    static let begin: StaticString =
        "SET @kingbus_ok=@kingbus_ok AND @@autocommit,@kingbus_done=@kingbus_done+@@autocommit,autocommit=0;\n"

    /// The text between the number of undone transactions and the reason for a stop.
    static let stopHead = " transaction(s) undone. The next one is rolled back, because"

    /// The statement before the first transaction.
    ///
    /// - Parameter condition: Whether the script may write.
    static func start(if condition: String) -> String {
        let conflict = "\(stopHead) a row was changed or is missing. Use flashback --repair for the rest"
        return "SET @kingbus_ok=\(condition),@kingbus_done=-(\(condition)),autocommit=(\(condition)),\n"
            + "  @kingbus_stop=IF(\(condition),'\(conflict)',' transaction(s) undone. See the first error');\n"
    }

    /// The statements after the last transaction. They roll back what a client has left open after an error.
    static let end = """
        \(begin)ROLLBACK;
        SELECT CONCAT(IF(@kingbus_ok,'Done. ','Stopped by an error. '),'Transactions undone: ',@kingbus_done) AS flashback;

        """

    /// Appends the condition that all statements up to now have succeeded.
    @inline(__always)
    private func appendCondition(to sink: inout ByteSink) {
        switch last {
        case .recorded: sink.append("@kingbus_ok")
        case .write where writtenCount == 1: sink.append("ROW_COUNT()>0")
        case .write:
            sink.append("ROW_COUNT()=")
            sink.append(decimal: UInt64(writtenCount))
        case .check: sink.append("@kingbus_ok AND ROW_COUNT()=0")
        }
    }

    /// Must be called before a statement of ``GuardedTable/write(_:newKey:_:into:)`` if ``canRollBack`` may be false.
    func beginWrite(in sink: inout ByteSink) { if !canRollBack { sink.append("/*! ") } }

    /// Ends a statement of ``GuardedTable/write(_:newKey:_:into:)``.
    ///
    /// - Parameter rowCount: The rows that it must change.
    @inline(__always)
    mutating func endWrite(isInsert: Bool, rowCount: Int, in sink: inout ByteSink) {
        if isInsert { sink.append(" FROM DUAL WHERE ") } else { sink.append(" AND ") }
        appendCondition(to: &sink)
        // Each condition of a statement for several rows has the whole key.
        if !isInsert, rowCount == 1 { sink.append(" LIMIT 1") }
        if !canRollBack { sink.append(" */") }
        sink.append(";\n")
        (last, writtenCount) = (.write, rowCount)
    }

    /// Ends a DELETE of several rows.
    ///
    /// - Parameter appendOrder: Appends the expression by which the rows are sorted.
    mutating func endDelete(rowCount: Int, in sink: inout ByteSink, appendOrder: (inout ByteSink) -> Void) {
        sink.append(" AND ")
        appendCondition(to: &sink)
        sink.append(" ORDER BY ")
        appendOrder(&sink)
        sink.append(";\n")
        (last, writtenCount) = (.write, rowCount)
    }

    /// Appends a write that cannot have a condition of its own. The server prepares an empty statement instead if the chain is broken.
    ///
    /// - Parameter appendText: Appends the statement, as the content of a string in double quotes.
    mutating func writePrepared(rowCount: Int, in sink: inout ByteSink, appendText: (inout ByteSink) -> Void) {
        sink.append("SET @kingbus_rows=IF(")
        appendCondition(to: &sink)
        sink.append(",\"")
        appendText(&sink)
        sink.append("\",'DO 0');\nPREPARE kingbus_rows FROM @kingbus_rows;\nEXECUTE kingbus_rows;\n")
        (last, writtenCount) = (.write, rowCount)
        // Otherwise these rows would be written again if the server refused the string of the next write.
        beginSetting(in: &sink)
        sink.append("@kingbus_rows=NULL;\n")
    }

    /// Begins a SET whose assignments cannot fail. The caller appends them.
    mutating func beginSetting(in sink: inout ByteSink) {
        sink.append("SET ")
        guard last != .recorded else { return }
        sink.append("@kingbus_ok=")
        appendCondition(to: &sink)
        sink.append(",")
        last = .recorded
    }

    /// Must be called before a statement that changes no row, and whose error is to stop the script.
    mutating func beginCheck(in sink: inout ByteSink) {
        if last != .recorded {
            sink.append("SET @kingbus_ok=")
            appendCondition(to: &sink)
            sink.append(";\n")
        }
        last = .check
    }

    /// - Parameter gtid: That of the undone transaction, for the message; it may be empty. A repair must not select the later ones again.
    mutating func commit(gtid: UnsafeRawBufferPointer, in sink: inout ByteSink) {
        sink.append("SET autocommit=IF(")
        appendCondition(to: &sink)
        sink.append(",'ON',CONCAT(@kingbus_done,")
        if canRollBack {
            sink.append("@kingbus_stop")
        } else {
            // A repair refuses such a table.
            sink.append("' transaction(s) undone. The next one is not, because a row was changed or is missing. Use flashback --verify'")
        }
        if !gtid.isEmpty {
            sink.append(",', up to ")
            sink.append(gtid.bytes)
            sink.append("'")
        }
        sink.append("));\n")
        last = .recorded
    }
}
