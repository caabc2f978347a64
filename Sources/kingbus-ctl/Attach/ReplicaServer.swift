import ClusterAPI
import Common
import MySQLClient

/// A MySQL server that is to replicate from the cluster.
struct ReplicaServer {
    /// A source in the list of MySQL's automatic failover.
    struct Source: Hashable {
        var address: HostPort
        var weight: Int
    }

    var version: ServerVersion
    var serverID: UInt32
    var serverUUID: String
    var gtidMode: String
    var executed: GTIDSet
    /// Whether it has a source now.
    var isReplica = false
    /// The sources in the list of MySQL's automatic failover.
    var sources: [Source] = []
    /// The `server_uuid` of each replica that reads from it.
    var replicas: Set<String> = []
    /// Its replication channels, except the default one.
    var namedChannels: [String] = []
    /// The threads of the default channel that run, as `START REPLICA` names them.
    var runningThreads: [String] = []
    /// The replication filters that are set, as the columns of `SHOW REPLICA STATUS` name them.
    var filters: [String] = []
    var delaySeconds: UInt64 = 0
    /// The errors at which it skips a transaction, as in `replica_skip_errors`; nil if there are none.
    var skippedErrors: String?
}

extension ReplicaServer {
    /// Asks the server. Nothing is changed there.
    init(of connection: MySQLConnection) throws(ClientError) {
        version = ServerVersion(parsing: connection.serverVersion)
        guard !version.isMariaDB else {
            throw ClientError(
                .unsupported, at: connection.endpoint, "MariaDB cannot replicate from Kingbus, because its GTIDs are different")
        }
        let facts = try connection.query("SELECT @@GLOBAL.server_id, @@GLOBAL.server_uuid, @@GLOBAL.gtid_mode, @@GLOBAL.gtid_executed")
        serverID = facts.text(row: 0, column: 0).flatMap { UInt32($0) } ?? 0
        serverUUID = facts.text(row: 0, column: 1) ?? ""
        gtidMode = facts.text(row: 0, column: 2) ?? ""
        do throws(CodecError) { executed = try GTIDSet(parsing: facts.text(row: 0, column: 3) ?? "") } catch {
            throw ClientError(.malformed, at: connection.endpoint, "its gtid_executed cannot be read: \(error)")
        }
        let words = ReplicationWords(of: version)
        take(channels: try connection.query(words.showStatus))
        let skipped = try connection.query("SHOW GLOBAL VARIABLES WHERE Variable_name IN ('replica_skip_errors', 'slave_skip_errors')")
        skippedErrors = skipped.text(row: 0, column: 1).flatMap { $0.isEmpty || $0 == "OFF" ? nil : $0 }
        if let list = try connection.permitted(words.showReplicas) {
            let column = words.hasReplica ? "Replica_UUID" : "Slave_UUID"
            replicas = Set(list.rows.indices.compactMap { list.text(row: $0, column: column) })
        }
        guard words.hasSource else { return }
        // A server without a source has no row in the status, but its filters apply as soon as it has one.
        if !isReplica, let rules = try connection.permitted("SELECT FILTER_NAME FROM performance_schema.replication_applier_global_filters")
        {
            filters = rules.rows.indices.compactMap { rules.text(row: $0, column: 0) }
        }
        let list = try connection.query(
            "SELECT Host, Port, Weight FROM performance_schema.replication_asynchronous_connection_failover WHERE Channel_name = ''")
        sources = list.rows.indices.map { row in
            let port = list.text(row: row, column: 1).flatMap { UInt16($0) } ?? 0
            return Source(
                address: HostPort(host: list.text(row: row, column: 0) ?? "", port: port),
                weight: list.text(row: row, column: 2).flatMap { Int($0) } ?? 0)
        }
    }

    private static let filterColumns = [
        "Replicate_Do_DB", "Replicate_Ignore_DB", "Replicate_Do_Table", "Replicate_Ignore_Table", "Replicate_Wild_Do_Table",
        "Replicate_Wild_Ignore_Table", "Replicate_Rewrite_DB", "Replicate_Ignore_Server_Ids",
    ]

    /// Takes in the answer to `SHOW REPLICA STATUS`.
    mutating func take(channels: ResultSet) {
        isReplica = !channels.rows.isEmpty
        for row in channels.rows.indices {
            func text(_ names: String...) -> String { names.lazy.compactMap { channels.text(row: row, column: $0) }.first ?? "" }
            guard text("Channel_Name").isEmpty else {
                namedChannels.append(text("Channel_Name"))
                continue
            }
            runningThreads = ["IO", "SQL"].filter { text("Replica_\($0)_Running", "Slave_\($0)_Running") != "No" }.map { $0 + "_THREAD" }
            filters = Self.filterColumns.filter { !text($0).isEmpty }
            delaySeconds = UInt64(text("SQL_Delay")) ?? 0
        }
    }
}

/// Whether a server's replication works, as `SHOW REPLICA STATUS` reports it.
struct ReplicationState {
    /// The node that it reads from, or tries to.
    var source: HostPort
    var isReceiving: Bool
    var isApplying: Bool
    var executed: GTIDSet
    /// Why it does not receive anything.
    var receiveError: (code: ErrorCode, message: String)?
    /// Why it does not apply anything.
    var applyError: String?

    /// Nil if the server does not replicate.
    init?(_ rows: ResultSet) {
        func text(_ names: String...) -> String { names.lazy.compactMap { rows.text(row: 0, column: $0) }.first ?? "" }
        guard !rows.rows.isEmpty else { return nil }
        source = HostPort(host: text("Source_Host", "Master_Host"), port: UInt16(text("Source_Port", "Master_Port")) ?? 0)
        isReceiving = text("Replica_IO_Running", "Slave_IO_Running") == "Yes"
        isApplying = text("Replica_SQL_Running", "Slave_SQL_Running") == "Yes"
        executed = (try? GTIDSet(parsing: text("Executed_Gtid_Set"))) ?? GTIDSet()
        if let code = UInt16(text("Last_IO_Errno")), code != 0 { receiveError = (ErrorCode(rawValue: code), text("Last_IO_Error")) }
        let message = text("Last_SQL_Error")
        if !message.isEmpty { applyError = message }
    }
}

extension MySQLConnection {
    /// The error of the worker that has stopped the replication; nil if the server does not report it, as before MySQL 5.7. With several
    /// workers, `SHOW REPLICA STATUS` only refers to it.
    var workerError: String? {
        let question = """
            SELECT last_error_message FROM performance_schema.replication_applier_status_by_worker \
            WHERE channel_name = '' AND last_error_number <> 0 ORDER BY last_error_timestamp LIMIT 1
            """
        return (try? query(question))?.text(row: 0, column: 0)
    }
}
