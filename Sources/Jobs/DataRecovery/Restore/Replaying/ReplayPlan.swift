import Common
import Job

/// What is loaded of a backup, and what is known about the result. Making it refuses a backup that cannot give the selected tables exactly.
struct ReplayPlan {
    let contents: BackupContents
    let analysis: LogAnalysis
    let scope: ReplayScope
    let part: BackupPart

    private let path: String
    private let selection: TableSelection
    private let claims: BackupClaims

    /// - Parameter harmed: the tables that are known to exist at the recovery point.
    init(
        of path: String, _ contents: BackupContents, isSQL: Bool, _ selection: TableSelection, _ analysis: LogAnalysis,
        harmed: Set<TableName>,
        _ choices: BackupReplay.Choices
    ) throws(ToolError) {
        (self.path, self.contents, self.selection, self.analysis, claims) = (path, contents, selection, analysis, choices.claims)
        scope = ReplayScope(of: selection, adding: choices.databases, contents, analysis)
        part = BackupPart(
            tables: scope.tables.filter { contents.tables[$0] != nil }, wholeDatabases: scope.wholeDatabases,
            zone: contents.hasZone ? nil : claims.zone, definers: analysis.definers)
        try checkFormat()
        try checkTables(harmed: harmed, isSQL: isSQL)
        try checkObjectFiles()
        try checkEngines()
        guard isSQL else { return }
        try checkZone()
        // For a drill this would be each new table of most applications. Its comparison finds a wrong one.
        if !choices.isDrill { try checkNewTables() }
        try checkTriggers()
    }

    /// About how much the loaded rows need in a server.
    var byteCount: UInt64 { part.tables.reduce(0) { $0 + (contents.tables[$1]?.byteCount ?? 0) } }

    /// The loaded tables that must be exact. The others are only there because a statement of the log names them, and none reads rows.
    var checkedTables: Set<TableName> {
        guard analysis.rowStatements.isEmpty else { return part.tables }
        return part.tables.filter { scope.essential.contains($0) || scope.wholeDatabases.contains($0.database) && !selection.excludes($0) }
    }

    /// Whether the server needs a keyring.
    var encrypts: Bool { analysis.encrypts || part.tables.contains { contents.tables[$0]?.isEncrypted == true } }

    /// The kinds of objects of the selection that the backup may lack, such as `routines`.
    var omitted: [String] {
        let hasDatabase = contents.databases.contains(where: selection.hasAll)
        let names: [(StoredObject.Kind, String)] = [(.trigger, "triggers"), (.procedure, "routines"), (.event, "events")]
        return names.filter { contents.omitted.contains($0.0) && (hasDatabase || $0.0 == .trigger) }.map(\.1)
    }

    private func checkFormat() throws(ToolError) {
        guard !contents.unknownFeatures.isEmpty else { return }
        try claims.require(
            .format, of: path, "uses features that this release cannot read: \(Wording.list(contents.unknownFeatures))",
            if: "you need only the tables, and can accept missing routines or events",
            or: "or load the backup on a spare server, and use restore --spare")
    }

    /// A sentence for each thing that the backup is known to lack. Without `--trust`, there is no such plan.
    var acceptedFaults: [String] {
        (contents.unknownFeatures.isEmpty ? [] : ["Accepted with --trust format: routines and events may be missing."])
            + (lostFiles.isEmpty ? [] : ["Accepted with --trust objects: the backup is missing \(Wording.list(lostFiles))."])
    }

    private var lostFiles: [String] {
        contents.lostObjectFiles.filter {
            $0.key.table.isEmpty ? part.wholeDatabases.contains($0.key.database) : part.tables.contains($0.key)
        }.map(\.value)
    }

    private func checkObjectFiles() throws(ToolError) {
        guard !lostFiles.isEmpty else { return }
        try claims.require(
            .objects, of: path, "is missing files with triggers, routines, events or views: \(Wording.list(lostFiles))",
            if: "these objects are not needed", or: "or use another backup")
    }

