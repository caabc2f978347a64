import LogFormat
import MySQLWire

/// The scheduled events (`CREATE EVENT`) of a server, without those that a person has disabled there.
package struct ServerEvents: Hashable, Sendable {
    package var enabled: Set<ScheduledEvents.Name> = []
    /// Those that the server got as a replica.
    package var disabledByReplication: Set<ScheduledEvents.Name> = []

    package init() {}

    /// Completes a SELECT.
    static let columns = "EVENT_SCHEMA, EVENT_NAME, STATUS FROM information_schema.EVENTS WHERE STATUS <> 'DISABLED'"

    init(_ rows: ResultSet) {
        for row in rows.rows.indices {
            let name = ScheduledEvents.Name(database: rows.text(row: row, column: 0) ?? "", name: rows.text(row: row, column: 1) ?? "")
            // The other status is SLAVESIDE_DISABLED or REPLICA_SIDE_DISABLED.
            if rows.text(row: row, column: 2) == "ENABLED" { enabled.insert(name) } else { disabledByReplication.insert(name) }
        }
    }
}
