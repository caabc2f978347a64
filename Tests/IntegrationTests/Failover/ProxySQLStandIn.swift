import Foundation
import Glibc
import TestSupport

/// Runs the script of `docs/guides/load-balancers.md` with a `mysql` that imitates the admin port of ProxySQL. Like that port, it keeps its tables in
/// SQLite. The script stops when the last reference is released.
final class ProxySQLStandIn: Sendable {
    private static let client = """
        #!/usr/bin/env python3
        import os, sqlite3, sys
        folder = os.path.dirname(sys.argv[0])
        if os.path.exists(folder + "/down"): sys.exit("no connection for " + sys.argv[-1])
        copies = {"LOAD MYSQL SERVERS TO RUNTIME": "runtime_mysql_servers", "SAVE MYSQL SERVERS TO DISK": "saved"}
        with sqlite3.connect(folder + "/tables", timeout=120) as tables:
            for statement in sys.argv[-1].split(";"):
                copy = copies.get(statement.strip())
                for part in [f"DELETE FROM {copy}", f"INSERT INTO {copy} SELECT * FROM mysql_servers"] if copy else [statement]:
                    for row in tables.execute(part): print(*row)

        """

    private let folder: TemporaryFolder
    private let script: ChildProcess

    /// The only row has another address than any server, and `use_ssl = 1`.
    init(following site: Site) async throws {
        folder = try TemporaryFolder("proxysql")
        let mysql = try folder.write(Self.client, to: "mysql")
        guard chmod(mysql, 0o700) == 0 else { throw CommandFailed(description: "\(mysql) cannot be made executable") }
        let tables = ["mysql_servers", "runtime_mysql_servers", "saved"].map {
            "CREATE TABLE \($0) (hostgroup_id, hostname, port, status DEFAULT 'ONLINE', use_ssl DEFAULT 0);"
        }
        let row = "INSERT INTO mysql_servers VALUES (10, '127.0.0.1', 1, 'ONLINE', 1)"
        try await Command.succeed("/usr/bin/env", ["python3", mysql, tables.joined() + row])
        let (executable, arguments) = try site.cluster.controlCommand([])
        // The script's shell waits for its pipeline. With `exec`, the end of the process closes the pipe, and so ends the loop.
        let text = try ManualPage.block(with: "mysql_servers", in: "guides/load-balancers")
            .replacing("kingbus-ctl -c shop", with: "exec \(executable)")
            .replacing(" | while", with: " \(arguments.joined(separator: " ")) > >(while")
        script = try ChildProcess(
            "/usr/bin/env", ["bash", "-c", text + ")"],
            environment: ["PATH": "\(folder.path):/usr/bin:/bin", "PROXYSQL_PASSWORD": "admin"], standardOutput: folder.path("log"),
            standardError: folder.path("log"))
    }

    /// What the script has printed, with each statement that has failed.
    var log: String { folder.text("log") }

    func setDown(_ isDown: Bool) throws {
        if isDown { _ = try folder.write("", to: "down") } else { try FileManager.default.removeItem(atPath: folder.path("down")) }
    }

    /// - Returns: a line for each row, with spaces between the values.
    @discardableResult
    func run(_ sql: String) async throws -> String {
        try await Command.succeed("/usr/bin/env", ["python3", folder.path("mysql"), sql]).text
    }
}
