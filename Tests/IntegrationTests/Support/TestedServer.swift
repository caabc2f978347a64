/// One of the five servers whose binlogs the tools read, and what it can do.
enum TestedServer: Hashable, CaseIterable, Sendable, CustomStringConvertible {
    case mysql(MySQLRelease)
    case mariadb

    static let allCases = MySQLRelease.allCases.map(mysql) + [.mariadb]

    /// Its place in ``allCases``.
    var number: Int { Self.allCases.prefix { $0 != self }.count }
    /// Its name in `KINGBUS_FLASHBACK_ON`.
    var name: String { release?.rawValue ?? "mariadb" }
    var description: String { release.map { "MySQL \($0)" } ?? "MariaDB" }

    /// Nil for MariaDB.
    var release: MySQLRelease? { if case .mysql(let release) = self { release } else { nil } }
    var isMySQL: Bool { self != .mariadb }
    /// Whether it is MySQL 8.0 or newer, which have functional keys, invisible primary keys and compressed transactions.
    var isMySQL8: Bool { isMySQL && !isMySQL57 }
    /// MySQL 5.7 has no `binlog_row_metadata`, no invisible columns, no RENAME COLUMN, and only constants as defaults.
    var isMySQL57: Bool { self == .mysql(.v57) }

    /// The statement that shows the binlog file which the server writes.
    var showBinlogStatus: String { (release ?? .v57).spelling(of: "SHOW BINARY LOG STATUS;") }

    /// Whether it can run here. If not, this prints that its tests are left out.
    func isAvailable() async throws -> Bool {
        if try await release?.isAvailable ?? true { return true }
        leaveOut(description, because: "it needs micromamba")
        return false
    }

    /// Skips the test's case unless it can run here.
    func require() async throws { try await release?.require() }

    /// Starts a server that logs rows and does not wait for the disk.
    func start(options: [String] = []) async throws -> ScriptedServer {
        let options = ["--sync-binlog=0", "--innodb-flush-log-at-trx-commit=0", "--binlog-format=ROW"] + options
        return try await ScriptedServer.start(isMySQL ? .mysql : .mariadb, release: release ?? .default, options: options)
    }
}
