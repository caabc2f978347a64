import BinlogInput
import ClusterAPI
import Common
import Job

/// Finds the recovery point of a restore for one backup after another, from the newest to the oldest.
struct RecoveryPointChoice {
    /// More accidents than these are only counted.
    private static let maxShownAccidents = 20

    private let request: RestoreRequest
    /// The search begins after these transactions, or earlier; nil for those of each backup.
    private let start: GTIDSet?
    /// The accident, once it is found. An older backup must lead to the same one.
    private var found: RestoreLog.RecoveryPoint?
    /// The log has no accident after these transactions.
    private var searched: GTIDSet?

    /// - Parameter oldest: the transactions of the oldest backup; nil if they are not known.
    init(for request: RestoreRequest, oldest: GTIDSet?) {
        // In a whole database, a nightly TRUNCATE after the newest backup would hide an accident before it.
        (self.request, start) = (request, request.tables.contains(where: \.table.isEmpty) ? oldest : nil)
    }

    /// - Throws: `failure` if an older backup may help, `conflict` if the user must name the accident.
    mutating func recoveryPoint(for replay: BackupReplay) async throws(ToolError) -> RestoreLog.RecoveryPoint {
        let (log, selection) = (replay.log, replay.selection)
        if let gtid = request.before {
            guard !replay.gtids.contains(gtid) else {
                throw .unusable(replay.path, "is too new: it already contains \(gtid)", "use an older backup")
            }
            return try await log.recoveryPoint(at: .gtid(gtid))
        }
        if let time = request.time {
            let point = try await log.recoveryPoint(at: .time(time.microseconds), after: replay.gtids)
            guard point.next != nil else {
                throw ToolError(
                    .conflict, "nothing was changed: the cluster log has no transaction at or after \(time.understood)",
                    hint: "check --time-zone, or omit --until to search for the last incident")
            }
            return point
        }
        if let found { return found }
        // Transactions that the log lacks are an error only if they are before the accident.
        let held = replay.gtids.intersection(start ?? replay.gtids).union(log.facts.purged)
        let end = if let searched { try await log.recoveryPoint(after: searched) } else { try await log.recoveryPoint(at: .end) }
        let search = try log.scan(after: held, to: end, with: AccidentSearch(selection, ignoresLetterCase: log.ignoresLetterCase))
        if let accident = try choose(among: search.candidates, of: selection) {
            var point = try await log.recoveryPoint(at: .gtid(accident.statement.gtid))
            point.accident = accident
            found = point
            return point
        }
        searched = searched?.intersection(held) ?? held
        try replay.check(try await log.recoveryPoint(at: .end))
        throw ToolError(
            search.renaming == nil ? .failure : .conflict,
            "nothing was changed: the cluster log has no DROP, TRUNCATE, dropped column or RENAME swap of \(selection.text)"
                + " after this backup",
            hint: search.renaming.map { "\($0.text) renamed the table; to stop before that statement, add --before \($0.gtid)" }
                ?? "check the table names, or specify the recovery point with --before or --until; if the incident was before the backup,"
                + " use an older backup")
    }

    /// Nil if there is none. Among several, only a person can choose.
    private func choose(among accidents: [Accident], of selection: TableSelection) throws(ToolError) -> Accident? {
        guard accidents.count > 1 else { return accidents.first }
        let (dialogue, shown) = (request.dialogue, Array(accidents.suffix(Self.maxShownAccidents)))
        let lines = shown.enumerated().map { index, accident in
            "\(index + 1). \(request.zone.text(microseconds: accident.statement.microseconds))  \(accident.statement.gtid)  \(accident.text)"
        }
        let more = accidents.count > shown.count ? "; these are the most recent" : ""
        dialogue.show(["The cluster log has \(accidents.count) incidents that affect \(selection.text)\(more):"] + lines)
        guard dialogue.asks, !dialogue.isJSON else {
            let options = shown.map { "--before \($0.statement.gtid) (\($0.statement.text))" }
            throw ToolError(
                .conflict, "nothing was changed: cannot determine which of \(accidents.count) incidents to recover from",
                hint: "specify the affected tables, or one of: \(options.joined(separator: "; "))")
        }
        let chosen = dialogue.ask("Stop before which incident? [1-\(shown.count)] ", help: "Type one of the numbers.") { text in
            Int(text.filter { !$0.isWhitespace }).flatMap { shown.indices.contains($0 &- 1) ? shown[$0 - 1] : nil }
        }
        guard let chosen else { throw ToolError(.conflict, "nothing was changed") }
        return chosen
    }
}
