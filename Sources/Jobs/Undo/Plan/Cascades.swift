import BinlogInput
import Common

/// Changes that the foreign keys of today's schema make in other rows when a row of the parent changes. ``CascadeDoubts`` judges the keys
/// that the schema does not have.
struct Cascades {
    private let map: TableMapEvent
    private let name: String
    private let keys: [(child: String, key: ForeignKey)]
    private let serverVersion: String
    private let isMariaDB: Bool
    private let isIgnored: Bool
    /// Those of ``keys`` that may have existed at the time of the changes.
    private let formerKeys: [(child: String, key: ForeignKey)]
    /// Columns whose change would change other rows without row events, and the obstacle.
    private let updates: [(column: Int, obstacle: Obstacle)]

    /// - Parameters:
    ///   - map: The parent.
    ///   - keys: The foreign keys that refer to it today.
    ///   - log: Keys that it has added are left to ``CascadeDoubts``, unless the event shows that a key existed; nil to judge all keys.
    ///   - isIgnored: See ``UndoEngine/ignoresCascades``.
    init(_ map: TableMapEvent, _ keys: [(child: String, key: ForeignKey)], in serverVersion: String, _ log: ForeignKeyLog?, isIgnored: Bool)
    {
        self.isIgnored = isIgnored
        formerKeys = keys.filter { map.hasReferencedFlag || log?.hasAdded($0.key, of: $0.child, to: TableName(map)) != true }
        let name = "`\(map.database)`.`\(map.table)`"
        self.map = map
        self.name = name
        self.keys = keys
        self.serverVersion = serverVersion
        isMariaDB = ServerVersion(parsing: serverVersion).isMariaDB
        updates = formerKeys.filter(\.key.onUpdate.changesRows).flatMap { child, key in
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
    }

    /// Whether the changes in other tables are missing in the binlog.
    private func areHidden(by event: RowsEvent) -> Bool {
        event.mayCascade(isMariaDB: isMariaDB)
    }

    /// The columns that an update must not have changed, each with the obstacle.
    func hiddenUpdates(of event: RowsEvent) -> [(column: Int, obstacle: Obstacle)] {
        event.hasBefore && event.hasAfter && areHidden(by: event) ? updates : []
    }

    static func shown(_ child: String, _ key: ForeignKey) -> String { key.name.isEmpty ? child : "\(child) (`\(key.name)`)" }

    /// Obstacles and warnings for an event that is to be undone. Only the rows show whether an update changes a key: see
    /// ``hiddenUpdates(of:)``.
    func find(_ event: RowsEvent) -> (obstacles: [Obstacle], warnings: [String]) {
        let areHidden = areHidden(by: event)
        var obstacles: [Obstacle] = []
        var warnings: [String] = []
        for (child, key) in formerKeys where key.onDelete.changesRows && event.action == .delete && areHidden {
            let reason =
                "a DELETE from \(name), which \(Self.shown(child, key)) references with ON DELETE \(key.onDelete.rawValue): "
                + "the cascaded changes are not in the binlog of \(serverVersion)"
            if isIgnored {
                warnings.append("\(reason), and are not undone")
            } else {
                obstacles.append(Obstacle(reason: reason, isOfCascade: true))
            }
        }
        // Without the names of columns, it is not known which of them are keys.
        if event.hasBefore, event.hasAfter, areHidden, !UndoTable.knowsNames(of: map) {
            for (child, key) in formerKeys where key.onUpdate.changesRows {
                obstacles.append(
                    Obstacle(
                        reason:
                            "an UPDATE of \(name), which \(Self.shown(child, key)) references with ON UPDATE \(key.onUpdate.rawValue): "
                            + "the binlog has no column names (binlog_row_metadata was not FULL), so the UPDATE may have changed the "
                            + "key, and the cascaded changes are not in the binlog of \(serverVersion)", needsSchema: true,
                        table: TableName(map)))
            }
        }
        return (obstacles, warnings)
    }

    /// What the undoing of an event may do to other rows if later rows are kept. The server then checks foreign keys while it deletes
    /// inserted rows, unless they were inserted without checks.
    func risksToKeptRows(of event: RowsEvent) -> [String] {
        guard event.action == .insert, !event.flags.contains(.noForeignKeyChecks) else { return [] }
        return keys.filter(\.key.onDelete.changesRows).map { Self.riskToKeptRows(name, $0.child, $0.key) }
    }

    static func riskToKeptRows(_ parent: String, _ child: String, _ key: ForeignKey) -> String {
        "undoing INSERTs into \(parent) cascades to child rows, including rows that are not selected (\(shown(child, key)), "
            + "ON DELETE \(key.onDelete.rawValue))"
    }

    /// How the user can make the foreign keys known.
    static func advice(_ schema: SchemaStore?) -> String {
        guard let schema else { return "add --schema" }
        return schema.isLive
            ? "the account for \(schema.source) cannot see all tables; grant SELECT on *.*"
            : "the --schema file may not contain all tables; use a server URL"
    }
}
