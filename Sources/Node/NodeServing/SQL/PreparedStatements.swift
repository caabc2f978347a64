import Common
import MySQLWire

/// The prepared statements of one connection.
struct PreparedStatements {
    /// The most that a connection may have at a time. Clients that prepare statements and do not close them reach this limit.
    static let maxCount = 1000
    /// The most bytes that the texts of all statements may have together.
    static let maxTextBytes = 8 << 20

    /// A parsed statement may take many times the memory of its text, so it is parsed again for each execution.
    private struct Entry {
        var text: [UInt8]
        var version: Int
        var parameterCount: Int
        var types: [StatementExecuteCommand.ParameterType] = []
        /// Whether a value has come in parts. Such values are not supported.
        var hasLongData = false
    }

    private var entries: [UInt32: Entry] = [:]
    private var lastID: UInt32 = 0
    private var textBytes = 0

    /// Parses a statement.
    ///
    /// - Parameter version: the server's, in the form of version comments.
    /// - Throws: ``SQLError`` for the client.
    mutating func prepare(_ text: [UInt8], version: Int) throws(SQLError) -> PreparedStatementResponse {
        guard entries.count < Self.maxCount else {
            throw SQLError(1461, "42000", "Can't create more than max_prepared_stmt_count statements (current value: \(Self.maxCount))")
        }
        guard textBytes + text.count <= Self.maxTextBytes else {
            throw .tooComplex("the session's prepared statements would exceed \(Self.maxTextBytes) bytes")
        }
        let count = try SQLPreparedStatement(parsing: text.span.bytes, version: version).parameterCount
        lastID &+= 1
        entries[lastID] = Entry(text: text, version: version, parameterCount: count)
        textBytes += text.count
        return PreparedStatementResponse(id: lastID, parameterCount: UInt16(clamping: count))
    }

    /// Reads the values with which a statement is to be executed.
    ///
    /// - Throws: ``SQLError`` if there is no such statement, or if a value has an unknown type.
    mutating func execute(_ id: UInt32, _ bytes: [UInt8]) throws(SQLError) -> (SQLPreparedStatement, [SQLValue]) {
        guard let entry = entries[id] else { throw Self.unknown(id, "mysqld_stmt_execute") }
        guard !entry.hasLongData else { throw .unsupported("prepared statement parameters sent with COM_STMT_SEND_LONG_DATA") }
        let command: StatementExecuteCommand
        do {
            command = try StatementExecuteCommand(decoding: bytes.span.bytes, parameterCount: entry.parameterCount, known: entry.types)
        } catch {
            if error.code == .unsupported { throw .unsupported(error.reason) }
            throw SQLError(1210, "HY000", "Incorrect arguments to mysqld_stmt_execute")
        }
        entries[id]?.types = command.types
        return (try SQLPreparedStatement(parsing: entry.text.span.bytes, version: entry.version), command.values)
    }

    mutating func takeLongData(_ id: UInt32) { entries[id]?.hasLongData = true }

    /// - Throws: 1243 if there is no such statement.
    mutating func reset(_ id: UInt32) throws(SQLError) {
        guard entries[id] != nil else { throw Self.unknown(id, "mysqld_stmt_reset") }
        entries[id]?.hasLongData = false
    }

    mutating func close(_ id: UInt32) {
        guard let entry = entries.removeValue(forKey: id) else { return }
        textBytes -= entry.text.count
    }

    private static func unknown(_ id: UInt32, _ command: String) -> SQLError {
        SQLError(1243, "HY000", "Unknown prepared statement handler (\(id)) given to \(command)")
    }
}
