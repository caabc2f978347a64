/// The settings from which plans choose. A change of these lists gives all seeds other plans.
extension ServerSetting {
    static let semiSyncPlugin = "plugin_load_add=semisync_source.so"

    static let tableFilter = option("replicate_wild_ignore_table=diary.%", at: .replica)
    static let changedFilter = replication("CHANGE REPLICATION FILTER REPLICATE_IGNORE_TABLE = (diary.notes)")
    static let binlogFilter = option("binlog_ignore_db=diary")
    static let firstServerID = variable("server_id", "1", at: .replica)
    static let secondServerID = variable("server_id", "2", at: .replica)
    static let delay = replication("CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 3600")
    static let stoppedApplier = statement("STOP REPLICA SQL_THREAD", at: .replica)
    static let writableReplica = global("read_only", "OFF", at: .replica)
    static let errantGTID = statement("FLUSH PRIVILEGES", at: .replica)
    static let coveredGTID = ServerSetting(name: "an errant GTID that an empty transaction covers", place: .replica, action: .coveredGTID)
    static let shortTimeout = variable("rpl_semi_sync_source_timeout", "1000", at: .primary).weakeningCommits
    static let savedWritable = statement("SET PERSIST read_only = OFF", at: .primary)
    static let nothingSaved = option("persisted_globals_load=OFF")
    static let noPerformanceSchema = option("performance_schema=OFF")
    static let quietErrorLog = variable("log_error_verbosity", "1")
    static let noAutocommit = variable("autocommit", "0")
    static let fewConnections = variable("max_connections", "25", at: .all)
    static let fewUserConnections = variable("max_user_connections", "6")
    static let onlyRowFormat = replication("CHANGE REPLICATION SOURCE TO REQUIRE_ROW_FORMAT = 1")
    static let offline = global("offline_mode", "ON")
    static let readLock = ServerSetting(name: "FLUSH TABLES WITH READ LOCK", action: .lock("FLUSH LOCAL TABLES WITH READ LOCK"))
    static let newPassword = ServerSetting(name: "a new password", place: .primary, action: .newPassword)
    static let noChecksums = variable("binlog_checksum", "NONE")
    static let statementFormat = ServerSetting(
        name: "binlog_format=STATEMENT", preparation: Preparation(lines: ["binlog_format=STATEMENT"]),
        action: .betweenStopAndStart("SET GLOBAL binlog_format = STATEMENT"))
    static let compression = variable("binlog_transaction_compression", "ON")
    static let connectionControl = option("plugin_load_add=connection_control.so", at: .all)
    static let oldPlugin = ServerSetting(
        name: "the old semi-sync plugin in my.cnf", place: .all,
        preparation: Preparation(lines: ["plugin_load_add=semisync_master.so"], omitted: [semiSyncPlugin])
    ).only(.v80, .v84)
    static let installedOldPlugin = ServerSetting(
        name: "the old semi-sync plugin, installed", place: .all,
        preparation: Preparation(
            omitted: [semiSyncPlugin], sql: "INSTALL PLUGIN rpl_semi_sync_master SONAME 'semisync_master.so'")
    ).only(.v80, .v84)
    static let role = ServerSetting(
        name: "privileges through a role", place: .primary,
        preparation: Preparation(
            sql: """
                REVOKE ALL PRIVILEGES, GRANT OPTION FROM kingbus; CREATE ROLE keeper;
                \(Site.failoverGrants.replacing("TO kingbus", with: "TO keeper"));
                GRANT RELOAD, BACKUP_ADMIN, CLONE_ADMIN, REPLICATION_APPLIER /*!80300 , TRANSACTION_GTID_TAG */ ON *.* TO keeper;
                GRANT keeper TO kingbus; SET DEFAULT ROLE keeper TO kingbus
                """))

    /// Settings that can break the promise of failover, if Kingbus does not notice them.
    static let hazards: [ServerSetting] =
        [
            tableFilter, changedFilter, binlogFilter, firstServerID, secondServerID, delay, stoppedApplier, writableReplica, errantGTID,
            coveredGTID, shortTimeout, savedWritable, nothingSaved, noPerformanceSchema, quietErrorLog, noAutocommit, fewConnections,
            offline,
            readLock, newPassword, noChecksums, connectionControl, oldPlugin, installedOldPlugin, role,
        ] + replicationHazards + semiSyncHazards + otherHazards

    private static let replicationHazards: [ServerSetting] = [
        option("replicate_do_db=shop", at: .replica), option("binlog_do_db=shop"), option("log_replica_updates=OFF"),
        option("replica_skip_errors=1062,1032"), variable("replica_exec_mode", "IDEMPOTENT"), statementFormat,
        variable("binlog_row_image", "MINIMAL"), statement("STOP REPLICA IO_THREAD", at: .replica),
        statement("STOP REPLICA; RESET REPLICA ALL", at: .replica),
        replication("CHANGE REPLICATION SOURCE TO SOURCE_CONNECTION_AUTO_FAILOVER = 0, SOURCE_AUTO_POSITION = 0"),
    ]

