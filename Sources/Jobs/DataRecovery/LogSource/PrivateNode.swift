import ClusterAPI
import Common
import FoundationEssentials
import Glibc
import Job
import Terminal

/// A `kingbus-node` that serves an archive to one command, and ends with it.
///
/// It is a detached copy, so it contacts no MySQL server, and only reads the store. It has no peer port, and its other ports need secrets
/// that only the command knows.
package final class PrivateNode {
    private static let name = "archive"
    /// Another process may take a free port before the node does.
    private static let maxStarts = 3
    /// For the start, in which the node checks its segments, and for a search in a slow store. There is no other node to ask.
    private static let timeout = Duration.seconds(600)
    private static let pollInterval = Duration.milliseconds(20)

    private let program: String
    private let folder: ScratchFolder
    private let login = LogSource.Login(user: "kingbus", password: randomText())
    private let token = randomText()
    private var process: BoundProcess?

    private var dataDirectory: String { folder.path + "/data" }
    private var secretFile: String { folder.path + "/secret" }
    private var tokenFile: String { folder.path + "/token" }

    /// Finds the program, and makes the folder.
    package init(in tempDir: String) throws(ToolError) {
        let own = (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")) ?? ""
        let beside = own.prefix(upTo: own.lastIndex(of: "/") ?? own.startIndex) + "/kingbus-node"
        guard let program = BoundProcess.path(of: String(beside)) ?? BoundProcess.path(of: "kingbus-node") else {
            throw ToolError(
                .failure, "--from requires kingbus-node, which was not found at \(beside) or in PATH",
                hint: "install it from the same release as kingbus-ctl")
        }
        self.program = program
        folder = try ScratchFolder(in: tempDir)
    }

    /// Downloads the archive's end, starts the node, and ends it after `body`.
    ///
    /// - Parameter reader: a MySQL server that will read the log, too; nil if only this machine connects.
    package func serve<Outcome: Sendable>(
        _ copy: ArchiveCopy, to reader: HostPort?, logLevel: LogLevel, _ body: (LogSource) async throws(ToolError) -> Outcome
    ) async throws(ToolError) -> Outcome {
        let host = try await blocking { () throws(ToolError) in try reader.map(LocalAddress.host(towards:)) ?? LocalAddress.loopback }
        try await prepare(copy)
        defer { process?.end() }
        let endpoint = try await start(mysqlHost: host)
        // After kill -9 of the command, the folder stays for some time. Without this file, it does not reveal the keys.
        unlink(secretFile)
        do throws(ToolError) {
            return try await AdminClient.with([endpoint], token: token, tool: "kingbus-ctl", logLevel: logLevel, timeout: Self.timeout) {
                client async throws(ToolError) in
                try await body(LogSource(client: client, login: login, holes: copy.cluster.earlierHoles, lastHole: copy.cluster.hole))
            }
        } catch { throw process?.exitCode == nil ? Self.explained(error, at: endpoint, copy.cluster) : failure("exited") }
    }

    private func prepare(_ copy: ArchiveCopy) async throws(ToolError) {
        do throws(ToolError) {
            try await blocking { [dataDirectory, secretFile, login] () throws(ToolError) in
                try copy.restore(as: Self.name, in: dataDirectory, secretFile: secretFile, login: login)
            }
        } catch {
            guard error.file.hasPrefix(folder.path) else { throw error }
            throw ToolError(error.code, error.message, hint: ArchiveCopy.spaceHint)
        }
        guard FileManager.default.createFile(atPath: tokenFile, contents: Data(token.utf8), attributes: [.posixPermissions: 0o600]) else {
            throw .system("cannot write \(tokenFile)", hint: ArchiveCopy.spaceHint)
        }
    }

    /// - Returns: the address of its API.
    private func start(mysqlHost: String) async throws(ToolError) -> String {
        for _ in 1...Self.maxStarts {
            let (mysql, admin) = (try LocalAddress.freePort(at: mysqlHost), try LocalAddress.freePort(at: LocalAddress.loopback))
            let options = [
                "--name", Self.name, "--data-dir", dataDirectory, "--secret-file", secretFile, "--admin-token-file", tokenFile,
                "--admin-listen", "\(admin)", "--mysql-listen", "\(mysql)", "--peer-listen", "\(LocalAddress.loopback):0", "--min-free",
                "0%",
            ]
            process = try BoundProcess(
                program, options + (mysql.isLoopback ? [] : ["--mysql-require-tls"]),
                environment: ProcessInfo.processInfo.environment.filter { Self.isPassedOn($0.key) }, output: folder.path + "/node.log")
            if try await waitUntilLeading(at: "http://\(admin)") { return "http://\(admin)" }
        }
        throw failure("failed to start")
    }

    /// The node needs the variables for the store. It must not get options, or report to the service manager of the command.
    static func isPassedOn(_ variable: String) -> Bool {
        !["KINGBUS_", "MYSQL_PWD", "NOTIFY_SOCKET", "WATCHDOG_"].contains(where: variable.hasPrefix)
    }

    /// - Returns: false if the node has ended.
    private func waitUntilLeading(at endpoint: String) async throws(ToolError) -> Bool {
        let deadline = Deadline(after: Self.timeout, pollingEvery: Self.pollInterval)
        return try await AdminClient.with([endpoint], token: token, tool: "kingbus-ctl") { client async throws(ToolError) in
            while process?.exitCode == nil {
                if (try? await client.request(API.segments))?.hasLeader == true { return true }
                guard await deadline.pause() else { throw failure("is not ready after \(Self.timeout)") }
            }
            return false
        }
    }

    private func failure(_ what: String) -> ToolError {
        let reason = process?.lastLines.last.map { "; its last log message was: \($0)" } ?? ""
        let code = process?.exitCode.map { " (exit code \($0))" } ?? ""
        return ToolError(.failure, "\(program), which serves the archive, \(what)\(code)\(reason)")
    }

    /// The node's errors name its address, and their hints are about a cluster. The user knows neither.
    private static func explained(_ error: ToolError, at endpoint: String, _ cluster: LostCluster) -> ToolError {
        var result = error
        result.message = String(error.message.trimmingPrefix(endpoint + ": "))
        if error.apiCode != nil { result.hint = nil }
        switch error.apiCode.flatMap(APIErrorCode.init(rawValue:)) {
        case .archiveUnreadable?: result.code = .damaged
        case .gtidPurged?: result.hint = "the archive starts after \(cluster.purged)"
        case .gtidUnknown?:
            if let hole = cluster.hole { return ToolError(.damaged, "\(result.message) before a gap: \(hole)", apiCode: error.apiCode) }
            result.hint = "the archive ends with \(cluster.transactions)"
        default: break
        }
        return result
    }

    /// 128 bits in at most 32 characters, which is the longest password of a MySQL replica.
    private static func randomText() -> String { (1...2).map { _ in String(UInt64.random(in: 0 ... .max), radix: 16) }.joined() }
}
