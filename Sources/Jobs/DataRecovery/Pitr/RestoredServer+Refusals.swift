import ClusterAPI
import Common
import MySQLClient

/// The reasons against a recovery on a server, whatever the recovery point is.
extension RestoredServer {
    /// Rows of the table of requirements that matter here besides those for all replicas.
    private static let requirements: Set<String> = ["innodb_force_recovery", "innodb_read_only"]

    /// Checks that the server is not in use, and that its settings let it apply every transaction exactly.
    ///
    /// - Parameters:
    ///   - registered: the servers of failover.
    ///   - log: the cluster's transactions.
    func check(in status: StatusAnswer, registered: [ServerStatus], log: GTIDSet) throws(ToolError) {
        guard facts.release >= PitrPlan.oldestRelease else {
            throw .refusal("it runs MySQL \(facts.version)", "restore the backup on MySQL 5.7 or newer")
        }
        if let channel = facts.channels.first(where: { $0.delaySeconds > 0 }) {
            let (word, name) = (dialect.replica, SQLText.quoted(channel.name))
            throw .refusal(
                "it is a delayed replica of \(channel.source)",
                "to use it for recovery, immediately run on it: STOP \(word) FOR CHANNEL \(name); RESET \(word) ALL FOR CHANNEL \(name);"
                    + " then stop the server, remove auto.cnf, and start it with \(startOptions)")
        }
        if let owner = ownerOfUUID(in: status, registered: registered, log: log) {
            throw .refusal(
                "it has the same server_uuid as \(owner), so it may be that server",
                "specify the server with the restored backup; only if this is that server, restored from a copy of a MySQL data directory:"
                    + " stop it, remove auto.cnf, and start it with \(startOptions); if it has replicated since the restore,"
                    + " restore it again")
        }
        try checkPrivileges()
        try checkUse()
        let findings = findings
        guard findings.isEmpty else { throw .refusal(findings.problems, findings.hint(at: nil)) }
    }

    /// A statement is logged as it was typed. If only the primary ignores letter case, `DROP DATABASE IF EXISTS Shop` does nothing here.
    func check(lowerCaseTableNames upstream: Int) throws(ToolError) {
        guard upstream != 0, !ignoresLetterCase else { return }
        throw .refusal(
            "lower_case_table_names is 0 on this server but \(upstream) on the primary, so statements may not find their tables",
            "restore the backup on a server that was initialized with lower_case_table_names=1")
    }

    /// MySQL 5.7 does not know all events and statements of later releases.
    func check(release upstream: ServerVersion?) throws(ToolError) {
        guard let upstream, upstream >= ServerVersion(8, 0, 0), facts.release < ServerVersion(8, 0, 0) else { return }
        throw .refusal(
            "it runs MySQL \(facts.version), which is older than the primary's version", "restore the backup on the primary's MySQL version"
        )
    }

    /// The note of a recovery survives the load of another dump, which may contain the transactions that the note calls skipped. A dump
    /// leaves all its transactions in `gtid_purged`, and a recovery leaves them in the binlog.
    func checkNoteIsCurrent(on mysql: MySQLSession) throws(ToolError) {
        let logged = facts.executed.subtracting(facts.purged)
        guard note == nil, !skipped.isEmpty, logged == logged.committed(at: facts.serverUUID),
            try mysql.value("SELECT @@log_bin AND @@\(dialect.name(of: "log_replica_updates"))") == "1"
        else { return }
        let variable = dialect.name(of: PitrNote.variable)
        throw .refusal(
            "an earlier recovery has skipped \(skipped.briefText), but a backup seems to have been loaded since",
            "run \(dialect.save) \(variable) = '' after you load a backup; to skip these transactions, the backup must be older")
    }

    /// A dump of MySQL 5.7 omits the default collation of utf8mb4. A later release has another default, which compares text differently.
    func checkCollations(upstream: ServerVersion?, on mysql: MySQLSession) throws(ToolError) {
        guard let upstream, upstream < ServerVersion(8, 0, 0), facts.release >= ServerVersion(8, 0, 0) else { return }
        let query =
            "SELECT CONCAT(table_schema, '.', table_name), collation_name FROM information_schema.columns"
            + " WHERE collation_name LIKE 'utf8mb4%0900%' AND table_schema NOT IN (\(SQLText.list(SQLText.systemDatabases))) LIMIT 1"
        guard let found = try mysql.rows(query).first else { return }
        throw .refusal(
            "\(found[0]) has the collation \(found[1]) on it, which the primary's MySQL 5 does not have",
            "restore the backup on the primary's MySQL version")
    }

    /// A dump sets `gtid_purged` before its first table, so the GTIDs do not show that its load has ended. `super_read_only` would break it.
    func check(_ sessions: ServerSessions) throws(ToolError) {
        guard !sessions.writers.isEmpty else { return }
        throw .refusal(
            "another client is writing to it: \(ServerSessions.text(of: sessions.writers))",
            "wait until the backup is loaded and that client has disconnected")
    }

