import Common
import MySQLClient
import MySQLWire

/// The triggers, routines, views and events of a server, as statements for the program mysql.
struct StoredObjects {
    /// The value of a view that stands for one that could not be loaded.
    static let missingView: String = "kingbus: not loaded"

    private let session: MySQLSession

    init(in session: MySQLSession) { self.session = session }

    /// The names of a table's triggers, in the order in which they run.
    func triggers(of table: TableName) throws(ToolError) -> [String] {
        try session.rows(
            "SELECT trigger_name FROM information_schema.triggers WHERE event_object_schema = \(SQLText.quoted(table.database))"
                + " AND event_object_table = \(SQLText.quoted(table.table)) ORDER BY action_order, trigger_name"
        ).compactMap(\.first)
    }

    /// The routines, views and events of a database, in an order in which they can be created.
    func others(in database: String) throws(ToolError) -> [(kind: String, name: String)] {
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
        return (routines + views + events).map { (kind: $0[0], name: $0[1]) }
    }

    /// The lines that create an object again, with the settings with which it was created.
    ///
    /// - Parameter kind: such as `TRIGGER`.
    func creating(_ kind: String, _ name: String, in database: String) throws(ToolError) -> [String] {
        // Other character sets are converted, and not shown as stored.
        try session.rows("SET character_set_results = utf8mb4")
        let answer = try session.query("SHOW CREATE \(kind) \(TableName(database: database, table: name).quoted)")
        try session.rows("SET character_set_results = binary")
        let titles = ["SQL Original Statement", "Create Procedure", "Create Function", "Create View", "Create Event"]
        guard let text = titles.lazy.compactMap({ answer.text(row: 0, column: $0) }).first else { return [] }
        guard !text.contains(Self.missingView) else { return ["-- The view \(name) reads a database that was not loaded; add --database."] }
        let settings = ["sql_mode", "time_zone"].compactMap { name in
            answer.text(row: 0, column: name).map { "\(name) = \(SQLText.quoted($0))" }
        }
        // The applier adds this mode of the private server.
        .map { $0.replacing(/NO_DIR_IN_CREATE,|,?NO_DIR_IN_CREATE/, with: "") }
        let setting = settings.isEmpty ? [] : ["SET \(settings.joined(separator: ", "));"]
        let isOfReplica = kind == "EVENT" && text.contains(/DISABLE ON (SLAVE|REPLICA)/)
        let enabling = "-- A replica does not know whether this event ran. If it did: ALTER EVENT \(SQLText.identifier(name)) ENABLE;"
        return [PastedSQL.characterSet, "USE \(SQLText.identifier(database));"] + setting
            + (text.contains(";") ? ["DELIMITER ;;", text + ";;", "DELIMITER ;"] : [text + ";"])
            + (isOfReplica ? [enabling] : [])
    }
}
