import Common
import LogFormat

/// The table of what Kingbus needs from a MySQL server. The page servers.md prints it.
extension Requirement {
    package static let all: [Requirement] =
        identity + binlog + durability + replication + semiSync + semiSyncUse + start + connections + user + percona

    /// The variable that makes commits wait for an ACK.
    package static let semiSyncSwitch = "rpl_semi_sync_source_enabled"

    private static let obstacleForAll: [Role: Level] = [
        .upstream: .obstacle, .replica: .obstacle, .registered: .obstacle, .primary: .obstacle,
    ]
    private static let obstacleForSources: [Role: Level] = [.upstream: .obstacle, .primary: .obstacle]
    private static let obstacleForRegistered: [Role: Level] = [.registered: .obstacle, .primary: .obstacle]
    private static let changesRows: [Role: Level] = [.replica: .warning, .primary: .obstacle]

    // MARK: - Identity

    private static let identity: [Requirement] = [
        variable("version", "MySQL 5.6.5 or newer", [.upstream: .obstacle], "Kingbus needs a MySQL server with GTIDs.") { version, facts in
            let release = ServerVersion(parsing: version)
            if facts.isKingbus { return Remedy(remark: "This is a node of a Kingbus cluster. Name a MySQL server.") }
            if release.isMariaDB { return Remedy(remark: "The GTIDs of MariaDB are different. Use a MySQL server.") }
            return release < ServerVersion(5, 6, 5) ? Remedy(remark: "MySQL has them since 5.6.5. Use a newer server.") : nil
        },
        Requirement(
            name: "version for failover", wanted: "MySQL 8.0.26 or newer", levels: obstacleForRegistered,
            meaning: "Kingbus cannot open and close an older server.", reads: []
        ) { facts in
            guard let version = facts["version"], ServerVersion(parsing: version) < ServerVersion(8, 0, 26) else { return [] }
            return [Finding("version", is: version, Remedy(remark: "Use MySQL 8.0.26 or newer."))]
        },
        variable(
            "server_id", "not 0, and different on each server", obstacleForAll,
            "A server with the number 0 does not replicate. A replica silently skips the transactions of a server with its own number."
        ) { value, facts in value == "0" ? facts.setting("server_id", to: "\(facts.unusedServerID)") : nil },
        variable(
            "enforce_gtid_consistency", is: "ON", obstacleForAll, "gtid_mode=ON requires it."),
        variable("gtid_mode", "ON", obstacleForAll, "Kingbus identifies transactions by their GTIDs.") { mode, facts in
            guard mode != "ON" else { return nil }
            guard facts.release >= ServerVersion(5, 7, 6) else {
                return Remedy(
                    remark: "Set gtid_mode=ON, enforce_gtid_consistency=ON and log_slave_updates=ON in my.cnf, and restart the server.")
            }
            // The server accepts only one step at a time.
            var remedy = facts.setting(
                "gtid_mode", toEach: Array(["OFF", "OFF_PERMISSIVE", "ON_PERMISSIVE", "ON"].drop { $0 != mode }.dropFirst()))
            remedy.remark =
                "All replicas need the same steps. Before the last one, wait until they have caught up, and until SHOW STATUS LIKE "
                + "'Ongoing_anonymous_transaction_count' shows 0."
            return remedy
        },
        variable(
            "group_replication_group_name", "empty", obstacleForRegistered,
            "Group Replication chooses its own primary. With Kingbus, two servers would accept writes."
        ) { name, _ in
            name.isEmpty
                ? nil : Remedy(remark: "Do not register the members of a group. Kingbus can read from them with kingbus-ctl upstream set.")
        },
    ]

    // MARK: - The binary log

    /// A weekend and a day to repair something.
    private static let minExpiryDays: UInt64 = 3
    private static let daySeconds: UInt64 = 86_400
    private static let expiry =
        "The server soon removes its binary logs. If Kingbus cannot read from it for longer than that, it misses transactions."

