import Common
import MySQLClient

/// What a MySQL server reports about itself, as far as Kingbus depends on it.
struct ServerSettings {
    /// Global variables, by name in lower case.
    var variables: [String: String]
    /// The account that asked, as `user@host`.
    var account: String
    /// Whether the account has REPLICATION SLAVE.
    var mayReadBinlog: Bool
    /// Whether the account has REPLICATION CLIENT.
    var maySeeStatus: Bool
    /// Whether the server replicates from another one, or could.
    var isReplica: Bool
    /// The semi-synchronous replicas that are connected. Kingbus is one, also while semi-synchronous replication is off.
    var semiSyncReplicas: UInt64

    private static let names =
        [
            "version", "gtid_mode", "enforce_gtid_consistency", "log_bin", "binlog_format", "binlog_row_image", "binlog_row_metadata",
            "binlog_checksum", "log_replica_updates", "log_slave_updates", "binlog_expire_logs_seconds", "expire_logs_days",
            "innodb_flush_log_at_trx_commit", "server_id", "max_allowed_packet", "max_connect_errors", "skip_name_resolve",
            "group_replication_group_name", "basedir", "aurora_version",
        ] + waitPointNames + SemiSyncSettings.names

    /// The variable that says whether other clients see a commit before its ACK, as the newer and the older plugin name it.
    static let waitPointNames = ["rpl_semi_sync_source_wait_point", "rpl_semi_sync_master_wait_point"]

    var version: ServerVersion { ServerVersion(parsing: variables["version"] ?? "") }

    /// Nil if the server has no semi-synchronous replication.
    var semiSync: SemiSyncSettings? {
        SemiSyncSettings(variables.map { UpstreamVariables.Variable(name: $0.key, value: $0.value) })
    }
}

extension ServerSettings {
    /// Asks the server. Nothing is changed there.
    init(of connection: MySQLConnection) throws(ClientError) {
        let list = Self.names.map(SQLText.quoted).joined(separator: ", ")
        let rows = try connection.query("SHOW GLOBAL VARIABLES WHERE Variable_name IN (\(list))")
        variables = [:]
        for row in rows.rows.indices { variables[rows.text(row: row, column: 0)?.lowercased() ?? ""] = rows.text(row: row, column: 1) }
        account = try connection.query("SELECT CURRENT_USER()").text(row: 0, column: 0) ?? ""
        let words = ReplicationWords(of: ServerVersion(parsing: variables["version"] ?? ""))
        // Running the statements shows privileges from roles, too.
        mayReadBinlog = try connection.permitted(words.showReplicas) != nil
        let channels = try connection.permitted(words.showStatus)
        maySeeStatus = channels != nil
        isReplica = channels?.rows.isEmpty == false
        let count = try connection.query(
            "SHOW GLOBAL STATUS WHERE Variable_name IN ('Rpl_semi_sync_source_clients', 'Rpl_semi_sync_master_clients')")
        semiSyncReplicas = count.text(row: 0, column: 1).flatMap { UInt64($0) } ?? 0
    }
}

extension MySQLConnection {
    /// The answer to a question; nil if the user lacks the privilege for it.
    func permitted(_ sql: String) throws(ClientError) -> ResultSet? {
        do throws(ClientError) { return try query(sql) } catch {
            guard [.server(.specificAccessDenied), .server(.accessDenied), .server(.tableAccessDenied)].contains(error.code) else {
                throw error
            }
            return nil
        }
    }
}

/// The words for replication in a server's SQL. MySQL replaced MASTER and SLAVE step by step.
struct ReplicationWords {
    /// `SHOW REPLICAS` and `START REPLICA`, from 8.0.22 on.
    let hasReplica: Bool
    /// `CHANGE REPLICATION SOURCE`, from 8.0.23 on.
    let hasSource: Bool

    init(of version: ServerVersion) {
        hasReplica = !version.isMariaDB && version >= ServerVersion(8, 0, 22)
        hasSource = !version.isMariaDB && version >= ServerVersion(8, 0, 23)
    }

    var replica: String { hasReplica ? "REPLICA" : "SLAVE" }
    var showReplicas: String { hasReplica ? "SHOW REPLICAS" : "SHOW SLAVE HOSTS" }
    var showStatus: String { hasReplica ? "SHOW REPLICA STATUS" : "SHOW SLAVE STATUS" }
}
