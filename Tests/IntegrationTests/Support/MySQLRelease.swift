import Foundation

/// A release series of MySQL that the tests can run. The raw value is its name in `KINGBUS_MYSQL`.
///
///     let primary = try await MySQLServer.start("primary", release: .v80)
enum MySQLRelease: String, CaseIterable, Comparable, Sendable, CustomStringConvertible {
    case v57 = "5.7"
    case v80 = "8.0"
    case v84 = "8.4"
    case newest = "9.7"

    /// The oldest release that failover supports. If `KINGBUS_MYSQL` names it, it is the release of ``v80``.
    private static let minimum = "8.0.26"
    private static let chosen = ProcessInfo.processInfo.environment["KINGBUS_MYSQL"] ?? ""

    /// The release of all servers and stock programs for which a test does not name one.
    static let `default`: MySQLRelease = {
        if chosen.isEmpty { return .newest }
        if chosen == minimum { return .v80 }
        guard let release = MySQLRelease(rawValue: chosen) else {
            fatalError("KINGBUS_MYSQL is \(chosen), and must be \(minimum) or one of \(allCases)")
        }
        return release
    }()

    static func < (left: MySQLRelease, right: MySQLRelease) -> Bool {
        left.rawValue.compare(right.rawValue, options: .numeric) == .orderedAscending
    }

    /// Its name in `scripts/mysql-server`.
    var description: String { self == .v80 && Self.chosen == Self.minimum ? Self.minimum : rawValue }

    /// Whether its servers can run here. This installs the release if necessary; without micromamba, only the newest one can be installed.
    ///
    /// - Throws: `CommandFailed` if the installation fails for another reason.
    var isAvailable: Bool {
        get async throws { try await RealServers.home(of: self) != nil }
    }

    /// Skips the test's case unless its servers can run here.
    func require() async throws {
        if try await !isAvailable { try skip("MySQL \(self) needs micromamba") }
    }

    /// Whether a GTID can have a tag: from MySQL 8.3 on.
    var hasTaggedGTIDs: Bool { self >= .v84 }
    /// Whether it has the type VECTOR: from MySQL 9.0 on.
    var hasVectors: Bool { self == .newest }
    /// Whether its binlog has the rows that a foreign key changes: from MySQL 9.6 on.
    var logsCascades: Bool { self == .newest }

    /// Statements about replication, or the name of a variable or plugin of a semi-synchronous primary, in the words of this release.
    ///
    /// - Parameter text: in the words of the newest release. They are replaced everywhere, also in values.
    func spelling(of text: String) -> String {
        var words: [(new: String, old: String)] = []
        if self < .v84 { words += [("SHOW BINARY LOG STATUS", "SHOW MASTER STATUS"), ("RESET BINARY LOGS AND GTIDS", "RESET MASTER")] }
        if self < .v80 {
            words += [
                ("REPLICATION SOURCE", "MASTER"), ("SOURCE_", "MASTER_"), (" REPLICA ", " SLAVE "), ("sync_source", "sync_master"),
            ]
        }
        return words.reduce(text) { $0.replacing($1.new, with: $1.old) }
    }
}
