import Common
import LogFormat
import MySQLWire

/// Enables the former primary's scheduled events on the new primary, after a failover or switchover. MySQL replicates events as disabled,
/// so they would otherwise run nowhere.
extension ServerSession {
    /// How long one task enables events. The next task continues.
    private static let maxTime = Duration.seconds(2)

    /// Enables those of the events that replication has disabled, and starts the scheduler. If one fails, the others are still enabled.
    func enable(_ events: [ScheduledEvents.Name]) throws(ServerTaskError) {
        let wanted = Set(events)
        let end = ContinuousClock.now + Self.maxTime
        try run("SET SESSION lock_wait_timeout = 1")
        let rows = try run(
            "SELECT EVENT_SCHEMA, EVENT_NAME, DEFINER, CHARACTER_SET_CLIENT, COLLATION_CONNECTION FROM information_schema.EVENTS "
                + "WHERE STATUS LIKE '%SIDE_DISABLED'")
        var failure: ServerTaskError?
        for row in rows.rows.indices where ContinuousClock.now < end {
            let values = (0..<5).map { rows.text(row: row, column: $0) ?? "" }
            // A user name can contain an @, but a host name cannot.
            guard wanted.contains(.init(database: values[0], name: values[1])), let at = values[2].lastIndex(of: "@") else { continue }
            // Without DEFINER, the event would run as the user of Kingbus.
            let definer = [values[2][..<at], values[2][at...].dropFirst()].map { SQLText.identifier(String($0)) }.joined(separator: "@")
            let statement = "ALTER DEFINER = \(definer) EVENT \(TableName(database: values[0], table: values[1]).quoted) ENABLE"
            // ALTER EVENT stores the session's character sets in the event, and MySQL parses the body with them. So the session uses those
            // of the event, unless the statement has non-ASCII names, which need UTF-8.
            let characterSet = SQLText.identifier(statement.allSatisfy(\.isASCII) ? values[3] : "utf8mb4")
            do throws(ServerTaskError) {
                try run("SET character_set_client = \(characterSet), collation_connection = \(SQLText.identifier(values[4]))")
                try run(statement)
            } catch { failure = failure ?? error }
        }
        // Many sites keep the scheduler off in the my.cnf of their replicas, so persist the setting for the next restart.
        if try value(of: "SELECT @@GLOBAL.event_scheduler") != "ON" { try run("SET PERSIST event_scheduler = ON") }
        if let failure { throw failure }
    }
}
