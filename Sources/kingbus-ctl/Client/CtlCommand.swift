import ArgumentParser
import ClusterAPI
import ClusterSetup
import Common
import Job
import Synchronization
import Terminal

/// A command that sends requests to the cluster.
protocol CtlCommand: ReportingCommand {
    func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome
}

/// The result of a command that could do its work, as an exit code.
enum CtlOutcome: Int32 {
    case success = 0
    /// The nodes' logs differ.
    case different = 1
    /// The cluster works, but something needs attention.
    case degraded = 2
    /// The tables are restored as copies, but the recovery script leaves rows or values out.
    case incomplete = 5

    /// A dry run has shown that the request would be refused.
    static let refused = CtlOutcome.different
    /// A search has found nothing, but has not read the whole log.
    static let undecided = CtlOutcome.degraded
}

extension CtlCommand {
    func run() async throws { try await runWithCluster() }

    func runWithCluster() async throws {
        try await exitAfter { () async throws(ToolError) in
            try await ClusterAccess(connection).connect(logLevel: connection.logLevel) { client async throws(ToolError) in
                try await run(client)
            }
        }
    }

    /// Reports the error of `work`, and throws the exit code unless it is 0.
    func exitAfter(_ work: () async throws(ToolError) -> CtlOutcome) async throws {
        let outcome: CtlOutcome
        do throws(ToolError) { outcome = try await work() } catch {
            var error = error
            if connection.output == .table { error.hint = error.hint?.naming(cluster: connection.cluster) }
            error.report(as: connection.output)
            LogLevel.debug.logLine("error code: \(error.jsonCode)", tool: "kingbus-ctl", threshold: connection.logLevel)
            throw ExitCode(error.code.exitCode)
        }
        if outcome != .success { throw ExitCode(outcome.rawValue) }
    }

    /// Prints the bytes of any answer, or the text of `table`.
    func print(_ answer: AdminClient.Answer, table: () throws(ToolError) -> String) throws(ToolError) {
        switch connection.output {
        case .json:
            var bytes = answer.body
            if bytes.last != UInt8(ascii: "\n") { bytes.append(UInt8(ascii: "\n")) }
            StandardStreams.write(bytes)
        case .table:
            let text = try table()
            let separator = text.count(where: \.isNewline) > 1 ? "\n" : " "
            StandardStreams.write(Array(((answer.changedCluster.map { "\($0):\(separator)" } ?? "") + text).utf8))
        }
    }

    /// Prints the API's own answer, or the text that `table` makes of it.
    func print<Value>(_ reply: AdminClient.Reply<Value>, table: () throws(ToolError) -> String) throws(ToolError) {
        try print(reply.raw, table: table)
    }

    /// Prints a result that is not an answer of the API.
    func print(result: some Encodable, table: () throws(ToolError) -> String) throws(ToolError) {
        switch connection.output {
        case .json: StandardStreams.write(try JSON.encode(result) + [UInt8(ascii: "\n")])
        case .table: StandardStreams.write(Array(try table().utf8))
        }
    }
}

extension ClusterAccess {
    /// Calls `body` with a client whose requests reach only this cluster.
    func connect<Result: Sendable>(
        logLevel: LogLevel, _ body: (AdminClient) async throws(ToolError) -> Result
    ) async throws(ToolError) -> Result {
        try await AdminClient.with(
            endpoints, token: try tokenFile.map(SecretFile.read), authority: authority, tool: "kingbus-ctl", logLevel: logLevel
        ) { client async throws(ToolError) in
            do throws(ToolError) {
                try await client.identify(named: name)
                Confirmation.cluster.withLock { $0 = client.clusterName }
                return try await body(client)
            } catch { throw explained(error) }
        }
    }
}

extension ToolError {
    /// Writes the error to stderr: as a line, or as JSON like that of the API.
    func report(as format: ConnectionOptions.OutputFormat) {
        switch format {
        case .table: LogLevel.error.logLine(message.withHint(hint ?? ""), tool: "kingbus-ctl", threshold: .error)
        case .json: writeToStandardError(json + "\n")
        }
    }

    /// `{"error":{"code":"timed_out","hint":"…","message":"…"}}`
    var json: String {
        let (message, hint) = (UsageText.ofProcess.withoutPasswords(self.message), UsageText.ofProcess.withoutPasswords(self.hint ?? ""))
        let answer = ErrorAnswer(code: jsonCode, message: message, hint: hint)
        return (try? JSON.encode(answer)).map { String(decoding: $0, as: UTF8.self) } ?? message
    }

    /// The API's code, or else the name of the exit code.
    fileprivate var jsonCode: String { apiCode ?? code.name }
}

extension ToolError.Code {
    fileprivate var name: String {
        switch self {
        case .failure, .conflict, .interrupted, .outputClosed: "failure"
        case .usage: "usage"
        case .damaged: "damaged"
        case .unreachable: "unreachable"
        case .timedOut: "timed_out"
        case .notPermitted: "not_permitted"
        }
    }
}

extension CtlCommand {
    /// Prints a warning on stderr, unless the log level hides it.
    func warn(_ message: String) { LogLevel.warning.logLine(message, tool: "kingbus-ctl", threshold: connection.logLevel) }

    /// Prints on stderr what the command waits for. With `--output json`, stderr has only the error.
    func reportProgress(_ message: String) { if connection.output == .table { report(message) } }

    /// Prints on stderr what the command is doing, unless the log level hides it.
    func report(_ message: String) { LogLevel.notice.logLine(message, tool: "kingbus-ctl", threshold: connection.logLevel) }
}
