import ClusterAPI
import Common

/// What should be changed on a MySQL server before Kingbus reads from it.
struct Diagnosis {
    struct Finding: Codable, Hashable {
        /// The name of a variable, or of another problem.
        var name: String
        /// Nil if it is not a variable.
        @Nullable var value: String?
        /// Whether the change is necessary. Without it, Kingbus cannot use the server, or commits can be lost that replicas or clients have
        /// already seen. All other findings are advice.
        var necessary: Bool
        var meaning: String
        /// Statements that correct it. They can be run at any time.
        var sql: [String]
        /// What must be done besides, or instead.
        @Nullable var remark: String?
    }

    private(set) var findings: [Finding] = []
    private let server: ServerSettings

    /// - Parameter newServerID: a number that no other server has, for a server without one.
    init(of server: ServerSettings, newServerID: UInt32 = .random(in: 1 << 20 ... .max)) {
        self.server = server
        checkVersion()
        guard findings.isEmpty else { return }
        checkIdentity(newServerID)
        checkBinlog()
        checkDurability()
        checkPrivileges()
        checkConnectErrors()
        checkSemiSync()
    }

    // MARK: - Statements

    private var canPersist: Bool { server.version >= ServerVersion(8, 0, 11) }

    private func setting(_ name: String, _ value: String) -> String { "SET \(canPersist ? "PERSIST" : "GLOBAL") \(name) = \(value)" }

    private var fileRemark: String? { canPersist ? nil : "Also change it in my.cnf, or the next restart undoes it." }

    private mutating func add(
        _ name: String, necessary: Bool, _ meaning: String, sql: [String] = [], remark: String? = nil
    ) {
        findings.append(
            Finding(name: name, value: server.variables[name], necessary: necessary, meaning: meaning, sql: sql, remark: remark))
    }

    /// Checks a variable that can be changed at any time. If the server does not have the variable, there is nothing to correct.
    private mutating func expect(_ name: String, _ value: String, necessary: Bool, _ meaning: String) {
        guard let found = server.variables[name], found.uppercased() != value else { return }
        add(name, necessary: necessary, meaning, sql: [setting(name, value)], remark: fileRemark)
    }

    // MARK: - Checks

    private mutating func checkVersion() {
        if server.variables["version"]?.contains("kingbus") == true {
            add("version", necessary: true, "This is a node of a Kingbus cluster.", remark: "Name a MySQL server.")
        } else if server.version.isMariaDB {
            add("version", necessary: true, "Kingbus cannot read from MariaDB, whose GTIDs are different.", remark: "Use a MySQL server.")
        } else if server.version < ServerVersion(5, 6, 5) {
            add("version", necessary: true, "Kingbus needs GTIDs, which MySQL has since 5.6.5.", remark: "Use a newer server.")
        }
    }

    private mutating func checkIdentity(_ newServerID: UInt32) {
        if server.variables["server_id"] == "0" {
            add(
                "server_id", necessary: true, "A server with this number refuses all replicas, and Kingbus connects like a replica.",
                sql: [setting("server_id", "\(newServerID)")], remark: fileRemark)
        }
        expect("enforce_gtid_consistency", "ON", necessary: true, "gtid_mode=ON requires it.")
        guard let mode = server.variables["gtid_mode"], mode != "ON" else { return }
        // The server accepts only one step at a time. Servers before 5.7.6 cannot change it while they run.
        let steps = ["OFF", "OFF_PERMISSIVE", "ON_PERMISSIVE", "ON"]
        let next = steps.drop { $0 != mode }.dropFirst()
        let isDynamic = server.version >= ServerVersion(5, 7, 6)
        add(
            "gtid_mode", necessary: true, "Kingbus identifies transactions by their GTIDs.",
            sql: isDynamic ? next.map { setting("gtid_mode", $0) } : [],
            remark: isDynamic
                ? "All replicas need the same steps. Before the last one, wait until they have caught up, and until SHOW STATUS LIKE 'Ongoing_anonymous_transaction_count' shows 0."
                : "Set gtid_mode=ON, enforce_gtid_consistency=ON and log_slave_updates=ON in my.cnf, and restart the server.")
    }

