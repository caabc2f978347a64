import MySQLClient
import MySQLWire

/// The sessions of a server, from SHOW PROCESSLIST. It separates clients from replication and system threads, for the tasks that kill
/// clients or search for what blocks an applier.
struct SessionList {
    struct Session {
        var id: UInt32
        var user: String
        /// The client's address without its port.
        var host: String
        var command: String
        var state: String
        /// The beginning of its statement.
        var text: String
        /// For how long it has run its command.
        var seconds: UInt64
        /// Whether it is a thread of the receiver or the applier.
        var isReplication: Bool

        /// Whether it waits for a metadata lock, a table lock or a flush. A wait for a row lock has no state of its own.
        var isBlocked: Bool { state.hasPrefix("Waiting for ") && (state.hasSuffix(" lock") || state.hasSuffix(" flush")) }
        var isDump: Bool { command.hasPrefix("Binlog Dump") }
        /// Whether it was killed, and has yet to exit.
        var isKilled: Bool { command == "Killed" }
    }

    let all: [Session]
    let ownID: UInt32

    /// The names that MySQL shows for the event scheduler, and for clients that have not logged in yet.
    private static let otherUsers: Set<String> = ["event_scheduler", "unauthenticated user"]

    /// The list shows an applier under its channel's `PRIVILEGE_CHECKS_USER`. `applierAccounts` has these, as `'user'@'host'`.
    init(_ rows: ResultSet, ownID: UInt32, applierAccounts: [String] = []) {
        self.ownID = ownID
        all = rows.rows.indices.compactMap { row in
            func text(_ column: String) -> String { rows.text(row: row, column: column) ?? "" }
            return UInt32(text("Id")).map {
                Session(
                    id: $0, user: text("User"), host: text("Host").replacing(/:[0-9]+$/, with: ""), command: text("Command"),
                    state: text("State"), text: text("Info"),
                    seconds: UInt64(text("Time")) ?? 0,
                    isReplication: text("User") == "system user" || applierAccounts.contains("'\(text("User"))'@'\(text("Host"))'"))
            }
        }
    }

    /// Queries a replica for its sessions, and for the accounts under which its appliers run.
    init(ofReplica connection: MySQLConnection) throws(ClientError) {
        let accounts = try connection.permitted("SELECT PRIVILEGE_CHECKS_USER FROM performance_schema.replication_applier_configuration")
        self.init(try connection.query("SHOW PROCESSLIST"), ownID: connection.connectionID, applierAccounts: accounts?.firstColumn ?? [])
    }

    /// The sessions of other clients that are not killed yet, including those of administrators and replicas.
    var clients: [Session] { all.filter { $0.id != ownID && !$0.isReplication && !$0.isKilled && !Self.otherUsers.contains($0.user) } }
}

extension MySQLConnection {
    /// Runs a query that is given without its leading SELECT. Returns the ids in the first column; none after a refusal or a timeout.
    func sessionIDs(_ query: String) throws(ClientError) -> Set<UInt32> {
        guard case .rows(let result) = try answer(to: "SELECT /*+ MAX_EXECUTION_TIME(500) */ \(query)") else { return [] }
        return Set(result.firstColumn.compactMap { UInt32($0) })
    }
}

extension StatementBatch {
    init(_ statements: [String]) {
        self.init()
        for sql in statements { append(Array(sql.utf8).span.bytes) }
    }
}
