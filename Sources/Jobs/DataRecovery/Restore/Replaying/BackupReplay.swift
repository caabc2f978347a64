import ClusterAPI
import Common
import MySQLClient

/// Turns a backup into the selected tables as they were at a cut, in the private server.
///
/// Whole databases are replayed: a filter by table would miss online schema changes and cascades. Databases that statements or foreign keys
/// connect with them are replayed, too.
struct BackupReplay {
    /// What the user has allowed or added.
    struct Choices {
        var trustsBackup: Bool = false
        var acceptedErrant: GTIDSet = GTIDSet()
        var databases: Set<String> = []
        var workers: Int = 8
        var isDrill: Bool = false
    }

    let path: String
    let backup: any Backup
    let selection: TableSelection
    let log: RestoreLog
    let server: PrivateServer
    let choices: Choices
    /// The backup's transactions that the cluster knows.
    let gtids: GTIDSet

    /// Refuses a backup that is not of this cluster, or may not fit its GTIDs.
    init(
        of path: String, _ selection: TableSelection, _ log: RestoreLog, _ server: PrivateServer, _ choices: Choices
    ) throws(ToolError) {
        backup = try openBackup(at: path, for: server, ignoresLetterCase: log.ignoresLetterCase)
        (self.path, self.selection, self.log, self.server, self.choices) = (path, selection, log, server, choices)
        let executed = try log.executed()
        gtids = backup.gtids.intersection(executed)
        guard !gtids.isEmpty else {
            throw .unusable(
                path, "has none of this cluster's transactions", "name a backup of this cluster's primary or of one of its replicas")
        }
        let unknown = backup.gtids.subtracting(executed)
        guard unknown.isSubset(of: choices.acceptedErrant) else {
            let isLater = unknown.entries.allSatisfy { entry in executed.entries.contains { $0.tsid == entry.tsid } }
            throw .unusable(
                path, "has transactions that the log does not have: \(unknown.briefText)",
                (isLater ? "it may be newer than the log's end" : "a replica has committed them, as it can while mysqldump runs there")
                    + "; if they have changed no data, add --accept-errant \(unknown.compactText)")
        }
        if let inconsistency = backup.inconsistency, !choices.trustsBackup {
            throw .unusable(path, "may not fit its GTIDs: \(inconsistency.reason)", inconsistency.advice)
        }
    }

    /// Refuses a cut to which the log does not lead from the backup.
    func check(_ cut: RestoreLog.Cut) throws(ToolError) {
        let later = gtids.subtracting(cut.goal)
        guard later.isEmpty else {
            throw .unusable(path, "is too new: it has transactions from after the cut: \(later.briefText)", "use an older backup")
        }
        let lost = log.facts.purged.intersection(cut.goal).subtracting(gtids)
        guard lost.isEmpty else {
            throw .unusable(
                path, "is too old: neither the nodes nor an archive have the transactions after it: \(lost.briefText)",
                "use a newer backup; if upstream skip has left them out, choose a cut before them with --before")
        }
        try log.checkReplay(after: gtids, to: cut)
    }

    /// Reads the log from the backup to the cut, and refuses what cannot be replayed exactly.
    func analysis(to cut: RestoreLog.Cut) throws(ToolError) -> LogAnalysis {
        try check(cut)
        var empty = LogAnalysis(ignoresLetterCase: log.ignoresLetterCase)
        empty.concerns = selection.contains
        let analysis = try log.scan(after: gtids, to: cut, with: empty)
        if let statement = analysis.systemZoneStatement, !server.program.hasPrimaryZone {
            throw ToolError(
                .failure,
                "nothing was changed: \(statement.gtid) depends on the time zone of the primary's machine"
                    + (log.facts.systemTimeZone.map { " (\($0))" } ?? "") + ": \(statement.text)",
                hint: "name that zone with --server-time-zone, for example Europe/Berlin")
        }
        // A data directory has its prepared transactions.
        if !server.isRunning, let statement = analysis.earlierXA.values.first {
            throw .unusable(path, "lacks the rows of \(statement.gtid), \(statement.text)", ApplierFailure.earlierXAHint)
        }
        return analysis
    }

    /// The databases that are known to be needed before the backup is loaded; nil for all.
    func databases(for analysis: LogAnalysis) -> Set<String>? {
        // The triggers and functions of a statement may change any database.
        guard let selected = selection.databases, analysis.rowStatements.isEmpty else { return nil }
        let named = selected.union(choices.databases)
        return named.union(analysis.linked(to: named).keys)
    }

    /// Loads the backup, and prepares the server for the replay.
    ///
    /// - Parameter collations: the default collations of production's databases, if they are known.
    func load(for analysis: LogAnalysis, collations: [String: String] = [:]) throws(ToolError) -> LoadedBackup {
        if !server.isRunning {
            // A dump may lack routines, triggers and events. Without them, row events give the same rows.
            let name = server.program.release >= ServerVersion(8, 0, 26) ? "replica" : "slave"
            try server.initialize(forBytes: backup.estimatedBytes)
            if analysis.rowStatements.isEmpty { server.options.append("--\(name)-skip-errors=1305,1360,1539") }
            try server.start(forBytes: backup.estimatedBytes)
        }
        let session = try server.connect()
        try session.addTimeZones(analysis.timeZones)
        var databases = databases(for: analysis)
        try backup.load(databases, into: server)
        while let loaded = databases {
            let linked = try ServerForeignKey.all(in: session).flatMap { key in
                let ends: Set = [key.child.database, key.parent.database]
                return ends.isDisjoint(with: loaded) ? [] : ends
            }
            let added = Set(linked).union(analysis.linked(to: loaded.union(linked)).keys).subtracting(loaded)
            guard !added.isEmpty else { break }
            try backup.load(added, into: server)
            databases = loaded.union(added)
        }
        if let database = backup.undefinedDatabase, let collation = collations[database], try session.databases().contains(database) {
            try session.rows("ALTER DATABASE \(SQLText.identifier(database)) COLLATE \(SQLText.identifier(collation))")
        }
        if backup.isSQL, !analysis.rowStatements.isEmpty { try session.addDefiners() }
        let present = try session.databases()
        let all = databases ?? present.union(analysis.changedDatabases).subtracting(SQLText.systemDatabases)
        let loaded = try LoadedBackup(self, databases: all, analysis, session)
        try session.rows(session.release >= ServerVersion(8, 2, 0) ? "RESET BINARY LOGS AND GTIDS" : "RESET MASTER")
        try session.rows("SET GLOBAL gtid_purged = '\(gtids.compactText)'")
        return loaded
    }

    /// Applies the log up to a cut. This can be repeated with later cuts.
    func bring(_ loaded: LoadedBackup, to cut: RestoreLog.Cut) async throws(ToolError) {
        try await log.replay(on: server, to: cut, for: loaded, workers: choices.workers)
        try loaded.checkCascades(in: try server.connect())
    }
}