    private static let binlog: [Requirement] = [
        variable("log_bin", "ON", obstacleForSources, "The server writes no binary log, so there is nothing to read.") { value, _ in
            value == "ON" ? nil : Remedy(option: .write("log_bin=binlog"))
        },
        variable(
            "log_replica_updates", is: "ON", isDynamic: false, [.upstream: .advice, .primary: .obstacle],
            "The binary log lacks what the server receives by replication. Kingbus and its replicas do not get these transactions."),
        variable(
            "binlog_format", "ROW", obstacleForSources,
            "The same statement can change other rows on a replica than here. flashback and change-data tools need rows, too."
        ) { value, facts in value.uppercased() == "ROW" ? nil : facts.settingForApplier("binlog_format", to: "ROW") },
        Requirement(
            name: "binlog_do_db, binlog_ignore_db", wanted: "not set", levels: [.upstream: .warning, .primary: .obstacle],
            meaning: "Changes of the other databases are in no binary log, so only this server has them.", reads: []
        ) { facts in
            // Once the filter is gone, nothing shows that the replicas differ.
            let isSource = facts.channel == nil || !facts.isReplicating && !facts.isReadOnly
            let remark = "Its replicas lack what the filter has left out. Give each one a copy with servers add --clone --from-primary."
            return facts.binlogFilters.sorted { $0.key < $1.key }.map {
                Finding($0.key, is: $0.value, Remedy(option: .remove($0.key), remark: isSource ? remark : nil))
            }
        },
        variable(
            "binlog_error_action", is: "ABORT_SERVER", [.upstream: .warning, .primary: .warning],
            "After a failed write, the server goes on without a binary log, and its commits do not wait for Kingbus."),
        variable(
            "init_connect", "without sql_log_bin", [.upstream: .warning, .primary: .warning],
            "Changes of a session with sql_log_bin=0 are in no binary log, so only this server has them."
        ) { text, facts in text.lowercased().contains("sql_log_bin") ? facts.setting("init_connect", to: "''") : nil },
        variable(
            "binlog_row_image", is: "FULL", [.upstream: .advice, .primary: .advice],
            "Events lack the columns that did not change. Some change-data tools need them, and so does undoing changes."),
        variable(
            "binlog_row_metadata", is: "FULL", [.upstream: .advice], "Events lack the names of columns. Some change-data tools need them."),
        variable(
            "binlog_checksum", "CRC32", [.upstream: .advice], "Nobody can recognise an event that was damaged on its way or on a disk."
        ) {
            value, facts in
            // An older group accepts no writes with checksums.
            value == "CRC32" || facts.isGroupMember && facts.release < ServerVersion(8, 0, 21)
                ? nil : facts.setting("binlog_checksum", to: "CRC32")
        },
        variable(
            "binlog_encryption", "OFF", [.primary: .advice],
            "kingbus-ctl servers trim cannot read the files, so a former primary that has changed a table needs a new copy of the data."
        ) { value, _ in value == "OFF" ? nil : Remedy() },
        Requirement(
            name: "binlog retention hours", wanted: "168, on RDS and Aurora", levels: [.upstream: .advice],
            meaning: "RDS and Aurora remove binary logs by this setting, which Kingbus does not check.",
            reads: ["aurora_version", "basedir"]
        ) { facts in
            let remark =
                "Set it with CALL mysql.rds_set_configuration('binlog retention hours', 168). Kingbus was not tried with these services."
            return facts.isRDS ? [Finding("binlog retention hours", "it runs on RDS or Aurora", Remedy(remark: remark))] : []
        },
        variable("binlog_expire_logs_seconds", "0, or at least 3 days", [.upstream: .advice], expiry) { value, facts in
            !facts.isRDS && (1..<minExpiryDays * daySeconds).contains(UInt64(value) ?? 0)
                ? facts.setting("binlog_expire_logs_seconds", to: "\(7 * daySeconds)") : nil
        },
        variable("expire_logs_days", "0, or at least 3", [.upstream: .advice], expiry) { value, facts in
            guard !facts.isRDS, facts["binlog_expire_logs_seconds"] ?? "0" == "0" else { return nil }
            return (1..<minExpiryDays).contains(UInt64(value) ?? 0) ? facts.setting("expire_logs_days", to: "7") : nil
        },
        variable(
            "max_allowed_packet", atLeast: 64 << 20, better: 1 << 30, [.upstream: .advice],
            "mysqlbinlog and flashback cannot restore larger rows on this server."),
    ]

