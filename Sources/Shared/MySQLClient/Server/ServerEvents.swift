import LogFormat
import MySQLWire

/// The scheduled events (`CREATE EVENT`) of a server, without those that a person has disabled there.
package struct ServerEvents: Hashable, Sendable {
    /// Those that run.
    package var enabled: Set<ScheduledEvents.Name> = []
    /// Those that the server got as a replica, and all others while its event scheduler is off.
    package var stopped: Set<ScheduledEvents.Name> = []

    package init() {}

    /// Completes a SELECT. The other status is SLAVESIDE_DISABLED or REPLICA_SIDE_DISABLED.
    static let columns: String =
        "EVENT_SCHEMA, EVENT_NAME, STATUS = 'ENABLED' AND @@GLOBAL.event_scheduler = 'ON' FROM information_schema.EVENTS "
        + "WHERE STATUS <> 'DISABLED'"

    init(_ rows: ResultSet) {
        for row in rows.rows.indices {
            let name = ScheduledEvents.Name(database: rows.text(row: row, column: 0) ?? "", name: rows.text(row: row, column: 1) ?? "")
            if rows.text(row: row, column: 2) == "1" { enabled.insert(name) } else { stopped.insert(name) }
        }
    }
}
