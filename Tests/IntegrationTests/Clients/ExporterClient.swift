import Foundation
import Synchronization
import TestSupport

/// mysqld_exporter. It queries its node each time that a client requests its metrics.
final class ExporterClient: MatrixClient {
    let name = "mysqld_exporter"
    let takesOtherNodes = false
    private let executable: String
    private let space: NetworkNamespace
    private let port = FreePort.next()
    private let folder: TemporaryFolder
    private let process = Mutex<ChildProcess?>(nil)

    /// - Returns: nil if there is no such program.
    init?(_ executable: String, in space: NetworkNamespace) throws {
        guard FileManager.default.isExecutableFile(atPath: executable) else { return nil }
        self.executable = executable
        self.space = space
        folder = try TemporaryFolder("exporter")
    }

    func start(at node: NodeProcess) async throws {
        let account = MySQLServer.Account()
        let options = try folder.write(
            """
            [client]
            host=\(node.address)
            port=\(node.mysqlPort)
            user=\(account.name)
            password=\(account.password)

            """, to: "client.cnf")
        let (executable, arguments) = NetworkNamespace.command(
            executable, ["--config.my-cnf=\(options)", "--web.listen-address=127.0.0.1:\(port)", "--collect.binlog_size"], in: space)
        let child = try ChildProcess(executable, arguments, standardError: folder.path("errors"))
        process.withLock { $0 = child }
    }

    func receive(_ rows: MatrixRows, from node: NodeProcess, within deadline: Duration) async throws -> Bool {
        let number = rows.file.split(separator: ".").last.flatMap { Int($0) } ?? 0
        let wanted = ["mysql_up 1", "mysql_exporter_last_scrape_error 0", "mysql_binlog_file_number \(number)"]
        // With HTTP 1.0, the server closes the connection after its answer, so `cat` ends.
        let request = "exec 3<>/dev/tcp/127.0.0.1/\(port) && printf 'GET /metrics HTTP/1.0\\r\\n\\r\\n' >&3 && cat <&3"
        let (shell, arguments) = NetworkNamespace.command("/bin/bash", ["-c", request], in: space)
        var missing = wanted
        do {
            try await eventually("its metrics to be right", within: deadline) {
                let metrics = try await Command.succeed(shell, arguments, within: .seconds(30)).text
                missing = wanted.filter { !metrics.contains("\n\($0)\n") }
                return missing.isEmpty
            }
        } catch {
            let errors = folder.text("errors")
            throw CommandFailed(description: "\(error); missing: \(missing); \(errors.suffix(1000))")
        }
        return false
    }
}