    // MARK: - Durability

    private static let suspicion = "After any crash, a registered server is suspect, and needs a new copy of the data."

    private static let durability: [Requirement] = [
        variable(
            "sync_binlog", is: "1", [.upstream: .warning, .registered: .advice, .primary: .warning],
            "After a power cut, the server can lack transactions that Kingbus has. \(suspicion)"),
        variable(
            "innodb_flush_log_at_trx_commit", is: "1", [.upstream: .warning, .registered: .advice, .primary: .warning],
            "After a power cut, the server's tables can lack rows, although it has their GTIDs. \(suspicion)"),
        variable(
            "default_storage_engine", is: "InnoDB", [.primary: .warning],
            "Tables without transactions change before Kingbus has the change, and a crash can damage them."),
        variable("innodb_force_recovery", is: "0", isDynamic: false, [.primary: .obstacle], "Nobody can write there."),
        variable("innodb_read_only", is: "OFF", isDynamic: false, [.primary: .obstacle], "Nobody can write there."),
        variable("transaction_read_only", is: "OFF", [.primary: .obstacle], "Clients cannot write there."),
    ]

    // MARK: - Replication

    private static let replication: [Requirement] = [
        Requirement(
            name: "replicate_…", wanted: "no filter", levels: changesRows,
            meaning: "The server stores the GTID of a transaction that it leaves out. So it seems to have commits that it lacks.", reads: []
        ) { facts in
            (facts.channel?.filters ?? [:]).sorted { $0.key < $1.key }.map { name, value in
                // A filter can come from a statement or from my.cnf, and the server does not report which.
                let statements = ["STOP REPLICA", "CHANGE REPLICATION FILTER \(name.uppercased()) = ()", "START REPLICA"]
                return Finding(name, is: value, Remedy(statements, option: .remove(name), needsCopy: true))
            }
        },
        channel("IGNORE_SERVER_IDS", "()", changesRows, "The server leaves out the transactions of these servers.") {
            $0.ignoredServerIDs.isEmpty ? nil : $0.ignoredServerIDs
        },
        channel("SOURCE_DELAY", "0", changesRows, "Writers would wait that long for the server to have everything.") {
            $0.delaySeconds == 0 ? nil : "\($0.delaySeconds)"
        },
        channel("SOURCE_AUTO_POSITION", "1", [.primary: .obstacle], "Kingbus cannot give the server another node as its source.") {
            $0.usesGTIDs ? nil : "0"
        },
        Requirement(
            name: "channels", wanted: "only the default channel", levels: obstacleForRegistered,
            meaning: "The server gets transactions that the other servers do not have.", reads: []
        ) { facts in
            facts.channels.filter { !$0.name.isEmpty }.map { channel in
                let name = SQLText.quoted(channel.name)
                return Finding(
                    "channels", "it also replicates on the channel \(name)",
                    Remedy(["STOP REPLICA FOR CHANNEL \(name)", "RESET REPLICA ALL FOR CHANNEL \(name)"]))
            }
        },
        Requirement(
            name: "binlog_format of a replica", wanted: "ROW or MIXED", levels: [.replica: .warning, .registered: .warning],
            meaning: "Replication stops at the first row event, because the server cannot write it to its own binary log.", reads: []
        ) { facts in
            guard facts["binlog_format"] == "STATEMENT", facts["log_bin"] == "ON", facts["log_replica_updates"] == "ON" else { return [] }
            return [Finding("binlog_format", is: "STATEMENT", facts.settingForApplier("binlog_format", to: "ROW"))]
        },
        variable(
            "replica_skip_errors", "OFF", changesRows, "The server goes on after a change that it could not apply, so its rows can differ."
        ) { value, facts in value == "OFF" || value.isEmpty ? nil : Remedy(option: .remove(facts.name(of: "replica_skip_errors"))) },
        variable("replica_exec_mode", is: "STRICT", changesRows, "The server ignores missing and duplicate rows, so its rows can differ."),
        variable(
            "replica_type_conversions", "without ALL_LOSSY", [.replica: .warning, .primary: .warning],
            "The server cuts values that do not fit into its columns."
        ) { value, facts in value.contains("ALL_LOSSY") ? facts.setting("replica_type_conversions", to: "''") : nil },
        variable(
            "sql_mode", "without PAD_CHAR_TO_FULL_LENGTH", [.replica: .warning, .registered: .warning, .primary: .warning],
            "The server cannot go to another node, because MySQL adds spaces to the addresses in its list of sources."
        ) { value, facts in
            let padding = "PAD_CHAR_TO_FULL_LENGTH"
            guard value.contains(padding), ReplicationWords(of: facts.release).hasSource else { return nil }
            let others = value.split(separator: ",").filter { $0 != padding }.joined(separator: ",")
            var remedy = facts.settingForApplier("sql_mode", to: SQLText.quoted(others))
            // After its first attempt, the channel keeps a namespace that consists of spaces.
            if facts.channel?.source.host.hasSuffix(" ") == true {
                remedy.statements.insert("CHANGE REPLICATION SOURCE TO NETWORK_NAMESPACE = ''", at: 1)
            }
            remedy.remark = "An application that needs the mode can set it in its sessions."
            return remedy
        },
        variable(
            "replica_max_allowed_packet", atLeast: 1 << 30, better: 1 << 30, [.replica: .advice, .primary: .advice],
            "Replication stops at a larger event."),
        variable(
            "lower_case_table_names", "the same on all servers", [.primary: .warning], "A replica may not find a table of the primary."
        ) { _, _ in nil },
    ]

