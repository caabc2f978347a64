import ArgumentParser
import Common
import Job

/// A command that reads an archive itself, and needs no cluster.
protocol ArchiveReadingCommand: ReportingCommand, Sendable {
    /// Runs on a thread that may block.
    func read() throws(ToolError)
}

extension ArchiveReadingCommand {
    func run() async throws {
        do throws(ToolError) { try await blocking(read) } catch {
            error.report(as: connection.output)
            throw ExitCode(error.code.exitCode)
        }
    }
}