    private mutating func checkBinlog() {
        if server.variables["log_bin"] == "OFF" {
            add(
                "log_bin", necessary: true, "The server writes no binary log, so there is nothing to pull.",
                remark: "Set log_bin=binlog in my.cnf, and restart the server.")
        }
        let updates = server.variables["log_replica_updates"] == nil ? "log_slave_updates" : "log_replica_updates"
        if server.variables[updates] == "OFF" {
            add(
                updates, necessary: server.isReplica,
                "The binary log lacks what the server receives by replication. Kingbus and its replicas do not get these transactions.",
                sql: canPersist ? ["SET PERSIST_ONLY \(updates) = ON"] : [],
                remark: canPersist ? "Then restart the server." : "Set \(updates)=ON in my.cnf, and restart the server.")
        }
        expect(
            "binlog_format", "ROW", necessary: true,
            "The same statement can change other rows on a replica than here. flashback and change-data tools need rows, too.")
        expect(
            "binlog_row_image", "FULL", necessary: false,
            "Events lack the columns that did not change. flashback and some change-data tools need them.")
        expect("binlog_row_metadata", "FULL", necessary: false, "Events lack the names of columns. Some change-data tools need them.")
        // Before 8.0.21, a member of a group refuses all writes if it has checksums.
        if (server.variables["group_replication_group_name"] ?? "").isEmpty || server.version >= ServerVersion(8, 0, 21) {
            expect("binlog_checksum", "CRC32", necessary: false, "Nobody can recognise an event that was damaged on its way or on a disk.")
        }
        checkExpiry()
        if let bytes = server.variables["max_allowed_packet"].flatMap({ UInt64($0) }), bytes < Self.minPacketBytes {
            add(
                "max_allowed_packet", necessary: false, "mysqlbinlog and flashback cannot restore larger rows on this server.",
                sql: [setting("max_allowed_packet", "1073741824")], remark: fileRemark)
        }
    }

    /// The default of MySQL 8.
    private static let minPacketBytes: UInt64 = 64 << 20
    /// A weekend and a day to repair something.
    private static let minExpirySeconds: UInt64 = 3 * daySeconds
    private static let daySeconds: UInt64 = 86_400

    private mutating func checkExpiry() {
        let meaning = "The server soon removes its binary logs. If Kingbus cannot pull for longer than that, it misses transactions."
        if server.variables["aurora_version"] != nil || server.variables["basedir"]?.hasPrefix("/rdsdbbin/") == true {
            add(
                "binlog retention hours", necessary: false, "RDS and Aurora remove binary logs by this setting, which is not checked here.",
                remark:
                    "Set it with CALL mysql.rds_set_configuration('binlog retention hours', 168). Kingbus was not tried with these services."
            )
        } else if let seconds = server.variables["binlog_expire_logs_seconds"].flatMap({ UInt64($0) }), seconds > 0 {
            guard seconds < Self.minExpirySeconds else { return }
            add(
                "binlog_expire_logs_seconds", necessary: false, meaning,
                sql: [setting("binlog_expire_logs_seconds", "\(7 * Self.daySeconds)")], remark: fileRemark)
        } else if let days = server.variables["expire_logs_days"].flatMap({ UInt64($0) }), days > 0, days < 3 {
            add("expire_logs_days", necessary: false, meaning, sql: [setting("expire_logs_days", "7")], remark: fileRemark)
        }
    }

    private mutating func checkDurability() {
        expect(
            "sync_binlog", "1", necessary: true,
            "If its machine fails, the server can lose transactions that Kingbus has. Kingbus then stops pulling from it.")
        expect(
            "innodb_flush_log_at_trx_commit", "1", necessary: true,
            "If its machine fails, the server's tables can lose transactions that its binary log and all replicas have.")
    }

    private static let minConnectErrors: UInt64 = 10_000

    /// MySQL counts the errors only if it looks up the names of hosts.
    private mutating func checkConnectErrors() {
        guard server.variables["skip_name_resolve"] == "OFF", let count = server.variables["max_connect_errors"].flatMap({ UInt64($0) }),
            count < Self.minConnectErrors
        else { return }
        add(
            "max_connect_errors", necessary: false,
            "After this many interrupted connections in a row, the server blocks a host. Kingbus cannot pull from a host that is blocked.",
            sql: [setting("max_connect_errors", "\(Self.minConnectErrors)")], remark: fileRemark)
    }

