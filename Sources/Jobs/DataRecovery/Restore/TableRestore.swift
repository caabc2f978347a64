import BinlogInput
import ClusterAPI
import Common
import Job
import MySQLClient

/// The job of `restore`: from a backup, or from a spare server, to copies of the selected tables.
struct TableRestore {
    /// Earlier accidents beyond this number are only counted.
    private static let maxShownRemovals = 10

    let command: RestoreRequest
    let selection: TableSelection
    /// Nil without `--into`.
    let target: CopyTarget?

    /// Loads the backup, and applies the log up to the accident.
    ///
    /// - Returns: nil after a dry run.
    func run(_ replay: BackupReplay) async throws(ToolError) -> RestoreReport? {
        let log = replay.log
        if let target, let replica = log.replica(target.serverUUID) {
            throw ToolError(
                .failure, "nothing was changed: \(target.name) is the replica \(replica)", hint: "name the primary with --into")
        }
        let cut = try await cut(for: replay)
        let survey = try replay.survey(to: cut)
        var report = RestoreReport(
            backup: try await BackupReport(replay), cut: cut, transactions: cut.goal.subtracting(replay.gtids).count)
        report.earlierRemovals = survey.removals.suffix(Self.maxShownRemovals).map { .init($0.statement) }
        command.say(report.planText(in: command.zone, isAccident: command.searchesAccident, earlierCount: survey.removalCount))
        try checkTablesExist(survey)
        guard try command.allows(change(report.moment), planned: report) else { return nil }

        let databases = replay.databases(for: survey).map {
            Wording.list($0.intersection(survey.changedDatabases.union(selection.databases ?? [])))
        }
        command.say(
            "Loading \(databases ?? "all databases") into a private server\(databases == nil ? ", since the log changes rows with statements" : "") …"
        )
        let loaded = try replay.load(for: survey, collations: target?.collations ?? [:])
        command.say("Applying \(Wording.transactions(report.transactions)) …")
        try await replay.bring(loaded, to: cut)
        if command.keep {
            report.keptServer = .init(
                processID: try replay.server.keep(), socket: replay.server.socketPath, folder: replay.server.folder.path)
            command.say(report.keptServer?.text ?? "")
        }
        let partitions = cut.accident.flatMap { NextSteps.partitions(in: $0.statement.text) }
        report.leftOut = loaded.volatile.filter(selection.contains).map(\.plain).sorted()
        do throws(ToolError) {
            let source = try replay.server.connect()
            for table in cut.accident?.tables ?? [] where !table.table.isEmpty && !loaded.volatile.contains(table) {
                guard try source.has(table) else {
                    throw .unusable(replay.path, "does not have \(table.plain)", "use a backup that has it")
                }
            }
            let shapes = try deliver(from: source, removedKeys: loaded.removedKeys, partitions: partitions, into: &report)
            if replay.backup.isSQL { report.roundedColumns = shapes.flatMap(\.shortFloats) }
        } catch {
            guard let kept = report.keptServer else { throw error }
            throw ToolError(
                error.code, error.message, hint: [error.hint, kept.text.onOneLine].compactMap(\.self).joined(separator: "; "))
        }
        return report
    }

    /// Copies the tables from a server that `pitr` has brought to the cut.
    func run(fromSpare source: SQLSession) throws(ToolError) -> RestoreReport? {
        let spare: RestoredServer
        do { spare = try RestoredServer(of: source.connection) } catch { throw source.failure(error) }
        guard spare.note == nil, !spare.facts.channels.contains(where: \.isApplying), try source.value("SELECT @@GLOBAL.read_only") == "1"
        else {
            throw ToolError(
                .failure, "nothing was changed: the data of \(source.name) can still change",
                hint: "let kingbus-ctl pitr finish there; a spare server must be read-only, and must not replicate")
        }
        if let filter = spare.usedFilter, let other = selection.databases?.first(where: { !filter.includes($0) }) {
            throw ToolError(
                .failure, "nothing was changed: \(source.name) was recovered with \(filter.optionText), so \(other) is not at the cut",
                hint: "restore the backup again, and add --database \(other) to kingbus-ctl pitr")
        }
        var report = RestoreReport(spare: source.name)
        guard try command.allows(change(report.moment), planned: report) else { return nil }
        try deliver(from: source, removedKeys: [], partitions: nil, into: &report)
        return report
    }

