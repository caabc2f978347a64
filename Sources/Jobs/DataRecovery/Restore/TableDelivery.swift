import BinlogInput
import Common
import Job
import MySQLClient

/// The last step of `restore`: copies the selected tables from a server at the recovery point to `--into` and `--dump`.
struct TableDelivery {
    let request: RestoreRequest
    let selection: TableSelection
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
    ///   - replayed: how the tables got to the recovery point; nil for a spare server.
    ///   - aftermath: nil if the log after the recovery point is not known.
    ///   - trialServer: the private server, if its tables are not needed afterwards.
    /// - Returns: the tables that were copied.
    @discardableResult
    func deliver(
        from source: MySQLSession, replayed: (plan: ReplayPlan, next: GTID?)? = nil, removedKeys: [ServerForeignKey] = [],
        aftermath: Aftermath? = nil,
        trialServer: PrivateServer? = nil, into report: inout RestoreReport, _ dialogue: Dialogue
    ) async throws(ToolError) -> [TableShape] {
        let engines = try source.tables().filter { selection.contains($0.key) }
        let names = engines.filter { !BackupContents.Table.borrowingEngines.contains($0.value.uppercased()) }.keys.sorted()
        report.leftOut += Set(engines.keys).subtracting(names).map(\.plain).sorted()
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
        report.shortfalls = try checkLabels(of: shapes)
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
        let production = try target.map { target throws(ToolError) in try MySQLSession.copying(at: target.credentials) }
        let asked = try production.map { session throws(ToolError) in (session: session, keys: try ServerForeignKey.all(in: session)) }
        let recoveryScript = try makeRecoveryScript(of: shapes, copies, from: source, to: asked, removedKeys: removedKeys, aftermath)
        if let path = request.dump {
            let script = PastedSQL.delimited(recoveryScript.statements(copy: SQLDumpWriter.copy))
            let written = try SQLDumpWriter.write(shapes, from: source, to: path, moment: report.moment, script: script)
            (copies, report.dump) = (target == nil ? written : copies, path)
        }
        for (copy, table) in zip(copies, recoveryScript.tables) {
            let keys = removedKeys.filter { $0.child == copy.shape.name }.compactMap(\.clause)
            let partitions = if case .merge(let names) = table.way { names } else { [String]() }
            report.tables.append(
                try NextSteps(for: copy, removedKeys: keys, partitions: partitions, source: source, production: production))
        }
        let copyNames = Dictionary(copies.map { ($0.shape.name, $0.name) }) { first, _ in first }
        report.add(recoveryScript) { copyNames[$0] ?? $0 }
        let gaps = RecoveryScriptGaps(script: recoveryScript, production: production, copies: copyNames)
        report.orphans = gaps.orphans()
        report.shortfalls += gaps.unmergedColumns() + gaps.mismatchedRows()
        if recoveryScript.tables.contains(where: \.mergesDeletedRows) {
            let keys = try deleteActions(replayed?.plan, source, production: asked?.keys ?? [])
            report.shortfalls += gaps.cascadedTables(keys, request, before: replayed?.next)
        }
        if let trialServer, !report.script.isEmpty {
            report.trial = try ScriptTrial(of: recoveryScript, on: trialServer).run { copyNames[$0] ?? $0 }
        }
        return shapes
    }

    /// The foreign keys of the tables that exist at the recovery point. A private server has only some of these tables, and a spare one has
    /// all.
    private func deleteActions(
        _ plan: ReplayPlan?, _ source: MySQLSession, production: [ServerForeignKey]
    ) throws(ToolError) -> [RecoveryScriptGaps.DeleteAction] {
        let keys = plan == nil ? try ServerForeignKey.all(in: source) : production
        var actions = keys.map { RecoveryScriptGaps.DeleteAction(child: $0.child, parent: $0.parent, action: $0.onDelete) }
        guard let plan else { return actions }
        for (child, table) in plan.contents.tables {
            actions += table.deleteActions.map { RecoveryScriptGaps.DeleteAction(child: child, parent: $0.key, action: $0.value) }
        }
        let existing = Set(plan.contents.tables.keys).union(plan.analysis.created).subtracting(plan.analysis.dropped)
        return actions.filter { existing.contains($0.child) }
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

    private func makeRecoveryScript(
        of shapes: [TableShape], _ copies: [TableCopy], from source: MySQLSession,
        to asked: (session: MySQLSession, keys: [ServerForeignKey])?, removedKeys: [ServerForeignKey], _ aftermath: Aftermath?
    ) throws(ToolError) -> RecoveryScript {
        let production = asked?.session
        var tables: [TableReturn] = []
        for shape in shapes {
            var restored = try DefinedTable(shape, in: source)
            restored.keys += removedKeys.filter { $0.child == shape.name }.compactMap {
                $0.clause.flatMap { ForeignKeyClause($0, in: shape.name.database) }
            }
            tables.append(try TableReturn(of: restored, isNamed: selection.names.contains(shape.name), aftermath, production: asked))
        }
        for index in tables.indices where !tables[index].lostColumns.isEmpty {
            let (table, copy) = (tables[index], copies.first { $0.shape.name == tables[index].name })
            let equal = table.restored.uniqueKeys.first?.map(SQLText.identifier).map { "p.\($0) = r.\($0)" }.joined(separator: " AND ")
            guard let production, let copy, let equal else { continue }
            let question =
                "SELECT 1 FROM \(table.name.quoted) p WHERE NOT EXISTS (SELECT 1 FROM \(copy.name.quoted) r WHERE \(equal)) LIMIT 1"
            tables[index].hasNewRows = (try? production.value(question)) != ""
        }
        let (present, grants) = (try production?.databases() ?? [], try production?.read(Grants.init(of:)))
        var notes: [String] = []
        if tables.contains(where: { $0.isSetAside }), grants?.has("REFERENCES") == false {
            notes.append(
                "The --into account may not see the foreign keys of all tables. Any foreign key that the script does not list will"
                    + " reference the renamed table, not the restored one.")
        }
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
        return RecoveryScript(tables: tables, databases: databases, objects: objects, notes: notes)
    }
}
