import ClusterAPI
import Common
import Job
import MySQLClient

/// What a loaded backup has and lacks. A dump may have only some tables, and the replay must then leave out the others.
struct LoadedBackup {
    /// Tables with these engines have no rows of their own. A copy would write to other tables.
    static let borrowingEngines: Set<String> = ["MRG_MYISAM", "FEDERATED"]

    let filter: ReplayFilter
    /// See ``PitrPlan/filteredOut``.
    let filteredOut: GTIDSet
    /// The foreign keys that were removed, because the backup lacks their parents.
    private(set) var removedKeys: [ServerForeignKey] = []
    /// The MEMORY tables of a data directory. Each restart of a server loses their rows, too.
    let volatile: Set<TableName>

    private let path: String
    private let selection: TableSelection
    private let created: Set<TableName>

    /// Refuses a backup from which the selected tables cannot be made exactly.
    init(_ replay: BackupReplay, databases: Set<String>, _ analysis: LogAnalysis, _ session: MySQLSession) throws(ToolError) {
        (path, selection, created) = (replay.path, replay.selection, analysis.created)
        let all = try session.tables().filter { databases.contains($0.key.database) }
        let empty = all.filter { !replay.backup.hasRows(ofEngine: $0.value) && !Self.borrowingEngines.contains($0.value.uppercased()) }
        try session.drop(empty.keys)
        let tables = all.filter { empty[$0.key] == nil }
        let views = try session.rows("SELECT table_schema, table_name FROM information_schema.views")
            .map { TableName(database: $0[0], table: $0[1]) }
        let changed = Set(analysis.needed.keys.filter { databases.contains($0.database) && !$0.table.isEmpty && tables[$0] == nil })
        let lacking = changed.subtracting(views).union(empty.keys).union(replay.backup.incompleteTables)
        filter = ReplayFilter(databases: databases.sorted(), ignoredTables: lacking.sorted())
        filteredOut = filter.otherDatabaseStatements(in: analysis)
        volatile = Set(empty.filter { $0.value == "MEMORY" }.keys).subtracting(selection.names)

        let present = Set(tables.keys).union(analysis.created).union(analysis.dropped)
        let unknown = selection.names.filter { name in !present.contains(where: TableSelection(names: [name]).contains) }
        // A table that is left out may later get the name of a selected one.
        let needed = Set(unknown).union(lacking.subtracting(volatile).filter { selection.contains($0) || analysis.renamed.contains($0) })
        guard needed.isEmpty else {
            throw .unusable(
                path, "does not have \(Wording.list(needed.map(\.plain))), or not all of its rows",
                !needed.isDisjoint(with: empty.keys)
                    ? "a clone has only the rows of InnoDB tables, and no data directory has those of MEMORY tables; use a dump"
                    : selection.names.isEmpty
                        ? "make backups of all databases, or name those that this one has, such as shop.*"
                        : "check the spelling; use a backup of the whole database, or name only the tables that this one has")
        }
        if !replay.choices.trustsBackup,
            let inconsistency = Self.inconsistency(replay, tables: tables, analysis, databases: try session.databases())
        {
            throw .unusable(path, inconsistency.reason, "if \(inconsistency.condition), add --trust-backup")
        }
        if !replay.choices.trustsBackup, let charset = replay.backup.narrowCharset { try checkCharacters(dumpedAs: charset, in: session) }
        try checkCascades(in: session)
        try removeKeysWithoutParents(in: session, tables: Set(tables.keys))
        // The applier could not drop them.
        for table in analysis.droppedOld where filter.includes(table) && tables[table] == nil {
            _ = try session.refusal(of: "CREATE TABLE \(table.quoted) (not_in_backup INT)")
        }
        if replay.backup.isSQL, replay.server.program.hasPrimaryZone {
            for statement in try TableShape.recomputing(Array(tables.keys), in: session) { try session.rows(statement) }
        }
    }

