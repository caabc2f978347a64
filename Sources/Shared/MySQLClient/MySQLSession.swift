import Common
import MySQLWire

/// A job's session at a MySQL server. One thread uses it, and waits for the answers.
///
///     let session = try MySQLSession(to: credentials.url, password: credentials.password, profile: .standard)
///     try session.query("START \(session.words.replica)")
///     let hasCaughtUp = try session.wait(for: wanted, seconds: 30)
///
/// A test can answer all its statements in the place of the server; see `ServerStandIn`.
package final class MySQLSession {
    /// Makes the error for the user. The statement is nil for a login and a batch, and may contain a password.
    package typealias ErrorMapping = (_ error: ClientError, _ statement: String?) -> ToolError

    package let connection: MySQLConnection
    /// The number of the server's error if it has refused the last request, or that of the last ``error(for:)``; otherwise nil.
    package var lastRefusal: ErrorCode?
    private let mapError: ErrorMapping

    /// Takes over a connection as it is.
    package init(_ connection: MySQLConnection, mapError: @escaping ErrorMapping = { error, _ in ToolError(error) }) {
        self.connection = connection
        self.mapError = mapError
    }

    /// Logs in, and sets the profile's variables.
    ///
    /// - Parameter options: nil for those of the profile.
    package convenience init(
        to url: MySQLURL, password: SecretBytes?, profile: SessionProfile, options: MySQLConnection.Options? = nil,
        mapError: @escaping ErrorMapping = { error, _ in ToolError(error) }
    ) throws(ToolError) {
        let connection: MySQLConnection
        do throws(ClientError) {
            connection = try MySQLConnection(to: url, password: password, options: options ?? profile.options)
            try connection.use(profile)
        } catch { throw mapError(error, nil) }
        self.init(connection, mapError: mapError)
    }

    /// `host:port`.
    package var endpoint: String { connection.endpoint }
    /// The release in the server's greeting.
    package var release: ServerVersion { ServerVersion(parsing: connection.serverVersion) }
    package var words: ReplicationWords { ReplicationWords(of: release) }

    /// Sets the session variables of a profile.
    package func use(_ profile: SessionProfile) throws(ToolError) {
        for statement in profile.statements(for: release) { try query(statement) }
    }

    // MARK: - Statements

    /// Executes one statement.
    ///
    /// - Throws: also if the server refuses it. ``lastRefusal`` is then set, and the session can still be used.
    @discardableResult
    package func query(_ statement: String) throws(ToolError) -> ResultSet {
        lastRefusal = nil
        do { return try connection.query(statement) } catch { throw self.error(for: error, in: statement) }
    }

    /// Executes one statement, and returns the server's error; nil if there is none.
    package func refusal(of statement: String) throws(ToolError) -> ErrorPacket? {
        lastRefusal = nil
        do throws(ClientError) {
            guard case .refused(let packet) = try connection.answer(to: statement) else { return nil }
            lastRefusal = packet.code
            return packet
        } catch { throw self.error(for: error) }
    }

    /// Executes statements; see ``MySQLConnection/run(_:streamingFrom:takeRow:_:)``. Refusals go to `take`, and are not thrown.
    package func run(
        _ batch: borrowing StatementBatch, streamingFrom first: Int, takeRow: (Int, [[UInt8]?]) -> Void,
        _ take: (Int, MySQLConnection.Answer) -> Void
    ) throws(ToolError) {
        lastRefusal = nil
        do { try connection.run(batch, streamingFrom: first, takeRow: takeRow, take) } catch { throw self.error(for: error) }
    }

    /// The same, with all rows in the answers.
    package func run(_ batch: borrowing StatementBatch, _ take: (Int, MySQLConnection.Answer) -> Void) throws(ToolError) {
        try run(batch, streamingFrom: .max, takeRow: { _, _ in }, take)
    }

    /// The error for a refused statement of a batch.
    package func error(for packet: ErrorPacket) -> ToolError { error(for: ClientError(packet, at: endpoint)) }

    /// The error for a request that was made through ``connection``.
    package func error(for error: ClientError, in statement: String? = nil) -> ToolError {
        if case .server(let code) = error.code { lastRefusal = code }
        return mapError(error, statement)
    }

    // MARK: - Values

    /// The rows of the answer, with an empty text for NULL.
    @discardableResult
    package func rows(_ statement: String) throws(ToolError) -> [[String]] {
        try query(statement).rows.map { $0.map { String(decoding: $0 ?? [], as: UTF8.self) } }
    }

    /// The first value of the answer; empty for NULL, and if there is none.
    package func value(_ statement: String) throws(ToolError) -> String { try query(statement).text(row: 0, column: 0) ?? "" }

    /// - Parameter expression: of SQL, with a GTID set as its value.
    package func gtids(_ expression: String = "@@GLOBAL.gtid_executed") throws(ToolError) -> GTIDSet {
        let text = try value("SELECT \(expression)")
        // That variable has the number of a session after each GTID.
        do { return try expression == "@@GLOBAL.gtid_owned" ? GTIDSet(parsingOwned: text) : GTIDSet(parsing: text) } catch {
            throw self.error(for: ClientError(.malformed, at: endpoint, "cannot parse the server's GTID set: \(error)"))
        }
    }

    /// Calls a reader such as `Grants.init(of:)`.
    package func read<Value>(_ reader: (MySQLConnection) throws(ClientError) -> Value) throws(ToolError) -> Value {
        lastRefusal = nil
        do { return try reader(connection) } catch { throw self.error(for: error) }
    }

    // MARK: - Waiting

    /// Waits until the server has executed these transactions, and returns whether it has.
    ///
    /// - Parameter seconds: more than 0, and less than the time limit of an answer.
    package func wait(for gtids: GTIDSet, seconds: Double) throws(ToolError) -> Bool {
        try value("SELECT WAIT_FOR_EXECUTED_GTID_SET('\(gtids)', \(seconds))") == "0"
    }
}
