import Common
import Job
import MySQLClient

/// `restore --spare`: copies the tables from a server that `pitr` has brought to the recovery point.
struct RestoreSpareJob: PlannedJob {
    private let source: MySQLSession
    private let delivery: TableDelivery

    /// - Throws: if the server's tables are not at a recovery point, or can still change.
    init(from source: MySQLSession, _ delivery: TableDelivery) throws(ToolError) {
        (self.source, self.delivery) = (source, delivery)
        let spare = try source.read(RestoredServer.init(of:))
        guard spare.note == nil, !spare.facts.channels.contains(where: \.isApplying), try source.value("SELECT @@GLOBAL.read_only") == "1"
        else {
            throw ToolError(
                .failure, "nothing was changed: the data on \(source.name) can still change",
                hint: "let kingbus-ctl pitr finish on that server; a spare server must be read-only, and must not be replicating")
        }
        if let filter = spare.usedFilter, let other = delivery.selection.databases?.first(where: { !filter.includes($0) }) {
            throw ToolError(
                .failure,
                "nothing was changed: \(source.name) was recovered with \(filter.optionText), so \(other) is not at the recovery point",
                hint: "restore the backup again, and add --database \(ShellText.word(other)) to kingbus-ctl pitr")
        }
    }

    func propose(in dialogue: Dialogue) throws(ToolError) -> Bool { try delivery.propose(RestoreReport(spare: source.name), in: dialogue) }

    /// - Returns: see ``RestoreReport/isComplete``.
    func perform(in dialogue: Dialogue) async throws(ToolError) -> Bool {
        var report = RestoreReport(spare: source.name)
        try await delivery.deliver(from: source, into: &report, dialogue)
        try dialogue.print(result: report) { report.resultText }
        return report.isComplete
    }
}