    /// Why the result may be wrong, and what the user must know to go on.
    private static func inconsistency(
        _ replay: BackupReplay, tables: [TableName: String], _ analysis: LogAnalysis, databases: Set<String>
    ) -> (reason: String, condition: String)? {
        let (backup, selection) = (replay.backup, replay.selection)
        let written = analysis.mayHaveExisted.union(analysis.needed.keys).filter(selection.contains).sorted()
        if !backup.locksAllTables, let table = written.first(where: { tables[$0] ?? "InnoDB" != "InnoDB" }) {
            return (
                "may not fit its GTIDs: \(table.plain) has the engine \(tables[table] ?? ""), which has no snapshots, and the log changes it",
                "all tables were locked, or that one was not written while the backup was made"
            )
        }
        // For a drill this would be each new table of most applications. Its comparison finds a wrong one.
        if backup.isSQL, !replay.choices.isDrill,
            let table = written.first(where: { analysis.mayHaveExisted.contains($0) && tables[$0] == nil })
        {
            return ("does not have \(table.plain), which the log creates with IF NOT EXISTS", "that table is newer than the backup")
        }
        let statements = analysis.rowStatements.sorted { $0.key < $1.key }
        guard backup.isSQL else { return nil }
        let unknown = statements.first { name, _ in
            let isNew = analysis.created.contains(TableName(database: name, table: "")) || SQLText.systemDatabases.contains(name)
            return !isNew && (backup.mayLackTriggers || !databases.contains(name))
        }
        return unknown.map { name, statement in
            (
                "may lack triggers of \(name), and \(statement.gtid) has no row events: \(statement.text)",
                "no trigger or function there changes \(selection.text)"
            )
        }
    }

    /// Refuses if a table that the server lacks can delete or change selected rows. The log has no events for a cascade.
    func checkCascades(in session: MySQLSession) throws(ToolError) {
        let (keys, tables) = (try ServerForeignKey.all(in: session).filter(\.cascades), try session.tables())
        var reached = Set(tables.keys.filter(selection.contains))
        while let key = keys.first(where: { reached.contains($0.child) && !reached.contains($0.parent) }) {
            guard tables[key.parent] != nil || created.contains(key.parent) else {
                throw .unusable(
                    path, "does not have \(key.parent.plain), whose changes cascade to \(key.child.plain)",
                    "use a backup that has both tables")
            }
            reached.insert(key.parent)
        }
    }

    /// The mysqldump of MySQL 5.7 uses utf8 by default, which has no emoji.
    private func checkCharacters(dumpedAs charset: String, in session: MySQLSession) throws(ToolError) {
        let holds = charset.hasPrefix("utf8") ? "IN ('utf8mb4', 'utf16', 'utf16le', 'utf32', 'gb18030')" : "<> \(SQLText.quoted(charset))"
        let columns = try session.rows(
            "SELECT table_schema, table_name, column_name FROM information_schema.columns JOIN information_schema.tables"
                + " USING (table_schema, table_name) WHERE table_type = 'BASE TABLE' AND (character_set_name \(holds) OR data_type = 'json')"
        )
        for column in columns {
            let table = TableName(database: column[0], table: column[1])
            let search = "SELECT 1 FROM \(table.quoted) WHERE \(SQLText.identifier(column[2])) LIKE '%?%' LIMIT 1"
            guard selection.contains(table), try !session.rows(search).isEmpty else { continue }
            throw .unusable(
                path, "has its text in \(charset), so a ? in \(table.plain).\(column[2]) may stand for another character, such as an emoji",
                "to accept that, add --trust-backup; make backups with --default-character-set=utf8mb4")
        }
    }

    /// The applier would refuse each new row of such a child.
    private mutating func removeKeysWithoutParents(in session: MySQLSession, tables: Set<TableName>) throws(ToolError) {
        removedKeys = try ServerForeignKey.all(in: session).filter {
            tables.contains($0.child) && !tables.contains($0.parent) && !created.contains($0.parent)
        }
        for index in removedKeys.indices {
            let key = removedKeys[index]
            let clauses = try TableShape(of: key.child, in: session).foreignKeys
            removedKeys[index].clause = clauses.first { $0.hasPrefix("CONSTRAINT \(SQLText.identifier(key.name)) ") }
            try session.rows("ALTER TABLE \(key.child.quoted) DROP FOREIGN KEY \(SQLText.identifier(key.name))")
        }
    }
}
