/// The output of `kingbus-ctl verify --rows --output json`, which is also the response to `GET /v1/rows`.
struct RowReport: Decodable, CustomStringConvertible {
    struct Pass: Decodable {
        var table: String?
        var rows: Int?
    }

    struct Difference: Decodable {
        var table: String
        var summary: String
        var rows: Int
        var keys: [String]
    }

    /// `servers list` prints this, too.
    struct Summary: Decodable {
        var state: String
        /// Seconds since 1970.
        var comparedAt: Int?
        var reason: String?

        enum CodingKeys: String, CodingKey {
            case state, reason
            case comparedAt = "compared_at"
        }
    }

    struct Server: Decodable {
        var name: String
        var rows: Summary
        var differences: [Difference]
        /// Each line begins with the name of a table and a colon.
        var unproven: [String]
        var missingObjects: [String]

        enum CodingKeys: String, CodingKey {
            case name, rows, differences, unproven
            case missingObjects = "missing_objects"
        }
    }

    var result: String
    var enabled: Bool
    var paused: String?
    var requested: Bool
    var pass: Pass?
    var servers: [Server]

    subscript(name: String) -> Server? { servers.first { $0.name == name } }

    var description: String {
        let lines = servers.map { server in
            let findings = server.differences.map { "\($0.table): \($0.summary) \($0.keys)" } + server.unproven + server.missingObjects
            return "\(server.name): \(([server.rows.state, server.rows.reason].compactMap(\.self) + findings).joined(separator: ", "))"
        }
        return ([result, paused, pass.map { "\($0)" }].compactMap(\.self) + lines).joined(separator: "; ")
    }

    /// Whether no pass is running or requested.
    var isIdle: Bool { pass == nil && !requested }

    /// Why the servers cannot be compared now; nil if they can. An error in a pass does not count, because a test must not excuse it.
    var obstacle: String? {
        let reasons = servers.filter { $0.rows.state != "reference" }.map(\.rows.reason)
        let pause = paused.flatMap { $0.hasPrefix("some members") || $0.contains("cannot be read: ") ? $0 : nil }
        return pause ?? (reasons.contains(nil) ? nil : reasons.first ?? nil)
    }

    /// The number of differing rows, by `SERVER DATABASE.TABLE`.
    var differences: [String: Int] {
        Dictionary(uniqueKeysWithValues: servers.flatMap { server in server.differences.map { ("\(server.name) \($0.table)", $0.rows) } })
    }

    /// `SERVER DATABASE.TABLE` for each table that could not be compared in full.
    var unproven: Set<String> { Set(servers.flatMap { server in server.unproven.map { "\(server.name) \($0.prefix { $0 != ":" })" } }) }
}

/// The fields of the response to `GET /v1/history` that the tests of the comparison need.
struct RowHistory: Decodable {
    struct Event: Decodable {
        var kind: String
        var message: String
        var subject: String?
    }

    var events: [Event]

    /// The events that report differing rows.
    var alarms: [Event] { events.filter { $0.kind == "server" && $0.message.contains("has rows that differ") } }
}
