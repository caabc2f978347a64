import Foundation
import Synchronization

/// The stock MySQL releases that the tests run, as `scripts/mysql-server prepare` makes them ready.
enum RealServers {
    /// The exit code of the script if it needs micromamba and does not find it.
    private static let noMicromamba = ExitStatus.code(72)
    private static let homes = Mutex<[MySQLRelease: Task<String?, any Error>]>([:])

    /// The path of a stock program: `mysqld`, `mysql`, `mysqlbinlog`, `mysqladmin`, or `server`.
    static func program(_ name: String, of release: MySQLRelease = .default) async throws -> String {
        guard let home = try await home(of: release) else { throw CommandFailed(description: "MySQL \(release) needs micromamba") }
        return "\(home)/bin/\(name)"
    }

    /// The folder of a release, which is prepared at the first call; nil if that needs micromamba, and it is missing.
    static func home(of release: MySQLRelease) async throws -> String? {
        let preparation = homes.withLock { homes in
            let preparation = homes[release] ?? Task { try await prepare(release) }
            homes[release] = preparation
            return preparation
        }
        return try await preparation.value
    }

    private static func prepare(_ release: MySQLRelease) async throws -> String? {
        let result = try await Command.run("\(Repository.root)/scripts/mysql-server", ["prepare", "\(release)"], within: .seconds(600))
        if result.status == noMicromamba { return nil }
        guard result.status == .code(0) else { throw CommandFailed(description: "MySQL \(release) cannot be prepared: \(result.errors)") }
        return result.text.trimmingCharacters(in: .whitespacesAndNewlines)
    }
}
