import Common
import FoundationEssentials
import MySQLClient
import Terminal

/// A folder of MySQL Shell's `util.dumpInstance()`, `dumpSchemas()` or `dumpTables()`.
///
/// `@.json` lists the databases, and the JSON file of each database its tables. Their `basenames` give the names of the other files.
/// `@.done.json` is written last.
final class ShellDump: Backup {
    private struct Start: Decodable {
        struct Options: Decodable {
            /// Only these partitions were dumped, by their tables.
            var partitions: [String: [String]]?
        }

        var schemas: [String]
        var basenames: [String: String]
        var gtidExecuted: String?
        var gtidExecutedInconsistent: Bool?
        var consistent: Bool?
        var tzUtc: Bool?
        var defaultCharacterSet: String?
        var options: Options?
    }

    private struct End: Decodable {
        /// By database and table. Older releases do not write it.
        var tableRows: [String: [String: UInt64]]?
    }

    /// A list is missing if its objects were left out.
    private struct Schema: Decodable {
        var tables: [String]
        var views: [String]?
        var events: [String]?
        var procedures: [String]?
        var basenames: [String: String]
    }

    private struct Table: Decodable {
        struct Options: Decodable {
            var columns: [String]
            /// The function that gives each binary column its bytes back.
            var decodeColumns: [String: String]?
            var defaultCharacterSet: String?
            var fieldsTerminatedBy: String
            var fieldsEnclosedBy: String
            var fieldsOptionallyEnclosed: Bool
            var fieldsEscapedBy: String
            var linesTerminatedBy: String
        }

        var options: Options
        var triggers: [String]?
        var includesData: Bool
        var `extension`: String
        var `where`: String?
        /// By partition, if each has its own files.
        var basenames: [String: String]?
    }

    let kind: String = "a dump of MySQL Shell"
    let isSQL: Bool = true
    let place: BackupPlace

    private var folder: FolderDump
    private let start: Start
    private let end: End
    /// For each table: its files with rows, the rest of their LOAD DATA, and how many rows they have.
    private var rows: [TableName: (files: [String], clauses: String, count: UInt64?)] = [:]
    /// For each table with a missing file: what that file's name begins with.
    private var missing: [TableName: String] = [:]

    init(_ path: String, ignoresLetterCase: Bool) throws(ToolError) {
        guard FileState("\(path)/@.done.json") != nil else {
            throw .unusable(path, "is cut off: it has no file @.done.json", "MySQL Shell may still run; use another backup")
        }
        folder = FolderDump(path: path, ignoresLetterCase: ignoresLetterCase, keepsSpaces: false)
        (start, end) = (try Self.decoded("@.json", in: path), try Self.decoded("@.done.json", in: path))
        let inconsistency = (reason: "MySQL Shell has made it without a consistent snapshot", condition: "nothing was written meanwhile")
        place = BackupPlace(
            gtids: start.gtidExecuted.flatMap { try? GTIDSet(parsing: $0) }.flatMap { $0.isEmpty ? nil : $0 },
            inconsistency: start.consistent == true && start.gtidExecutedInconsistent != true ? nil : inconsistency)
    }

    func survey(keeping databases: Set<String>?, in scratch: ScratchFolder) throws(ToolError) -> BackupContents {
        var contents = BackupContents(hasZone: start.tzUtc != false)
        contents.narrowCharset = start.defaultCharacterSet.flatMap { $0 == "utf8mb4" || $0 == "binary" ? nil : $0 }
        let names = Set(try FolderListing.names(in: folder.path))
        let partial = Set((start.options?.partitions ?? [:]).keys.compactMap(TableSelection.name(parsing:)).map(folder.folded))
        for written in start.schemas {
            guard let base = start.basenames[written] else { continue }
            let schema: Schema = try Self.decoded("\(base).json", in: folder.path)
            let database = folder.folded(TableName(database: written, table: "")).database
            func script(_ name: String, of table: TableName? = nil) -> [FolderDump.Script] {
                names.contains(name) ? [FolderDump.Script(name: name, database: database, table: table)] : []
            }
            var (definitions, objects) = (
                script("\(base).sql"), (schema.views ?? []).flatMap { script("\(schema.basenames[$0] ?? "").sql") }
            )
            contents.omitted.formUnion((schema.events == nil ? [.event] : []) + (schema.procedures == nil ? [.procedure, .function] : []))
            var complete: [TableName] = []
            for name in schema.tables {
                guard let base = schema.basenames[name] else { continue }
                let (table, details): (_, Table) = (
                    folder.folded(TableName(database: written, table: name)), try Self.decoded("\(base).json", in: folder.path)
                )
                definitions += script("\(base).sql", of: table)
                objects += script("\(base).triggers.sql", of: table)
                if details.triggers == nil { contents.omitted.insert(.trigger) }
                if details.triggers?.isEmpty == false, !names.contains("\(base).triggers.sql") { missing[table] = "\(base).triggers.sql" }
                guard details.includesData, details.where == nil, !partial.contains(table) else { continue }
                let bases = details.basenames.flatMap { $0.isEmpty ? nil : Array($0.values) } ?? [base]
                let files = bases.flatMap { self.files(of: table, beginningWith: $0, ending: details.extension, among: names) }
                rows[table] = (files, Self.clauses(for: table, details.options), end.tableRows?[written]?[name])
                complete.append(table)
            }
            for script in definitions + objects { try folder.survey(script, into: &contents) }
            for table in complete {
                contents.tables[table]?.hasAllRows = true
                for file in rows[table]?.files ?? [] { contents.tables[table]?.byteCount += try folder.byteCount(of: file) }
            }
            folder.definitions += definitions
            folder.objects += objects
        }
        return contents
    }

