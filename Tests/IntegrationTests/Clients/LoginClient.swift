import Foundation

/// A command-line client, which logs in for each query.
struct LoginClient: MatrixClient {
    let name: String
    let takesOtherNodes = true
    private let executable: String
    private let options: [String]
    private let space: NetworkNamespace

    func start(at node: NodeProcess) async throws {}

    /// MySQL's and MariaDB's clients, once for each of their authentication plugins that need only a password. The client tries that plugin first.
    static func all(of site: Site) async throws -> [LoginClient] {
        let space = site.network.outside.space
        let mysql = try await RealServers.program("mysql")
        let mysqlPlugins = try await site.primary.value("SELECT @@plugin_dir")
        let mariadb = try await MariaDBServer.program("mariadb")
        let mariadbPlugins = try await MariaDBServer.clientPlugins()
        func client(_ name: String, _ executable: String, _ folder: String, _ plugin: String, _ options: [String] = []) -> LoginClient {
            LoginClient(
                name: "\(name), \(plugin)\(options.isEmpty ? "" : ", \(options[0])")", executable: executable,
                options: ["--plugin-dir=\(folder)", "--default-auth=\(plugin)"] + options, space: space)
        }
        return [
            client("mysql", mysql, mysqlPlugins, "caching_sha2_password"),
            client("mysql", mysql, mysqlPlugins, "caching_sha2_password", ["--ssl-mode=DISABLED", "--get-server-public-key"]),
            client("mysql", mysql, mysqlPlugins, "mysql_native_password"),
            client("mysql", mysql, mysqlPlugins, "sha256_password"),
            client("mysql", mysql, mysqlPlugins, "mysql_clear_password", ["--enable-cleartext-plugin"]),
            client("mariadb", mariadb, mariadbPlugins, "mysql_native_password"),
            client("mariadb", mariadb, mariadbPlugins, "mysql_native_password", ["--ssl"]),
            client("mariadb", mariadb, mariadbPlugins, "caching_sha2_password"),
            client("mariadb", mariadb, mariadbPlugins, "caching_sha2_password", ["--ssl"]),
            client("mariadb", mariadb, mariadbPlugins, "sha256_password"),
            client("mariadb", mariadb, mariadbPlugins, "mysql_clear_password"),
            client("mariadb", mariadb, mariadbPlugins, "client_ed25519"),
            client("mariadb", mariadb, mariadbPlugins, "dialog"),
        ]
    }

    func receive(_ rows: MatrixRows, from node: NodeProcess, within deadline: Duration) async throws -> Bool {
        let account = MySQLServer.Account()
        let (executable, arguments) = NetworkNamespace.command(
            executable,
            options + [
                "--host=\(node.address)", "--port=\(node.mysqlPort)", "--user=\(account.name)", "--batch",
                "--skip-column-names", "--execute=SELECT GTID_SUBSET('\(rows.executed)', @@GLOBAL.gtid_executed)",
            ], in: space)
        let answer = try await Command.succeed(executable, arguments, environment: ["MYSQL_PWD": account.password], within: deadline)
        guard answer.text == "1\n" else {
            throw CommandFailed(description: "\(node.name) says \(answer.text) when asked whether it has \(rows.executed)")
        }
        return false
    }
}
