import BinlogReader
import Common
import FoundationEssentials
import MySQLClient
import Terminal

/// A file of mysqldump or mariadb-dump. It is read twice: for what it has, and for the rows that are needed.
final class SQLDumpFile: Backup {
    static let command: String = "mysqldump --single-transaction --source-data --routines --events --set-gtid-purged=ON --all-databases"
    private static let lastLine = "Dump completed"
    /// Without comments, a dump ends with one of these settings.
    private static let lastSettings = ["SQL_NOTES=@OLD_SQL_NOTES", "NOTE_VERBOSITY=@OLD_NOTE_VERBOSITY"]

    let kind: String = "a mysqldump"
    let isSQL: Bool = true
    let head: SQLDumpHead

    private let path: String
    private let ignoresLetterCase: Bool
    /// Nil for a pipe.
    private let file: FileState?
    /// The reader of a pipe, after the head.
    private var pipe: SQLDumpReader?
    private var spool: (statements: SQLDumpSpool, databases: Set<String>?)?
    /// The last line of each table and of each database.
    private var lastLines: [TableName: Int] = [:]

    var place: BackupPlace {
        let inconsistency = (
            reason: "it was taken without --source-data, so its tables may be from different points in time",
            condition: "it was taken by mysqldump 8.0.32 or newer with --single-transaction, or there were no writes during the dump"
        )
        return BackupPlace(gtids: head.gtids, position: head.position, inconsistency: head.position == nil ? inconsistency : nil)
    }

    /// Reads the head.
    ///
    /// - Parameter database: that of a dump that names none.
    init(_ path: String, database: String?, ignoresLetterCase: Bool) throws(ToolError) {
        (self.path, self.ignoresLetterCase, file) = (
            path, ignoresLetterCase, path == "-" ? nil : FileState(path).flatMap { $0.isRegular ? $0 : nil }
        )
        do throws(ToolError) {
            let reader = try SQLDumpReader(try PackedFile.open(path), ignoresLetterCase: ignoresLetterCase)
            head = try SQLDumpHead(from: reader, of: path, database: database)
            pipe = file == nil ? reader : nil
            // A pipe cannot give the skipped bytes again.
            guard reader.skippedCount == 0 else { throw ToolError(.damaged, file: path, "it has rows before the first table") }
        } catch { throw error.asRefusal(of: path) }
        guard head.first == nil || !head.isOfOneDatabase || !head.database.isEmpty else {
            throw .unusable(
                path, "does not record its database name, because it has no comments", "specify the database with --backup-database")
        }
    }

