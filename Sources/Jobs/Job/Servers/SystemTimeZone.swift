import MySQLClient
import MySQLWire

/// The time zone of a MySQL server's machine. A statement with `time_zone=SYSTEM` gives other values in another one.
package enum SystemTimeZone {
    /// Summer times whose names do not follow the patterns of `EDT` and `CEST`, and other names of UTC.
    private static let standardNames = ["BST": "GMT", "UCT": "UTC", "Etc/UTC": "UTC"]

    /// Whether two values of `system_time_zone` can be from one zone. MySQL reports only the abbreviation of one season.
    package static func mayBeSame(_ first: String, _ second: String) -> Bool { standardName(first) == standardName(second) }

    private static func standardName(_ name: String) -> String {
        if let standard = standardNames[name] { return standard }
        if name.hasSuffix("DT") { return name.dropLast("DT".count) + "ST" }
        return ["CEST", "EEST", "MEST", "WEST"].contains(name) ? name.prefix(2) + "T" : name
    }
}

extension MySQLConnection {
    /// Asks a node for the upstream's `system_time_zone`; nil if it does not know it.
    package func upstreamSystemTimeZone() -> String? {
        (try? query("SELECT @@GLOBAL.kingbus_upstream_system_time_zone"))?.text(row: 0, column: 0)
    }
}
