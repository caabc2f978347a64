import Common
import MySQLClient
import MySQLWire

/// A connection to the upstream for questions about definitions. One thread uses it, and waits for the answers.
struct DefinitionSession {
    /// The largest answer, such as the list of the tables of a database.
    static let maxAnswerBytes = 16 << 20
    /// Shorter than ``Definitions/answerTimeout``. A statement that waits for a lock would otherwise stay at the server after the node has
    /// given up, and each new attempt would take another connection.
    private static let lockWaitSeconds = 8
    /// For each step of the login. It does not depend on the time that a question has left, because a failed login begins a pause for all.
    private static let loginMilliseconds: UInt64 = 10_000
    /// Errors that are not about the question. 3024 is ER_QUERY_TIMEOUT, and 3169 is ER_SESSION_WAS_KILLED.
    private static let interruptions: [ErrorCode] = [
        .serverShutdown, .queryInterrupted, .lockWaitTimeout, ErrorCode(rawValue: 3024), ErrorCode(rawValue: 3169),
    ]

    let source: DefinitionSource
    /// When the login began.
    let start = MonotonicTime.now
    let connection: MySQLConnection
    private let grants: Grants

    /// Logs in.
    ///
    /// - Throws: ``ClientError``, with the code `unsupported` if another server answers at the address.
    init(to source: DefinitionSource) throws(ClientError) {
        var options = MySQLConnection.Options()
        options.connectTimeoutMilliseconds = Self.loginMilliseconds
        options.answerTimeoutMilliseconds = Self.loginMilliseconds
        options.maxResultBytes = Self.maxAnswerBytes
        options.programName = "kingbus-node"
        self.source = source
        connection = try MySQLConnection(to: source.url, password: source.password, options: options)
        try connection.use(.definitions(lockWaitSeconds: Self.lockWaitSeconds))
        guard try connection.query("SELECT @@server_uuid").text(row: 0, column: 0) == source.serverUUID else {
            throw ClientError(.unsupported, at: connection.endpoint, "it is not the server that wrote the latest events in the cluster log")
        }
        grants = try Grants(of: connection)
    }

    /// The upstream's rows or its error.
    ///
    /// - Throws: ``ClientError`` if there is no answer. The session cannot be used any more.
    func ask(_ statement: String, until deadline: MonotonicTime) throws(ClientError) -> Result<ResultSet, ErrorPacket> {
        // For such a user, the server has no tables. Tools would take that for the truth, and skip all rows.
        guard grants.hasAnywhere("SELECT") || grants.hasAnywhere("REFERENCES") else {
            return .failure(ErrorPacket(.specificAccessDenied, "Access denied; this is a Kingbus binlog server: \(missingGrants ?? "")"))
        }
        let milliseconds = deadline.millisecondsLeft
        connection.answerTimeoutMilliseconds = milliseconds
        switch try connection.answer(to: Self.limiting(statement, toMilliseconds: milliseconds)) {
        case .rows(let result): return .success(result)
        case .refused(let error) where Self.interruptions.contains(error.code):
            throw ClientError(.server(error.code), at: connection.endpoint, error.message)
        case .refused(let error): return .failure(error)
        case .ok: throw ClientError(.malformed, at: connection.endpoint, "its response has no result set")
        }
    }

    /// A slow SELECT would go on at the server after the node has given up, beside the next attempt. MySQL 5.6 takes the hint for a comment.
    static func limiting(_ statement: String, toMilliseconds limit: UInt64) -> String {
        let select = "SELECT "
        return statement.hasPrefix(select) ? "\(select)/*+ MAX_EXECUTION_TIME(\(limit)) */ \(statement.dropFirst(select.count))" : statement
    }

    /// What the user cannot see, and the statement that corrects it; nil if nothing is missing.
    var missingGrants: String? {
        guard let select = grants.statementToSeeAllTables else { return nil }
        let user = "the upstream account on \(connection.endpoint)"
        guard !grants.has("SELECT") else { return "\(user) cannot see all databases; on that server, run: \(select)" }
        // Servers refuse SHOW CREATE TABLE in performance_schema to a user with REFERENCES.
        let enough = "is enough for canal if performance_schema is on its blacklist"
        guard let references = grants.statement(for: ["REFERENCES"]) else {
            return "\(user) has REFERENCES, which \(enough); for go-mysql, run on that server: \(select)"
        }
        return "\(user) cannot see all tables; on that server, run: \(select); alternatively, \(references) \(enough)"
    }
}

extension MonotonicTime {
    /// At least 1.
    fileprivate var millisecondsLeft: UInt64 {
        let now = MonotonicTime.now
        return now < self ? UInt64(seconds(since: now) * 1000) + 1 : 1
    }
}
