import Common

/// The limits and session variables for one kind of work. A server's defaults and its `init_connect` could otherwise change what statements
/// mean, cut their answers, or end the session.
package enum SessionProfile: Hashable, Sendable {
    /// Sets no variable. It works with MariaDB, and with a node.
    case serverDefaults
    /// For administering a MySQL server. It needs no privilege.
    case standard
    /// For questions about the definitions of tables. `sql_mode` stays, so that the answers have the quotes that other clients get.
    case definitions(lockWaitSeconds: Int)
    /// For copying whole tables of MySQL. Values are read as they are stored, and times are in UTC.
    case copying
    /// For changing rows in explicit transactions, also in MariaDB. `isLogged` is whether the changes are written to the binary log.
    case changingRows(isLogged: Bool)

    /// The part of ``copying`` that a dump needs, too. The mode takes every value that a table can have.
    package static let valueSettings: String =
        "SET NAMES utf8mb4, time_zone = '+00:00', sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES,NO_ENGINE_SUBSTITUTION', autocommit = 1"

    private static let dayMilliseconds: UInt64 = 86_400_000
    /// The highest `wait_timeout` that MySQL and MariaDB accept.
    private static let maxWaitSeconds = 31_536_000

    /// The options of a connection for this work.
    package var options: MySQLConnection.Options {
        var options = MySQLConnection.Options()
        switch self {
        case .serverDefaults, .standard, .definitions: break
        case .copying:
            // A statement may read a whole table, so only a silent machine ends the waiting.
            options.answerTimeoutMilliseconds = 30 * Self.dayMilliseconds
            options.linkTimeoutMilliseconds = 120_000
            options.maxResultBytes = 1 << 30
        case .changingRows:
            // An answer may wait for locks, and a COMMIT or ROLLBACK for many rows.
            options.answerTimeoutMilliseconds = Self.dayMilliseconds
            // Enough for the largest row that a statement can write, and the rows that are read with it.
            options.maxResultBytes = (1 << 30) + (256 << 20)
            options.countsFoundRows = true
        }
        return options
    }

    func statements(for release: ServerVersion) -> [String] {
        let wholeAnswers = "sql_select_limit = \(UInt64.max), sql_big_selects = 1"
        switch self {
        case .serverDefaults: return []
        case .standard:
            let newer = release >= ServerVersion(5, 7, 20) ? ", max_execution_time = 0, transaction_read_only = 0" : ""
            return [
                "SET SESSION autocommit = 1, completion_type = 0, sql_mode = '', \(wholeAnswers), sql_safe_updates = 0,"
                    + " wait_timeout = 28800\(newer)"
            ]
        case .definitions(let seconds):
            // The quoting of names relies on the character set.
            return ["SET NAMES utf8mb4, SESSION autocommit = 1, \(wholeAnswers), lock_wait_timeout = \(seconds)"]
        case .copying:
            return [
                "\(Self.valueSettings), character_set_results = binary, max_join_size = DEFAULT, \(wholeAnswers), sql_safe_updates = 0,"
                    + " max_execution_time = 0, sql_quote_show_create = 1, net_write_timeout = 86400, completion_type = 0"
            ]
        case .changingRows(let isLogged):
            var statements = [
                "SET @@SESSION.sql_select_limit=\(UInt64.max), @@SESSION.sql_big_selects=1 /*!50708 , @@SESSION.max_execution_time=0 */"
            ]
            if !isLogged { statements.append("SET @@SESSION.sql_log_bin=0") }
            // If a statement fails and thereby ends the transaction, later statements of the batch must not be committed one by one.
            statements.append("SET @@SESSION.autocommit=0")
            // Reading large inputs takes longer than the default time limit of many servers.
            return statements + ["SET @@SESSION.wait_timeout=\(Self.maxWaitSeconds)"]
        }
    }
}

extension MySQLConnection {
    /// Sets the session variables of a profile.
    package func use(_ profile: SessionProfile) throws(ClientError) {
        for statement in profile.statements(for: ServerVersion(parsing: serverVersion)) { try query(statement) }
    }
}
