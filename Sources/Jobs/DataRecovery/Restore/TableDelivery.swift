import BinlogInput
import Common
import Job
import MySQLClient

/// The last step of `restore`: copies the selected tables from a server at the recovery point to `--into` and `--dump`.
struct TableDelivery {
    /// How the tables got to the recovery point, and what the log has after it.
    struct Replayed {
        let plan: ReplayPlan
        let log: RestoreLog
        let point: RestoreLog.RecoveryPoint
        /// See ``LoadedBackup/removedKeys``.
        let removedKeys: [ServerForeignKey]
        /// What was known of the log after the recovery point before the load, which may have taken hours.
        let expected: Aftermath
        /// An empty one, to read that log into.
        let unread: Aftermath
        /// Whether the backup has its values as text.
        let isFromDump: Bool
    }

    let request: RestoreRequest
    private(set) var selection: TableSelection
    /// The tables that are selected because a DELETE cascades to them.
    private(set) var cascaded: [TableName] = []
    /// Nil without `--into`.
    let target: CopyTarget?
    /// Nil also if the log comes from an archive.
    private var role: TargetRole?

    /// - Throws: if the server of `credentials` would not take the tables.
    init(_ request: RestoreRequest, into credentials: Credentials?, _ source: LogSource, ignoresLetterCase: Bool) async throws(ToolError) {
        let selection = request.selection(ignoresLetterCase: ignoresLetterCase)
        target = try credentials.map { login throws(ToolError) in try CopyTarget(login, for: selection.databases ?? []) }
        (self.request, self.selection) = (request, selection)
        guard let target, source.isCluster else { return }
        role = try await TargetRole(of: target, source.client, for: request)
    }

    /// Adds the children of a cascade to the selection.
    mutating func include(_ children: [TableName]) {
        cascaded = children
        selection.names += children
    }

    /// Whether to go on after the plan. This asks the user if a server is to be changed.
    func propose(_ planned: RestoreReport, in dialogue: Dialogue) throws(ToolError) -> Bool {
        let databases = Wording.list((selection.databases ?? []).map { CopyTarget.database(for: $0) })
        let change = target.map {
            "Create \(selection.text) as it was \(planned.moment), in \(databases) on \($0.name); no existing table is changed"
        }
        if dialogue.isDryRun {
            try dialogue.print(result: planned) { (change.map { "would do: \($0.onOneLine)\n" } ?? "") + "Nothing was changed.\n" }
            return false
        }
        guard let change else { return true }
        return try dialogue.allows(change)
    }

