import Common

/// A folder of mydumper.
///
/// A file's name is that of its database and table, or a number if that would be difficult: `shop.orders.00001.sql.gz`,
/// `mydumper_0.orders-schema.sql`. So the real names are taken from the definitions.
final class DumperFolder: Backup {
    let kind: String = "a folder of mydumper"
    let isSQL: Bool = true
    let place: BackupPlace

    private var folder: FolderDump
    private let names: [String]
    private let counts: [TableName: UInt64]
    /// The files with rows, or with a LOAD DATA.
    private var rows: [FolderDump.Script] = []

    init(_ path: String, ignoresLetterCase: Bool) throws(ToolError) {
        let text = String(decoding: (try? ShortFile.read("\(path)/metadata", upTo: 64 << 20)) ?? [], as: UTF8.self)
        guard text.contains("Finished dump at") else {
            throw .unusable(
                path, "is incomplete: its metadata file has no \"Finished dump\" line", "mydumper may still be running; use another backup")
        }
        names = try FolderListing.names(in: path)
        folder = FolderDump(path: path, ignoresLetterCase: ignoresLetterCase, keepsSpaces: true)
        place = BackupPlace(gtids: Self.gtids(inMetadata: text))
        counts = Self.rowCounts(inMetadata: text)
    }

    /// The dumped server's own set. It stands before that of the server's source.
    static func gtids(inMetadata text: String) -> GTIDSet? {
        let own = text.prefix(upTo: text.firstRange(of: /SHOW SLAVE STATUS|\[replication/)?.lowerBound ?? text.endIndex)
        guard let match = own.firstMatch(of: /(?i)(?:GTID:|executed_gtid_set *=) *"?((?:[0-9a-z_:-]|,\s*)+)/) else { return nil }
        return try? GTIDSet(parsing: match.1)
    }

    /// How many rows mydumper has written for each table. Old releases do not note that. A name is the real one, or that in the files' names.
    private static func rowCounts(inMetadata text: String) -> [TableName: UInt64] {
        var (counts, section) = ([TableName: UInt64](), TableName?.none)
        for line in text.split(separator: "\n") {
            if line.hasPrefix("[") {
                var reader = SQLReader(Array(line.utf8.dropFirst()))
                section = reader.takeTable(in: "")
            } else if let section, line.hasPrefix("rows"), let count = line.wholeMatch(of: /rows *= *([0-9]+)/) {
                counts[section] = UInt64(count.1)
            }
        }
        return counts
    }

    func survey(keeping databases: Set<String>?, in scratch: ScratchFolder) throws(ToolError) -> BackupContents {
        var contents = BackupContents(omitted: [.trigger, .procedure, .function, .event], locksAllTables: true)
        let present = Set(names)
        // The ending is empty for a file with rows.
        let files = names.compactMap { name in
            name.wholeMatch(of: /(.*?)(-schema(?:-create|-view|-triggers|-post)?)?(\.sql(?:\.gz|\.zst)?)/).map {
                let (stem, ending) = (String($0.1), String($0.2 ?? ""))
                // A table's own name may have such an ending.
                let isTable = !ending.isEmpty && present.contains("\(stem)\(ending)-schema\($0.3)") && hasRows(name)
                return (name: name, stem: isTable ? stem + ending : stem, ending: isTable ? "" : ending)
            }
        }
        var known: [String: TableName] = [:]
        func database(of stem: String) -> String {
            let prefixes = [stem] + stem.indices.reversed().filter { stem[$0] == "." }.map { String(stem[..<$0]) }
            let found = prefixes.lazy.compactMap { known[$0]?.database }.first
            return found ?? folder.folded(TableName(database: String(stem.prefix { $0 != "." }), table: "")).database
        }
        for ending in ["-schema-create", "-schema", "-schema-post", "-schema-triggers", "-schema-view"] {
            for file in files where file.ending == ending {
                let script = FolderDump.Script(name: file.name, database: database(of: file.stem))
                let created = try folder.survey(script, into: &contents)
                guard ending == "-schema-create" || ending == "-schema" else {
                    folder.objects.append(script)
                    continue
                }
                guard let created else { continue }
                known[file.stem] = created
                folder.definitions.append(.init(name: file.name, database: created.database, table: created.table.isEmpty ? nil : created))
            }
        }
        var undefined: Set<TableName> = []
        for file in files where file.ending.isEmpty {
            // A chunk has one number or two.
            let stems = sequence(first: file.stem) { $0.wholeMatch(of: /(.*)\.[0-9]+/).map { String($0.1) } }
            guard let table = stems.lazy.compactMap({ known[$0] }).first, !table.table.isEmpty else {
                try folder.read(FolderDump.Script(name: file.name, database: database(of: file.stem))) { statement, _ in
                    if case .rows(let table) = statement { undefined.insert(table) }
                    return statement == .setting
                }
                continue
            }
            rows.append(FolderDump.Script(name: file.name, database: table.database, table: table))
            contents.tables[table]?.byteCount += try folder.byteCount(of: file.name)
        }
        // An empty table has no file. After --no-data, no table has one.
        for table in contents.tables.keys where !rows.isEmpty { contents.tables[table]?.hasAllRows = true }
        let stems = Dictionary(known.filter(\.value.table.isEmpty).map { ($0.value.database, $0.key) }) { first, _ in first }
        for (name, count) in counts {
            let table =
                [name.database, stems[name.database] ?? ""].lazy.compactMap { known["\($0).\(name.table)"] }.first ?? folder.folded(name)
            contents.tables[table]?.rowCount = count
            if count > 0 { undefined.insert(table) }
        }
        for table in undefined where contents.tables[table] == nil { contents.note(damage: FolderDump.lostDefinition, of: table) }
        contents.hasZone = try hasZone()
        return contents
    }

    /// Whether a file begins with rows. An error is reported when the file is read again.
    private func hasRows(_ name: String) -> Bool {
        var hasRows = false
        try? folder.read(FolderDump.Script(name: name, database: "")) { statement, _ in
            if case .rows = statement { hasRows = true }
            return statement == .setting
        }
        return hasRows
    }

    /// Whether the first file with rows sets the time zone before them.
    private func hasZone() throws(ToolError) -> Bool {
        var (hasZone, hasRows) = (false, false)
        for script in rows where !hasRows {
            try folder.read(script) { statement, reader in
                hasZone = hasZone || reader.head().contains("SET TIME_ZONE")
                hasRows = statement != .setting
                return !hasRows
            }
        }
        return hasZone || !hasRows
    }

    func check(_ part: BackupPart) throws(ToolError) {
        for script in rows(of: part) {
            var missing: String?
            try folder.read(script) { statement, _ in
                if case .rowsInFile(let name, _) = statement, file(called: name) == nil { missing = name }
                return true
            }
            if let missing { throw .unusable(folder.path, "is missing the file \(missing)", "use another backup") }
        }
    }

    func load(_ part: BackupPart, into server: PrivateServer, _ tally: LoadTally) throws(ToolError) {
        try folder.load(part, into: server, tally, rows: rows(of: part)) { [self] script, load throws(ToolError) in
            try load.run(try folder.reader(of: script), file: file(called:))
        }
    }

    private func rows(of part: BackupPart) -> [FolderDump.Script] { rows.filter { $0.table.map(part.tables.contains) == true } }

    /// The path of a file that a LOAD DATA names. Some releases name it without the ending of its packer.
    private func file(called name: String) -> String? {
        [name, name + ".gz", name + ".zst"].first(where: names.contains).map { "\(folder.path)/\($0)" }
    }
}
