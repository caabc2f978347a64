import BinlogInput
import ClusterAPI
import Common
import Job

/// `restore` with a backup: loads what the tables need into the private server, applies the log up to the accident, and copies the tables.
struct RestoreJob: PlannedJob {
    /// Earlier accidents beyond this number are only counted.
    private static let maxShownRemovals = 10

    private let replay: BackupReplay
    private let delivery: TableDelivery
    private let point: RestoreLog.RecoveryPoint
    private let plan: ReplayPlan
    private let planned: RestoreReport
    /// What is known of the log after the recovery point before the load.
    private let expected: Aftermath

    /// Reads the log up to the recovery point, and what the backup has.
    ///
    /// - Throws: if the backup cannot give the tables.
    init(_ replay: BackupReplay, to point: RestoreLog.RecoveryPoint, _ delivery: TableDelivery, in dialogue: Dialogue)
        async throws(ToolError)
    {
        var (replay, delivery) = (replay, delivery)
        let analysis = try replay.analysis(to: point)
        var report = RestoreReport(
            backup: try await BackupReport(replay), point: point, transactions: point.goal.subtracting(replay.gtids).count)
        report.earlierRemovals = analysis.removals.suffix(Self.maxShownRemovals).map { .init($0.statement) }
        let request = delivery.request
        if replay.path != request.backup { dialogue.show(["Using \(replay.path) …"]) }
        dialogue.show([report.planText(in: request.zone, isAccident: request.searchesAccident, earlierCount: analysis.removalCount)])
        try Self.checkTablesExist(delivery.selection, analysis)
        if !dialogue.isDryRun { try replay.startServer(for: analysis) }
        // DROP TABLE IF EXISTS is logged also if there is no such table, and a swap also gives a name to a new one.
        let harms =
            point.accident?.harms.values.joined().filter { $0.place == point.accident?.first.place && !$0.statement.outline.isConditional }
            ?? []
        let contents = try replay.survey(for: analysis)
        let keys =
            request.searchesAccident
            ? [] : CascadeSearch.actions(in: contents, analysis, production: try delivery.target?.foreignKeys() ?? [])
        let parents = CascadeSearch.parents(in: replay.selection, by: keys)
        let mayOmitObjects = OmittedObjects.isPossible(in: contents, replay)
        var aftermath = Self.emptyAftermath(of: point, replay, request)
        if let accident = point.accident {
            // The search for it has already read the log.
            aftermath.add(accident)
        } else if mayOmitObjects || !parents.isEmpty {
            let followed = Dictionary(parents.map { ($0, LaterChanges.Table(lineage: ColumnLineage([]))) }) { first, _ in first }
            aftermath = await aftermath.reading(replay.log, after: point, following: followed, incident: nil)
        }
        delivery.include(CascadeSearch.children(of: replay, contents, analysis, by: keys, aftermath))
        replay.selection = delivery.selection
        plan = try replay.plan(for: analysis, contents, harmed: Set(harms.map(\.table)).filter { !$0.table.isEmpty })
        if mayOmitObjects { try await OmittedObjects.check(replay, contents, at: point, aftermath, in: dialogue) }
        expected = aftermath
        report.backup?.add(plan, isSQL: replay.backup.isSQL)
        report.sameConnection = await Self.action(at: point, replay, request, in: dialogue)
        (self.replay, self.delivery, self.point, planned) = (replay, delivery, point, report)
    }

    func propose(in dialogue: Dialogue) throws(ToolError) -> Bool {
        dialogue.show(planned.backup?.contentLines(isAllNeeded: !plan.analysis.rowStatements.isEmpty) ?? [])
        if !delivery.cascaded.isEmpty {
            dialogue.show(["A DELETE cascades to \(Wording.list(delivery.cascaded.map(\.plain))), so the restore includes these tables."])
        }
        // Otherwise it is enough that the last lines have this.
        if dialogue.asks || dialogue.isDryRun { dialogue.show(planned.sameConnection?.lines(in: delivery.request.zone) ?? []) }
        return try delivery.propose(planned, in: dialogue)
    }

