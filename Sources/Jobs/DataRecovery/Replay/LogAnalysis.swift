import BinlogInput
import Common
import MySQLClient

/// What the log between a backup and a recovery point needs from the server that applies it, and what it removes there.
///
///     var analysis = LogAnalysis(ignoresLetterCase: false)
///     try scan.read(after: backup, before: point, into: &analysis)
///
/// A ``TableName`` with an empty table stands for a database.
struct LogAnalysis: LogVisitor, NameFolding {
    /// A DROP, a TRUNCATE, or another statement that removes rows without row events.
    struct Removal: Hashable {
        let statement: ScannedStatement
        let tables: [TableName]
    }

    /// The databases that one statement connects.
    struct Link: Hashable {
        /// It changes these.
        var changed: Set<String>
        /// It may read these. A word before a dot can also be a table or an alias.
        var named: Set<String>
    }

    /// The tables that one definition connects. It can only be applied to all of them.
    struct TableLink: Hashable {
        var changed: Set<TableName>
        /// The model of CREATE TABLE … LIKE.
        var model: TableName?
        /// It may read these. Most of them are other words.
        var named: Set<TableName>
        var isDrop: Bool
    }

    /// Only so many of the latest removals are kept, at least.
    static let maxRemovals: Int = 1000

    /// Percona Toolkit writes these with statements, also on a server that logs rows. They have no triggers.
    private static let toolTables: Set<String> = ["heartbeat", "checksums"]
    /// CREATE, ALTER and DROP of these can change which rows the log's row events find.
    private static let tableObjects: Set<String> = ["TABLE", "TABLES", "INDEX", "UNIQUE", "FULLTEXT", "SPATIAL", "DATABASE", "SCHEMA"]

    /// Whether names are kept in lower case.
    let ignoresLetterCase: Bool
    /// Which removals are wanted, by their tables.
    var concerns: (TableName) -> Bool = { _ in true }
    /// These transactions are not applied.
    var skipped: GTIDSet = GTIDSet()

    private(set) var removals: [Removal] = []
    private(set) var removalCount: Int = 0
    /// The tables that are changed before the log creates them, each with its first transaction. The backup must have them.
    private(set) var needed: [TableName: GTID] = [:]
    /// What the log creates, or gives its name, and leaves until the recovery point.
    private(set) var created: Set<TableName> = []
    /// What the log drops or renames, and does not create again.
    private(set) var dropped: Set<TableName> = []
    /// What the log creates with IF NOT EXISTS, although it may have existed. MySQL logs that statement in both cases.
    private(set) var mayHaveExisted: Set<TableName> = []
    /// The databases that the log creates with IF NOT EXISTS. They are not in ``created``, because their tables may be older.
    private(set) var ensuredDatabases: Set<String> = []
    /// The tables that the log drops without IF EXISTS, and has not created.
    private(set) var droppedOld: Set<TableName> = []
    /// The former and the new names of renamed tables.
    private(set) var renamed: Set<TableName> = []
    /// The transactions that create, alter or drop each database.
    private(set) var databaseStatements: [String: GTIDSet] = [:]
    /// The first statement for each link of several databases.
    private(set) var links: [Link: ScannedStatement] = [:]
    private(set) var tableLinks: Set<TableLink> = []
    /// The tables whose definitions or names the log changes.
    private(set) var redefined: Set<TableName> = []
    /// The views that the log creates.
    private(set) var views: Set<TableName> = []
    /// The accounts of the views, triggers and routines that the log creates, as SQL.
    private(set) var definers: Set<String> = []
    /// Whether a statement needs a keyring.
    private(set) var encrypts: Bool = false
    /// The first statement in each database that changes rows without row events. Its triggers and functions may change any database.
    private(set) var rowStatements: [String: ScannedStatement] = [:]
    /// The first `XA COMMIT` or `XA ROLLBACK` of transactions that were prepared before the beginning, by their XIDs.
    private(set) var earlierXA: [[UInt8]: ScannedStatement] = [:]
    /// The XA transactions that change only rows, each with the GTID of its end, by the tables that they change.
    private(set) var xaTransactions: [Set<TableName>: GTIDSet] = [:]
    /// The values of `time_zone` that the applier must know.
    private(set) var timeZones: Set<String> = []
    /// The first statement whose result can depend on the time zone of the server's machine.
    private(set) var systemZoneStatement: ScannedStatement?
    /// The first changed table or database with a capital letter in its name, as the log spells it.
    private(set) var capitalized: TableName?

    /// The names of temporary tables. Only a session that logs statements shows them, and no backup has them.
    private var temporary: Set<TableName> = []
    /// The statements about views, and those that change nothing.
    private var viewStatements = GTIDSet()
    /// The statements about triggers, routines, accounts and other things that are not tables.
    private var objectStatements = GTIDSet()
    /// The tables of the XA transactions that have not ended; nil for one with a statement, which may change any table.
    private var openXA: [[UInt8]: Set<TableName>?] = [:]
    /// The XID between `XA START` and `XA END`.
    private var activeXA: [UInt8]?
    private var lastZone: [UInt8] = []

