import BinlogInput
import ClusterAPI
import Common
import Job
import MySQLClient

/// The last step of `restore`: copies the selected tables from a server at the cut to `--into` and `--dump`.
struct TableDelivery {
    let request: RestoreRequest
    let selection: TableSelection
    /// Nil without `--into`.
    let target: CopyTarget?

    /// - Throws: if the server of `credentials` would not take the tables.
    init(_ request: RestoreRequest, into credentials: Credentials?, ignoresLetterCase: Bool) throws(ToolError) {
        let selection = request.selection(ignoresLetterCase: ignoresLetterCase)
        target = try credentials.map { login throws(ToolError) in try CopyTarget(login, for: selection.databases ?? []) }
        (self.request, self.selection) = (request, selection)
    }

    /// Whether to go on after the plan. This asks the user if a server is to be changed.
    func propose(_ planned: RestoreReport, in dialogue: Dialogue) throws(ToolError) -> Bool {
        let databases = Wording.list((selection.databases ?? []).map { CopyTarget.database(for: $0) })
        let change = target.map {
            "Create \(selection.text) as it was \(planned.moment), in \(databases) at \($0.name); no table that exists is changed"
        }
        if dialogue.isDryRun {
            try dialogue.print(result: planned) { (change.map { "would do: \($0.onOneLine)\n" } ?? "") + "Nothing was changed.\n" }
            return false
        }
        try dialogue.confirm(warning: request.time?.ambiguity)
        guard let change else { return true }
        return try dialogue.allows(change)
    }

    /// - Returns: the tables that were copied.
    @discardableResult
    func deliver(
        from source: MySQLSession, removedKeys: [ServerForeignKey], partitions: [String], into report: inout RestoreReport,
        _ dialogue: Dialogue
    ) throws(ToolError) -> [TableShape] {
        let engines = try source.tables().filter { selection.contains($0.key) }
        let names = engines.filter { !LoadedBackup.borrowingEngines.contains($0.value.uppercased()) }.keys.sorted()
        report.leftOut += Set(engines.keys).subtracting(names).map(\.plain).sorted()
        if let absent = selection.names.first(where: { !names.contains(where: TableSelection(names: [$0]).contains) }) {
            throw ToolError(
                .failure,
                "nothing was changed: there is no table \(TableSelection(names: [absent]).text) with rows of its own \(report.moment)",
                hint: "check the spelling, and the cut")
        }
        guard target != nil || request.dump != nil else { return [] }
        dialogue.show(["Copying \(Wording.count(UInt64(names.count), "table", "tables")) …"])
        var shapes: [TableShape] = []
        for name in names { shapes.append(try TableShape(of: name, in: source)) }
        for shape in shapes { report.changedJSONColumns += try shape.inexactJSONColumns(in: source) }
        var copies: [TableCopy] = []
        if let path = request.dump {
            copies = try SQLDump.write(shapes, from: source, to: path, moment: report.moment)
            report.dump = path
        }
        if let target {
            copies = []
            for database in Set(names.map(\.database)).sorted() {
                copies += try target.copy(
                    shapes.filter { $0.name.database == database }, of: database, from: source, report: { dialogue.show([$0]) })
            }
            report.server = target.name
        }
        let production = try target.map { target throws(ToolError) in try MySQLSession.copying(at: target.credentials) }
        for copy in copies {
            let keys = removedKeys.filter { $0.child == copy.shape.name }.compactMap(\.clause)
            report.tables.append(
                try NextSteps(for: copy, removedKeys: keys, partitions: partitions, source: source, production: production))
        }
        try addDatabases(from: source, production: production, to: &report)
        return shapes
    }

    /// Adds the statements for the databases that production lacks, and for the other objects of those that were selected as a whole.
    private func addDatabases(from source: MySQLSession, production: MySQLSession?, to report: inout RestoreReport) throws(ToolError) {
        let present = try production?.databases() ?? []
        for database in (selection.databases ?? []).sorted() {
            if !present.contains(database) {
                let creating = try source.rows("SHOW CREATE DATABASE IF NOT EXISTS \(SQLText.identifier(database))")
                report.firstStatements += creating.compactMap(\.last).map { $0 + ";" }
            }
            guard selection.names.contains(TableName(database: database, table: "")) else { continue }
            let kept = try production.map { session throws(ToolError) in try StoredObjects(in: session).others(in: database) } ?? []
            let objects = StoredObjects(in: source)
            for object in try objects.others(in: database) where !kept.contains(where: { $0 == object }) {
                report.lastStatements += try objects.creating(object.kind, object.name, in: database)
            }
        }
    }
}
