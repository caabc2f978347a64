import Foundation
import Synchronization
import TestSupport

/// A real MariaDB server with a binlog, on a free port of 127.0.0.1, in a folder of its own. It stops, and its folder is removed, when the last
/// reference is released.
final class MariaDBServer: Sendable {
    private static let prepared = Task<String, any Error> {
        let result = try await Command.succeed("\(Repository.root)/scripts/mariadb-server", ["prepare"], within: .seconds(600))
        return result.text.trimmingCharacters(in: .whitespacesAndNewlines)
    }

    let port = FreePort.next()
    let folder: TemporaryFolder
    private let process: Mutex<ChildProcess?>

    /// The path of a stock program: `mariadbd`, `mariadb`, `mariadb-binlog`, or `server`.
    static func program(_ name: String) async throws -> String { "\(try await prepared.value)/bin/\(name)" }

    /// The folder with the authentication plugins of its clients.
    static func clientPlugins() async throws -> String {
        let libraries = "\(try await prepared.value)/root/usr/lib"
        let folders = try FileManager.default.contentsOfDirectory(atPath: libraries).map { "\(libraries)/\($0)/libmariadb3/plugin" }
        guard let folder = folders.first(where: { FileManager.default.fileExists(atPath: $0) }) else {
            throw CommandFailed(description: "\(libraries) has no plugins for MariaDB's clients")
        }
        return folder
    }

    /// Starts a server and waits until it answers.
    static func start(_ name: String, options: [String] = []) async throws -> MariaDBServer {
        let server = try MariaDBServer(name)
        try await server.start(options)
        return server
    }

    private init(_ name: String) throws {
        folder = try TemporaryFolder(name)
        process = Mutex(nil)
    }

    deinit {
        // The process must end before its folder is removed.
        process.withLock { $0 = nil }
    }

    private func start(_ options: [String]) async throws {
        let child = try ChildProcess(
            try await Self.program("server"), [folder.path, "--port=\(port)", "--server-id=\(port)"] + options,
            standardError: folder.path("error.log"))
        process.withLock { $0 = child }
        let client = try await Self.program("mariadb")
        try await eventually("MariaDB to answer, or to end") {
            if !child.isRunning { return true }
            return try await Command.run(client, clientOptions + ["--execute=SELECT 1"]).status == .code(0)
        }
        if let status = child.exitStatus {
            throw CommandFailed(description: "MariaDB did not start (\(status)): see \(folder.path("error.log"))")
        }
    }

    /// The options with which a stock client connects to this server as root.
    var clientOptions: [String] { ["--socket=\(folder.path("socket"))", "--user=root"] }
}