    private func change(_ moment: String) -> String? {
        guard let target else { return nil }
        let databases = Wording.list((selection.databases ?? []).map { CopyTarget.database(for: $0) })
        return "Create \(selection.text) as it was \(moment), in \(databases) at \(target.name); no table that exists is changed"
    }

    // MARK: - The cut

    private func cut(for replay: BackupReplay) async throws(ToolError) -> RestoreLog.Cut {
        let log = replay.log
        if let gtid = command.before {
            guard !replay.gtids.contains(gtid) else { throw .unusable(replay.path, "is too new: it has \(gtid)", "use an older backup") }
            return try await log.cut(at: .gtid(gtid))
        }
        if let time = command.time {
            let cut = try await log.cut(at: .time(time.microseconds), after: replay.gtids)
            guard cut.next != nil else {
                throw ToolError(
                    .failure, "nothing was changed: the log has no transaction at or after \(time.understood)",
                    hint: "check --time-zone, or leave out --until to find the last DROP or TRUNCATE")
            }
            return cut
        }
        // Transactions that the log lacks are an error only if they are before the accident.
        let held = replay.gtids.union(log.facts.purged)
        let end = try await log.cut(at: .end)
        let search = try log.scan(after: held, to: end, with: AccidentSearch(selection, ignoresLetterCase: log.ignoresLetterCase))
        if let accident = search.accident {
            var cut = try await log.cut(at: .gtid(accident.statement.gtid))
            cut.accident = accident
            return cut
        }
        try replay.check(end)
        throw ToolError(
            .failure, "nothing was changed: the log has no DROP or TRUNCATE of \(selection.text) after this backup",
            hint: search.renaming.map { "\($0.text) has renamed it; for the moment before that, add --before \($0.gtid)" }
                ?? "check the spelling; if the accident was before the backup, it is too new; for another moment, give --before or --until")
    }

    private func checkTablesExist(_ survey: LogSurvey) throws(ToolError) {
        guard let gone = selection.names.first(where: survey.dropped.contains) else { return }
        let removal = survey.removals.last { $0.tables.contains(gone) }?.statement
        throw ToolError(
            .failure, "nothing was changed: \(gone.plain) does not exist at that cut" + (removal.map { ", because of \($0.text)" } ?? ""),
            hint: removal.map { "for the moment before that, give --before \($0.gtid)" } ?? "choose an earlier cut")
    }

    // MARK: - The result

    /// - Returns: the tables that were copied.
    @discardableResult
    private func deliver(
        from source: SQLSession, removedKeys: [ServerForeignKey], partitions: String?, into report: inout RestoreReport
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
        guard target != nil || command.dump != nil else { return [] }
        command.say("Copying \(Wording.count(UInt64(names.count), "table", "tables")) …")
        var shapes: [TableShape] = []
        for name in names { shapes.append(try TableShape(of: name, in: source)) }
        for shape in shapes { report.changedJSONColumns += try shape.inexactJSONColumns(in: source) }
        var copies: [TableCopy] = []
        if let path = command.dump {
            copies = try SQLDump.write(shapes, from: source, to: path, moment: report.moment)
            report.dump = path
        }
        if let target {
            copies = []
            for database in Set(names.map(\.database)).sorted() {
                copies += try target.copy(shapes.filter { $0.name.database == database }, of: database, from: source, say: command.say)
            }
            report.server = target.name
        }
        let production = try target.map { target throws(ToolError) in try SQLSession(target.credentials) }
        for copy in copies {
            let keys = removedKeys.filter { $0.child == copy.shape.name }.compactMap(\.clause)
            report.tables.append(
                try NextSteps(for: copy, removedKeys: keys, partitions: partitions, source: source, production: production))
        }
        try addDatabases(from: source, production: production, to: &report)
        return shapes
    }

    /// Adds the statements for the databases that production lacks, and for the other objects of those that were selected as a whole.
    private func addDatabases(from source: SQLSession, production: SQLSession?, to report: inout RestoreReport) throws(ToolError) {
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
