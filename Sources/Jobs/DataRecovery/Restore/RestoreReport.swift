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
            "The private server runs on, read-only. To use it: mysql --socket \(ShellText.word(socket)) --user \(PrivateServer.user) --skip-password\n"
                + "To remove it: kill -9 \(processID); rm -r \(ShellText.word(folder))"
        }
    }

    /// Nil for a spare server.
    @Nullable var backup: BackupReport? = nil
    /// The first transaction after the cut; nil for a spare server.
    @Nullable var next: Statement? = nil
    /// How many transactions are between the backup and the cut.
    var transactions: UInt64 = 0
    /// The latest of the statements before the cut that remove rows of the selected tables.
    var earlierRemovals: [Statement] = []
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
    /// Such as "just before UUID:8123".
    let moment: String

    enum CodingKeys: String, CodingKey {
        case backup, next, transactions, server, dump, tables
        case earlierRemovals = "earlier_removals"
        case keptServer = "kept_server"
        case roundedColumns = "rounded_columns"
        case changedJSONColumns = "changed_json_columns"
        case leftOut = "left_out"
        case firstStatements = "first_statements"
        case lastStatements = "last_statements"
    }

    init(backup: BackupReport, cut: RestoreLog.Cut, transactions: UInt64) {
        moment = "just before \(cut.next?.description ?? "the end of the log")"
        self.backup = backup
        self.transactions = transactions
        next = cut.answer.transaction.map {
            Statement(gtid: $0.gtid, microseconds: $0.microseconds, text: cut.accident?.statement.text ?? $0.summary)
        }
    }

    init(spare: String) { moment = "on the spare server \(spare)" }

    /// - Parameters:
    ///   - isAccident: whether the command has searched for the cut.
    ///   - earlierCount: how many earlier removals there are.
    func planText(in zone: Zone, isAccident: Bool, earlierCount: Int) -> String {
        func line(_ statement: Statement) -> String {
            "\(zone.text(microseconds: statement.microseconds))  \(statement.gtid)  \(statement.text)"
        }
        var lines = backup.map { [$0.text(in: zone)] } ?? []
        if let next { lines.append("\(isAccident ? "The last accident" : "The cut is before"): \(line(next))") }
        if !earlierRemovals.isEmpty {
            lines.append(
                "These earlier statements remove rows, too, and are applied. To cut before one of them, give its GTID with --before:")
            if earlierCount > earlierRemovals.count { lines.append("  (\(earlierCount - earlierRemovals.count) more before these)") }
            lines += earlierRemovals.map { "  \(line($0))" }
        }
        return lines.joined(separator: "\n")
    }

    var resultText: String {
        let place = server.map { "at \($0)" } ?? dump.map { "in \($0)" } ?? ""
        var text = tables.map { "\($0.restoredAs) \(place) has \(Wording.count($0.rows, "row", "rows")), as they were \(moment).\n" }
            .joined()
        text += TableShape.note(onRounded: roundedColumns)
        if !changedJSONColumns.isEmpty {
            text +=
                "JSON is copied as text, so dates have become strings, or long decimals doubles, in: \(Wording.list(changedJSONColumns))\n"
        }
        if !leftOut.isEmpty { text += "Left out, because the backup has no rows of their own: \(Wording.list(leftOut))\n" }
        if let dump, server != nil { text += "\(dump) has the same as SQL.\n" }
        if !firstStatements.isEmpty { text += "\nIf the database is gone, first create it:\n" + PastedSQL.text(of: firstStatements) }
        // A foreign key can be added only when its parent is back.
        let absent = tables.filter { $0.exists != true }
        if !absent.isEmpty {
            let (names, verb, pronoun) = (
                Wording.list(absent.map(\.table)), absent.count == 1 ? "does" : "do", absent.count == 1 ? "it" : "them"
            )
            let isKnown = absent.allSatisfy { $0.exists == false }
            text +=
                isKnown
                ? "\n\(names) \(verb) not exist. To put \(pronoun) back:\n"
                : "\nIf \(names) \(verb) not exist, this puts \(pronoun) back:\n"
            text += PastedSQL.text(of: absent.flatMap(\.swap) + absent.flatMap(\.afterSwap)) + absent.map(\.triggerNote).joined()
        }
        text += tables.filter { $0.exists == true }.map { "\n" + $0.mergeText }.joined()
        if !lastStatements.isEmpty { text += "\nThen create the routines, views and events:\n" + PastedSQL.text(of: lastStatements) }
        return TerminalText.lines(text)
    }
}

extension RestoreReport.Statement {
    init(_ statement: ScannedStatement) { self.init(gtid: "\(statement.gtid)", microseconds: statement.microseconds, text: statement.text) }
}
