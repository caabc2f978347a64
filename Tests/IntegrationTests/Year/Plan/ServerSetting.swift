/// Something legal but unusual that people do to a MySQL server.
struct ServerSetting: Sendable {
    /// The servers for which it makes sense.
    enum Place: Sendable {
        case any, primary, replica
        /// All servers at once, because MySQL replicates or clones only between servers that agree in it.
        case all
    }

    /// What is done before Kingbus gets to know the server.
    struct Preparation: Sendable {
        /// Lines for its my.cnf.
        var lines: [String] = []
        /// Usual lines that its my.cnf does not have.
        var omitted: [String] = []
        var sql: String?
    }

    /// What is done while the server is registered.
    enum Action: Sendable {
        case sql(String)
        /// A statement that a replica accepts only while it is stopped.
        case betweenStopAndStart(String)
        /// Statements whose session keeps its locks for a quarter of a minute.
        case lock(String)
        /// The user of Kingbus gets another password, and nobody tells Kingbus.
        case newPassword
        /// A replica writes a GTID of its own, and the primary commits an empty transaction with it.
        case coveredGTID
    }

    var name: String
    var place = Place.any
    var preparation: Preparation?
    var action: Action?
    var releases = LifePlan.releases
    /// Whether a server can lose commits with it. If the server also restarts before Kingbus has seen the setting, no trace is left.
    var weakensCommits = false

    /// Whether a server confirms or shows commits without the cluster, at once or after its next start.
    var switchesWaitingOff: Bool {
        weakensCommits && name.contains("semi_sync") || name.contains("AFTER_COMMIT") || name == "RESET PERSIST"
            || [Self.writableReplica, Self.savedWritable].contains { $0.name == name }
    }

    var isHazard: Bool { Self.hazards.contains { $0.name == name } }

    /// A variable that is written into the my.cnf, or set while the server runs.
    static func variable(_ name: String, _ value: String, at place: Place = .any) -> ServerSetting {
        var setting = global(name, value, at: place)
        setting.preparation = Preparation(lines: ["\(name)=\(value)"])
        return setting
    }

    /// A variable that is only set while the server runs.
    static func global(_ name: String, _ value: String, at place: Place = .any) -> ServerSetting {
        let literal = Int(value) == nil ? "'\(value)'" : value
        return ServerSetting(name: "\(name)=\(value)", place: place, action: .sql("SET GLOBAL \(name) = \(literal)"))
    }

    /// Lines that are only written into the my.cnf.
    static func option(_ lines: String..., at place: Place = .any) -> ServerSetting {
        ServerSetting(name: lines.joined(separator: " "), place: place, preparation: Preparation(lines: lines))
    }

    static func statement(_ sql: String, at place: Place = .any) -> ServerSetting {
        ServerSetting(name: sql, place: place, action: .sql(sql))
    }

    /// A statement for which a replica has to be stopped.
    static func replication(_ sql: String) -> ServerSetting {
        ServerSetting(name: sql, place: .replica, action: .sql("STOP REPLICA; \(sql); START REPLICA"))
    }

    func only(_ releases: MySQLRelease...) -> ServerSetting {
        var setting = self
        setting.releases = releases
        return setting
    }

    var weakeningCommits: ServerSetting {
        var setting = self
        setting.weakensCommits = true
        return setting
    }

    /// Whether it would keep the tables and the accounts from the replicas, so that there would be no site.
    var comesAfterSchema: Bool { name.contains("_do_db") }
}
