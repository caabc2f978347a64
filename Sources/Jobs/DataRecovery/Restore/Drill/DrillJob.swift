import BinlogInput
import ClusterAPI
import Common
import Job
import MySQLClient
import MySQLWire

/// Proves a backup: it restores it, rolls it forward to now, and compares its tables with those of a running server.
struct DrillJob: PlannedJob {
    /// The result, as `--output json` prints it.
    struct Result: Encodable {
        var backup: BackupReport
        var restoredGTIDSet: String
        var transactions: UInt64
        var tables: Int
        /// How long the load and the replay took.
        var seconds: UInt64
        /// The server with which the tables were compared.
        @Nullable var comparedWith: String?
        /// Tables that could not be compared, because they were altered meanwhile or have no snapshots.
        var notCompared: [String]
        /// The FLOAT columns of which a dump has only six digits.
        var roundedColumns: [String]
        var skippedStatements: [SkippedStatement]
        /// The triggers, routines, views and events that the backup lacks, if the user has accepted that.
        var missingObjects: [String]
        /// The kinds of objects that the user of `--compare` may not see.
        var unseenObjects: [String]

        enum CodingKeys: String, CodingKey {
            case backup, transactions, tables, seconds
            case restoredGTIDSet = "restored_gtid_set"
            case comparedWith = "compared_with"
            case notCompared = "not_compared"
            case roundedColumns = "rounded_columns"
            case skippedStatements = "skipped_statements"
            case missingObjects = "missing_objects"
            case unseenObjects = "unseen_objects"
        }

        private var objectText: String {
            let lacking = missingObjects.isEmpty ? nil : "The backup is missing \(Wording.list(missingObjects))."
            let unseen =
                unseenObjects.isEmpty
                ? nil : "Not compared, because the account has no TRIGGER or EVENT privilege: \(unseenObjects.joined(separator: " and "))"
            return [lacking, unseen, comparedWith == nil || unseen != nil ? backup.omissionText : nil].compactMap { $0.map { $0 + "\n" } }
                .joined()
        }

        var text: String {
            let count = Wording.count(UInt64(tables), "table", "tables")
            let compared = comparedWith.map { "The rows match those on \($0)." } ?? "The rows were not compared; use --compare to do so."
            let rest =
                notCompared.isEmpty
                ? "" : "Not compared, because they changed during the drill or exist only in memory: \(Wording.list(notCompared))\n"
            return "The restore drill passed: \(count) and \(Wording.transactions(transactions)) in \(seconds) s. \(compared)\n" + rest
                + backup.faultText + TableShape.note(onRounded: roundedColumns) + SkippedStatement.text(of: skippedStatements) + objectText
        }
    }

    /// How long the log may be behind the compared server.
    private static let logTimeout = Duration.seconds(60)

    let replay: BackupReplay
    /// The server of `--compare`.
    let compared: Credentials?
    let zone: Zone
    private let backup: BackupReport
    /// The end of the log at the beginning of the job.
    private let firstEnd: RestoreLog.RecoveryPoint
    private let start: ContinuousClock.Instant

    /// - Parameter start: when the command began to open the backup.
    /// - Throws: if the log does not lead from the backup to its end.
    init(_ replay: BackupReplay, compared: Credentials?, zone: Zone, since start: ContinuousClock.Instant) async throws(ToolError) {
        firstEnd = try await replay.log.recoveryPoint(at: .end)
        try replay.check(firstEnd)
        backup = try await BackupReport(replay)
        (self.replay, self.compared, self.zone, self.start) = (replay, compared, zone, start)
    }

    /// A drill changes no server, so it does not ask.
    ///
    /// - Throws: in a dry run, each refusal of the backup that needs no load.
    func propose(in dialogue: Dialogue) throws(ToolError) -> Bool {
        dialogue.show([backup.text(in: zone)])
        guard dialogue.isDryRun else { return true }
        _ = try plan(for: try replay.analysis(to: firstEnd))
        let comparison = compared.map { ", for comparison with \(HostPort(host: $0.url.host, port: $0.url.port))" } ?? ""
        return try dialogue.allows("Restores \(replay.selection.text) up to the present on a temporary MySQL server\(comparison)")
    }

