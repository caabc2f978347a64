import BinlogInput
import ClusterAPI
import Common
import Job

/// The plan and the result of `restore`, for people and as `--output json` prints them.
struct RestoreReport: Encodable {
    /// A statement of the log.
    struct Statement: Codable, Hashable {
        var gtid: String
        var microseconds: UInt64
        var text: String

        /// With its time and its GTID.
        func text(in zone: Zone) -> String { "\(zone.text(microseconds: microseconds))  \(gtid)  \(text)" }
    }

    /// The private server after `--keep`.
    struct KeptServer: Codable, Hashable {
        var processID: Int32
        var socket: String
        var folder: String

        enum CodingKeys: String, CodingKey {
            case socket, folder
            case processID = "process_id"
        }

        var text: String {
            "The temporary MySQL server is still running, read-only. To connect: "
                + "mysql --socket \(ShellText.word(socket)) --user \(PrivateServer.user) --skip-password\n"
                + "To remove it: kill -9 \(processID); rm -r \(ShellText.word(folder))"
        }
    }

    /// Nil for a spare server.
    @Nullable var backup: BackupReport? = nil
    /// The first transaction after the recovery point; nil for a spare server.
    @Nullable var next: Statement? = nil
    /// How many transactions are between the backup and the recovery point.
    var transactions: UInt64 = 0
    /// The latest of the statements before the recovery point that remove rows of the selected tables.
    var earlierRemovals: [Statement] = []
    /// What else the accident's connection did; nil if the restore leaves nothing of that out.
    var sameConnection: ActionReport?
    /// The server that has the copies; nil for a plan.
    @Nullable var server: String? = nil
    @Nullable var dump: String? = nil
    @Nullable var keptServer: KeptServer? = nil
    /// The FLOAT columns of which a dump has only six digits.
    var roundedColumns: [String] = []
    /// The JSON columns with values that their text does not give back exactly.
    var changedJSONColumns: [String] = []
    /// Tables that were not copied, because their rows are in other tables or were only in memory.
    var leftOut: [String] = []
    /// These create the databases that production lacks.
    var firstStatements: [String] = []
    var tables: [NextSteps] = []
    /// These create the routines, views and events that production lacks.
    var lastStatements: [String] = []
    /// The recovery script, as lines for the program mysql.
    private(set) var script: [String] = []
    /// Whether the script has run on the private server without an error.
    private(set) var scriptTried: Bool = false
    var skippedStatements: [SkippedStatement] = []
    /// A line for each foreign key of which restored rows have lost their parents.
    var orphans: [String] = []
    /// Lines about what else production lacks after the script.
    var shortfalls: [String] = []
    /// Nil if the script was not tried, because there is no private server or the user keeps it.
    var trial: ScriptTrial.Outcome? { didSet { scriptTried = trial == .passed } }
    private var explanation: [String] = []
    private var hasLeftCopies = false
    /// Such as "just before UUID:8123".
    let moment: String

    enum CodingKeys: String, CodingKey {
        case backup, next, transactions, server, dump, tables, script, orphans, shortfalls
        case scriptTried = "script_tried"
        case skippedStatements = "skipped_statements"
        case earlierRemovals = "earlier_removals"
        case sameConnection = "same_connection"
        case keptServer = "kept_server"
        case roundedColumns = "rounded_columns"
        case changedJSONColumns = "changed_json_columns"
        case leftOut = "left_out"
        case firstStatements = "first_statements"
        case lastStatements = "last_statements"
    }

    init(backup: BackupReport, point: RestoreLog.RecoveryPoint, transactions: UInt64) {
        moment = "just before \(point.next?.description ?? "the end of the log")"
        self.backup = backup
        self.transactions = transactions
        next = point.answer.transaction.map {
            Statement(gtid: $0.gtid, microseconds: $0.microseconds, text: point.accident?.text ?? $0.summary)
        }
    }

    init(spare: String) { moment = "on the spare server \(spare)" }

    /// Whether the script, if it ends without an error, restores all rows and values exactly.
    var isComplete: Bool { orphans.isEmpty && shortfalls.isEmpty && changedJSONColumns.isEmpty }

