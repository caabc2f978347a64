import BinlogInput
import Common

/// Changes that foreign keys make in other rows when a row of the parent changes.
struct Cascades {
    private let map: TableMapEvent
    private let name: String
    private let keys: [(child: String, key: ForeignKey)]
    private let serverVersion: String
    private let schema: SchemaStore?
    private let isMariaDB: Bool
    private let isIgnored: Bool
    /// Why the keys of that time are not known; nil if no key was dropped since.
    private let unknownKeys: String?
    /// Columns whose change would change other rows without row events, and the obstacle.
    private let updates: [(column: Int, obstacle: Obstacle)]

    /// - Parameters:
    ///   - map: The parent.
    ///   - keys: The foreign keys that refer to it today.
    ///   - droppedKey: A later statement that may have dropped another one.
    ///   - isIgnored: See ``UndoEngine/ignoresCascades``.
    init(
        _ map: TableMapEvent, _ keys: [(child: String, key: ForeignKey)], in serverVersion: String, _ schema: SchemaStore?,
        droppedKey: DefinitionLog.DroppedKey? = nil, isIgnored: Bool
    ) {
        self.isIgnored = isIgnored
        let name = "`\(map.database)`.`\(map.table)`"
        self.map = map
        self.name = name
        self.keys = keys
        self.serverVersion = serverVersion
        self.schema = schema
        isMariaDB = ServerVersion(parsing: serverVersion).isMariaDB
        unknownKeys = droppedKey.map {
            "a foreign key that was dropped later may have cascaded to other rows, which are not in the binlog of \(serverVersion): "
                + $0.statement
        }
        var updates: [(column: Int, obstacle: Obstacle)] = keys.filter(\.key.onUpdate.changesRows).flatMap { child, key in
            map.columns.indices.filter { index in map.columns[index].name.map(key.parentColumns.contains) == true }.map {
                (
                    $0,
                    Obstacle(
                        reason:
                            "an UPDATE of a key of \(name), which \(Self.shown(child, key)) references with ON UPDATE "
                            + "\(key.onUpdate.rawValue): the cascaded changes are not in the binlog of \(serverVersion)")
                )
            }
        }
        if let unknownKeys, !isIgnored {
            let obstacle = Obstacle(reason: "an UPDATE of the primary key of \(name): \(unknownKeys)", isOfCascade: true)
            updates += map.primaryKey.map { ($0.column, obstacle) }
        }
        self.updates = updates
    }

    /// Whether the changes in other tables are missing in the binlog.
    private func areHidden(by event: RowsEvent) -> Bool {
        !event.flags.contains(.noForeignKeyChecks) && (isMariaDB || !event.flags.contains(.showsCascades))
    }

    /// The columns that an update must not have changed, each with the obstacle.
    func hiddenUpdates(of event: RowsEvent) -> [(column: Int, obstacle: Obstacle)] {
        event.hasBefore && event.hasAfter && areHidden(by: event) ? updates : []
    }

    private static func shown(_ child: String, _ key: ForeignKey) -> String { key.name.isEmpty ? child : "\(child) (`\(key.name)`)" }

    /// Obstacles and warnings for an event that is to be undone. Only the rows show whether an update changes a key: see
    /// ``hiddenUpdates(of:)``.
    func find(_ event: RowsEvent) -> (obstacles: [Obstacle], warnings: [String]) {
        let areHidden = areHidden(by: event)
        var obstacles: [Obstacle] = []
        var warnings: [String] = []
        for (child, key) in keys where key.onDelete.changesRows && event.action == .delete && areHidden {
            let reason =
                "a DELETE from \(name), which \(Self.shown(child, key)) references with ON DELETE \(key.onDelete.rawValue): "
                + "the cascaded changes are not in the binlog of \(serverVersion)"
            if isIgnored {
                warnings.append("\(reason), and are not undone")
            } else {
                obstacles.append(Obstacle(reason: reason, isOfCascade: true))
            }
        }
        if let unknownKeys, areHidden, event.action != .insert {
            let reason = "\(event.hasAfter ? "an UPDATE of" : "a DELETE from") \(name): \(unknownKeys)"
            // Few foreign keys refer to other columns than the primary key.
            if isIgnored || event.hasAfter {
                warnings.append(reason)
            } else {
                obstacles.append(Obstacle(reason: reason, isOfCascade: true))
            }
        }
        // Without the names of columns, it is not known which of them are keys.
        if event.hasBefore, event.hasAfter, areHidden, !UndoTable.knowsNames(of: map) {
            for (child, key) in keys where key.onUpdate.changesRows {
                obstacles.append(
                    Obstacle(
                        reason:
                            "an UPDATE of \(name), which \(Self.shown(child, key)) references with ON UPDATE \(key.onUpdate.rawValue): "
                            + "the binlog has no column names (binlog_row_metadata was not FULL), so the UPDATE may have changed the "
                            + "key, and the cascaded changes are not in the binlog of \(serverVersion)", needsSchema: true,
                        table: TableName(map)))
            }
        }
        if event.action != .insert, areHidden, schema?.knowsForeignKeys != true {
            warnings.append(
                "foreign key cascades (ON DELETE or ON UPDATE CASCADE, SET NULL), in this table or another, are not in the binlog of "
                    + "\(serverVersion) and are not undone; it is unknown whether such foreign keys exist (\(Self.advice(schema)))")
        }
        return (obstacles, warnings)
    }

    /// What the undoing of an event may do to other rows if later rows are kept. The server then checks foreign keys while it deletes
    /// inserted rows, unless they were inserted without checks.
    func risksToKeptRows(of event: RowsEvent) -> [String] {
        guard event.action == .insert, !event.flags.contains(.noForeignKeyChecks) else { return [] }
        return keys.filter(\.key.onDelete.changesRows).map { child, key in
            "undoing INSERTs into \(name) cascades to child rows, including rows that are not selected "
                + "(\(Self.shown(child, key)), ON DELETE \(key.onDelete.rawValue))"
        }
    }

    /// Warnings about parent tables from which rows are deleted to undo their INSERT.
    ///
    /// - Parameters:
    ///   - parents: The tables, each with the foreign keys that refer to it.
    ///   - keepsLaterRows: See ``Plan/keepsLaterRows``.
    static func warnings(
        of parents: [String: [(child: String, key: ForeignKey)]], keepsLaterRows: Bool, _ schema: SchemaStore?
    ) -> [String] {
        var warnings: [String] = []
        for (parent, keys) in parents.sorted(by: { $0.key < $1.key }) {
            if !keepsLaterRows, let (child, key) = keys.first {
                warnings.append(
                    "undoing INSERTs into \(parent) may orphan child rows (\(shown(child, key))); this is not checked"
                )
            }
        }
        if keepsLaterRows, !parents.isEmpty, schema?.knowsForeignKeys != true {
            warnings.append(
                "undoing INSERTs may also delete unselected child rows through ON DELETE CASCADE: it is unknown whether "
                    + "such foreign keys exist (\(advice(schema)))")
        }
        return warnings
    }

    /// How the user can make the foreign keys known.
    static func advice(_ schema: SchemaStore?) -> String {
        guard let schema else { return "add --schema" }
        return schema.isLive
            ? "the account for \(schema.source) cannot see all tables; grant SELECT on *.*"
            : "the --schema file may not contain all tables; use a server URL"
    }
}
