import BinlogInput
import ClusterAPI
import Common
import Job
import MySQLClient

/// `restore` with a backup: loads it into the private server, applies the log up to the accident, and copies the tables.
struct RestoreJob: PlannedJob {
    /// Earlier accidents beyond this number are only counted.
    private static let maxShownRemovals = 10

    private let replay: BackupReplay
    private let delivery: TableDelivery
    private let cut: RestoreLog.Cut
    private let analysis: LogAnalysis
    private let planned: RestoreReport

    private var request: RestoreRequest { delivery.request }
    private var selection: TableSelection { delivery.selection }

    /// Finds the cut, and reads the log up to it.
    init(_ replay: BackupReplay, _ delivery: TableDelivery) async throws(ToolError) {
        if let target = delivery.target, let replica = replay.log.replica(target.serverUUID) {
            throw ToolError(
                .failure, "nothing was changed: \(target.name) is the replica \(replica)", hint: "name the primary with --into")
        }
        let cut = try await Self.cut(for: replay, delivery.request)
        let analysis = try replay.analysis(to: cut)
        var report = RestoreReport(
            backup: try await BackupReport(replay), cut: cut, transactions: cut.goal.subtracting(replay.gtids).count)
        report.earlierRemovals = analysis.removals.suffix(Self.maxShownRemovals).map { .init($0.statement) }
        (self.replay, self.delivery, self.cut, self.analysis, planned) = (replay, delivery, cut, analysis, report)
    }

    func propose(in dialogue: Dialogue) throws(ToolError) -> Bool {
        dialogue.show([planned.planText(in: request.zone, isAccident: request.searchesAccident, earlierCount: analysis.removalCount)])
        try checkTablesExist()
        return try delivery.propose(planned, in: dialogue)
    }

    func perform(in dialogue: Dialogue) async throws(ToolError) {
        var report = planned
        let databases = replay.databases(for: analysis).map {
            Wording.list($0.intersection(analysis.changedDatabases.union(selection.databases ?? [])))
        }
        dialogue.show([
            "Loading \(databases ?? "all databases") into a private server\(databases == nil ? ", since the log changes rows with statements" : "") …"
        ])
        let loaded = try replay.load(for: analysis, collations: delivery.target?.collations ?? [:])
        dialogue.show(["Applying \(Wording.transactions(report.transactions)) …"])
        try await replay.bring(loaded, to: cut)
        if request.keep {
            report.keptServer = .init(
                processID: try replay.server.keep(), socket: replay.server.socketPath, folder: replay.server.folder.path)
            dialogue.show([report.keptServer?.text ?? ""])
        }
        let partitions = cut.accident?.statement.outline.removedPartitions ?? []
        report.leftOut = loaded.volatile.filter(selection.contains).map(\.plain).sorted()
        do throws(ToolError) {
            let source = try replay.server.connect()
            for table in cut.accident?.tables ?? [] where !table.table.isEmpty && !loaded.volatile.contains(table) {
                guard try source.has(table) else {
                    throw .unusable(replay.path, "does not have \(table.plain)", "use a backup that has it")
                }
            }
            let shapes = try delivery.deliver(
                from: source, removedKeys: loaded.removedKeys, partitions: partitions, into: &report, dialogue)
            if replay.backup.isSQL { report.roundedColumns = shapes.flatMap(\.shortFloats) }
        } catch {
            guard let kept = report.keptServer else { throw error }
            throw ToolError(
                error.code, error.message, hint: [error.hint, kept.text.onOneLine].compactMap(\.self).joined(separator: "; "))
        }
        try dialogue.print(result: report) { report.resultText }
    }

    private static func cut(for replay: BackupReplay, _ request: RestoreRequest) async throws(ToolError) -> RestoreLog.Cut {
        let (log, selection) = (replay.log, replay.selection)
        if let gtid = request.before {
            guard !replay.gtids.contains(gtid) else { throw .unusable(replay.path, "is too new: it has \(gtid)", "use an older backup") }
            return try await log.cut(at: .gtid(gtid))
        }
        if let time = request.time {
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

    private func checkTablesExist() throws(ToolError) {
        guard let gone = selection.names.first(where: analysis.dropped.contains) else { return }
        let removal = analysis.removals.last { $0.tables.contains(gone) }?.statement
        throw ToolError(
            .failure, "nothing was changed: \(gone.plain) does not exist at that cut" + (removal.map { ", because of \($0.text)" } ?? ""),
            hint: removal.map { "for the moment before that, give --before \($0.gtid)" } ?? "choose an earlier cut")
    }
}