    /// Copies the tables, and writes the recovery script.
    ///
    /// - Parameters:
    ///   - replayed: nil for a spare server.
    ///   - trialServer: the private server, if its tables are not needed afterwards.
    /// - Returns: the tables that were copied.
    @discardableResult
    func deliver(
        from source: MySQLSession, replayed: Replayed? = nil, trialServer: PrivateServer? = nil, into report: inout RestoreReport,
        _ dialogue: Dialogue
    ) async throws(ToolError) -> [TableShape] {
        let engines = try source.tables().filter { selection.contains($0.key) }
        let names = engines.filter { !BackupContents.Table.borrowingEngines.contains($0.value.uppercased()) }.keys.sorted()
        let leftOut = Set(engines.keys).subtracting(names).union(replayed?.plan.scope.volatile ?? []).sorted()
        report.leftOut = leftOut.map(\.plain)
        if let absent = selection.names.first(where: { !names.contains(where: TableSelection(names: [$0]).contains) }) {
            throw ToolError(
                .failure,
                "nothing was changed: there is no restorable table \(TableSelection(names: [absent]).text) \(report.moment)",
                hint: "check the spelling and the recovery point; views, MERGE and FEDERATED tables are not restored")
        }
        guard target != nil || request.dump != nil else { return [] }
        dialogue.show(["Copying \(Wording.count(UInt64(names.count), "table", "tables")) …"])
        var shapes: [TableShape] = []
        for name in names { shapes.append(try TableShape(of: name, in: source)) }
        let accepted = try checkLabels(of: shapes)
        if report.backup == nil { dialogue.show(accepted) } else { report.backup?.acceptedFaults += accepted }
        for shape in shapes { report.changedJSONColumns += try shape.inexactJSONColumns(in: source) }
        var copies: [TableCopy] = []
        if let target {
            // The load, or a person's answer, may have taken hours.
            try await role?.confirm()
            for database in Set(names.map(\.database)).sorted() {
                copies += try target.copy(
                    shapes.filter { $0.name.database == database }, of: database, from: source, report: { dialogue.show([$0]) })
            }
            report.server = target.name
        }
        let servers = ScriptServers(
            source: source, production: try target.map { target throws(ToolError) in try MySQLSession.copying(at: target.credentials) })
        let keys = try servers.production.map { session throws(ToolError) in try ServerForeignKey.all(in: session) } ?? []
        let copyNames = Dictionary(copies.map { ($0.shape.name, $0.name) }) { first, _ in first }
        func copy(of table: TableName) -> TableName { copyNames[table] ?? SQLDumpWriter.copy(of: table) }
        let (tables, aftermath) = try await returns(of: shapes, servers, keys: keys, replayed)
        let script = try makeRecoveryScript(of: tables, copy: copy, servers, aftermath)
        if case let lost = leftOut.filter({ aftermath?.removes($0) == true }), !lost.isEmpty {
            report.shortfalls.append("The script does not create \(Wording.list(lost.map(\.plain))). Create these tables yourself.")
        }
        if let failure = aftermath?.failure, case let present = tables.filter({ $0.present != nil }), !present.isEmpty {
            report.shortfalls.append(
                "The cluster log after the recovery point cannot be read (\(failure.reason)), so the script may not repair all damage to"
                    + " \(Wording.list(present.map(\.name.plain))). Compare these tables with their copies.")
        }
        if let path = request.dump {
            // The file creates its own copies, whatever names --into has used.
            let databases = Set(copyNames.map { [$0.value, SQLDumpWriter.copy(of: $0.key)].map { SQLText.identifier($0.database) + "." } })
            let statements = script.statements(copy: copy).map { text in databases.reduce(text) { $0.replacing($1[0], with: $1[1]) } }
            let lines = PastedSQL.delimited(statements)
            let written = try SQLDumpWriter.write(shapes, from: source, to: path, moment: report.moment, script: lines)
            (copies, report.dump) = (target == nil ? written : copies, path)
        }
        for (copy, table) in zip(copies, tables) {
            let removed = (replayed?.removedKeys ?? []).filter { $0.child == table.name }.compactMap(\.clause)
            let rows = script.repairs.first { $0.table.name == table.name }?.repair.rows
            report.tables.append(
                try NextSteps(for: copy, removedKeys: removed, way: table.way, rows: rows, source: source, production: servers.production))
        }
        report.add(script, copy: copy)
        let gaps = RecoveryScriptGaps(script: script, servers: servers, copy: copy)
        report.orphans = gaps.orphans()
        report.shortfalls += gaps.omissions(named: selection.names)
        if tables.contains(where: \.mergesDeletedRows) {
            // A private server has only some of the tables, and a spare one has all.
            let actions =
                if let plan = replayed?.plan {
                    CascadeSearch.actions(in: plan.contents, plan.analysis, production: keys)
                } else {
                    try ServerForeignKey.all(in: source).map(CascadeSearch.DeleteAction.init)
                }
            report.shortfalls += gaps.cascadedTables(actions, request, before: replayed?.point.next)
        }
        for shape in shapes where replayed?.isFromDump == true { report.addRounded(try shape.roundedColumns(in: source)) }
        if let trialServer, !report.script.isEmpty { report.trial = try ScriptTrial(of: script, on: trialServer).run(copy: copy) }
        return shapes
    }

    /// - Returns: a line about the ``TableShape/maskedLabels`` that the user has accepted.
    /// - Throws: if the user has not.
    private func checkLabels(of shapes: [TableShape]) throws(ToolError) -> [String] {
        let columns = shapes.flatMap(\.maskedLabels)
        guard !columns.isEmpty else { return [] }
        let reason = "an ENUM or SET member of \(Wording.list(columns)) contains a ?, which MySQL also prints in place of an emoji"
        let cure =
            "if a member is wrong, add the correct one to the copy, UPDATE the rows and remove the wrong member before running the script"
        guard request.claims.trusted.contains(.characters) else {
            throw ToolError(.failure, "nothing was changed: \(reason)", hint: "add --trust characters; \(cure)")
        }
        return ["Accepted with --trust characters: \(reason); \(cure)."]
    }