    /// - Throws: why the backup is not proved.
    func perform(in dialogue: Dialogue) async throws(ToolError) -> Result {
        let log = replay.log
        var (backup, comparing) = (backup, Duration.zero)
        var snapshot: ReplicaSnapshot?
        if let compared {
            dialogue.show(["Reading the tables on \(HostPort(host: compared.url.host, port: compared.url.port)) …"])
            let began = ContinuousClock.now
            snapshot = try ReplicaSnapshot(of: compared, replay.selection, after: replay.gtids, asDumped: replay.backup.isSQL)
            if let snapshot { try await waitForLog(toHave: snapshot) }
            comparing += .now - began
        }
        let end = try await log.recoveryPoint(at: .end)
        let analysis = try replay.analysis(to: end)
        try replay.startServer(for: analysis)
        let plan = try plan(for: analysis)
        backup.add(plan, isSQL: replay.backup.isSQL)
        dialogue.show([backup.placing, "Loading the backup into a temporary MySQL server …"].compactMap(\.self))
        let loaded = try replay.load(plan)
        backup.acceptedFaults = loaded.acceptedFaults
        let count = end.goal.subtracting(replay.gtids).count
        dialogue.show(["Applying \(Wording.transactions(count)) …"])
        var (notCompared, skipped) = ([TableName](), [SkippedStatement]())
        var missing = snapshot?.objects ?? []
        let session = try replay.server.connect()
        if let snapshot {
            let point = try await log.recoveryPoint(after: snapshot.least)
            skipped = try await replay.bring(loaded, to: point)
            let began = ContinuousClock.now
            missing.subtract(try StoredObjects(in: session).all())
            notCompared = try await compare(snapshot, loaded, from: point, skipped: &skipped)
            comparing += .now - began
        }
        skipped += try await replay.bring(loaded, to: end)
        // The lists have no snapshot, so they may have objects that were created a moment later.
        missing.subtract(try StoredObjects(in: session).all())
        if let snapshot, !missing.isEmpty {
            try replay.choices.claims.require(
                .objects, of: replay.path, "is missing objects that \(snapshot.name) has: \(Wording.list(missing.map(\.text)))",
                if: "the backup omits them intentionally",
                or: "otherwise take backups with --triggers, --routines and --events")
        }
        let tables = try session.tables().keys.filter(replay.selection.contains)
        guard !tables.isEmpty else { throw noTables }
        var rounded: [String] = []
        for table in tables where replay.backup.isSQL { rounded += try TableShape(of: table, in: session).shortFloats }
        return Result(
            backup: backup, restoredGTIDSet: try session.gtids().compactText, transactions: count, tables: tables.count,
            seconds: UInt64(clamping: (.now - start - comparing).components.seconds + 1), comparedWith: snapshot?.name,
            notCompared: notCompared.map(\.plain), roundedColumns: rounded.sorted(), skippedStatements: skipped,
            missingObjects: missing.map(\.text).sorted(), unseenObjects: snapshot?.unseenKinds ?? [])
    }

    private func plan(for analysis: LogAnalysis) throws(ToolError) -> ReplayPlan {
        let plan = try replay.plan(for: analysis, try replay.survey(for: analysis))
        guard plan.scope.tables.contains(where: replay.selection.contains) else { throw noTables }
        return plan
    }

    private var noTables: ToolError { .unusable(replay.path, "has no tables", "take backups with: \(SQLDumpFile.command)") }

    /// The primary, or a replica of it, can be ahead of the log. Its own transactions never arrive there.
    private func waitForLog(toHave snapshot: ReplicaSnapshot) async throws(ToolError) {
        let deadline = Deadline(after: Self.logTimeout)
        while case let log = try await replay.log.recoveryPoint(at: .end).goal,
            snapshot.final.subtracting(log).entries.contains(where: { entry in log.entries.contains { $0.tsid == entry.tsid } })
        {
            guard await deadline.pause() else {
                throw ToolError(
                    .failure,
                    "\(snapshot.name) has transactions that are not in the cluster log: \(snapshot.final.subtracting(log).briefText)",
                    hint: "check kingbus-ctl status; if you use --from, the archive may not have these transactions yet")
            }
        }
    }

