import Foundation
import TestSupport

extension MySQLServer {
    /// Runs statements in a session of their own and returns the rows of all their results, by columns. NULL reads `NULL`.
    ///
    /// - Parameters:
    ///   - user: one without a password.
    ///   - deadline: when they are given up.
    /// - Throws: `CommandFailed` with the server's error.
    func query(_ sql: String, as user: String = "root", within deadline: Duration = .seconds(120)) async throws -> [[String]] {
        guard compression.isEmpty else {
            let script = try TemporaryFolder("sql")
            return try await query(contentsOf: try script.write(sql, to: "script.sql"), within: deadline)
        }
        return try await Self.run(sql, as: user, at: port, from: space, within: deadline)
    }

    /// Runs statements on the server to which a port leads, for example a port of a load balancer.
    ///
    /// - Parameter space: the network from which it connects.
    static func run(
        _ sql: String, as user: String = "root", at port: Int, of host: String = "127.0.0.1", from space: NetworkNamespace? = nil,
        within deadline: Duration = .seconds(60)
    ) async throws -> [[String]] {
        try await withCheckedThrowingContinuation { continuation in
            Thread.detachNewThread {
                continuation.resume(with: Result { try SQLSession.run(sql, as: user, host: host, port: port, in: space, within: deadline) })
            }
        }
    }

    /// Runs statements and drops their results.
    func execute(_ sql: String, within deadline: Duration = .seconds(120)) async throws {
        _ = try await query(sql, within: deadline)
    }

    /// Runs the statements of a file, which may be large, or mysqlbinlog's output, with the stock client.
    @discardableResult
    func query(contentsOf path: String, within deadline: Duration = .seconds(120)) async throws -> [[String]] {
        let (executable, arguments) = NetworkNamespace.command(
            try await RealServers.program("mysql", of: release),
            ["--batch", "--skip-column-names", "--binary-mode", "--ssl-mode=DISABLED"] + clientOptions, in: space)
        let result = try await Command.succeed(executable, arguments, environment: ["MYSQL_PWD": nil], input: path, within: deadline)
        return result.text.split(separator: "\n").map { line in
            line.split(separator: "\t", omittingEmptySubsequences: false).map(unescaped)
        }
    }

    /// The options with which a stock client connects to this server as root.
    var clientOptions: [String] { ["--host=127.0.0.1", "--port=\(port)", "--user=root"] + compression }

    /// A server that takes only compressed connections refuses a client that does not ask for one.
    private var compression: [String] {
        let server = "--protocol-compression-algorithms="
        return options.filter { $0.hasPrefix(server) }.map { "--compression-algorithms=" + $0.dropFirst(server.count) }
    }

    /// The client's `--batch` writes `\t`, `\n`, `\0` and `\\` for these bytes in values.
    private func unescaped(_ field: Substring) -> String {
        guard field.contains("\\") else { return String(field) }
        var result = ""
        var escaped = false
        for character in field {
            if escaped {
                result.append(["t": "\t", "n": "\n", "0": "\0"][character] ?? character)
                escaped = false
            } else if character == "\\" {
                escaped = true
            } else {
                result.append(character)
            }
        }
        return result
    }
}
