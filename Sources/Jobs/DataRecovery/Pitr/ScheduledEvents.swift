import Common
import MySQLClient
import MySQLWire

/// The scheduled events of a restored server.
struct ScheduledEvents {
    /// The names of those that have run since the server's start.
    var executed: [String] = []
    /// The statements that enable those that the log has created or changed. A replica disables each of them.
    var enabling: [String] = []
    /// Whether some will run as soon as the server accepts writes.
    var areDue: Bool = false

    /// Without a binlog, or if the binlog leaves out databases, the changes of an event may get no GTID.
    func check(on server: RestoredServer) throws(ToolError) {
        guard !executed.isEmpty, server.facts["log_bin"] == "OFF" || !server.facts.binlogFilters.isEmpty else { return }
        throw ToolError(
            .failure,
            "scheduled events ran on the server, and its binlog is disabled or filtered, so their changes may have no GTIDs: "
                + "\(executed.briefList)",
            hint: "start the server with --event-scheduler=OFF, and restore the backup again")
    }
}

extension ScheduledEvents {
    /// Asks the server. Nothing is changed there.
    init(of connection: MySQLConnection) throws(ClientError) {
        let uptime = try connection.query("SHOW GLOBAL STATUS LIKE 'Uptime'").text(row: 0, column: 1).flatMap { UInt64($0) } ?? 0
        // The times of an event are in its own zone.
        let rows = try connection.query(
            """
            SELECT event_schema, event_name, definer, status, @@GLOBAL.event_scheduler, \
            CONVERT_TZ(last_executed, time_zone, '+00:00') >= UTC_TIMESTAMP() - INTERVAL \(uptime) SECOND \
            FROM information_schema.events ORDER BY event_schema, event_name
            """)
        for row in rows.rows.indices {
            let values = (0..<6).map { rows.text(row: row, column: $0) ?? "" }
            let name = TableName(database: values[0], table: values[1])
            if values[5] == "1" { executed.append(name.plainText) }
            if values[3] == "ENABLED", values[4] == "ON" { areDue = true }
            // A user's name can have an @, and a host's cannot.
            guard values[3].hasSuffix("SIDE_DISABLED"), let at = values[2].lastIndex(of: "@") else { continue }
            // Without DEFINER, the event would run as the administrator.
            let definer = [values[2][..<at], values[2][at...].dropFirst()].map { SQLText.quoted(String($0)) }.joined(separator: "@")
            enabling.append("ALTER DEFINER = \(definer) EVENT \(name.quoted) ENABLE")
        }
    }
}