    /// An option of CHANGE REPLICATION SOURCE, for the default channel.
    ///
    /// - Parameter wrongValue: returns nil if the option is right.
    private static func channel(
        _ name: String, _ wanted: String, _ levels: [Role: Level], _ meaning: String,
        wrongValue: @escaping @Sendable (ReplicationChannel) -> String?
    ) -> Requirement {
        Requirement(name: name, wanted: wanted, levels: levels, meaning: meaning, reads: []) { facts in
            let statements =
                ["STOP REPLICA", "CHANGE REPLICATION SOURCE TO \(name) = \(wanted)"] + (facts.isReplicating ? ["START REPLICA"] : [])
            return facts.channel.flatMap(wrongValue).map { [Finding(name, is: $0, Remedy(statements))] } ?? []
        }
    }

    // MARK: - Semi-synchronous replication

    private static let semiSync: [Requirement] = [
        Requirement(
            name: "plugin_load_add", wanted: "semisync_source.so or semisync_master.so", levels: [.upstream: .advice, .primary: .obstacle],
            meaning: "Without this plugin, commits cannot wait until Kingbus has them.", reads: [semiSyncSwitch]
        ) { facts in
            guard facts[semiSyncSwitch] == nil, facts["version"] != nil else { return [] }
            let plugin = facts.release >= ServerVersion(8, 0, 26) ? ServerPlugin.semiSync : .oldSemiSync
            return [Finding("semi-sync", "semi-synchronous replication is missing", Remedy(facts.despiteReadOnly([plugin.installation])))]
        },
        semiSync("timeout", "4294967295", "After this time without an acknowledgement, the server reports commits that only it has."),
        semiSync("wait_no_replica", "ON", "While Kingbus is not connected, the server reports commits that only it has."),
        semiSync(
            "wait_for_replica_count", "1",
            "The whole cluster counts as one replica. Commits wait for other replicas too, or for them alone."),
        semiSync("wait_point", "AFTER_SYNC", "Other clients read changes that only this server has."),
    ]

