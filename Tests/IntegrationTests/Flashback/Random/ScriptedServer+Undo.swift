/// What a test of flashback found to be wrong.
struct WrongResult: Error, CustomStringConvertible {
    let description: String
}

extension Command {
    /// Runs flashback, which logs in to servers without a password.
    static func flashback(_ arguments: [String]) async throws -> CommandResult {
        try await run(Repository.program("flashback"), arguments, environment: ["MYSQL_PWD": "", "HOME": "/nonexistent"])
    }
}

extension ScriptedServer {
    /// Its address for `--schema` and `--whole-rows`.
    var url: String { "mysql://root@127.0.0.1:\(port)" }

    /// Runs a script and returns what the client prints, whatever its exit status.
    func output(of path: String, options: [String]) async throws -> CommandResult {
        try await Command.run(
            client, clientOptions + ["--batch", "--skip-column-names"] + options, environment: ["MYSQL_PWD": nil], input: path,
            within: .seconds(300))
    }

    /// Turns a binlog file into what the client takes, with the program of the server's release.
    func decode(_ binlog: String, to path: String) async throws {
        let program =
            switch tested {
            case .mysql(let release): try await RealServers.program("mysqlbinlog", of: release)
            case .mariadb: try await MariaDBServer.program("mariadb-binlog")
            }
        try await Command.succeed(program, ["--verify-binlog-checksum", binlog], output: path)
    }

    /// Runs a statement that drops the tables of a case after the case, also if it fails. A schema of thousands of tables takes long to read.
    func dropping(_ drop: String, after body: () async throws -> Void) async throws {
        do { try await body() } catch {
            try? await run(drop)
            throw error
        }
        try await run(drop)
    }

    func path(ofBinlog name: String) -> String { "\(data)/\(name)" }
}
