import Foundation
import Synchronization
import TestSupport

/// A program that reads from one node until the connection ends, and writes what it reads to files of a folder.
final class ReaderClient: MatrixClient {
    /// The command that starts the program. The program writes its files to the folder, which also has its standard output.
    typealias Invocation = @Sendable (_ node: NodeProcess, _ folder: TemporaryFolder) -> (executable: String, arguments: [String])

    let name: String
    let takesOtherNodes = false
    private let space: NetworkNamespace
    /// Whether the program ends when it loses its connection, as it also does with a MySQL server.
    private let endsWithConnection: Bool
    private let invocation: Invocation
    /// Whether its files show that it has all rows.
    private let hasAll: @Sendable (MatrixRows, TemporaryFolder) throws -> Bool
    private let run = Mutex<Run?>(nil)

    private struct Run {
        let process: ChildProcess
        let folder: TemporaryFolder

        var errors: String { folder.text("errors") }
    }

    init(
        _ name: String, in space: NetworkNamespace, endsWithConnection: Bool = false,
        hasAll: @escaping @Sendable (MatrixRows, TemporaryFolder) throws -> Bool = { try $0.areAll(in: $1) },
        _ invocation: @escaping Invocation
    ) {
        self.name = name
        self.space = space
        self.endsWithConnection = endsWithConnection
        self.hasAll = hasAll
        self.invocation = invocation
    }

    func start(at node: NodeProcess) async throws {
        let folder = try TemporaryFolder("reader")
        let program = invocation(node, folder)
        let (executable, arguments) = NetworkNamespace.command(program.executable, program.arguments, in: space)
        let process = try ChildProcess(
            executable, arguments, environment: ["MYSQL_PWD": MySQLServer.Account().password], standardOutput: folder.path("output"),
            standardError: folder.path("errors"))
        run.withLock { $0 = Run(process: process, folder: folder) }
    }

    func receive(_ rows: MatrixRows, from node: NodeProcess, within deadline: Duration) async throws -> Bool {
        var wasStarted = false
        var ended: CommandFailed?
        do {
            try await eventually("all rows", within: deadline) {
                guard let run = run.withLock({ $0 }) else { throw CommandFailed(description: "\(name) was not started") }
                if let status = run.process.exitStatus {
                    ended = CommandFailed(description: "it ended with \(status): \(run.errors.suffix(1000))")
                    guard endsWithConnection else { return true }
                    // A service manager would also start it again, and wait a little between two starts.
                    if wasStarted { try await Task.sleep(for: .seconds(1)) }
                    wasStarted = true
                    try await start(at: node)
                    return false
                }
                return try hasAll(rows, run.folder)
            }
        } catch {
            let errors = run.withLock { $0 }?.errors ?? ""
            throw CommandFailed(description: "\(error); \(ended?.description ?? String(errors.suffix(1000)))")
        }
        if let ended, !endsWithConnection { throw ended }
        return wasStarted
    }
}
