import Common
import MySQLClient

/// Turns a backup into the selected tables as they were at a recovery point, in the private server.
///
/// All that can refuse the backup comes before ``load(_:collations:)``, except for what only its rows can show.
struct BackupReplay {
    /// What the user has allowed or added.
    struct Choices {
        var claims: BackupClaims
        /// These are loaded as a whole.
        var databases: Set<String>
        var workers: Int
        var isDrill: Bool = false
    }

    let path: String
    let backup: any Backup
    var selection: TableSelection
    let log: RestoreLog
    let server: PrivateServer
    let choices: Choices
    let placing: BackupPlacing

    /// The backup's transactions that the cluster knows.
    var gtids: GTIDSet { placing.gtids }

    /// Opens a backup, and finds its place in the log. Only for a data directory, this starts the server.
    init(
        of path: String, _ selection: TableSelection, _ log: RestoreLog, _ server: PrivateServer, _ choices: Choices
    ) async throws(ToolError) {
        let opened = try BackupFormat(of: path)?.open(path, database: choices.claims.database, ignoresLetterCase: log.ignoresLetterCase)
        backup = if let opened { opened } else { try DataDirectory(path, server: server) }
        (self.path, self.selection, self.log, self.server, self.choices) = (path, selection, log, server, choices)
        placing = try await BackupPlacing(of: path, backup.place, choices.claims, in: log)
    }

    /// Refuses a recovery point to which the log does not lead from the backup.
    func check(_ point: RestoreLog.RecoveryPoint) throws(ToolError) {
        let later = gtids.subtracting(point.goal)
        guard later.isEmpty else {
            throw .unusable(
                path, "is too new: it has transactions from after the recovery point: \(later.briefText)", "use an older backup")
        }
        let lost = log.facts.purged.intersection(point.goal).subtracting(gtids)
        guard lost.isEmpty else {
            throw .unusable(
                path, "is too old: transactions that follow it are neither on the nodes nor in an archive: \(lost.briefText)",
                "use a newer backup; if these transactions were skipped with kingbus-ctl upstream skip, choose an earlier recovery point"
                    + " with --before")
        }
        try log.checkReplay(after: gtids, to: point)
    }

    /// Reads the log from the backup to the recovery point, and refuses what cannot be replayed exactly.
    func analysis(to point: RestoreLog.RecoveryPoint) throws(ToolError) -> LogAnalysis {
        try check(point)
        var empty = LogAnalysis(ignoresLetterCase: log.ignoresLetterCase)
        empty.concerns = selection.contains
        let analysis = try log.scan(after: gtids, to: point, with: empty)
        if let statement = analysis.systemZoneStatement, !server.program.hasPrimaryZone {
            throw ToolError(
                .failure,
                "nothing was changed: \(statement.gtid) depends on the primary's system time zone"
                    + (log.facts.systemTimeZone.map { " (\($0))" } ?? "") + ": \(statement.text)",
                hint: "specify that time zone with --server-time-zone, for example Europe/Berlin")
        }
        // A data directory has its prepared transactions.
        if backup.isSQL, let statement = analysis.earlierXA.values.first {
            throw .unusable(path, "is missing the rows of \(statement.gtid), \(statement.text)", ApplierFailure.earlierXAHint)
        }
        return analysis
    }

    /// Starts the server for a dump. That comes before the dump is read, which can take long.
    func startServer(for analysis: LogAnalysis) throws(ToolError) {
        guard !server.isRunning else { return }
        // A dump may lack routines, triggers and events. Without them, row events give the same rows.
        let name = server.program.release >= ServerVersion(8, 0, 26) ? "replica" : "slave"
        try server.initialize()
        if analysis.rowStatements.isEmpty { server.options.append("--\(name)-skip-errors=1305,1360,1539") }
        try server.start(forBytes: 0)
    }

    /// Reads what the backup has. Call it once.
    func survey(for analysis: LogAnalysis) throws(ToolError) -> BackupContents {
        // The triggers and functions of a statement may change any database.
        let named = analysis.rowStatements.isEmpty ? selection.databases?.union(choices.databases) : nil
        let contents = try backup.survey(keeping: named.map { $0.union(analysis.linked(to: $0).keys) }, in: server.folder)
        try placing.check(localEndTime: contents.localEndTime)
        return contents
    }

    /// Decides what is loaded.
    ///
    /// - Parameter harmed: the tables that are known to exist at the recovery point.
    func plan(for analysis: LogAnalysis, _ contents: BackupContents, harmed: Set<TableName> = []) throws(ToolError) -> ReplayPlan {
        let plan = try ReplayPlan(of: path, contents, isSQL: backup.isSQL, selection, analysis, harmed: harmed, choices)
        try backup.check(plan.part)
        return plan
    }

    /// Loads the backup into the server, which runs, and prepares that for the replay.
    ///
    /// - Parameter collations: the default collations of production's databases, if they are known.
    func load(_ plan: ReplayPlan, collations: [String: String] = [:]) throws(ToolError) -> LoadedBackup {
        try server.prepare(forBytes: plan.byteCount, encrypts: plan.encrypts)
        let session = try server.connect()
        try session.addTimeZones(plan.analysis.timeZones.union(plan.part.zone.map { [$0] } ?? []))
        let tally = LoadTally()
        try backup.load(plan.part, into: server, tally)
        if let database = plan.contents.undefinedDatabase, let collation = collations[database], try session.databases().contains(database)
        {
            try session.rows("ALTER DATABASE \(SQLText.identifier(database)) COLLATE \(SQLText.identifier(collation))")
        }
        let loaded = try LoadedBackup(self, plan, tally, session)
        try session.rows(ReplicationWords(of: session.release).resetBinlog)
        try session.rows("SET GLOBAL gtid_purged = '\(gtids.compactText)'")
        return loaded
    }

    /// Applies the log up to a recovery point. This can be repeated with later recovery points.
    ///
    /// - Returns: the statements that have failed and were left out, because no table depends on them.
    func bring(_ loaded: LoadedBackup, to point: RestoreLog.RecoveryPoint) async throws(ToolError) -> [SkippedStatement] {
        let skipped = try await log.replay(on: server, to: point, for: loaded, workers: choices.workers)
        try loaded.checkCascades(in: try server.connect())
        return skipped
    }
}