    /// What a person should know before it applies the log.
    ///
    /// - Parameter endpoint: its address.
    func warnings(at endpoint: String, readingFrom node: HostPort) -> [String] {
        var warnings: [String] = []
        if node.isLoopback || node.isWildcard, HostPort(parsing: endpoint)?.isLoopback == false {
            warnings.append("\(node) is reachable only from the node's own host; set --mysql-advertise on the node")
        }
        if mayHangWithWorkers {
            warnings.append(
                "the applier runs single-threaded, because this MySQL version can hang with parallel workers and relay_log_space_limit")
        }
        if dialect.isOld {
            warnings.append("MySQL \(facts.version) loses the recovery settings on restart; always start it with \(startOptions)")
        }
        return warnings
    }

    /// The options with which a copy of a data directory must be started.
    private var startOptions: String { "--skip-\(dialect.replica.lowercased())-start --super-read-only" }

    /// The server of the cluster that has the same `server_uuid`, in words.
    private func ownerOfUUID(in status: StatusAnswer, registered: [ServerStatus], log: GTIDSet) -> String? {
        let uuid = facts.serverUUID
        if let server = registered.first(where: { $0.serverUUID == uuid }) { return "the registered server \(server.name)" }
        if status.upstream.serverUUID == uuid { return "the upstream" }
        if let replica = status.replicas.first(where: { $0.serverUUID == uuid }) { return "the replica \(replica.shownName)" }
        if let replica = status.goneReplicas.first(where: { $0.serverUUID == uuid }) { return "the replica \(replica.name)" }
        return log.entries.contains { "\($0.source)" == uuid } ? "a primary whose transactions are in the cluster log" : nil
    }

    /// A missing privilege would hide a reason to refuse, or end the command between two statements.
    private func checkPrivileges() throws(ToolError) {
        guard let grants = facts.grants else { return }
        let dynamic = grants.has("SUPER") ? [] : ["REPLICATION CLIENT", "REPLICATION_SLAVE_ADMIN", "SYSTEM_VARIABLES_ADMIN"]
        let wanted =
            ["SELECT", "RELOAD", "REPLICATION SLAVE"]
            + (facts.release < ServerVersion(8, 0, 0) ? ["SUPER"] : ["XA_RECOVER_ADMIN"] + dynamic)
        guard let statement = grants.statement(for: wanted) else { return }
        var error = ToolError.refusal(
            "the MySQL account is missing privileges: \(wanted.filter { !grants.has($0) }.joined(separator: ", "))",
            "log in as root, or run on the server: SET sql_log_bin = 0; \(statement)")
        error.code = .notPermitted
        throw error
    }

    private func checkUse() throws(ToolError) {
        guard replica.replicas.isEmpty else {
            throw .refusal("replicas are connected to it, so it is in use", "specify the server with the restored backup")
        }
        guard !facts.isGroupMember else {
            throw .refusal(
                "it is configured as a Group Replication member",
                "if this is the server with the restored backup, start it without the Group Replication settings")
        }
        let others = facts.channels.filter { $0.name != ownChannel?.name }
        guard let first = others.first else { return }
        let statements = others.map { SQLText.quoted($0.name) }.map {
            "STOP \(dialect.replica) FOR CHANNEL \($0); RESET \(dialect.replica) ALL FOR CHANNEL \($0)"
        }
        let running = others.first { $0.isReceiving || $0.isApplying }
        throw .refusal(
            running.map { "it replicates from \($0.source), so it may be in use" }
                ?? "it has a stopped replication channel from \(first.source), which a restart would start, ignoring the recovery point",
            "if this is the server with the restored backup, run on it: \(statements.joined(separator: "; "))")
    }

    /// All settings that must be changed first.
    private var findings: [Finding] {
        var found = replica.findings.filter { finding in
            Self.requirements.contains(finding.requirement) || finding.levels[.replica].map { $0 != .advice } == true
        }
        var filters = replica.waitingFilters.merging(ownChannel?.filters ?? [:]) { $1 }
        // The table's remedy for a filter is meant for a replica that has used it.
        found.removeAll { filters[$0.name] != nil }
        if note?.filter != nil { for name in ReplayFilter.options { filters[name] = replica.waitingFilters[name] } }
        found += filters.sorted { $0.key < $1.key }.map { Finding($0.key, is: $0.value, Remedy(option: .remove($0.key))) }
        // After a restart, the channel would run with the former server_id.
        if !dialect.isOld { found += facts.findings.filter { $0.requirement == "persisted_globals_load" } }
        if facts.waitsForACK {
            let name = facts.name(of: Requirement.semiSyncSwitch)
            found.append(
                Finding(name, "\(name) is ON, so commits would block waiting for an ACK", Remedy(["\(dialect.save) \(name) = OFF"]))
            )
        }
        return found
    }
}

extension ToolError {
    /// Why a recovery does not begin.
    static func refusal(_ reason: String, _ hint: String) -> ToolError {
        ToolError(.failure, "the server was not changed: \(reason)", hint: hint)
    }
}