    /// - Parameter keys: the foreign keys of production.
    /// - Returns: also what the log has after the recovery point; nil for a spare server.
    private func returns(of shapes: [TableShape], _ servers: ScriptServers, keys: [ServerForeignKey], _ replayed: Replayed?)
        async throws(ToolError) -> (tables: [TableReturn], aftermath: Aftermath?)
    {
        var restored: [DefinedTable] = []
        for shape in shapes {
            var table = try DefinedTable(shape, in: servers.source)
            table.keys += (replayed?.removedKeys ?? []).filter { $0.child == shape.name }.compactMap {
                $0.clause.flatMap { ForeignKeyClause($0, in: shape.name.database) }
            }
            restored.append(table)
        }
        var (aftermath, later): (Aftermath?, [TableName: LaterChanges.Table]) = (nil, [:])
        if let replayed { (aftermath, later) = await readLog(for: restored, replayed) }
        for name in later.keys { later[name]?.rows?.keepRestoredKeys { servers.count(restored: "FROM \(name.quoted) r WHERE \($0)") } }
        let tables = try restored.map { table throws(ToolError) in
            try TableReturn(
                of: table, isNamed: selection.names.contains(table.name), isCascaded: cascaded.contains(table.name), aftermath,
                later: later[table.name], hasIncident: replayed != nil && request.before != nil,
                production: servers.production.map { ($0, keys) })
        }
        return (tables, aftermath)
    }

    /// Reads the log after the recovery point. The incident decides which tables are followed, and by which keys. So the log is read a
    /// second time if the incident turns out to be another than expected.
    private func readLog(for tables: [DefinedTable], _ replayed: Replayed) async -> (Aftermath, [TableName: LaterChanges.Table]) {
        func followed(after aftermath: Aftermath) -> [TableName: LaterChanges.Table] {
            var followed: [TableName: LaterChanges.Table] = [:]
            for table in tables where !aftermath.removes(table.name) {
                guard selection.names.contains(table.name) || !aftermath.harms(of: table.name).isEmpty else { continue }
                followed[table.name] = LaterChanges.Table(table, lost: aftermath.droppedColumns(of: table.shape))
            }
            return followed
        }
        func read(_ followed: [TableName: LaterChanges.Table]) async -> Aftermath {
            await replayed.unread.reading(replayed.log, after: replayed.point, following: followed, incident: request.before)
        }
        let guessed = followed(after: replayed.expected)
        var aftermath = await read(guessed)
        let needed = followed(after: aftermath)
        if needed.contains(where: { guessed[$0.key] == nil || guessed[$0.key]?.rows?.key != $0.value.rows?.key }) {
            aftermath = await read(needed)
        }
        return (aftermath, aftermath.changes.filter { needed[$0.key] != nil })
    }

    private func makeRecoveryScript(
        of tables: [TableReturn], copy: (TableName) -> TableName, _ servers: ScriptServers, _ aftermath: Aftermath?
    ) throws(ToolError) -> RecoveryScript {
        let (source, production) = (servers.source, servers.production)
        let (present, grants) = (try production?.databases() ?? [], try production?.read(Grants.init(of:)))
        var (databases, objects) = ([String](), [(object: StoredObject, creating: [String])]())
        for database in (selection.databases ?? []).sorted() {
            if !present.contains(database) {
                databases += try source.rows("SHOW CREATE DATABASE IF NOT EXISTS \(SQLText.identifier(database))").compactMap(\.last)
            }
            guard selection.hasAll(of: database) else { continue }
            let kept = try production.map { session throws(ToolError) in try StoredObjects(in: session).others(in: database) } ?? []
            let isGone = aftermath?.hasDropped(database) ?? (production == nil) || production != nil && !present.contains(database)
            let restored = StoredObjects(in: source)
            for object in try restored.others(in: database) where !kept.contains(object) {
                // Without a privilege for its kind, an object that exists is not seen.
                let privileges = object.kind == .view ? ["SELECT"] : object.kind == .event ? ["EVENT"] : ["ALTER ROUTINE", "EXECUTE"]
                guard isGone || privileges.contains(where: { grants?.mayHave($0, database: database) == true }) else { continue }
                objects.append((object, try restored.creating(object.kind, object.name.table, in: database)))
            }
        }
        return RecoveryScript(
            tables: tables, repairs: try TableRepair.all(of: tables, copy: copy, servers), databases: databases, objects: objects)
    }
}