    /// A table is right if it equals the snapshot's at one of the places of the log where the snapshot can be.
    ///
    /// - Parameter first: the private server is at this recovery point.
    /// - Returns: the tables that cannot be compared.
    private func compare(
        _ snapshot: ReplicaSnapshot, _ loaded: LoadedBackup, from first: RestoreLog.RecoveryPoint, skipped: inout [SkippedStatement]
    ) async throws(ToolError) -> [TableName] {
        let log = replay.log
        let meanwhile = try log.scan(after: first.goal, to: try await log.recoveryPoint(after: snapshot.final), with: ChangedMeanwhile())
        func isUnstable(_ table: TableName) -> Bool {
            let hasSnapshots = snapshot.engines[table] ?? "InnoDB" == "InnoDB"
            return loaded.volatile.contains(table) || meanwhile.hasAltered(table)
                || !hasSnapshots && meanwhile.written.contains(table.lowercased)
        }
        let session = try replay.server.connect()
        let all = Set(try session.tables().keys.filter(replay.selection.contains)).union(snapshot.engines.keys)
        guard all.isEmpty || !all.allSatisfy(isUnstable) else {
            throw ToolError(.failure, "no table could be compared, because all changed during the drill", hint: "run the drill again")
        }
        var (point, different) = (first, try differences(of: all.filter { !isUnstable($0) }, snapshot, session))
        let last = try await log.recoveryPoint(after: snapshot.most)
        while !different.isEmpty, !last.goal.isSubset(of: point.goal) {
            // At the end of the log, the recovery point has no next transaction yet.
            var passed = point.goal
            if let next = try await log.recoveryPoint(after: passed).next { passed.insert(next) }
            point = try await log.recoveryPoint(after: passed)
            skipped += try await replay.bring(loaded, to: point)
            different = try differences(of: Set(different.keys), snapshot, session)
        }
        let isInOrder = snapshot.least.intersection(try log.executed()) == first.goal
        guard different.isEmpty || isInOrder else {
            throw ToolError(
                .failure,
                "\(snapshot.name) commits transactions in a different order than the cluster log, so its tables cannot be compared",
                hint: "set replica_preserve_commit_order=ON on that server, or specify another server with --compare")
        }
        guard different.isEmpty else {
            throw ToolError(
                .failure,
                "the restored backup differs from \(snapshot.name): \(Wording.list(different.map { "\($0.key.plain) \($0.value)" }))",
                hint: "either the backup or that server has wrong data: compare with another server, and take a new backup; if the backup"
                    + " is meant to have only some databases, specify them, such as 'shop.*'; omit individual tables with --exclude")
        }
        return all.filter(isUnstable).sorted()
    }

    /// The tables that differ, each with the rest of a sentence.
    private func differences(
        of tables: Set<TableName>, _ snapshot: ReplicaSnapshot, _ session: MySQLSession
    ) throws(ToolError) -> [TableName: String] {
        var found: [TableName: String] = [:]
        for table in tables {
            if let failure = snapshot.failures[table] { throw failure }
            guard let (columns, theirs) = snapshot.checksums[table] else {
                found[table] = "is missing on that server, or the account cannot read it"
                continue
            }
            guard try session.has(table) else {
                found[table] = "is missing from the backup"
                continue
            }
            let shape = try TableShape(of: table, in: session)
            let ours = try shape.checksum(of: table, in: session, asDumped: replay.backup.isSQL)
            if shape.columns != columns {
                found[table] = "has different columns"
            } else if ours != theirs {
                found[table] =
                    ours.rows == theirs.rows
                    ? "has different values" : "has \(Wording.count(UInt64(clamping: ours.rows), "row", "rows")) instead of \(theirs.rows)"
            }
        }
        return found
    }
}

/// What the log changes while a snapshot is read. A snapshot does not hide changes of definitions, or of tables without transactions.
private struct ChangedMeanwhile: LogVisitor {
    /// In lower case.
    private(set) var written: Set<TableName> = []
    private var altered: Set<TableName> = []

    func hasAltered(_ table: TableName) -> Bool {
        altered.contains(table.lowercased) || altered.contains(TableName(database: table.database.lowercased(), table: ""))
    }

    mutating func take(rowsOf table: TableName, of gtid: GTID, at microseconds: UInt64) { written.insert(table.lowercased) }

    mutating func take(_ query: borrowing QueryEvent, of gtid: GTID, at microseconds: UInt64) {
        guard !query.isFrame, case .named(let names) = ChangedTables(of: query, DatabaseRewrite()) else { return }
        let tables = names.map { TableName(database: $0.database, table: $0.table).lowercased }
        let isDefinition = TableStatement.mayConcernTables(query.query) || StatementWords(query.query).first == "OPTIMIZE"
        if isDefinition { altered.formUnion(tables) } else { written.formUnion(tables) }
    }
}
