import Common
import MySQLWire

/// Answers statements from ``SQLFacts`` and ``SessionVariables``. It has no clock, no socket, and no other state.
///
///     let answer = SQLEvaluator.answer(to: packet, session: &session, facts: facts)
///
/// Every statement gets an answer. None is a reason to close the connection.
struct SQLEvaluator {
    let facts: SQLFacts
    var session: SessionVariables
    /// The row that a SHOW … WHERE is looking at.
    var row: SQLRow?
    /// The values of a prepared statement's parameters.
    private(set) var parameters: [SQLValue] = []
    /// Why the evaluation was ended before there was an answer.
    private var need: SQLNeed?
    /// Bytes of text read, compared and made so far; see ``SQLLimits/maxWorkBytes``.
    private var workBytes = 0

    init(session: SessionVariables, facts: SQLFacts) {
        self.session = session
        self.facts = facts
    }

    /// - Parameters:
    ///   - statement: the text of COM_QUERY.
    ///   - session: changed by SET, USE and `:=` if the answer is not an error.
    static func answer(to statement: RawSpan, session: inout SessionVariables, facts: SQLFacts) -> SQLAnswer {
        var evaluator = SQLEvaluator(session: session, facts: facts)
        do {
            let parsed = try SQLStatement(parsing: statement, version: facts.version.number)
            let answer = try evaluator.answer(to: parsed)
            session = evaluator.session
            return answer
        } catch {
            return evaluator.answer(to: error)
        }
    }

    /// - Parameters:
    ///   - parameters: as many as the statement has.
    ///   - session: changed as by ``answer(to:session:facts:)``.
    static func answer(
        to statement: SQLPreparedStatement, parameters: [SQLValue], session: inout SessionVariables, facts: SQLFacts
    ) -> SQLAnswer {
        precondition(parameters.count == statement.parameterCount)
        var evaluator = SQLEvaluator(session: session, facts: facts)
        evaluator.parameters = parameters
        do {
            let answer = try evaluator.answer(to: statement.statement)
            session = evaluator.session
            return answer
        } catch {
            return evaluator.answer(to: error)
        }
    }

    private func answer(to error: SQLError) -> SQLAnswer { need.map(SQLAnswer.needs) ?? .error(error) }

    /// The error to throw if the facts lack something. The statement is evaluated again when they have it.
    mutating func interruption(for need: SQLNeed) -> SQLError {
        self.need = need
        return SQLError(1317, "70100", "Query execution was interrupted")
    }

    private mutating func answer(to statement: SQLStatement) throws(SQLError) -> SQLAnswer {
        switch statement {
        case .select(let select): return .resultSet(try resultSet(of: select))
        case .set(let assignments):
            for assignment in assignments { try assign(assignment) }
            return .ok
        case .show(let show):
            if let need = need(of: show.subject) { return .needs(need) }
            return .resultSet(try resultSet(of: show))
        case .kill(let expression, let queryOnly):
            guard let id = try value(of: expression).unsignedInteger else { throw .unknownThread(0) }
            return .kill(connectionID: id, queryOnly: queryOnly)
        case .use(let database):
            try session.change(to: database, takesAny: facts.getsDefinitions)
            return .ok
        case .transactionControl: return .ok
        case .evaluate(let expressions):
            for expression in expressions { _ = try value(of: expression) }
            return .ok
        case .refused(let verb): throw refusal(of: verb)
        }
    }

    private func need(of subject: SQLShow.Subject) -> SQLNeed? {
        switch subject {
        case .binaryLogStatus where !facts.isCaughtUp, .binaryLogs where !facts.isCaughtUp: .committed
        case .binaryLogs, .firstBinlogEvent: facts.binlog.files == nil ? .binlogFiles : nil
        case .replicas: facts.replicas == nil ? .replicas : nil
        case .replicaStatus: facts.source == nil ? .source : nil
        default: nil
        }
    }

    private func refusal(of verb: String) -> SQLError {
        switch verb {
        case "FLUSH", "RESET", "PURGE", "STOP", "START", "CHANGE", "LOCK", "SHUTDOWN", "RESTART":
            SQLError(
                1227, "42000",
                "Access denied; this is a Kingbus binlog server: \(verb) is not allowed; use kingbus-ctl to administer the cluster")
        default: .unsupported("\(verb) statements")
        }
    }

    /// Counts text that is read or made.
    ///
    /// - Throws: 3024 if the total exceeds ``SQLLimits/maxWorkBytes``.
    mutating func charge(_ bytes: Int) throws(SQLError) {
        workBytes += bytes
        guard workBytes <= SQLLimits.maxWorkBytes else {
            throw SQLError(
                3024, "HY000",
                "Query execution was interrupted: a Kingbus binlog server processes at most \(SQLLimits.maxWorkBytes) bytes per statement")
        }
    }

    /// The text of a value, counted.
    mutating func text(_ value: SQLValue) throws(SQLError) -> String? {
        let text = value.text
        try charge(text?.utf8.count ?? 0)
        return text
    }

    var remainingWork: Int { SQLLimits.maxWorkBytes - workBytes }
}

/// A row and its columns.
struct SQLRow {
    let columns: [SQLResultSet.Column]
    let values: [SQLValue]

    func value(of column: String) -> SQLValue? {
        let wanted = column.lowercased()
        return columns.firstIndex { $0.name.lowercased() == wanted }.map { values[$0] }
    }
}
