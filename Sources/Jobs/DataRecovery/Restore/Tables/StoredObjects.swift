import Common
import MySQLClient
import MySQLWire

/// A trigger, routine, view or event.
struct StoredObject: Hashable {
    enum Kind: String, CaseIterable {
        case trigger = "TRIGGER", procedure = "PROCEDURE", function = "FUNCTION", view = "VIEW", event = "EVENT"
    }

    let kind: Kind
    let name: TableName
    /// The table of a trigger.
    var table: TableName?

    /// `the trigger shop.audited`
    var text: String { "the \(kind.rawValue.lowercased()) \(name.plain)" }
}

/// The triggers, routines, views and events of a server, as far as the session may see them.
struct StoredObjects {
    /// The value of a view that stands for one that could not be loaded.
    static let missingView: String = "kingbus: not loaded"

    private let session: MySQLSession

    init(in session: MySQLSession) { self.session = session }

    /// A table's triggers, in the order in which they run. The event is `INSERT`, `UPDATE` or `DELETE`.
    func triggers(of table: TableName) throws(ToolError) -> [(name: String, event: String)] {
        try session.rows(
            "SELECT trigger_name, event_manipulation FROM information_schema.triggers WHERE event_object_schema = "
                + "\(SQLText.quoted(table.database)) AND event_object_table = \(SQLText.quoted(table.table)) ORDER BY action_order, trigger_name"
        ).map { ($0[0], $0[1]) }
    }

    /// Those of all the users' databases.
    func all() throws(ToolError) -> Set<StoredObject> {
        let questions = [
            "'TRIGGER', trigger_schema, trigger_name, event_object_table FROM information_schema.triggers",
            "routine_type, routine_schema, routine_name, '' FROM information_schema.routines",
            "'VIEW', table_schema, table_name, '' FROM information_schema.views",
            "'EVENT', event_schema, event_name, '' FROM information_schema.events",
        ]
        var found: Set<StoredObject> = []
        for question in questions {
            for row in try session.rows("SELECT \(question)") where !SQLText.systemDatabases.contains(row[1]) {
                guard let kind = StoredObject.Kind(rawValue: row[0]) else { continue }
                let table = row[3].isEmpty ? nil : TableName(database: row[1], table: row[3])
                found.insert(StoredObject(kind: kind, name: TableName(database: row[1], table: row[2]), table: table))
            }
        }
        return found
    }

    /// The routines, views and events of a database, in an order in which they can be created.
    func others(in database: String) throws(ToolError) -> [StoredObject] {
        let schema = SQLText.quoted(database)
        let routines = try session.rows(
            "SELECT routine_type, routine_name FROM information_schema.routines WHERE routine_schema = \(schema)")
        let events = try session.rows("SELECT 'EVENT', event_name FROM information_schema.events WHERE event_schema = \(schema)")
        var waiting = try session.rows(
            "SELECT 'VIEW', table_name, view_definition FROM information_schema.views WHERE table_schema = \(schema)")
        var views: [[String]] = []
        while !waiting.isEmpty {
            let next = waiting.firstIndex { view in
                !waiting.contains { $0 != view && view[2].contains(TableName(database: database, table: $0[1]).quoted) }
            }
            views.append(waiting.remove(at: next ?? 0))
        }
        return (routines + views + events).compactMap { row in
            StoredObject.Kind(rawValue: row[0]).map { StoredObject(kind: $0, name: TableName(database: database, table: row[1])) }
        }
    }

    /// The statements that create an object again, with the settings with which it was created. They change the session's database,
    /// `sql_mode` and `time_zone`. One that begins with `--` is a comment.
    func creating(_ kind: StoredObject.Kind, _ name: String, in database: String) throws(ToolError) -> [String] {
        // Other character sets are converted, and not shown as stored.
        try session.rows("SET character_set_results = utf8mb4")
        let answer = try session.query("SHOW CREATE \(kind.rawValue) \(TableName(database: database, table: name).quoted)")
        try session.rows("SET character_set_results = binary")
        let titles = ["SQL Original Statement", "Create Procedure", "Create Function", "Create View", "Create Event"]
        guard let text = titles.lazy.compactMap({ answer.text(row: 0, column: $0) }).first else { return [] }
        guard !text.contains(Self.missingView) else { return ["-- The view \(name) reads a database that was not loaded; add --database."] }
        let settings = ["sql_mode", "time_zone"].compactMap { name in
            answer.text(row: 0, column: name).map { "\(name) = \(SQLText.quoted($0))" }
        }
        // The applier adds this mode of the private server.
        .map { $0.replacing(/NO_DIR_IN_CREATE,|,?NO_DIR_IN_CREATE/, with: "") }
        let setting = settings.isEmpty ? [] : ["SET \(settings.joined(separator: ", "))"]
        let isOfReplica = kind == .event && text.contains(/DISABLE ON (SLAVE|REPLICA)/)
        let enabling =
            "-- A replica does not record whether this event was enabled. If it was:"
            + " ALTER EVENT \(TableName(database: database, table: name).quoted) ENABLE;"
        return ["USE \(SQLText.identifier(database))"] + setting + [text] + (isOfReplica ? [enabling] : [])
    }
}