    func survey(keeping databases: Set<String>?, in folder: ScratchFolder) throws(ToolError) -> BackupContents {
        let meter = ProgressMeter("kingbus-ctl: reading the backup", of: byteCount)
        defer { meter?.end() }
        if pipe != nil {
            spool = (try SQLDumpSpool(in: folder), databases)
            for setting in head.settings.map({ Array($0.utf8) }) { try spool?.statements.append(setting.span.bytes) }
        }
        var survey = Survey(head)
        do throws(ToolError) {
            let reader = try reader(meter)
            if let spool {
                // Only rows are so long, and they are in the session's database.
                reader.takePart = { [unowned self, unowned reader] part throws(ToolError) in
                    if spools(reader.database) { try spool.statements.write(part) }
                }
            }
            var piece = file == nil ? head.first.map { SQLDumpReader.Piece.statement($0) } : try reader.next()
            while let current = piece {
                try take(current, of: reader, &survey)
                piece = try reader.next()
            }
        } catch { throw error.asRefusal(of: path) }
        guard survey.isComplete else {
            throw .unusable(
                path, "is truncated: it is missing the last \(head.hasComments ? "line, \"-- \(Self.lastLine)\"" : "statements of a dump")",
                "mysqldump may still be running, or its disk was full; use another backup")
        }
        return survey.finished()
    }

    func check(_ part: BackupPart) throws(ToolError) {
        guard let kept = spool?.databases, case let others = part.databases.subtracting(kept), !others.isEmpty else { return }
        let options = others.sorted().map { "--database \(ShellText.word($0))" }.joined(separator: " ")
        throw .unusable(path, "can be read only once, and has foreign keys that involve other databases", "add \(options)")
    }

    func load(_ part: BackupPart, into server: PrivateServer, _ tally: LoadTally) throws(ToolError) {
        let meter = ProgressMeter("kingbus-ctl: loading", of: byteCount)
        defer { meter?.end() }
        var load = try SQLDumpLoad(of: part, from: path, into: server, tally)
        // A table of MySQL 5.7 does not name its collation if that is the default.
        if head.release?.major == 5, load.session.release.major > 5 {
            try load.session.rows("SET default_collation_for_utf8mb4 = utf8mb4_general_ci")
        }
        if let spool {
            var input = ByteInput(path: path, source: spool.statements)
            input.meter = meter
            let reader = try SQLDumpReader(input, ignoresLetterCase: ignoresLetterCase)
            reader.database = head.database
            try load.run(reader)
        } else {
            let reader = try reader(meter)
            guard FileState(path) == file else {
                throw .unusable(path, "was modified while it was being read", "run the same command again")
            }
            let names = part.tables.union(part.wholeDatabases.map { TableName(database: $0, table: "") })
            try load.run(reader, upTo: names.compactMap { lastLines[$0] }.max() ?? 0)
        }
        try load.create(load.views)
    }

    private func reader(_ meter: ProgressMeter?) throws(ToolError) -> SQLDumpReader {
        if let pipe = pipe.take() { return pipe }
        let reader = try SQLDumpReader(try PackedFile.open(path, meter: meter), ignoresLetterCase: ignoresLetterCase)
        reader.database = head.database
        return reader
    }

    private func take(_ piece: SQLDumpReader.Piece, of reader: SQLDumpReader, _ survey: inout Survey) throws(ToolError) {
        var position: BinlogPosition?
        var gtids = head.gtids
        if case .comment(let text) = piece { position = SQLDumpHead.position(in: text) }
        if piece == .statement(.ignored), survey.hasTable {
            position = SQLDumpHead.position(in: reader.head(1000))
            // Late releases of mysqldump 5.7 note GTIDs only at the end, where they include later transactions.
            if gtids != nil { gtids = try SQLDumpHead.gtids(in: reader, of: path) ?? gtids }
        }
        guard gtids == head.gtids, gtids != nil || !survey.hasTable || position ?? head.position == head.position else {
            throw .unusable(
                path, "has a different GTID set or binlog position on line \(reader.line), so its tables are from different points in time",
                "if it consists of several dumps, keep each in a separate file, and specify their directory")
        }
        guard case .statement(let statement) = piece else {
            if case .comment(let text) = piece { survey.take(comment: text) }
            return
        }
        let subject = survey.take(statement, of: reader)
        if let subject { (lastLines[subject], lastLines[TableName(database: subject.database, table: "")]) = (reader.line, reader.line) }
        let isKept =
            reader.skippedCount > 0
            ? spools(reader.database) : statement == .setting || statement != .ignored && spools(subject?.database ?? reader.database)
        guard let spool, isKept else { return }
        let text = reader.rest
        try spool.statements.append(text.bytes)
    }

    private func spools(_ database: String) -> Bool {
        spool != nil && !SQLText.systemDatabases.contains(database) && spool?.databases?.contains(database) ?? true
    }

    /// Nil for a pipe.
    private var byteCount: UInt64? { file == nil ? nil : try? FolderListing.files(at: path).first?.bytes }

    /// Collects what the comments and statements of a dump show.
    private struct Survey {
        /// Whether the last piece is one with which a dump ends.
        private(set) var isComplete = false
        private var contents = BackupContents()
        private let hasComments: Bool
        /// The table that was last defined.
        private var current: TableName?
        /// Those of which `--where` has left out rows.
        private var partial: Set<TableName> = []
        private var hasMarks = false
        private var hasRows = false

        var hasTable: Bool { current != nil }

        init(_ head: SQLDumpHead) {
            hasComments = head.hasComments
            (contents.omitted, contents.unproven) = ([.procedure, .function, .event], [.trigger])
            contents.hasZone = head.settings.contains { $0.contains("SET TIME_ZONE=") }
            let charset = head.settings.lazy.compactMap { $0.firstMatch(of: /SET NAMES (\w+)/).map { String($0.1) } }.first
            contents.narrowCharset = charset == "utf8mb4" || charset == "binary" ? nil : charset
            contents.undefinedDatabase = head.isOfOneDatabase ? head.database : nil
        }

        mutating func take(comment text: String) {
            isComplete = text.hasPrefix(SQLDumpFile.lastLine) || isComplete && text.isEmpty
            if let current, text.hasPrefix("Dumping data for table") { contents.tables[current]?.hasAllRows = true }
            if let current, text.hasPrefix("WHERE: ") { partial.insert(current) }
            if text.hasPrefix("Dumping routines") { contents.omitted.subtract([.procedure, .function]) }
            if text.hasPrefix("Dumping events") { contents.omitted.remove(.event) }
            guard isComplete, let time = text.firstMatch(of: /on ([0-9-]{10}) +([0-9]{1,2})(:[0-9]{2}:[0-9]{2})/) else { return }
            let date = try? Date("\(time.1)T\(time.2.count == 1 ? "0" : "")\(time.2)\(time.3)Z", strategy: .iso8601)
            contents.localEndTime = date.flatMap { UInt64(exactly: $0.timeIntervalSince1970.rounded()) }
        }

        /// - Returns: the table or the database that the statement belongs to.
        mutating func take(_ statement: SQLDumpStatement, of reader: SQLDumpReader) -> TableName? {
            contents.take(statement, of: reader)
            isComplete =
                !hasComments && statement != .other && !statement.isRows && SQLDumpFile.lastSettings.contains(where: reader.head().contains)
            switch statement {
            case .createDatabase(let name), .use(let name): return TableName(database: name, table: "")
            case .createTable(let table):
                current = table
                return table
            case .rowsBegin(let table):
                contents.tables[table]?.hasAllRows = true
                hasMarks = true
                return table
            case .rows(let table):
                contents.tables[table]?.hasAllRows = true
                contents.tables[table]?.byteCount += 2 * UInt64(reader.statement.count + reader.skippedCount)
                hasRows = true
                return table
            case .alterTable(let table): return table
            case .object(let object, _): return object.table ?? TableName(database: object.name.database, table: "")
            default: return nil
            }
        }

        func finished() -> BackupContents {
            var contents = contents
            // Without comments and locks, nothing shows that a table was dumped and is empty.
            for table in contents.tables.keys where !hasComments && !hasMarks && hasRows { contents.tables[table]?.hasAllRows = true }
            for table in partial { contents.tables[table]?.hasAllRows = false }
            return contents
        }
    }
}

extension SQLDumpStatement {
    fileprivate var isRows: Bool { if case .rows = self { true } else { false } }
}
