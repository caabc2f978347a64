import TestSupport

/// The stock mysqlbinlog, over files and over the network.
enum Mysqlbinlog {
    /// Decodes binlog files.
    ///
    /// - Parameters:
    ///   - output: the file that takes the SQL; without it, the result's text has it.
    @discardableResult
    static func decode(_ files: [String], options: [String] = [], output: String? = nil) async throws -> CommandResult {
        try await Command.succeed(try await RealServers.program("mysqlbinlog"), options + files, output: output, within: .seconds(300))
    }

    /// Copies binlog files byte by byte from a server into a folder, under the server's names, beginning with `first`.
    static func copy(
        fromPort port: Int, as account: MySQLServer.Account = MySQLServer.Account(), startingAt first: String, to folder: String,
        options: [String] = []
    ) async throws {
        try await Command.succeed(
            try await RealServers.program("mysqlbinlog"), remote(port, account, folder) + ["--to-last-log"] + options + [first],
            environment: ["MYSQL_PWD": account.password], within: .seconds(300))
    }

    /// Goes on copying as the server writes, until it is stopped.
    ///
    /// - Parameter errors: the file that takes its standard error.
    static func follow(
        port: Int, as account: MySQLServer.Account = MySQLServer.Account(), startingAt first: String, to folder: String, errors: String,
        options: [String] = []
    ) async throws -> ChildProcess {
        try ChildProcess(
            try await RealServers.program("mysqlbinlog"), remote(port, account, folder) + ["--stop-never"] + options + [first],
            environment: ["MYSQL_PWD": account.password], standardError: errors)
    }

    /// The options of a server that only takes a ``replay(_:into:)``. MySQL 8.0 and 8.4 need a binlog to replay CREATE TABLE … SELECT.
    static let replayOptions = ["--local-infile=ON"] + (MySQLRelease.default == .newest ? ["--disable-log-bin"] : [])

    /// Pipes binlog files, whose checksums it verifies, into a server that was started with `--local-infile=ON` if they load files.
    static func replay(_ files: [String], into server: MySQLServer) async throws {
        // All row events of a statement become one BINLOG statement.
        try await server.execute("SET GLOBAL max_allowed_packet = 1 << 30")
        let loaded = try TemporaryFolder("loaded")
        // MySQL 8.4 refuses a comment inside of the transaction of CREATE TABLE … SELECT, also from its own files.
        let pipe = """
            set -o pipefail
            "$1" --verify-binlog-checksum --local-load="$2" "${@:5}" | "$3" --binary-mode --skip-comments --local-infile=1 --ssl-mode=DISABLED $4
            """
        try await Command.succeed(
            "/bin/bash",
            [
                "-c", pipe, "pipe", try await RealServers.program("mysqlbinlog", of: server.release), loaded.path,
                try await RealServers.program("mysql", of: server.release),
                server.clientOptions.joined(separator: " "),
            ] + files, environment: ["MYSQL_PWD": nil], within: .seconds(1800))
    }

    private static func remote(_ port: Int, _ account: MySQLServer.Account, _ folder: String) -> [String] {
        [
            "--read-from-remote-server", "--raw", "--result-file=\(folder)/", "--host=127.0.0.1", "--port=\(port)",
            "--user=\(account.name)", "--get-server-public-key",
        ]
    }
}
