import Foundation

/// The real pt-online-schema-change, from Debian's package.
enum PerconaToolkit {
    private static let program = "/usr/bin/pt-online-schema-change"
    private static let installed = Task {
        if !FileManager.default.isExecutableFile(atPath: program) {
            _ = try? await Command.succeed("\(Repository.root)/scripts/install", ["schema-change"], within: .seconds(600))
        }
        let isInstalled = FileManager.default.isExecutableFile(atPath: program)
        if !isInstalled { leaveOut("pt-online-schema-change", because: "percona-toolkit cannot be installed") }
        return isInstalled
    }

    /// Whether it can run here. This installs it if necessary.
    static var isAvailable: Bool {
        get async { await installed.value }
    }

    /// Alters a table of the server on a port of 127.0.0.1. If the tool fails, the table stays as it is.
    ///
    /// - Parameters:
    ///   - changes: what follows the table's name in ALTER TABLE.
    ///   - zone: the time zone of the tool's session.
    ///   - space: the network of the server.
    static func alter(
        _ table: String, in database: String, _ changes: String, port: Int, zone: String, from space: NetworkNamespace? = nil
    ) async throws -> CommandResult {
        // Without --no-version-check, the tool contacts its makers. It must not look for replicas either.
        let options = ["--no-version-check", "--recursion-method=none", "--execute", "--charset=utf8mb4", "--set-vars=time_zone='\(zone)'"]
        let (executable, arguments) = NetworkNamespace.command(
            program, options + ["--alter", changes, "h=127.0.0.1,P=\(port),u=root,D=\(database),t=\(table)"], in: space)
        return try await Command.run(executable, arguments, environment: ["MYSQL_PWD": nil, "HOME": "/nonexistent"])
    }
}