    /// - Returns: see ``RestoreReport/isComplete``.
    func perform(in dialogue: Dialogue) async throws(ToolError) -> Bool {
        var report = planned
        dialogue.show(["Loading \(Wording.count(UInt64(plan.part.tables.count), "table", "tables")) into a temporary MySQL server …"])
        let loaded = try replay.load(plan, collations: delivery.target?.collations ?? [:])
        report.backup?.acceptedFaults = loaded.acceptedFaults
        dialogue.show(["Applying \(Wording.transactions(report.transactions)) …"])
        report.skippedStatements = try await replay.bring(loaded, to: point)
        let keeps = delivery.request.keep
        if keeps {
            report.keptServer = .init(
                processID: try replay.server.keep(), socket: replay.server.socketPath, folder: replay.server.folder.path)
            dialogue.show([report.keptServer?.text ?? ""])
        }
        do throws(ToolError) {
            let replayed = TableDelivery.Replayed(
                plan: plan, log: replay.log, point: point, removedKeys: loaded.removedKeys,
                expected: expected, unread: Self.emptyAftermath(of: point, replay, delivery.request), isFromDump: replay.backup.isSQL)
            let shapes = try await delivery.deliver(
                from: try replay.server.connect(), replayed: replayed, trialServer: keeps ? nil : replay.server, into: &report, dialogue)
            if replay.backup.isSQL { report.roundedColumns = shapes.flatMap(\.shortFloats) }
        } catch {
            guard let kept = report.keptServer else { throw error }
            throw ToolError(
                error.code, error.message, hint: [error.hint, kept.text.onOneLine].compactMap(\.self).joined(separator: "; "))
        }
        try dialogue.print(result: report) { report.resultText }
        dialogue.show(report.sameConnection.map { [""] + $0.lines(in: delivery.request.zone) } ?? [])
        guard case .failed(let reason) = report.trial else { return report.isComplete }
        throw ToolError(
            .failure, "the tables are restored, but the recovery script failed when tested on the temporary MySQL server: \(reason)",
            hint: "the production table is not compatible with the restored table; edit the script")
    }

    private static func emptyAftermath(of point: RestoreLog.RecoveryPoint, _ replay: BackupReplay, _ request: RestoreRequest) -> Aftermath {
        Aftermath(replay.selection, ignoresLetterCase: replay.log.ignoresLetterCase, next: point.next, time: request.time?.microseconds)
    }

    /// Nil also for a recovery point at a time, since any connection may have the next transaction. An error is only reported, because the
    /// tables are right without this.
    private static func action(
        at point: RestoreLog.RecoveryPoint, _ replay: BackupReplay, _ request: RestoreRequest, in dialogue: Dialogue
    ) async -> ActionReport? {
        guard request.time == nil else { return nil }
        do throws(ToolError) {
            let action = try await replay.log.action(at: point, replay.selection, after: replay.gtids)
            return action.flatMap { ActionReport($0, replay.selection, arguments: request.arguments) }
        } catch {
            dialogue.warn("cannot determine what else the connection that caused the incident changed: \(error.message)")
            return nil
        }
    }

    private static func checkTablesExist(_ selection: TableSelection, _ analysis: LogAnalysis) throws(ToolError) {
        guard let gone = selection.names.first(where: analysis.dropped.contains) else { return }
        let removal = analysis.removals.last { $0.tables.contains(gone) }?.statement
        throw ToolError(
            .conflict,
            "nothing was changed: \(gone.plain) does not exist at that recovery point" + (removal.map { ", because of \($0.text)" } ?? ""),
            hint: removal.map { "to stop before that statement, specify --before \($0.gtid)" } ?? "choose an earlier recovery point")
    }
}