    func check(_ part: BackupPart) throws(ToolError) {
        guard let name = part.tables.compactMap({ missing[$0] }).min() else { return }
        throw .unusable(folder.path, "lacks a file that begins with \(name)", "use another backup")
    }

    func load(_ part: BackupPart, into server: PrivateServer) throws(ToolError) {
        let wanted = rows.filter { part.tables.contains($0.key) }
        let files = wanted.values.flatMap { table in table.files.map { (path: "\(folder.path)/\($0)", clauses: Array(table.clauses.utf8)) }
        }
        try folder.load(part, into: server, rows: files) { file, load throws(ToolError) in try load.loadRows(from: file.path, file.clauses)
        }
        let session = try server.connect()
        for (table, details) in wanted {
            guard let count = details.count, case let loaded = try session.value("SELECT COUNT(*) FROM \(table.quoted)"),
                loaded != "\(count)"
            else { continue }
            throw .unusable(folder.path, "is damaged: \(table.plain) has \(loaded) rows instead of \(count)", "use another backup")
        }
    }

    /// The rows are in one file, or in chunks: `shop@orders@0.tsv.zst`, `shop@orders@@1.tsv.zst`. Two @ mark the last one.
    private func files(of table: TableName, beginningWith base: String, ending: String, among names: Set<String>) -> [String] {
        guard !names.contains("\(base).\(ending)") else { return ["\(base).\(ending)"] }
        let chunks = Array((0...).lazy.map { "\(base)@\($0).\(ending)" }.prefix(while: names.contains))
        let last = "\(base)@@\(chunks.count).\(ending)"
        guard names.contains(last) else {
            missing[table] = "\(base)@"
            return chunks
        }
        return chunks + [last]
    }

    private static func clauses(for table: TableName, _ options: Table.Options) -> String {
        let decoded = options.columns.indices.compactMap { index in
            options.decodeColumns?[options.columns[index]].map { (index: index, function: $0 == "UNHEX" ? "UNHEX" : "FROM_BASE64") }
        }
        var targets = options.columns.map(SQLText.identifier)
        let assignments = decoded.map { "\(targets[$0.index]) = \($0.function)(@c\($0.index))" }
        for column in decoded { targets[column.index] = "@c\(column.index)" }
        return "INTO TABLE \(table.quoted) CHARACTER SET \(SQLText.quoted(options.defaultCharacterSet ?? "utf8mb4"))"
            + " FIELDS TERMINATED BY \(SQLText.quoted(options.fieldsTerminatedBy))"
            + "\(options.fieldsOptionallyEnclosed ? " OPTIONALLY" : "") ENCLOSED BY \(SQLText.quoted(options.fieldsEnclosedBy))"
            + " ESCAPED BY \(SQLText.quoted(options.fieldsEscapedBy)) LINES TERMINATED BY \(SQLText.quoted(options.linesTerminatedBy))"
            + " (\(targets.joined(separator: ", ")))" + (assignments.isEmpty ? "" : " SET " + assignments.joined(separator: ", "))
    }

    private static func decoded<Value: Decodable>(_ name: String, in path: String) throws(ToolError) -> Value {
        guard !name.contains("/"), let bytes = try? ShortFile.read("\(path)/\(name)", upTo: 256 << 20),
            let value = try? JSONDecoder().decode(Value.self, from: Data(bytes))
        else { throw .unusable(path, "is damaged: its file \(name) is missing or cannot be read", "use another backup") }
        return value
    }
}
