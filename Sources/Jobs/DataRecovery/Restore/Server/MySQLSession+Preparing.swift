import BinlogInput
import Common
import MySQLClient

/// What statements of the log need on a new server, and a dump does not give it.
extension MySQLSession {
    private static let day = 86_400

    /// Creates the accounts with whose privileges triggers, routines and views run. Nobody can log in with them.
    ///
    /// - Parameter others: the accounts of objects that the server does not have yet, as SQL.
    func addDefiners(_ others: Set<String>) throws(ToolError) {
        let lists = ["triggers", "routines", "views"].map { "SELECT definer FROM information_schema.\($0)" }
        let present = try rows(lists.joined(separator: " UNION ")).compactMap { $0.first?.wholeMatch(of: /(.*)@(.*)/) }
        for account in others.union(present.map { "\(SQLText.quoted(String($0.1)))@\(SQLText.quoted(String($0.2)))" }).sorted() {
            if try refusal(of: "CREATE USER \(account) ACCOUNT LOCK") == nil { try rows("GRANT ALL ON *.* TO \(account)") }
        }
    }

    /// Teaches the server the named time zones that it does not know, from this machine's database. A new server knows none.
    ///
    /// - Throws: if this machine does not know one, either.
    func addTimeZones(_ names: Set<String>) throws(ToolError) {
        for name in names.sorted() where try value("SELECT CONVERT_TZ('2020-01-01', '+00:00', \(SQLText.quoted(name)))").isEmpty {
            guard let zone = Zone(named: name) else {
                throw ToolError(
                    .failure, "nothing was changed: the time zone \(name) is unknown on this host",
                    hint: "install tzdata")
            }
            let changes = Self.changes(of: zone)
            let offsets = Set(changes.map(\.offset)).sorted()
            try rows("INSERT INTO mysql.time_zone (Use_leap_seconds) VALUES ('N')")
            let id = try value("SELECT LAST_INSERT_ID()")
            let types = offsets.enumerated().map { "(\(id), \($0), \($1), 0, '')" }
            let transitions = changes.map { "(\(id), \($0.time), \(offsets.firstIndex(of: $0.offset) ?? 0))" }
            try rows("INSERT INTO mysql.time_zone_transition_type VALUES \(types.joined(separator: ", "))")
            try rows("INSERT INTO mysql.time_zone_transition VALUES \(transitions.joined(separator: ", "))")
            try rows("INSERT INTO mysql.time_zone_name VALUES (\(SQLText.quoted(name)), \(id))")
        }
    }

    /// The offsets in seconds, each with its first second, for all times that a TIMESTAMP can have.
    private static func changes(of zone: Zone) -> [(time: Int, offset: Int)] {
        var changes = [(time: -day, offset: zone.offset(at: 0))]
        for end in stride(from: day, to: Int(Int32.max), by: day) {
            let before = zone.offset(at: end - day)
            guard zone.offset(at: end) != before else { continue }
            var (low, high) = (end - day, end)
            while high - low > 1 {
                let middle = (low + high) / 2
                if zone.offset(at: middle) == before { low = middle } else { high = middle }
            }
            changes.append((high, zone.offset(at: end)))
        }
        return changes
    }
}