    private static let semiSyncHazards: [ServerSetting] = [
        global("rpl_semi_sync_source_enabled", "OFF", at: .primary).weakeningCommits,
        variable("rpl_semi_sync_source_wait_no_replica", "OFF", at: .primary).weakeningCommits,
        variable("rpl_semi_sync_source_wait_point", "AFTER_COMMIT"), variable("rpl_semi_sync_source_wait_for_replica_count", "2"),
        statement("SET PERSIST rpl_semi_sync_source_enabled = ON"),
    ]

    private static let otherHazards: [ServerSetting] = [
        statement("RESET PERSIST"), global("super_read_only", "ON", at: .primary), global("transaction_read_only", "ON"),
        global("sql_select_limit", "1"), fewUserConnections, variable("log_error_suppression_list", "MY-011145"),
        statement("REVOKE CONNECTION_ADMIN ON *.* FROM kingbus", at: .primary),
        // Kingbus cannot see an application's lock on one table of the primary.
        ServerSetting(name: "LOCK TABLES READ", place: .replica, action: .lock("LOCK TABLES shop.orders READ")),
    ]

    /// Settings that should make no difference to Kingbus.
    static let habits: [ServerSetting] = sessionHabits + binlogHabits + replicaHabits

    private static let sessionHabits: [ServerSetting] = [
        variable("sql_mode", "ANSI"), variable("sql_mode", "NO_BACKSLASH_ESCAPES,PAD_CHAR_TO_FULL_LENGTH"),
        variable("sql_mode", "TRADITIONAL,HIGH_NOT_PRECEDENCE"), variable("max_execution_time", "500"), variable("wait_timeout", "3"),
        variable("lock_wait_timeout", "1"), variable("innodb_lock_wait_timeout", "1"), variable("net_write_timeout", "2"),
        variable("init_connect", "SET NAMES latin1"), global("time_zone", "+09:00"),
        option("character_set_server=latin1", "collation_server=latin1_swedish_ci", at: .all),
        variable("transaction_isolation", "SERIALIZABLE"), variable("transaction_isolation", "READ-COMMITTED"),
        variable("completion_type", "CHAIN"), variable("auto_increment_increment", "7"), global("sql_safe_updates", "ON"),
        global("sql_auto_is_null", "ON"), global("sql_quote_show_create", "OFF"), variable("max_join_size", "1000"),
        variable("group_concat_max_len", "4"), variable("sql_require_primary_key", "ON"), variable("default_storage_engine", "MyISAM"),
        variable("sql_generate_invisible_primary_key", "ON"), variable("xa_detach_on_prepare", "OFF"), variable("event_scheduler", "OFF"),
        variable("terminology_use_previous", "BEFORE_8_0_26"), variable("lc_messages", "de_DE"), variable("log_timestamps", "SYSTEM"),
        variable("log_error_verbosity", "3"), option("partial_revokes=ON", at: .all), variable("max_allowed_packet", "4194304"),
    ]

    private static let binlogHabits: [ServerSetting] = [
        compression, variable("binlog_row_metadata", "FULL"),
        variable("binlog_rows_query_log_events", "ON"), variable("binlog_row_value_options", "PARTIAL_JSON"),
        variable("max_binlog_size", "16384"), variable("binlog_order_commits", "OFF"), variable("binlog_group_commit_sync_delay", "20000"),
        variable("sync_binlog", "0").weakeningCommits, variable("innodb_flush_log_at_trx_commit", "2").weakeningCommits,
        option("binlog_row_event_max_size=256"),
        variable("source_verify_checksum", "ON"), variable("gtid_executed_compression_period", "5"),
    ]

    private static let replicaHabits: [ServerSetting] = [
        option("replica_parallel_workers=1"), option("replica_parallel_workers=0").only(.v80, .v84),
        option("replica_parallel_workers=8", "replica_preserve_commit_order=OFF"), option("relay_log_recovery=ON"),
        variable("relay_log_purge", "OFF"), variable("max_relay_log_size", "8192"), option("relay_log_space_limit=1048576"),
        variable("replica_compressed_protocol", "ON"), variable("replica_net_timeout", "4"), option("skip_replica_start=ON"),
        variable("replica_transaction_retries", "0"), variable("replica_type_conversions", "ALL_NON_LOSSY"),
        option("plugin_load_add=semisync_replica.so", "rpl_semi_sync_replica_enabled=ON", at: .all),
        onlyRowFormat,
        replication("CHANGE REPLICATION SOURCE TO SOURCE_COMPRESSION_ALGORITHMS = 'zstd'"),
        replication("CHANGE REPLICATION SOURCE TO SOURCE_SSL = 1"),
    ]
}