    /// Without registered servers, a person switches semi-synchronous replication on.
    private static let semiSyncUse: [Requirement] = [
        Requirement(
            name: "semi-sync plugin", wanted: "semisync_source.so, from MySQL 8.0.26 on", levels: [.upstream: .advice],
            meaning: "The older plugin works, but MySQL 9 no longer has it.", reads: []
        ) { facts in
            guard facts.name(of: semiSyncSwitch) != semiSyncSwitch, facts.release >= ServerVersion(8, 0, 26) else { return [] }
            let remark = "To replace it, first uninstall it and remove its settings. With both plugins, MySQL loads neither."
            return [Finding("semi-sync plugin", "it has semisync_master.so", Remedy(remark: remark))]
        },
        variable(
            semiSyncSwitch, "ON", [.upstream: .advice],
            "If this server is lost, so are the transactions that it had not sent yet. If this is on, commits wait until Kingbus has them."
        ) { _, facts in
            guard let settings = facts.semiSync, !settings.isEnabled else { return nil }
            var remedy = facts.setting(semiSyncSwitch, to: "ON")
            // sync_binlog has a row of its own.
            let weaknesses = settings.weaknesses.filter { $0.name != "sync_binlog" }
            remedy.statements.insert(contentsOf: weaknesses.flatMap { facts.setting($0.name, to: $0.rightValue).statements }, at: 0)
            return remedy
        },
        Requirement(
            name: "semi-sync replicas", wanted: "only Kingbus", levels: [.upstream: .advice],
            meaning: "Another replica can acknowledge a commit that Kingbus does not have.", reads: []
        ) { facts in
            guard let settings = facts.semiSync, settings.isEnabled, facts.semiSyncReplicas > settings.awaitedReplicas else { return [] }
            let problem = "\(facts.semiSyncReplicas) are connected, and a commit waits for \(settings.awaitedReplicas) of them"
            return [Finding("semi-sync replicas", problem, Remedy(remark: "Switch semi-synchronous replication off on the others."))]
        },
    ]

    /// The values that Kingbus gives the variables of semi-synchronous replication at a primary, by their names in the newest MySQL.
    package static let semiSyncSettings: [(name: String, value: String)] = semiSync.dropFirst().map { ($0.name, $0.wanted) }

    private static func semiSync(_ suffix: String, _ wanted: String, _ meaning: String) -> Requirement {
        let name = "rpl_semi_sync_source_" + suffix
        return variable(name, wanted, [.upstream: .warning, .primary: .restored], meaning) { _, facts in
            let isWeak = facts.waitsForACK && facts.semiSync?.weaknesses.contains { $0.name == facts.name(of: name) } == true
            return isWeak ? facts.setting(name, to: wanted) : nil
        }
    }

    // MARK: - The next start

    private static let start: [Requirement] = [
        Requirement(
            name: "saved binlog_format", wanted: "none", levels: [.replica: .warning, .registered: .warning, .primary: .warning],
            meaning: "At its start, a replica fails to set it, and skips the saved settings after it. So it can start writable.", reads: []
        ) { facts in
            guard facts.persisted?["binlog_format"] != nil else { return [] }
            // A script must not run the statement by itself, because my.cnf may have another format.
            let remark = "First write binlog_format=ROW into its my.cnf. Then run there: RESET PERSIST IF EXISTS binlog_format."
            return [Finding("saved binlog_format", "it could start writable, because binlog_format is saved", Remedy(remark: remark))]
        },
        variable(
            "persisted_globals_load", "ON", [.primary: .obstacle],
            "The server ignores SET PERSIST, so a former primary would start writable, and its commits would not wait for Kingbus."
        ) { value, _ in value == "ON" ? nil : Remedy(option: .remove("persisted_globals_load")) },
        Requirement(
            name: "super_read_only", wanted: "saved as ON, and read_only not saved as OFF",
            levels: [.registered: .restored, .primary: .restored],
            meaning: "The server would start writable, although another one may be the primary by then.", reads: []
        ) { facts in
            // MySQL applies saved values in the order in which they were saved, and read_only=OFF also ends super_read_only.
            guard let saved = facts.persisted, saved["super_read_only"] != "ON" || saved["read_only"] == "OFF" else { return [] }
            return [Finding("super_read_only", "it could accept writes after its next start", Remedy(readOnlyStart))]
        },
        variable(
            "init_file", "not set", [.primary: .advice], "Kingbus cannot see whether the file makes the server writable or changes rows."
        ) {
            value, _ in value.isEmpty ? nil : Remedy()
        },
        variable("performance_schema", "ON", [.primary: .advice], shutdownLog) { value, _ in
            value == "ON" ? nil : Remedy(option: .write("performance_schema=ON"))
        },
        variable("log_error_verbosity", atLeast: 2, better: 2, [.primary: .advice], shutdownLog),
        variable("log_error", "a file", [.primary: .advice], shutdownLog) { value, _ in value == "stderr" ? Remedy() : nil },
    ]

