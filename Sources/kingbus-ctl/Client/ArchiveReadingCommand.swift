import ArgumentParser
import ClusterAPI
import Common
import NIOPosix

/// A command that reads an archive itself, and needs no cluster.
protocol ArchiveReadingCommand: AsyncParsableCommand, Sendable {
    var connection: ConnectionOptions { get }

    /// Runs on a thread that may block.
    func read() throws(ClusterError)
}

extension ArchiveReadingCommand {
    func run() async throws {
        do throws(ClusterError) { try await blocking(read) } catch {
            error.report(as: connection.output)
            throw ExitCode(error.code.rawValue)
        }
    }
}

/// Runs work that waits for a store. That must not happen in a task.
func blocking<Value: Sendable>(_ work: @escaping @Sendable () throws(ClusterError) -> Value) async throws(ClusterError) -> Value {
    do { return try await NIOThreadPool.singleton.runIfActive { try work() } } catch {
        throw error as? ClusterError ?? ClusterError(.failure, "\(error)")
    }
}

extension ClusterError {
    init(_ error: ToolError) {
        var error = error
        let hint = error.hint.take()
        let code: Code =
            switch error.code {
            case .usage: .usage
            case .damaged: .damaged
            case .unreachable: .unreachable
            case .timedOut: .timedOut
            case .notPermitted: .notPermitted
            case .failure, .conflict, .interrupted, .outputClosed: .failure
            }
        self.init(code, "\(error)", hint: hint)
    }
}