    private mutating func checkPrivileges() {
        var missing: [String] = []
        if !server.mayReadBinlog { missing.append("REPLICATION SLAVE") }
        if !server.maySeeStatus { missing.append("REPLICATION CLIENT") }
        guard !missing.isEmpty else { return }
        // The user's name may contain an @, the host may not.
        let at = server.account.lastIndex(of: "@") ?? server.account.endIndex
        let grantee = "\(SQLText.quoted(String(server.account[..<at])))@\(SQLText.quoted(String(server.account[at...].dropFirst())))"
        add(
            "privileges", necessary: true,
            "The user \(server.account) lacks \(missing.joined(separator: " and ")). Kingbus cannot pull as this user.",
            sql: ["GRANT \(missing.joined(separator: ", ")) ON *.* TO \(grantee)"])
    }

    // MARK: - Semi-synchronous replication

    /// Kingbus also works without semi-synchronous replication. Statements that make commits wait for a replica are printed only if a
    /// semi-synchronous replica is connected. Otherwise all commits would wait, and no replica could acknowledge them.
    private mutating func checkSemiSync() {
        let loss = "If this server is lost, so are the transactions that it had not sent yet."
        guard let settings = server.semiSync else {
            let name = server.version >= ServerVersion(8, 0, 26) ? "source" : "master"
            return add(
                "semi-sync", necessary: false, "\(loss) With this plugin, commits can wait until Kingbus has them.",
                sql: ["INSTALL PLUGIN rpl_semi_sync_\(name) SONAME 'semisync_\(name).so'"],
                remark: "Then let Kingbus connect again (kingbus-ctl upstream stop, and start), and run this command once more.")
        }
        if settings.switchName.contains("master"), server.version >= ServerVersion(8, 0, 26) {
            add(
                "semi-sync plugin", necessary: false, "The server has the older plugin, which works, but which MySQL 9 no longer has.",
                remark: "To replace it, first uninstall it and remove its settings. With both plugins, MySQL loads neither.")
        }
        for name in ServerSettings.waitPointNames {
            expect(
                name, "AFTER_SYNC", necessary: settings.isEnabled, "Other clients see a commit before Kingbus has it, and it can be lost.")
        }
        let isConnected = server.semiSyncReplicas > 0
        let connectFirst = "Let Kingbus read from this server first, and run this command again. Commits would wait for it now."
        // ``checkDurability()`` has already checked `sync_binlog`.
        let weaknesses = settings.weaknesses.filter { $0.name != "sync_binlog" }
        if settings.isEnabled {
            for weakness in weaknesses {
                add(
                    weakness.name, necessary: true, weakness.meaning,
                    sql: isConnected ? [setting(weakness.name, weakness.rightValue)] : [], remark: isConnected ? fileRemark : connectFirst)
            }
        } else {
            let statements = weaknesses.map { setting($0.name, $0.rightValue) } + [setting(settings.switchName, "ON")]
            add(
                settings.switchName, necessary: false,
                "\(loss) If this is on, commits wait until Kingbus has them. First upgrade all its nodes to 0.3.0 or newer.",
                sql: isConnected ? statements : [], remark: isConnected ? fileRemark : connectFirst)
        }
        if settings.isEnabled, server.semiSyncReplicas > settings.awaitedReplicas {
            add(
                "semi-sync replicas", necessary: false,
                "\(server.semiSyncReplicas) are connected, and a commit waits for \(settings.awaitedReplicas) of them, which may not be Kingbus.",
                remark: "Switch semi-synchronous replication off on the others.")
        }
    }

    // MARK: - Text

    /// An SQL script that corrects everything. The explanations are in comments.
    var script: String {
        findings.map { finding in
            var title = finding.name
            if let value = finding.value { title += " is \(value.isEmpty ? "empty" : value)" }
            let lines = ["-- \(finding.necessary ? "necessary" : "advice"): \(title)", "--   \(finding.meaning)"]
            // Text from the server must not end a comment. The rest of it would be executed as SQL.
            return (lines + (finding.remark.map { ["--   \($0)"] } ?? []) + finding.sql.map { $0 + ";" }).map { $0.onOneLine + "\n" }
                .joined()
        }.joined(separator: "\n")
    }
}