    init(ignoresLetterCase: Bool) { self.ignoresLetterCase = ignoresLetterCase }

    /// The statements without which all tables get the same rows. A logged INSERT may depend on a trigger or a function.
    var dispensable: GTIDSet { rowStatements.isEmpty ? viewStatements.union(objectStatements) : viewStatements }

    /// The databases that statements connect with `databases`, also through others, each with such a statement.
    func linked(to databases: Set<String>) -> [String: ScannedStatement] {
        var (all, found) = (databases, [String: ScannedStatement]())
        let ordered = links.sorted { $0.value.microseconds < $1.value.microseconds }
        while let (link, statement) = ordered.first(where: {
            !$0.key.changed.isDisjoint(with: all) && !$0.key.changed.union($0.key.named).isSubset(of: all)
        }) {
            for database in link.changed.union(link.named) where all.insert(database).inserted { found[database] = statement }
        }
        return found
    }

    mutating func take(rowsOf table: TableName, of gtid: GTID, at microseconds: UInt64) {
        guard !skipped.contains(gtid) else { return }
        recordSpelling(of: table)
        let table = folded(table)
        need(table, gtid)
        if let activeXA { openXA[activeXA]??.insert(table) }
    }

    mutating func take(_ query: borrowing QueryEvent, of gtid: GTID, at microseconds: UInt64) {
        guard !skipped.contains(gtid) else { return }
        let usesSystemZone = takeZone(of: query)
        guard !query.isFrame else { return }
        let statement = ScannedStatement(query, of: gtid, at: microseconds)
        let (verb, object) = (statement.outline.verb, statement.outline.object)
        takeXA(XAStatement(query.query), statement)
        takeObject(of: statement)
        guard statement.outline.statementClass.mayChangeTables, !StatementHead(query).emptiesMemoryTable else { return }
        if usesSystemZone { systemZoneStatement = systemZoneStatement ?? statement }
        if object == "DATABASE" || object == "SCHEMA" {
            // MySQL logs it with that database as the default one.
            databaseStatements[folded(query.database.string), default: GTIDSet()].insert(gtid)
            if verb == "CREATE", statement.outline.isConditional { ensuredDatabases.insert(folded(query.database.string)) }
        }
        let definition = TableStatement(query, isMariaDB: false)
        take(definition?.effects ?? [], of: statement)
        let changesRows = definition == nil && !["CREATE", "ALTER", "DROP", "RENAME", "REPAIR", "SET"].contains(verb)
        let mayRead = changesRows || verb == "CREATE" || verb == "ALTER" && object == "VIEW"
        takeNames(of: query, statement, isDefinition: definition != nil, changesRows: changesRows, mayRead: mayRead)
    }

    /// - Parameter step: nil for `XA END`, and for all other statements.
    private mutating func takeXA(_ step: XAStatement?, _ statement: ScannedStatement) {
        switch step {
        case .start(let xid): (activeXA, openXA[xid]) = (xid, Set())
        case .commit(let xid), .rollback(let xid):
            guard let tables = openXA.removeValue(forKey: xid) else {
                if earlierXA.count < Self.maxRemovals { earlierXA[xid] = earlierXA[xid] ?? statement }
                return
            }
            if let tables { xaTransactions[tables, default: GTIDSet()].insert(statement.gtid) }
        case nil:
            guard let xid = activeXA else { return }
            if statement.outline.verb == "XA" {
                activeXA = nil
                if let tables = openXA[xid] ?? nil { xaTransactions[tables, default: GTIDSet()].insert(statement.gtid) }
            } else if statement.outline.statementClass.mayChangeTables {
                openXA.updateValue(nil, forKey: xid)
            }
        }
    }

    private mutating func takeObject(of statement: ScannedStatement) {
        let outline = statement.outline
        if let definer = outline.definer { definers.insert(definer) }
        encrypts = encrypts || outline.encrypts
        if outline.object == "VIEW", outline.verb == "CREATE", let name = outline.name { views.insert(folded(name)) }
        if outline.object == "VIEW" || [.maintenance, .privileges].contains(outline.statementClass) {
            viewStatements.insert(statement.gtid)
        } else if ["CREATE", "ALTER", "DROP"].contains(outline.verb), !Self.tableObjects.contains(outline.object) {
            objectStatements.insert(statement.gtid)
        }
    }

    /// - Parameter changed: nil if the text does not show which of its names are the changed tables.
    private mutating func takeTables(_ changed: [TableName]?, of query: borrowing QueryEvent, _ outline: StatementOutline) {
        var named = Set(outline.parents.map(folded))
        if outline.hasSelect || changed == nil {
            let database = query.database.string
            query.forEachName { named.insert(folded(TableName(database: $0.database.isEmpty ? database : $0.database, table: $0.table))) }
        }
        let link = TableLink(
            changed: (changed.map(Set.init) ?? named).filter { !$0.table.isEmpty }, model: outline.model.map(folded), named: named,
            isDrop: outline.verb == "DROP")
        if outline.verb != "TRUNCATE" { redefined.formUnion(link.changed) }
        if link.changed.count > 1 || link.model != nil || !link.named.isEmpty { tableLinks.insert(link) }
    }

