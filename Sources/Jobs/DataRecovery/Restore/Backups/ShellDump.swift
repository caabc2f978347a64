import Common
import FoundationEssentials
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

        /// A feature that a reader must know.
        struct Capability: Decodable {
            var id: String
        }

        var capabilities: [Capability]?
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
        var functions: [String]?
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

    /// With this one, each partition has its own files.
    private static let knownCapabilities: Set<String> = ["partition_awareness"]

    let kind: String = "a dump of MySQL Shell"
    let isSQL: Bool = true
    let place: BackupPlace

    private var folder: FolderDump
    private let start: Start
    private let end: End
    /// For each table: its files with rows, and the rest of their LOAD DATA.
    private var rows: [TableName: (files: [String], clauses: String)] = [:]

    init(_ path: String, ignoresLetterCase: Bool) throws(ToolError) {
        guard FileState("\(path)/@.done.json") != nil else {
            throw .unusable(path, "is incomplete: @.done.json is missing", "MySQL Shell may still be running; use another backup")
        }
        folder = FolderDump(path: path, ignoresLetterCase: ignoresLetterCase, keepsSpaces: false)
        (start, end) = (try Self.decoded("@.json", in: path), try Self.decoded("@.done.json", in: path))
        let inconsistency = (
            reason: "MySQL Shell took it without a consistent snapshot", condition: "there were no writes during the dump"
        )
        place = BackupPlace(
            gtids: start.gtidExecuted.flatMap { try? GTIDSet(parsing: $0) }.flatMap { $0.isEmpty ? nil : $0 },
            inconsistency: start.consistent == true && start.gtidExecutedInconsistent != true ? nil : inconsistency)
    }

    func survey(keeping databases: Set<String>?, in scratch: ScratchFolder) throws(ToolError) -> BackupContents {
        var contents = BackupContents(hasZone: start.tzUtc != false)
        contents.narrowCharset = start.defaultCharacterSet.flatMap { $0 == "utf8mb4" || $0 == "binary" ? nil : $0 }
        contents.unknownFeatures = (start.capabilities ?? []).map(\.id).filter { !Self.knownCapabilities.contains($0) }
        let names = Set(try FolderListing.names(in: folder.path))
        for database in start.schemas { try survey(database, among: names, into: &contents) }
        return contents
    }

    /// - Parameter written: the database's name in the dump.
    private func survey(_ written: String, among names: Set<String>, into contents: inout BackupContents) throws(ToolError) {
        guard let base = start.basenames[written] else { return }
        let schema: Schema = try Self.decoded("\(base).json", in: folder.path)
        let database = folder.folded(TableName(database: written, table: ""))
        /// - Parameter hasObjects: whether the dump lists triggers, routines, events or views that are in this file.
        func script(_ name: String, of owner: TableName, hasObjects: Bool) throws(ToolError) -> [FolderDump.Script] {
            guard names.contains(name) else {
                if hasObjects { contents.lostObjectFiles[owner] = name }
                return []
            }
            let script = FolderDump.Script(name: name, database: owner.database, table: owner == database ? nil : owner)
            try folder.survey(script, into: &contents)
            return [script]
        }
        contents.omitted.formUnion((schema.events == nil ? [.event] : []) + (schema.procedures == nil ? [.procedure, .function] : []))
        let hasPrograms = [schema.events, schema.procedures, schema.functions].contains { $0?.isEmpty == false }
        var (definitions, objects) = (try script("\(base).sql", of: database, hasObjects: hasPrograms), [FolderDump.Script]())
        for view in schema.views ?? [] { objects += try script("\(schema.basenames[view] ?? "").sql", of: database, hasObjects: true) }
        let partial = Set((start.options?.partitions ?? [:]).keys.compactMap(TableSelection.name(parsing:)).map(folder.folded))
        for name in schema.tables {
            guard let base = schema.basenames[name] else { continue }
            let table = folder.folded(TableName(database: written, table: name))
            let details: Table = try Self.decoded("\(base).json", in: folder.path)
            definitions += try script("\(base).sql", of: table, hasObjects: false)
            objects += try script("\(base).triggers.sql", of: table, hasObjects: details.triggers?.isEmpty == false)
            if details.triggers == nil { contents.omitted.insert(.trigger) }
            guard contents.tables[table] != nil else {
                contents.note(damage: FolderDump.lostDefinition, of: table)
                continue
            }
            guard details.includesData, details.where == nil, !partial.contains(table) else { continue }
            contents.tables[table]?.hasAllRows = true
            contents.tables[table]?.rowCount = end.tableRows?[written]?[name]
            var files: [String] = []
            for base in details.basenames.flatMap({ $0.isEmpty ? nil : Array($0.values) }) ?? [base] {
                let found = Self.files(beginningWith: base, ending: details.extension, among: names)
                if found == nil { contents.note(damage: "is missing a data file whose name starts with \(base)@", of: table) }
                files += found ?? []
            }
            for file in files { contents.tables[table]?.byteCount += try folder.byteCount(of: file) }
            rows[table] = (files, Self.clauses(for: table, details.options))
        }
        folder.definitions += definitions
        folder.objects += objects
    }

    func load(_ part: BackupPart, into server: PrivateServer, _ tally: LoadTally) throws(ToolError) {
        let files = rows.filter { part.tables.contains($0.key) }.flatMap { table, rows in
            rows.files.map { (path: "\(folder.path)/\($0)", table: table, clauses: Array(rows.clauses.utf8)) }
        }
        try folder.load(part, into: server, tally, rows: files) { file, load throws(ToolError) in
            try load.loadRows(from: file.path, into: file.table, file.clauses)
        }
    }

    /// The rows are in one file, or in chunks: `shop@orders@0.tsv.zst`, `shop@orders@@1.tsv.zst`. Two @ mark the last one.
    ///
    /// - Returns: nil if one is missing.
    private static func files(beginningWith base: String, ending: String, among names: Set<String>) -> [String]? {
        guard !names.contains("\(base).\(ending)") else { return ["\(base).\(ending)"] }
        let chunks = Array((0...).lazy.map { "\(base)@\($0).\(ending)" }.prefix(while: names.contains))
        let last = "\(base)@@\(chunks.count).\(ending)"
        return names.contains(last) ? chunks + [last] : nil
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