    private static let shutdownLog =
        "Kingbus cannot read the error log of the last run. So it takes a shutdown that was killed in the middle for a crash."

    /// The statements after which a server starts read-only.
    package static let readOnlyStart = ["RESET PERSIST IF EXISTS read_only", "SET PERSIST_ONLY super_read_only = ON"]

    // MARK: - Connections

    private static let connections: [Requirement] = [
        variable(
            "max_connect_errors", "at least 100, or skip_name_resolve=ON", [.primary: .advice],
            "A server that stood still counts the connections that gave up on it, and can block the nodes' addresses.",
            reads: ["skip_name_resolve"]
        ) { value, facts in
            UInt64(value) ?? .max < 100 && facts["skip_name_resolve"] != "ON" ? facts.setting("max_connect_errors", to: "1000000") : nil
        },
        Requirement(
            name: "max_connect_errors of an upstream", wanted: "at least 10000, or skip_name_resolve=ON", levels: [.upstream: .advice],
            meaning:
                "After this many interrupted connections in a row, the server blocks a host. Kingbus cannot read from it on a host that is blocked.",
            reads: []
        ) { facts in
            let name = "max_connect_errors"
            guard let value = facts[name], UInt64(value) ?? .max < 10_000, facts["skip_name_resolve"] == "OFF" else { return [] }
            return [Finding(name, is: value, facts.setting(name, to: "10000"))]
        },
        variable(
            "max_user_connections", "0, or at least 20", [.registered: .warning, .primary: .warning],
            "Each node needs up to three connections, and the leader five more. From 100 on, it keeps up to four more for a failover."
        ) { value, facts in (1..<20).contains(UInt64(value) ?? 0) ? facts.setting("max_user_connections", to: "0") : nil },
        variable(
            "default_password_lifetime", "0", [.upstream: .advice, .primary: .advice], "The password of Kingbus's user may expire."
        ) { value, facts in
            value == "0" ? nil : Remedy(["ALTER USER \(facts.grants?.account ?? "kingbus") PASSWORD EXPIRE NEVER"], isForPrimary: true)
        },
    ]

    // MARK: - Percona Server

    /// Only Percona's servers are asked for these.
    static let perconaVariables = ["wsrep_provider", "binlog_space_limit"]

    private static let percona: [Requirement] = [
        Requirement(
            name: "wsrep_provider", wanted: "none", levels: obstacleForRegistered,
            meaning: "Each member of an XtraDB Cluster accepts writes, so Kingbus cannot keep them at one server.", reads: []
        ) { facts in
            guard let provider = facts["wsrep_provider"], !["", "none"].contains(provider) else { return [] }
            return [Finding("wsrep_provider", is: provider, Remedy(remark: "Do not register the members of an XtraDB Cluster."))]
        },
        Requirement(
            name: "binlog_space_limit", wanted: "0", levels: [.upstream: .advice, .primary: .advice],
            meaning: "Percona Server removes its oldest binary logs at this size, also if Kingbus has not read them.", reads: []
        ) { facts in
            guard let limit = facts["binlog_space_limit"], limit != "0" else { return [] }
            return [Finding("binlog_space_limit", is: limit, Remedy(option: .remove("binlog_space_limit")))]
        },
    ]

    // MARK: - Kingbus's user

    /// The statements that give an account an empty default role.
    ///
    /// - Parameter account: as in a GRANT statement.
    package static func defaultRole(for account: String) -> [String] {
        ["CREATE ROLE IF NOT EXISTS kingbus_role", "GRANT kingbus_role TO \(account)", "SET DEFAULT ROLE kingbus_role TO \(account)"]
    }