    /// - Returns: whether the statement has used the zone `SYSTEM`.
    private mutating func takeZone(of query: borrowing QueryEvent) -> Bool {
        guard let status = try? QueryStatusVariables(decoding: query.statusVariables), let zone = status.timeZone else { return false }
        if !zone.withUnsafeBytes({ $0.elementsEqual(lastZone) }) {
            lastZone = zone.array
            timeZones.insert(zone.string)
        }
        return lastZone.elementsEqual("SYSTEM".utf8)
    }

    private mutating func take(_ effects: [TableStatement.Effect], of statement: ScannedStatement) {
        var removed: [TableName] = []
        for effect in effects {
            switch effect {
            case .creates(let name):
                if isOld(folded(name)), statement.outline.isConditional { mayHaveExisted.insert(folded(name)) }
                create(folded(name))
            case .drops(let name):
                if isOld(folded(name)), !statement.outline.isConditional { droppedOld.insert(folded(name)) }
                if !dropped.contains(folded(name)) { removed.append(folded(name)) }
                drop(folded(name))
            case .empties(let name):
                need(folded(name), statement.gtid)
                removed.append(folded(name))
            case .renames(let name, let newName):
                need(folded(name), statement.gtid)
                renamed.formUnion([folded(name), folded(newName)])
                drop(folded(name))
                create(folded(newName))
            case .alters(let name): need(folded(name), statement.gtid)
            }
        }
        guard removed.contains(where: concerns) else { return }
        removalCount += 1
        if removals.count == 2 * Self.maxRemovals { removals.removeFirst(Self.maxRemovals) }
        removals.append(Removal(statement: statement, tables: removed))
    }

    /// - Parameter mayRead: whether a name without a database may be a table that the statement reads.
    private mutating func takeNames(
        of query: borrowing QueryEvent, _ statement: ScannedStatement, isDefinition: Bool, changesRows: Bool, mayRead: Bool
    ) {
        var named: Set<String> = mayRead ? [query.database.string] : []
        query.forEachName { named.insert($0.database) }
        var link = Link(changed: [], named: Set(named.lazy.filter { !$0.isEmpty }.map(folded)))
        var isOfTool = false
        switch ChangedTables(of: query, DatabaseRewrite()) {
        case .named(let names) where !names.isEmpty:
            let tables = names.map { folded(TableName(database: $0.database, table: $0.table)) }
            for name in names { recordSpelling(of: TableName(database: name.database, table: name.table)) }
            link.changed = Set(tables.map(\.database))
            if statement.outline.verb == "CREATE", statement.outline.isTemporary { temporary.formUnion(tables) }
            if !isDefinition { for table in tables { need(table, statement.gtid) } }
            if changesRows, tables.allSatisfy({ Self.toolTables.contains($0.table) }) { isOfTool = true }
            if !changesRows { takeTables(tables, of: query, statement.outline) }
        case .unknown where isDefinition:
            link.changed = link.named
            takeTables(nil, of: query, statement.outline)
        // A view or a trigger. The applier may judge it by any of its names.
        case .named where ["VIEW", "TRIGGER"].contains(statement.outline.object), .unknown: link.changed = link.named
        case .named: return
        }
        if changesRows, !isOfTool {
            for database in link.changed where rowStatements[database] == nil { rowStatements[database] = statement }
        }
        if link.changed.union(link.named).count > 1, links[link] == nil { links[link] = statement }
    }

    private mutating func recordSpelling(of name: TableName) {
        if ignoresLetterCase, capitalized == nil, name != name.lowercased { capitalized = name }
    }

    /// Whether the log has not shown yet that the name is free.
    private func isOld(_ name: TableName) -> Bool {
        let names = [name, TableName(database: name.database, table: "")]
        return !name.table.isEmpty && !names.contains { created.contains($0) || dropped.contains($0) }
    }

    private mutating func need(_ table: TableName, _ gtid: GTID) {
        if needed[table] == nil, !created.contains(table), !dropped.contains(table), !temporary.contains(table) { needed[table] = gtid }
    }

    private mutating func create(_ name: TableName) {
        created.insert(name)
        dropped.remove(name)
    }

    private mutating func drop(_ name: TableName) {
        created.remove(name)
        if name.table.isEmpty { created = created.filter { $0.database != name.database } }
        dropped.insert(name)
    }
}

extension TableName {
    /// The name as a server with `lower_case_table_names` compares it.
    var lowercased: TableName { TableName(database: database.lowercased(), table: table.lowercased()) }
}