    /// - Parameter columns: see ``TableShape/roundedColumns(in:)``.
    mutating func addRounded(_ columns: [String]) {
        guard !columns.isEmpty else { return }
        shortfalls.append("Values of \(Wording.list(columns)) use all digits that the dump has. For exact values, use a physical backup.")
    }

    /// Call it after ``tables`` is complete.
    ///
    /// - Parameter copy: gives the name of a table's copy.
    mutating func add(_ recoveryScript: RecoveryScript, copy: (TableName) -> TableName) {
        script = PastedSQL.delimited(recoveryScript.statements(copy: copy))
        explanation = recoveryScript.explanation(Dictionary(tables.map { ($0.table, $0) }) { first, _ in first })
        hasLeftCopies = recoveryScript.tables.contains { if case .rename = $0.way { false } else { true } }
        firstStatements = PastedSQL.delimited(recoveryScript.databases)
        lastStatements = recoveryScript.objects.flatMap { [PastedSQL.characterSet] + PastedSQL.delimited($0.creating) }
    }

    /// - Parameters:
    ///   - isAccident: whether the command has searched for the recovery point.
    ///   - earlierCount: how many earlier removals there are.
    func planText(in zone: Zone, isAccident: Bool, earlierCount: Int) -> String {
        var lines = backup.map { [$0.text(in: zone)] } ?? []
        if let next { lines.append("\(isAccident ? "The last incident" : "The restore stops before"): \(next.text(in: zone))") }
        if !earlierRemovals.isEmpty {
            lines.append(
                "These earlier statements also remove rows, and are replayed. To stop before one of them, specify its GTID with --before:")
            if earlierCount > earlierRemovals.count { lines.append("- (\(earlierCount - earlierRemovals.count) more before these)") }
            lines += earlierRemovals.map { "- \($0.text(in: zone))" }
        }
        return lines.joined(separator: "\n")
    }

    var resultText: String {
        let place = server.map { "on \($0)" } ?? dump.map { "in \($0)" } ?? ""
        var text = tables.map { "\($0.restoredAs) \(place) has \(Wording.count($0.rows, "row", "rows")), as they were \(moment).\n" }
            .joined()
        text += (backup?.faultText ?? "") + TableShape.note(onRounded: roundedColumns)
        if !changedJSONColumns.isEmpty {
            text +=
                "JSON is copied as text, so in these columns dates became strings, or long decimals became doubles: "
                + "\(Wording.list(changedJSONColumns))\n"
        }
        if !leftOut.isEmpty { text += "Skipped, because the backup stores no rows for these tables: \(Wording.list(leftOut))\n" }
        text += SkippedStatement.text(of: skippedStatements) + (backup?.omissionText.map { $0 + "\n" } ?? "")
        if let dump, server != nil { text += "The same tables were also written to the SQL dump \(dump).\n" }
        let verdict = isComplete ? [] : ["The recovery is incomplete, so the command exits with code 5."]
        let findings = (explanation + verdict + orphans + shortfalls).map { $0 + "\n" }.joined()
        guard !script.isEmpty else { return TerminalText.lines(text + findings) }
        let tried =
            switch trial {
            case .passed: "It was tested on the temporary MySQL server."
            case .failed: "It failed on the temporary MySQL server, so edit it first."
            case .notTried(let reason): "It was not tested, because \(reason.onOneLine)."
            case nil: "It was not tested."
            }
        let first = server == nil ? dump.map { "load \($0), and then " } : nil
        text += "\n" + findings
        if hasLeftCopies { text += "After you have verified production, drop the copies that the script leaves behind.\n" }
        text += "To repair production, \(first ?? "")run this recovery script on the primary. \(tried)\n" + PastedSQL.text(of: script)
        return TerminalText.lines(text)
    }
}

extension RestoreReport.Statement {
    init(_ statement: ScannedStatement) { self.init(gtid: "\(statement.gtid)", microseconds: statement.microseconds, text: statement.text) }
}
