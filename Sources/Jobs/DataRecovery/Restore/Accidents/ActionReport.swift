import BinlogInput
import Common
import Job

/// What a restore leaves out of a ``ConnectionAction``, for people and as `--output json` prints it.
struct ActionReport: Encodable {
    /// Further statements are only counted in the text.
    private static let maxShownStatements = 10
    /// If the wider command needs more tables of a database, it names the database.
    private static let maxNamedTables = 10

    let threadID: UInt32
    let statements: [RestoreReport.Statement]
    /// The tables whose rows the connection has changed.
    let changedTables: [String]
    /// The command that also restores what the statements have removed; nil if they have removed nothing.
    let widerCommand: String?
    /// The tables of that command whose rows were changed after its recovery point.
    private(set) var writtenSince: [String] = []

    enum CodingKeys: String, CodingKey {
        case statements
        case threadID = "thread_id"
        case changedTables = "changed_tables"
        case widerCommand = "wider_command"
        case writtenSince = "written_since"
    }

    /// Nil if the restore leaves nothing out.
    ///
    /// - Parameter arguments: those of this command, without the program's name.
    init?(_ action: ConnectionAction, _ selection: TableSelection, arguments: [String]) {
        let steps = action.steps
        threadID = action.accident.threadID
        statements = steps.filter(\.isLeftOut).map { RestoreReport.Statement($0.statement) }
        changedTables = action.changedTables.map(\.plain)
        guard !statements.isEmpty || !changedTables.isEmpty else { return nil }
        let harms = steps.flatMap(\.harms)
        let starts = Set(harms.map(\.statement.gtid) + [action.accident.gtid])
        guard !harms.isEmpty, let first = steps.first(where: { starts.contains($0.statement.gtid) }) else {
            widerCommand = nil
            return
        }
        let added = Set(harms.map(\.table)).filter { $0.table.isEmpty ? !selection.hasAll(of: $0.database) : !selection.contains($0) }
        let names = Dictionary(grouping: added, by: \.database).flatMap { database, tables in
            tables.count > Self.maxNamedTables || tables.contains(where: \.table.isEmpty)
                ? [TableName(database: database, table: "")] : tables
        }
        widerCommand = WiderCommand.text(arguments, adding: names.sorted(), before: first.statement.gtid)
        let harmed = TableSelection(names: harms.map(\.table))
        writtenSince = action.lastWrites.filter { table, time in
            time > first.statement.microseconds && (selection.contains(table) || harmed.contains(table))
        }.keys.sorted().map(\.plain)
    }

    /// No line is indented, so that none is taken for a part of the script before it.
    func lines(in zone: Zone) -> [String] {
        var lines = ["The connection that caused the incident (thread \(threadID)) made other changes, which this restore does not undo:"]
        lines += statements.prefix(Self.maxShownStatements).map { "- \($0.text(in: zone))" }
        if statements.count > Self.maxShownStatements {
            lines.append("- and \(statements.count - Self.maxShownStatements) more; --output json lists all")
        }
        if !changedTables.isEmpty {
            lines.append("- Row changes in \(Wording.list(changedTables)). To list them, run flashback --repair with --thread \(threadID).")
        }
        if !writtenSince.isEmpty {
            lines.append(
                "The command below restores to the point before the first of these statements. Its copies of "
                    + "\(Wording.list(writtenSince)) therefore lack later row changes. To get those, restore these tables in a second run.")
        }
        return lines + (widerCommand.map { ["To also restore the rows that these statements removed, run this instead:", $0] } ?? [])
    }
}