    private func checkTables(harmed: Set<TableName>, isSQL: Bool) throws(ToolError) {
        let present = Set(contents.tables.keys).union(analysis.created).union(analysis.dropped)
        let unknown = selection.names.filter { name in !present.contains(where: TableSelection(names: [name]).contains) }
        let absent = Set(unknown).union(harmed.subtracting(present)).union(scope.lacking.filter { $0.value == .selected }.keys)
        guard absent.isEmpty else {
            let excluding =
                absent.isDisjoint(with: selection.names) && absent.count <= 3
                ? absent.sorted().map { "--exclude \(ShellText.word(TableSelection.text(of: [$0])))" }.joined(separator: " ") : "--exclude"
            if case let damages = absent.compactMap(damageText), !damages.isEmpty {
                throw .unusable(
                    path, "is incomplete: \(Wording.list(damages))",
                    "use another backup" + (absent.isDisjoint(with: selection.names) ? "; to restore the rest, add \(excluding)" : ""))
            }
            let hint =
                !isSQL && absent.contains { contents.tables[$0] != nil }
                ? "a clone has rows only for InnoDB tables, and no data directory has the rows of MEMORY tables; use an SQL dump"
                : !absent.isDisjoint(with: selection.names)
                    ? "check the spelling, and use a backup of the whole database"
                    : "if the backup omits these tables intentionally, add \(excluding)"
                        + (selection.names.isEmpty ? "; or specify the databases that it has, such as 'shop.*'" : "")
            throw .unusable(path, "is missing all or part of \(Wording.list(absent.map(\.plain)))", hint)
        }
        guard let (table, need) = scope.lacking.min(by: { $0.key < $1.key }) else { return }
        let reason =
            switch need {
            case .parent(let child): "whose changes cascade to \(child.plain)"
            case .linked(let other): "which a statement in the cluster log uses together with \(other.plain)"
            case .selected: "which is selected"
            }
        let cause = damageText(of: table).map { ": \($0)" } ?? ""
        throw .unusable(path, "does not have \(table.plain), \(reason)\(cause)", "use a backup that has both tables")
    }

    private func damageText(of table: TableName) -> String? { contents.tables[table]?.damage.map { "\(table.plain) \($0)" } }

    private var written: [TableName] { analysis.mayHaveExisted.union(analysis.needed.keys).filter(selection.contains).sorted() }

    private func checkEngines() throws(ToolError) {
        for table in written where !contents.locksAllTables && scope.tables.contains(table) {
            guard let engine = contents.tables[table]?.engine, engine != "InnoDB" else { continue }
            try claims.require(
                .engines, of: path,
                "may not match its GTID set: \(table.plain) uses the \(engine) engine, which has no consistent snapshots,"
                    + " and the cluster log changes that table",
                if: "all tables were locked, or that table had no writes during the backup",
                or: selection.names.contains(table) ? nil : "or omit the table with --exclude")
        }
    }

    private func checkZone() throws(ToolError) {
        guard !contents.hasZone, claims.zone == nil,
            let table = part.tables.sorted().first(where: { contents.tables[$0]?.hasTimestamp == true })
        else { return }
        throw .unusable(
            path, "does not record the time zone of the TIMESTAMP values in \(table.plain), as happens with --skip-tz-utc",
            "specify the time_zone of the backed-up server with --backup-time-zone, such as +08:00 or Europe/Berlin")
    }

    private func checkNewTables() throws(ToolError) {
        guard let table = written.first(where: { analysis.mayHaveExisted.contains($0) && contents.tables[$0] == nil }) else { return }
        try claims.require(
            .newTables, of: path, "does not have \(table.plain), which the cluster log creates with IF NOT EXISTS",
            if: "that table is newer than the backup")
    }

    private func checkTriggers() throws(ToolError) {
        for (name, statement) in analysis.rowStatements.sorted(by: { $0.key < $1.key }) {
            let isNew = analysis.created.contains(TableName(database: name, table: "")) || SQLText.systemDatabases.contains(name)
            guard !isNew, contents.omitted.contains(.trigger) || !contents.databases.contains(name) else { continue }
            try claims.require(
                .triggers, of: path, "may be missing triggers in \(name), and \(statement.gtid) is statement-based: \(statement.text)",
                if: "no trigger or function in that database changes \(selection.text)")
        }
    }
}
