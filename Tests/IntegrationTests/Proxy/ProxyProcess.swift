import Foundation
import Synchronization
import TestSupport

/// `kingbus-ctl proxy` on the machine of the clients. It keeps its ports and its state file when it is started again, and is killed when the last
/// reference is released.
final class ProxyProcess: Sendable {
    /// A value of `--wait` with which a busy machine causes no error.
    static let longWait = "10m"

    let writers = FreePort.next()
    let readers = FreePort.next()
    private let site: Site
    private let folder: TemporaryFolder
    private let process = Mutex<ChildProcess?>(nil)

    private let isManaged: Bool
    private let program: String

    /// Starts it.
    ///
    /// - Parameters:
    ///   - nodes: those in its ctl.yaml; nil for all.
    ///   - isManaged: whether `manager.py` runs it, so that it can ``restart()``.
    ///   - links: if there are any, it reaches the nodes only through these.
    ///   - program: the path of another release's kingbus-ctl.
    init(
        for site: Site, wait: String = longWait, nodes: [NodeProcess]? = nil, isManaged: Bool = false, links: [Link] = [],
        program: String? = nil
    ) async throws {
        (self.site, self.isManaged, self.program) = (site, isManaged, try program ?? Repository.program("kingbus-ctl"))
        folder = try TemporaryFolder("proxy")
        try FileManager.default.createDirectory(atPath: folder.path("kingbus"), withIntermediateDirectories: false)
        try links.isEmpty ? name(nodes ?? site.cluster.nodes) : name(urls: links.map { "http://127.0.0.1:\($0.port)" })
        try await start(wait: wait)
    }

    var log: String { folder.text("log") }
    /// The content of its state file.
    var saved: String { folder.text("state.json") }

    func name(_ nodes: [NodeProcess]) throws { try name(urls: nodes.map(\.adminURL)) }

    private func name(urls: [String]) throws {
        let text = "admin: \(urls.joined(separator: ","))\n"
        try text.write(toFile: folder.path("kingbus/ctl.yaml"), atomically: true, encoding: .utf8)
    }

    /// Returns when the next process listens.
    func restart() async throws {
        func starts() -> Int { log.components(separatedBy: "writers connect to").count }
        let before = starts()
        let manager = process.withLock { $0 }
        manager?.signal(SIGHUP)
        try await eventually("the proxy to start again, or to end") { starts() > before || manager?.isRunning != true }
        guard starts() > before else { throw CommandFailed(description: "the proxy does not start again: \(log)") }
    }

    /// Returns when it listens.
    func start(wait: String = longWait) async throws {
        let arguments = [
            "proxy", "--writers", "127.0.0.1:\(writers)",
            "--readers", "127.0.0.1:\(readers)", "--state-file", folder.path("state.json"), "--wait", wait,
            // On a busy machine, a replica may stay far behind.
            "--max-lag", "1h",
        ]
        let space = site.layout == .hosts ? site.network.outside.space : nil
        let manager = isManaged ? ["python3", "\(Repository.root)/Tests/IntegrationTests/Proxy/Programs/manager.py"] : []
        let command = ["XDG_CONFIG_HOME=\(folder.path(""))"] + manager + [program] + arguments
        let (executable, words) = NetworkNamespace.command("/usr/bin/env", command, in: space)
        let child = try ChildProcess(executable, words, standardError: try folder.write("", to: "log"))
        process.withLock { $0 = child }
        try await eventually("the proxy to listen, or to end") { log.contains("writers connect to") || !child.isRunning }
        guard child.isRunning else { throw CommandFailed(description: "the proxy does not start: \(log)") }
    }

    /// Sends SIGTERM, and waits for its end.
    @discardableResult
    func stop() async throws -> ExitStatus? { try await process.withLock { $0 }?.terminate() }

    func kill() async { await process.withLock { $0 }?.kill() }

    /// Waits until a new connection at one of its ports leads to this server.
    func waitToLead(_ port: Int, to name: String) async throws {
        do {
            try await eventually("port \(port) to lead to \(name)") {
                try await site.query("DO 1", through: port, as: "app", within: .seconds(30)).server == name
            }
        } catch { throw CommandFailed(description: "\(error); the proxy's log: \(log)") }
    }
}
