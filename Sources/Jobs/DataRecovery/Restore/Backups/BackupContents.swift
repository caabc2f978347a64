import Common

/// What a backup has and lacks. It is known before any row is loaded.
struct BackupContents {
    struct Table: Hashable {
        /// As the server writes it, such as `InnoDB`.
        var engine: String = "InnoDB"
        /// False if the backup has only some of its rows, or none.
        var hasAllRows: Bool = false
        /// Why it lacks rows, if it is damaged; the rest of a sentence about the table.
        var damage: String?
        /// How many rows the backup's tool has written; nil if the backup does not say that.
        var rowCount: UInt64?
        /// About how much its rows need in a server.
        var byteCount: UInt64 = 0
        /// The tables that its foreign keys refer to, each with whether its changes cascade.
        var parents: [TableName: Bool] = [:]
        /// Those of them in which a DELETE changes its rows, each with the action.
        var deleteActions: [TableName: ForeignKey.Action] = [:]
        var hasTimestamp: Bool = false
        var isEncrypted: Bool = false

        /// Whether its rows are those of other tables. A copy would write to these.
        var borrowsRows: Bool { Self.borrowingEngines.contains(engine.uppercased()) }

        /// Adds a foreign key to ``deleteActions``. Of several keys to one parent, CASCADE counts.
        mutating func note(_ onDelete: ForeignKey.Action, of parent: TableName) {
            if onDelete.changesRows, deleteActions[parent] != .cascade { deleteActions[parent] = onDelete }
        }

        static let borrowingEngines: Set<String> = ["MRG_MYISAM", "FEDERATED"]
    }

    var databases: Set<String> = []
    var tables: [TableName: Table] = [:]
    var views: Set<TableName> = []
    /// The kinds of objects that its tool may have left out.
    var omitted: Set<StoredObject.Kind> = []
    /// The kinds of objects of which it has none, although its tool includes them by default.
    var unproven: Set<StoredObject.Kind> = []
    /// Whether tables without transactions fit its GTIDs even if they were changed while it was made.
    var locksAllTables: Bool = false
    /// Whether it says in which zone its TIMESTAMPs are.
    var hasZone: Bool = true
    /// The character set of its text, if that lacks some characters; else nil. It has a `?` for each of those.
    var narrowCharset: String?
    /// A database whose tables it has, but not its default collation.
    var undefinedDatabase: String?
    /// When its tool ended, in an unknown zone: seconds since 1970.
    var localEndTime: UInt64?
    /// By table or database: a missing file with its triggers, or with its routines, events or views.
    var lostObjectFiles: [TableName: String] = [:]
    /// The features that the backup says it uses, and that this release does not know.
    var unknownFeatures: [String] = []

    /// Notes that a table cannot be loaded whole.
    ///
    /// - Parameter damage: see ``Table/damage``.
    mutating func note(damage: String, of table: TableName) {
        tables[table, default: Table()].damage = damage
        tables[table]?.hasAllRows = false
    }

    /// Notes what a statement of a dump defines.
    mutating func take(_ statement: SQLDumpStatement, of reader: SQLDumpReader) {
        switch statement {
        case .createDatabase(let name): databases.insert(name)
        case .createTable(let name):
            databases.insert(name.database)
            tables[name] = Table(definition: reader.text(upTo: .max), of: name, reader.folded)
        case .object(let object, _):
            omitted.subtract([.procedure, .function].contains(object.kind) ? [.procedure, .function] : [object.kind])
            unproven.remove(object.kind)
            guard object.kind == .view else { return }
            // Dumps first create a table in the place of each view.
            tables[object.name] = nil
            views.insert(object.name)
        default: break
        }
    }
}

extension BackupContents.Table {
    /// - Parameter definition: the text of `SHOW CREATE TABLE`.
    fileprivate init(definition: [UInt8], of name: TableName, _ folded: (TableName) -> TableName) {
        self.init()
        var reader = SQLReader(definition)
        while !reader.isAtEnd {
            let (word, depth) = (reader.word, reader.depth)
            reader.advance()
            switch word {
            case "TIMESTAMP": hasTimestamp = true
            case "CONSTRAINT":
                guard let key = ForeignKeyClause(from: &reader, in: name.database) else { break }
                parents[folded(key.parent)] = key.cascades || parents[folded(key.parent)] == true
                note(key.onDelete, of: folded(key.parent))
            case "ENGINE" where depth == 0: if reader.take(.equal), let text = reader.takeName() { engine = text }
            case "ENCRYPTION": if reader.take(.equal) { isEncrypted = isEncrypted || reader.takeName()?.uppercased() == "Y" }
            default: break
            }
        }
        hasAllRows = borrowsRows
    }
}
