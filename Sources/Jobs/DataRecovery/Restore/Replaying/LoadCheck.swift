import Common
import Job
import MySQLClient

/// Finds out whether the loaded tables of a dump have all that their originals had. A load without an error does not show that: the server
/// gives a missing column its default, and only warns if it truncates a value.
///
/// It is the same for all formats. A data directory is not loaded; its survey opens each table instead.
struct LoadCheck {
    /// By the doubt that accepts them: the parts of a sentence that name each table or column.
    private var faults: [BackupDoubt: [String]] = [:]
    private let path: String
    private let contents: BackupContents
    private let claims: BackupClaims

    /// - Parameter session: at the private server, after the load.
    /// - Throws: if a table cannot be opened.
    init(_ replay: BackupReplay, _ plan: ReplayPlan, _ tally: LoadTally, in session: MySQLSession) throws(ToolError) {
        (path, contents, claims) = (replay.path, plan.contents, replay.choices.claims)
        for name in plan.checkedTables {
            take(tally[name], of: name, columns: try session.rows("SHOW COLUMNS FROM \(name.quoted)"))
        }
        // This search reads the tables, so it is left out if its result is accepted.
        guard let charset = contents.narrowCharset, !claims.trusted.contains(.characters) else { return }
        faults[.characters] = try Self.questionMarks(in: replay.selection, dumpedAs: charset, session)
    }

    /// - Returns: a sentence for each kind of fault that the user has accepted.
    /// - Throws: `failure` for the others, with all their values of `--trust`.
    func acceptedFaults() throws(ToolError) -> [String] {
        let found = BackupDoubt.allCases.compactMap { doubt in describe(doubt).map { (doubt: doubt, reason: $0.reason, hint: $0.hint) } }
        let refused = found.filter { !claims.trusted.contains($0.doubt) }
        guard refused.isEmpty else {
            throw .unusable(path, refused.map(\.reason).joined(separator: ", and it "), refused.map(\.hint).joined(separator: "; "))
        }
        return found.map { "Accepted with --trust \($0.doubt.rawValue): the backup \($0.reason)." }
    }

    /// Nil if there is no such fault.
    private func describe(_ doubt: BackupDoubt) -> (reason: String, hint: String)? {
        guard let places = faults[doubt], !places.isEmpty else { return nil }
        let list = Wording.list(places)
        return switch doubt {
        case .columns:
            (
                "has no values for \(list)",
                "if default values are acceptable for these columns, add --trust columns; take backups with mysqldump, or mydumper 1.0 with"
                    + " --complete-insert"
            )
        case .values:
            (
                "has values that MySQL changed or discarded during the load: \(list)",
                "if that is acceptable, for example for an ENUM value that really was empty, add --trust values"
            )
        case .rows: ("does not match its own row counts: \(list)", "if the loaded rows are sufficient, add --trust rows")
        default:
            (
                "uses the character set \(contents.narrowCharset ?? ""), so a ? in \(list) may have replaced a character such as an emoji",
                "if that is acceptable, add --trust characters; take backups with --default-character-set=utf8mb4"
            )
        }
    }

    /// - Parameter columns: the rows of `SHOW COLUMNS`.
    private mutating func take(_ loaded: LoadTally.Table, of table: TableName, columns: [[String]]) {
        let generated = Set(columns.filter(TableShape.isGenerated).map { $0[0] })
        var unfilled: Set<String> = []
        for list in loaded.columnLists {
            let missing = columns.filter { column in
                !generated.contains(column[0]) && !(list?.contains(column[0].lowercased()) ?? !column[5].contains("INVISIBLE"))
            }
            // The server has found each listed column. A name that is not in UTF-8 only looks different here.
            let unread = list?.subtracting(columns.map { $0[0].lowercased() }) ?? []
            if missing.count > unread.count { unfilled.formUnion(missing.map { $0[0] }) }
        }
        faults[.columns, default: []] += unfilled.map { "\(table.plain).\($0)" }
        faults[.values, default: []] += loaded.losses.compactMap { loss in
            switch loss {
            // The primary has computed the same value.
            case .value(let column): generated.contains(column) ? nil : "\(table.plain).\(column)"
            case .row(let warning): "\(table.plain) (warning \(warning))"
            case .unlisted: "possibly \(table.plain) (more warnings than MySQL lists)"
            }
        }
        guard let count = contents.tables[table]?.rowCount, count != loaded.rowCount else { return }
        faults[.rows, default: []].append("\(table.plain) has \(Wording.count(loaded.rowCount, "row", "rows")) instead of \(count)")
    }

    /// The selected columns that have a `?`, and can have characters that `charset` lacks. The mysqldump of MySQL 5.7 uses utf8 by default,
    /// which has no emoji.
    private static func questionMarks(
        in selection: TableSelection, dumpedAs charset: String, _ session: MySQLSession
    ) throws(ToolError) -> [String] {
        let holds = charset.hasPrefix("utf8") ? "IN (\(SQLText.list(TableShape.wideCharsets)))" : "<> \(SQLText.quoted(charset))"
        let columns = try session.rows(
            "SELECT table_schema, table_name, column_name FROM information_schema.columns JOIN information_schema.tables"
                + " USING (table_schema, table_name) WHERE table_type = 'BASE TABLE' AND (character_set_name \(holds) OR data_type = 'json')"
        )
        var found: [String] = []
        for column in columns {
            let table = TableName(database: column[0], table: column[1])
            let search = "SELECT 1 FROM \(table.quoted) WHERE \(SQLText.identifier(column[2])) LIKE '%?%' LIMIT 1"
            if selection.contains(table), try !session.rows(search).isEmpty { found.append("\(table.plain).\(column[2])") }
        }
        return found
    }
}
