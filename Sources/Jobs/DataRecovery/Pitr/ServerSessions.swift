import MySQLClient
import MySQLWire

/// What the other sessions of a restored server do. Without the privilege PROCESS or without performance_schema, some of it is not visible.
struct ServerSessions {
    /// The connection of a client.
    struct Client: Hashable {
        /// What it does, from the most harmless on.
        enum Activity: Comparable {
            case idle
            case holdsLocks
            case writes
            /// mysqldump, mydumper and MySQL Shell switch `foreign_key_checks` off until the end. So a load shows also between two tables.
            case loads
        }

        var id: String
        /// As `user@host`.
        var account: String
        var activity: Activity = .idle

        /// `connection 12 (root@db1) is loading a dump`
        var text: String {
            let doing =
                switch activity {
                case .idle: "is connected"
                case .holdsLocks: "holds locks or has an open transaction"
                case .writes: "is writing or holds write locks"
                case .loads: "is loading a dump"
                }
            return "connection \(id) (\(account)) \(doing)"
        }
    }

    private static let maxShownClients = 5

    var clients: [Client] = []
    /// The states of the threads of replication, except those that only wait for each other or for events.
    var applierStates: Set<String> = []
    /// The numbers of the threads of replication that wait for a metadata lock.
    var blockedAppliers: [String] = []

    /// The clients that change data.
    var writers: [Client] { clients.filter { $0.activity >= .writes } }

    /// The clients that can make a statement wait, in words; nil if there are none. MySQL 5.7 does not show who has run `LOCK TABLES`.
    var blockerText: String? {
        let known = clients.filter { $0.activity != .idle }
        return clients.isEmpty ? nil : Self.text(of: known.isEmpty ? clients : known) + "; stop the client, or KILL its connection ID"
    }

    /// Why no transaction ends; nil if the server does not show it.
    var stallText: String? {
        guard !applierStates.isEmpty else { return nil }
        let states = applierStates.sorted().map { "\"\($0)\"" }.joined(separator: ", ")
        let mayBeBlocked = applierStates.contains { $0.hasSuffix(" lock") } || clients.contains { $0.activity != .idle }
        return "the server's applier is stalled in state \(states)" + (mayBeBlocked ? blockerText.map { ": \($0)" } ?? "" : "")
    }

    /// The first of some clients, in words.
    static func text(of clients: [Client]) -> String {
        let rest = clients.count - maxShownClients
        return clients.prefix(maxShownClients).map(\.text).joined(separator: ", ") + (rest > 0 ? ", and \(rest) more" : "")
    }
}

extension ServerSessions {
    private static let threads = "JOIN performance_schema.threads t ON t.thread_id ="
    /// Each question has a connection's number, and whether it has the second activity and not only the first.
    private static let questions: [(sql: String, usual: Client.Activity, marked: Client.Activity)] = [
        ("SELECT trx_mysql_thread_id, trx_rows_modified > 0 FROM information_schema.innodb_trx", .holdsLocks, .writes),
        (
            """
            SELECT t.processlist_id, MAX(l.object_type = 'TABLE' AND (l.lock_type LIKE '%WRITE%' OR l.lock_type = 'EXCLUSIVE')) \
            FROM performance_schema.metadata_locks l \(threads) l.owner_thread_id \
            WHERE l.lock_status = 'GRANTED' AND l.object_type <> 'USER LEVEL LOCK' GROUP BY t.processlist_id
            """, .holdsLocks, .writes
        ),
        (
            """
            SELECT t.processlist_id, v.variable_value = 'OFF' AND @@GLOBAL.foreign_key_checks \
            FROM performance_schema.variables_by_thread v \(threads) v.thread_id WHERE v.variable_name = 'foreign_key_checks'
            """, .idle, .loads
        ),
    ]

    /// Asks the server. What it refuses to show is left out.
    init(of connection: MySQLConnection) {
        guard let list = try? connection.query("SHOW PROCESSLIST") else { return }
        for row in list.rows.indices {
            func text(_ column: String) -> String { list.text(row: row, column: column) ?? "" }
            if text("User") == "system user" {
                let state = text("State")
                let isIdle = state.isEmpty || state.contains(/(?i)^(waiting|connecting|reconnecting|replica has|slave has)/)
                if !isIdle || state.hasSuffix(" lock") { applierStates.insert(state) }
                if state.hasPrefix("Waiting for"), state.hasSuffix(" lock") { blockedAppliers.append(text("Id")) }
            } else if text("Id") != "\(connection.connectionID)", text("Command") != "Daemon" {
                let writes = text("Info").contains(/(?i)^\s*(insert|replace|load|update|delete|create|alter|drop|rename|truncate)\s/)
                let host = text("Host").replacing(/:[0-9]+$/, with: "")
                clients.append(Client(id: text("Id"), account: "\(text("User"))@\(host)", activity: writes ? .writes : .idle))
            }
        }
        guard !clients.isEmpty else { return }
        for question in Self.questions {
            guard let rows = try? connection.query(question.sql) else { continue }
            for row in rows.rows.indices {
                guard let index = clients.firstIndex(where: { $0.id == rows.text(row: row, column: 0) }) else { continue }
                let activity = rows.text(row: row, column: 1) == "1" ? question.marked : question.usual
                clients[index].activity = max(clients[index].activity, activity)
            }
        }
    }
}
