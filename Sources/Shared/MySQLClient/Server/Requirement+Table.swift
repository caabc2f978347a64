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
            if facts.isKingbus { return Remedy(remark: "This is a Kingbus node. Specify a MySQL server.") }
            if release.isMariaDB { return Remedy(remark: "MariaDB uses a different GTID format. Use a MySQL server.") }
            return release < ServerVersion(5, 6, 5) ? Remedy(remark: "GTIDs require MySQL 5.6.5 or newer. Use a newer server.") : nil
        },
        Requirement(
            name: "version for failover", wanted: "MySQL 8.0.26 or newer", levels: obstacleForRegistered,
            meaning: "Kingbus cannot promote or fence an older server.", reads: []
        ) { facts in
            guard let version = facts["version"], ServerVersion(parsing: version) < ServerVersion(8, 0, 26) else { return [] }
            return [Finding("version", is: version, Remedy(remark: "Use MySQL 8.0.26 or newer."))]
        },
        variable(
            "server_id", "not 0, and different on each server", obstacleForAll,
            "A server with server_id 0 does not replicate. A replica silently skips transactions that have its own server_id."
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
                "Repeat these steps on all replicas. Before the last step, wait until the replicas have caught up and SHOW STATUS LIKE "
                + "'Ongoing_anonymous_transaction_count' shows 0."
            return remedy
        },
        variable(
            "group_replication_group_name", "empty", obstacleForRegistered,
            "Group Replication chooses its own primary. With Kingbus, two servers would accept writes."
        ) { name, _ in
            name.isEmpty
                ? nil : Remedy(remark: "Do not register Group Replication members. To read their binlog, use kingbus-ctl upstream set.")
        },
    ]

    // MARK: - The binary log

    /// A weekend and a day to repair something.
    private static let minExpiryDays: UInt64 = 3
    private static let daySeconds: UInt64 = 86_400
    private static let expiry =
        "The server purges its binlogs early. If Kingbus cannot read from it for longer than the retention time, transactions are missed."

    private static let binlog: [Requirement] = [
        variable("log_bin", "ON", obstacleForSources, "The server writes no binlog, so there is nothing to read.") { value, _ in
            value == "ON" ? nil : Remedy(option: .write("log_bin=binlog"))
        },
        variable(
            "log_replica_updates", is: "ON", isDynamic: false, [.upstream: .advice, .primary: .obstacle],
            "Replicated transactions are not written to the server's binlog, so Kingbus and its replicas do not receive them."),
        variable(
            "binlog_format", "ROW", obstacleForSources,
            "A statement can change different rows on a replica than on its source. flashback and CDC tools also require row events."
        ) { value, facts in value.uppercased() == "ROW" ? nil : facts.settingForApplier("binlog_format", to: "ROW") },
        Requirement(
            name: "binlog_do_db, binlog_ignore_db", wanted: "not set", levels: [.upstream: .warning, .primary: .obstacle],
            meaning: "Changes to the filtered databases are not written to the binlog, so they exist only on this server.", reads: []
        ) { facts in
            // Once the filter is gone, nothing shows that the replicas differ.
            let isSource = facts.channel == nil || !facts.isReplicating && !facts.isReadOnly
            let remark =
                "Its replicas are missing the filtered changes. Re-clone each replica with servers add --clone --from-primary. "
                + CloneDonors.condition
            return facts.binlogFilters.sorted { $0.key < $1.key }.map {
                Finding($0.key, is: $0.value, Remedy(option: .remove($0.key), remark: isSource ? remark : nil))
            }
        },
        variable(
            "binlog_error_action", is: "ABORT_SERVER", [.upstream: .warning, .primary: .warning],
            "After a binlog write error, the server continues without a binlog, and its commits do not wait for Kingbus."
        ).refusingNewServers,
        variable(
            "init_connect", "leaves sql_log_bin on", [.upstream: .warning, .primary: .warning],
            "Changes made with sql_log_bin=0 are not written to the binlog, so they exist only on this server."
        ) { text, facts in
            // A common audit of logins switches the binlog off for one INSERT, and then on again.
            let last = text.lowercased().matches(of: /sql_log_bin`?\s*:?=\s*['"]?(\w*)/).last
            return last.map { ["1", "on", "true"].contains($0.1) } == false ? facts.setting("init_connect", to: "''") : nil
        }.refusingNewServers,
        variable(
            "binlog_row_image", is: "FULL", [.upstream: .advice, .primary: .advice],
            "Row events omit unchanged columns. Some CDC tools need these columns, and so does undoing changes."),
        variable(
            "binlog_row_metadata", is: "FULL", [.upstream: .advice], "The binlog has no column names. Some CDC tools need them."),
        variable(
            "binlog_checksum", "CRC32", [.upstream: .advice], "Events that were corrupted in transit or on disk cannot be detected."
        ) {
            value, facts in
            // An older group accepts no writes with checksums.
            value == "CRC32" || facts.isGroupMember && facts.release < ServerVersion(8, 0, 21)
                ? nil : facts.setting("binlog_checksum", to: "CRC32")
        },
        Requirement(
            name: "binlog retention hours", wanted: "168, on RDS and Aurora", levels: [.upstream: .advice],
            meaning: "RDS and Aurora purge binlogs according to this setting, which Kingbus does not check.",
            reads: ["aurora_version", "basedir"]
        ) { facts in
            let remark =
                "Set it with CALL mysql.rds_set_configuration('binlog retention hours', 168). Kingbus is untested with these services."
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

    private static let suspicion =
        "After any crash, a registered server is marked suspect (it may be missing rows) and needs a new copy of the data."

    private static let needsSyncs: [Role: Level] = [.upstream: .warning, .registered: .warning, .primary: .warning]

    /// A server without a binlog stores its GTIDs only together with their rows, so it needs no syncs.
    private static func sync(_ name: String, _ risk: String) -> Requirement {
        variable(name, "1", needsSyncs, "\(risk) \(suspicion)", reads: ["log_bin"]) { value, facts in
            value == "1" || facts["log_bin"] == "OFF" ? nil : facts.setting(name, to: "1")
        }
    }

    private static let durability: [Requirement] = [
        sync("sync_binlog", "After a power failure, the server can be missing transactions that Kingbus has."),
        sync("innodb_flush_log_at_trx_commit", "After a power failure, the server can be missing rows although it has their GTIDs."),
        variable(
            "default_storage_engine", is: "InnoDB", [.primary: .warning],
            "Nontransactional tables change before Kingbus has the change, and a crash can corrupt them."),
        variable("innodb_force_recovery", is: "0", isDynamic: false, [.primary: .obstacle], "The server rejects all writes."),
        variable("innodb_read_only", is: "OFF", isDynamic: false, [.primary: .obstacle], "The server rejects all writes."),
        variable("transaction_read_only", is: "OFF", [.primary: .obstacle], "Clients cannot write to the server."),
    ]

    // MARK: - Replication

    private static let replication: [Requirement] = [
        Requirement(
            name: "replicate_…", wanted: "no filter", levels: changesRows,
            meaning: "The server records the GTIDs of filtered transactions, so it appears to have commits that it is missing.", reads: []
        ) { facts in
            (facts.channel?.filters ?? [:]).sorted { $0.key < $1.key }.map { name, value in
                // A filter can come from a statement or from my.cnf, and the server does not report which.
                let statements = ["STOP REPLICA", "CHANGE REPLICATION FILTER \(name.uppercased()) = ()", "START REPLICA"]
                return Finding(name, is: value, Remedy(statements.map(facts.onDefaultChannel), option: .remove(name), needsCopy: true))
            }
        },
        channel("IGNORE_SERVER_IDS", "()", changesRows, "The server skips transactions from these server ids.") {
            $0.ignoredServerIDs.isEmpty ? nil : $0.ignoredServerIDs
        },
        channel("SOURCE_DELAY", "0", changesRows, "In a failover, writes would block for this delay while the server catches up.") {
            $0.delaySeconds == 0 ? nil : "\($0.delaySeconds)"
        },
        channel("SOURCE_AUTO_POSITION", "1", [.primary: .obstacle], "Kingbus cannot switch the server's source to another node.") {
            $0.usesGTIDs ? nil : "0"
        },
        Requirement(
            name: "channels", wanted: "only the default channel", levels: obstacleForRegistered,
            meaning: "The server receives transactions that the other servers do not have.", reads: []
        ) { facts in
            facts.channels.filter(\.isImporting).map {
                Finding("channels", "it also replicates on the channel \(SQLText.quoted($0.name))", Remedy($0.removal))
            }
        },
        Requirement(
            name: "stopped channels", wanted: "none, except those that Kingbus has disabled",
            levels: [.registered: .warning, .primary: .warning],
            meaning:
                "A replica starts all its channels when it restarts, and then receives transactions that the other servers do not have.",
            reads: []
        ) { facts in
            facts.namedChannels.filter { !$0.isRunning && !$0.isDisabled }.map {
                Finding("channels", "it also has the stopped channel \(SQLText.quoted($0.name))", Remedy($0.removal))
            }
        }.refusingNewServers,
        Requirement(
            name: "binlog_format of a replica", wanted: "ROW or MIXED", levels: [.replica: .warning, .registered: .warning],
            meaning: "Replication stops at the first row event, because the server cannot write it to its own binlog.", reads: []
        ) { facts in
            guard facts["binlog_format"] == "STATEMENT", facts["log_bin"] == "ON", facts["log_replica_updates"] == "ON" else { return [] }
            return [Finding("binlog_format", is: "STATEMENT", facts.settingForApplier("binlog_format", to: "ROW"))]
        },
        variable(
            "replica_skip_errors", "OFF", changesRows, "The server skips changes that it cannot apply, so its data can diverge."
        ) { value, facts in value == "OFF" || value.isEmpty ? nil : Remedy(option: .remove(facts.name(of: "replica_skip_errors"))) },
        variable("replica_exec_mode", is: "STRICT", changesRows, "The server ignores missing and duplicate rows, so its data can diverge."),
        variable(
            "replica_type_conversions", "without ALL_LOSSY", [.replica: .warning, .primary: .warning],
            "The server truncates values that do not fit its columns."
        ) { value, facts in value.contains("ALL_LOSSY") ? facts.setting("replica_type_conversions", to: "''") : nil }.refusingNewServers,
        variable(
            "sql_mode", "without PAD_CHAR_TO_FULL_LENGTH", [.replica: .warning, .registered: .warning, .primary: .warning],
            "The server cannot switch to another node, because MySQL pads the addresses in its source list with spaces."
        ) { value, facts in
            let padding = "PAD_CHAR_TO_FULL_LENGTH"
            guard value.contains(padding), ReplicationWords(of: facts.release).hasSource else { return nil }
            let others = value.split(separator: ",").filter { $0 != padding }.joined(separator: ",")
            var remedy = facts.settingForApplier("sql_mode", to: SQLText.quoted(others))
            // After its first attempt, the channel keeps a namespace that consists of spaces.
            if facts.channel?.source.host.hasSuffix(" ") == true {
                remedy.statements.insert(facts.onDefaultChannel("CHANGE REPLICATION SOURCE TO NETWORK_NAMESPACE = ''"), at: 1)
            }
            remedy.remark = "An application that needs the mode can set it in its sessions."
            return remedy
        },
        variable(
            "replica_max_allowed_packet", atLeast: 1 << 30, better: 1 << 30, [.replica: .advice, .primary: .advice],
            "Replication stops at a larger event."),
        variable(
            "lower_case_table_names", "the same on all servers", [.primary: .warning], "A replica may not find the primary's tables."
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
            return facts.channel.flatMap(wrongValue).map { [Finding(name, is: $0, Remedy(statements.map(facts.onDefaultChannel)))] } ?? []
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
            return [Finding("semi-sync", "the semi-sync plugin is not installed", Remedy(facts.despiteReadOnly([plugin.installation])))]
        },
        semiSync("timeout", "4294967295", "After this time without an ACK, the server confirms commits that exist on no other server."),
        semiSync("wait_no_replica", "ON", "While Kingbus is disconnected, the server confirms commits that exist on no other server."),
        semiSync(
            "wait_for_replica_count", "1",
            "The whole cluster counts as one replica. Commits would also wait for other replicas, or only for other replicas."),
        semiSync("wait_point", "AFTER_SYNC", "Other clients can read changes that exist only on this server."),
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
            "If this server is lost, its unsent transactions are lost too. With semi-sync enabled, commits wait until Kingbus has them."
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
            return [Finding("semi-sync replicas", problem, Remedy(remark: "Disable semi-sync on the other replicas."))]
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
            meaning: "At startup, a replica fails to apply this value and skips later persisted settings, so it can start writable.",
            reads: []
        ) { facts in
            guard facts.persisted?["binlog_format"] != nil else { return [] }
            // A script must not run the statement by itself, because my.cnf may have another format.
            let remark = "First set binlog_format=ROW in its my.cnf. Then run on that server: RESET PERSIST IF EXISTS binlog_format."
            return [Finding("saved binlog_format", "it could start writable, because binlog_format is persisted", Remedy(remark: remark))]
        },
        variable(
            "persisted_globals_load", "ON", [.primary: .obstacle],
            "The server ignores SET PERSIST, so a former primary would start writable, and its commits would not wait for Kingbus."
        ) { value, _ in value == "ON" ? nil : Remedy(option: .remove("persisted_globals_load")) },
        Requirement(
            name: "super_read_only", wanted: "persisted as ON, and read_only not persisted as OFF",
            levels: [.registered: .restored, .primary: .restored],
            meaning: "The server would start writable, although another server may be the primary by then.", reads: []
        ) { facts in
            // MySQL applies saved values in the order in which they were saved, and read_only=OFF also ends super_read_only.
            guard let saved = facts.persisted, saved["super_read_only"] != "ON" || saved["read_only"] == "OFF" else { return [] }
            return [Finding("super_read_only", "it could accept writes after its next restart", Remedy(readOnlyStart))]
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
        variable("log_error_suppression_list", "without MY-011145 and MY-011153", [.primary: .advice], shutdownLog) { value, facts in
            let codes = value.uppercased().split { $0 == "," || $0.isWhitespace }
            let others = codes.filter { !$0.contains(/^(MY-)?0*111(45|53)$|^ER_SEMISYNC_(FORCED_SHUTDOWN|WAIT_FOR_BINLOG_TIMEDOUT)$/) }
            return others == codes ? nil : facts.setting("log_error_suppression_list", to: SQLText.quoted(others.joined(separator: ",")))
        },
        variable(
            "log_error_services", "with log_sink_internal or log_sink_json, and only the built-in filter", [.primary: .advice], shutdownLog
        ) {
            value, facts in
            let isRead = value.contains(/log_sink_(internal|json)/) && !value.contains("log_filter_dragnet")
            return isRead ? nil : facts.setting("log_error_services", to: "'log_filter_internal; log_sink_internal'")
        },
    ]

    private static let shutdownLog =
        "Kingbus cannot read the error log of the previous run, so it mistakes a shutdown that was killed midway for a crash."

    /// The statements after which a server starts read-only.
    package static let readOnlyStart = ["RESET PERSIST IF EXISTS read_only", "SET PERSIST_ONLY super_read_only = ON"]

    // MARK: - Connections

    private static let connections: [Requirement] = [
        variable(
            "max_connect_errors", "at least 100, or skip_name_resolve=ON", [.primary: .advice],
            "A stalled server counts aborted connection attempts as errors, and can block the nodes' addresses.",
            reads: ["skip_name_resolve"]
        ) { value, facts in
            UInt64(value) ?? .max < 100 && facts["skip_name_resolve"] != "ON" ? facts.setting("max_connect_errors", to: "1000000") : nil
        },
        Requirement(
            name: "max_connect_errors of an upstream", wanted: "at least 10000, or skip_name_resolve=ON", levels: [.upstream: .advice],
            meaning:
                "After this many consecutive interrupted connections, the server blocks a host. A node on that host cannot connect.",
            reads: []
        ) { facts in
            let name = "max_connect_errors"
            guard let value = facts[name], UInt64(value) ?? .max < 10_000, facts["skip_name_resolve"] == "OFF" else { return [] }
            return [Finding(name, is: value, facts.setting(name, to: "10000"))]
        },
        variable(
            "max_user_connections", "0, or at least 20", [.registered: .warning, .primary: .warning],
            "Each node needs up to three connections, and the leader five more. With a limit of 100 or more, a node keeps up to four "
                + "more for a failover."
        ) { value, facts in (1..<20).contains(UInt64(value) ?? 0) ? facts.setting("max_user_connections", to: "0") : nil },
        variable(
            "default_password_lifetime", "0", [.upstream: .advice, .primary: .advice], "The password of the Kingbus account may expire."
        ) { value, facts in
            value == "0" ? nil : Remedy(["ALTER USER \(facts.grants?.account ?? "kingbus") PASSWORD EXPIRE NEVER"], isForPrimary: true)
        },
    ]

    // MARK: - Percona Server

    /// Only Percona's servers are asked for these.
    static let perconaVariables = [
        "wsrep_provider", "binlog_space_limit", "thread_handling", "thread_pool_oversubscribe", ObservedServer.rocksDBSyncVariable,
    ]

    /// The highest value of `thread_pool_oversubscribe`.
    private static let maxOversubscribe: UInt64 = 1000

    private static let percona: [Requirement] = [
        Requirement(
            name: "wsrep_provider", wanted: "none", levels: obstacleForRegistered,
            meaning: "Every member of an XtraDB Cluster accepts writes, so Kingbus cannot restrict writes to one server.", reads: []
        ) { facts in
            guard let provider = facts["wsrep_provider"], !["", "none"].contains(provider) else { return [] }
            return [Finding("wsrep_provider", is: provider, Remedy(remark: "Do not register the members of an XtraDB Cluster."))]
        },
        Requirement(
            name: "binlog_space_limit", wanted: "0", levels: [.upstream: .advice, .primary: .advice],
            meaning: "Percona Server purges its oldest binlogs at this size, even if Kingbus has not read them.", reads: []
        ) { facts in
            guard let limit = facts["binlog_space_limit"], limit != "0" else { return [] }
            return [Finding("binlog_space_limit", is: limit, Remedy(option: .remove("binlog_space_limit")))]
        },
        // The pool assigns sessions to its groups in turn, so all writers can be in one group.
        Requirement(
            name: "thread_handling", wanted: "one-thread-per-connection, or thread_pool_oversubscribe at least max_connections",
            levels: [.primary: .warning],
            meaning: "Commits that wait for an ACK fill Percona's thread pool. It then serves no login, so Kingbus cannot send the ACK.",
            reads: []
        ) { facts in
            guard facts["thread_handling"] == "pool-of-threads", let limit = facts["max_connections"].flatMap({ UInt64($0) }),
                facts["thread_pool_oversubscribe"].flatMap({ UInt64($0) }) ?? 0 < limit
            else { return [] }
            let remedy = Remedy(option: .write("thread_handling=one-thread-per-connection"))
            return [
                Finding(
                    "thread_handling", is: "pool-of-threads",
                    limit > maxOversubscribe ? remedy : facts.setting("thread_pool_oversubscribe", to: "\(limit)"))
            ]
        }.refusingNewServers,
        Requirement(
            name: ObservedServer.rocksDBSyncVariable, wanted: "1, with MyRocks", levels: needsSyncs,
            meaning: "After a power failure, MyRocks tables can be missing rows although the server has their GTIDs. \(suspicion)",
            reads: []
        ) { facts in
            let name = ObservedServer.rocksDBSyncVariable
            guard let value = facts[name], value != "1", facts["log_bin"] != "OFF" else { return [] }
            return [Finding(name, is: value, facts.setting(name, to: "1"))]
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
            "privileges to read the binlog", ["REPLICATION SLAVE", "REPLICATION CLIENT"],
            [.upstream: .obstacle, .registered: .obstacle, .primary: .obstacle],
            "Kingbus cannot read the binlog with this account."),
        privileges(
            "privileges for failover",
            [
                "PROCESS", "SYSTEM_VARIABLES_ADMIN", "PERSIST_RO_VARIABLES_ADMIN", "CONNECTION_ADMIN", "REPLICATION_SLAVE_ADMIN",
                "SYSTEM_USER",
            ],
            obstacleForRegistered, "Kingbus cannot promote or fence the server."),
        Requirement(
            name: "authentication plugin", wanted: "caching_sha2_password, from MySQL 8.0 on",
            levels: [.upstream: .advice, .primary: .advice],
            meaning: "After an upgrade to MySQL 8.4, an account with mysql_native_password cannot log in.", reads: []
        ) { facts in
            // The remedy is only a remark, because a script that ran the statement would replace the password.
            func finding(_ problem: String, _ account: String) -> [Finding] {
                [Finding("authentication plugin", problem, Remedy(remark: ServerAccounts.conversion(of: account)))]
            }
            let native = facts.accounts?.unlocked.filter { $0.plugin == ServerAccounts.nativePlugin } ?? []
            if let first = native.first { return finding("these accounts use mysql_native_password: \(native.brief)", first.name) }
            guard facts.hasNativePassword, facts.release >= ServerVersion(8, 0, 4), let account = facts.grants?.account else { return [] }
            return finding("the Kingbus account uses mysql_native_password", account)
        },
        Requirement(
            name: "privileges to check accounts", wanted: "SELECT on mysql.user, while mysql_native_password is active",
            levels: [.primary: .advice], meaning: "Kingbus cannot see which accounts an upgraded server would lock out.", reads: []
        ) { facts in
            guard let accounts = facts.accounts, !accounts.areListed, accounts.activePlugins.contains(ServerAccounts.nativePlugin),
                let account = facts.grants?.account
            else { return [] }
            // These columns have no password hashes.
            let remedy = Remedy(["GRANT SELECT (User, Host, plugin, account_locked) ON mysql.user TO \(account)"], isForPrimary: true)
            return [Finding("privileges", "the Kingbus account is missing SELECT on mysql.user", remedy)]
        },
        // MySQL keeps the privileges of a session with a role in that session. Without one, SET GLOBAL and KILL wait for the lock of the accounts.
        Requirement(
            name: "default role", wanted: "any, even an empty one", levels: [.primary: .advice],
            meaning:
                "While a CREATE USER or GRANT is blocked on a former primary, Kingbus cannot fence that server, and nobody can log in.",
            reads: []
        ) { facts in
            guard facts.lacksRole, let account = facts.grants?.account else { return [] }
            let remedy = Remedy(defaultRole(for: account), isForPrimary: true)
            return [Finding("default role", "the Kingbus account has no default role", remedy)]
        },
        Requirement(
            name: "privileges for monitoring", wanted: "SELECT on performance_schema", levels: [.primary: .warning],
            meaning: shutdownLog, reads: []
        ) { facts in
            guard let grants = facts.grants, !grants.has("SELECT", database: "performance_schema", table: "error_log") else { return [] }
            let remedy = Remedy(["GRANT SELECT ON performance_schema.* TO \(grants.account)"], isForPrimary: true)
            return [Finding("privileges", "the Kingbus account is missing SELECT on performance_schema", remedy)]
        },
        privileges(
            "privileges for rollback", ["SELECT", "INSERT", "UPDATE", "DELETE", "CREATE", "DROP", "TRIGGER", "EVENT"], [.primary: .advice],
            "A former primary with unacknowledged transactions waits for an operator, and Kingbus cannot detect a global read lock."),
        privileges(
            "privileges for rollback without triggers", ["REPLICATION_APPLIER"], [.primary: .advice],
            "A former primary waits for an operator if rolling back its unacknowledged transactions would fire a trigger."),
        privileges(
            "privileges to flush and reset the binlog", ["RELOAD"], [.primary: .advice],
            "At each primary change, writes block while MySQL scans a binlog file. If the new primary is lost, Kingbus may be unable "
                + "to fail back."
        ),
        privileges(
            "privileges for tagged GTIDs", ["TRANSACTION_GTID_TAG"], from: ServerVersion(8, 3, 0), [.primary: .advice],
            "A former primary with an errant tagged GTID cannot replicate again. Grant this only if all servers run MySQL 8.3 or newer."),
        // It matters only if scheduled events exist, so the alerts report it.
        Self(
            name: "privileges to enable events", wanted: "SET_ANY_DEFINER, before MySQL 8.2 SUPER", levels: [.primary: .advice],
            meaning: "Kingbus cannot enable the scheduled events on a new primary.", reads: []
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
