import Common
import Job
import MySQLClient

/// `pitr --abort`: ends an unfinished recovery where it is.
package struct PitrAbortJob: PlannedJob {
    private let mysql: MySQLSession
    private let server: RestoredServer

    /// - Throws: also if another command works on the server.
    package init(on mysql: MySQLSession, in dialogue: Dialogue) throws(ToolError) {
        self.mysql = mysql
        try RestoredServer.lock(in: mysql, isDryRun: dialogue.isDryRun)
        server = try mysql.read(RestoredServer.init(of:))
    }

    package func propose(in dialogue: Dialogue) throws(ToolError) -> Bool {
        guard server.note == nil else {
            return try dialogue.allows("Aborts the unfinished recovery of \(mysql.endpoint) at its current position", needsYes: false)
        }
        let report = PitrAbortReport(server: mysql.endpoint, executedGTIDSet: server.facts.executed.compactText)
        try dialogue.print(result: report) { report.text }
        return false
    }

    package func perform(in dialogue: Dialogue) throws(ToolError) {
        guard let note = server.note else { return }
        let plan = PitrPlan(server: server, before: note.before, goal: GTIDSet(), skip: note.skipped, filter: note.filter)
        if server.ownChannel?.isApplying == true { mysql.cancelBlockedAppliers() }
        try mysql.execute(recovery: plan.aborting)
        let executed = try mysql.gtids()
        let report = PitrAbortReport(
            server: mysql.endpoint, isAborted: true, executedGTIDSet: executed.compactText,
            skippedGTIDSet: note.skipped.intersection(executed).compactText)
        try dialogue.print(result: report) { report.text }
    }
}

/// The result of `--abort`, for people and as `--output json` prints it.
struct PitrAbortReport: Encodable {
    var server: String
    /// False if the server had no unfinished recovery.
    var isAborted: Bool = false
    var executedGTIDSet: String
    /// The transactions that it counts as executed, although they were skipped.
    var skippedGTIDSet: String = ""

    enum CodingKeys: String, CodingKey {
        case server
        case isAborted = "aborted"
        case executedGTIDSet = "executed_gtid_set"
        case skippedGTIDSet = "skipped_gtid_set"
    }

    var text: String {
        guard isAborted else { return "\(server) has no unfinished recovery. Nothing was changed.\n" }
        return "The recovery was aborted. \(server) stays read-only, and has executed: \(Wording.briefSet(executedGTIDSet))\n"
            + (skippedGTIDSet.isEmpty ? "" : "That set includes skipped transactions: \(Wording.briefSet(skippedGTIDSet))\n")
    }
}