    private static let user: [Requirement] = [
        privileges(
            "privileges to pull", ["REPLICATION SLAVE", "REPLICATION CLIENT"],
            [.upstream: .obstacle, .registered: .obstacle, .primary: .obstacle],
            "Kingbus cannot read the binary log as this user."),
        privileges(
            "privileges to change the primary",
            [
                "PROCESS", "SYSTEM_VARIABLES_ADMIN", "PERSIST_RO_VARIABLES_ADMIN", "CONNECTION_ADMIN", "REPLICATION_SLAVE_ADMIN",
                "SYSTEM_USER",
            ],
            obstacleForRegistered, "Kingbus cannot open and close the server."),
        Requirement(
            name: "authentication plugin", wanted: "caching_sha2_password, from MySQL 8.0 on",
            levels: [.upstream: .advice, .primary: .advice],
            meaning: "After an upgrade to MySQL 8.4, an account with mysql_native_password cannot log in.", reads: []
        ) { facts in
            guard facts.hasNativePassword, facts.release >= ServerVersion(8, 0, 4), let account = facts.grants?.account else { return [] }
            let remedy = Remedy(["ALTER USER \(account) IDENTIFIED WITH caching_sha2_password BY 'ITS PASSWORD'"], isForPrimary: true)
            return [Finding("authentication plugin", "its user has mysql_native_password", remedy)]
        },
        // MySQL keeps the privileges of a session with a role in that session. Without one, SET GLOBAL and KILL wait for the lock of the accounts.
        Requirement(
            name: "default role", wanted: "any, also an empty one", levels: [.primary: .advice],
            meaning:
                "While a CREATE USER or GRANT waits at a former primary, Kingbus cannot close that server, and nobody can log in there.",
            reads: []
        ) { facts in
            guard facts.lacksRole, let account = facts.grants?.account else { return [] }
            return [Finding("default role", "its user has no default role", Remedy(defaultRole(for: account), isForPrimary: true))]
        },
        Requirement(
            name: "privileges to watch", wanted: "SELECT on performance_schema", levels: [.primary: .warning],
            meaning: shutdownLog, reads: []
        ) { facts in
            guard let grants = facts.grants, !grants.has("SELECT", database: "performance_schema", table: "error_log") else { return [] }
            let remedy = Remedy(["GRANT SELECT ON performance_schema.* TO \(grants.account)"], isForPrimary: true)
            return [Finding("privileges", "its user may not read performance_schema", remedy)]
        },
        privileges(
            "privileges to undo", ["SELECT", "INSERT", "UPDATE", "DELETE", "CREATE", "DROP", "TRIGGER", "EVENT"], [.primary: .advice],
            "A former primary with changes of its own waits for a person, and Kingbus cannot see a global read lock."),
        privileges(
            "privileges to undo without triggers", ["REPLICATION_APPLIER"], [.primary: .advice],
            "A former primary waits for a person if undoing its own changes would fire a trigger."),
        privileges(
            "privileges for the binary log", ["RELOAD"], [.primary: .advice],
            "At each change of the primary, writers wait until MySQL has scanned a binlog file, and a lost successor may leave no way back."
        ),
        privileges(
            "privileges for tagged GTIDs", ["TRANSACTION_GTID_TAG"], from: ServerVersion(8, 3, 0), [.primary: .advice],
            "A former primary with a tagged GTID of its own cannot replicate again. Grant it only if all servers run MySQL 8.3 or newer."),
        // It matters only with a setting of the cluster, so the alerts report it.
        Self(
            name: "privileges to enable events", wanted: "SET_ANY_DEFINER, before MySQL 8.2 SET_USER_ID", levels: [.primary: .advice],
            meaning: "With --enable-events, Kingbus cannot enable the scheduled events at a new primary.", reads: []
        ) { _ in [] },
    ]
}

extension ObservedServer {
    /// Whether it is a server of Amazon RDS or Aurora.
    fileprivate var isRDS: Bool { self["aurora_version"] != nil || self["basedir"]?.hasPrefix("/rdsdbbin/") == true }

    /// How to give it a `server_id` of its own. After a new start, its replication asks for the transactions that it has skipped.
    package var newServerID: Remedy { settingForApplier("server_id", to: "\(unusedServerID)") }

    /// A `server_id` that hardly any other server has. It comes from the `server_uuid`, so a hint stays the same.
    package var unusedServerID: UInt32 {
        // FNV-1a.
        let hash = serverUUID.utf8.reduce(UInt32(2_166_136_261)) { ($0 ^ UInt32($1)) &* 16_777_619 }
        return 1 << 20 + hash >> 1
    }
}
