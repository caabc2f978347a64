import Foundation
import Glibc
import TestSupport

/// A cluster of three nodes, n1 to n3, on free ports of 127.0.0.1. They stop when the last reference is released.
///
///     let cluster = try await NodeCluster.start(upstreamPort: primary.port)
///     let killed = try await cluster.killLeader()
///     try await cluster.waitForLeader(otherThan: killed)
///     try await cluster[killed].start()
final class NodeCluster: Sendable {
    static let names = ["n1", "n2", "n3"]

    let nodes: [NodeProcess]
    /// The file that every member has as its `--secret-file`.
    let secretFile: String
    private let folder: TemporaryFolder

    /// Starts all three and waits until they are ready.
    ///
    /// - Parameter flags: more flags for each.
    static func start(
        upstreamPort: Int?, as account: MySQLServer.Account = MySQLServer.Account(), flags: [String] = []
    ) async throws -> NodeCluster {
        let cluster = try NodeCluster(upstreamPort: upstreamPort, as: account, flags: flags)
        try await cluster.startAll()
        return cluster
    }

    /// Prepares the nodes without starting them.
    ///
    /// - Parameters:
    ///   - count: how many of the three nodes there are.
    ///   - ownFlags: more flags for the node of this name.
    ///   - environment: environment variables for the node of this name, in addition to those of the tests.
    init(
        count: Int = names.count, upstreamPort: Int?, as account: MySQLServer.Account = MySQLServer.Account(), flags: [String] = [],
        ownFlags: (String) -> [String] = { _ in [] }, environment: (String) -> [String: String?] = { _ in [:] }
    ) throws {
        folder = try TemporaryFolder("cluster")
        let key = (0..<64).map { _ in String(UInt8.random(in: 0..<16), radix: 16) }.joined()
        let secret = try folder.write(key + "\n", to: "secret")
        guard chmod(secret, 0o600) == 0 else { throw CommandFailed(description: "\(secret) cannot be made private") }
        secretFile = secret
        let ports = Self.names.prefix(count).map { _ in FreePort.next() }
        let initialCluster = zip(Self.names, ports).map { "\($0)=127.0.0.1:\($1)" }.joined(separator: ",")
        nodes = try zip(Self.names, ports).map { name, port in
            try NodeProcess(
                name, upstreamPort: upstreamPort, as: account, peerPort: port,
                flags: ["--initial-cluster", initialCluster, "--secret-file", secret] + flags + ownFlags(name),
                environment: environment(name))
        }
    }

    subscript(name: String) -> NodeProcess {
        guard let node = nodes.first(where: { $0.name == name }) else { preconditionFailure("no node is called \(name)") }
        return node
    }

    /// The nodes that were started, and that neither `stop` nor `kill` has ended. Paused nodes are among them.
    var running: [NodeProcess] { nodes.filter { $0.pid != nil } }

    func others(than name: String) -> [NodeProcess] { nodes.filter { $0.name != name } }

    /// Starts those that do not run and waits until all are ready.
    func startAll() async throws {
        let started = try nodes.filter { $0.pid == nil }.map { ($0, try $0.launch()) }
        for (node, process) in started { try await node.waitUntilReady(process) }
        try await waitUntilAllAreReady()
    }

    func waitUntilAllAreReady(within deadline: Duration = .seconds(120)) async throws {
        for node in nodes {
            try await eventually("\(node.name) to be ready", within: deadline) { try await node.get("/readyz").status == 200 }
        }
    }

    // MARK: - The leader

    /// The leader of the highest term that the nodes report; nil if no node reports a leader.
    func leader() async -> String? {
        await withTaskGroup(of: NodeReport?.self) { group in
            for node in running { group.addTask { try? await node.report(withinSeconds: 1) } }
            var best: (term: UInt64, name: String)?
            for await report in group {
                guard let report, let name = report.leader, report.term >= best?.term ?? 0 else { continue }
                best = (report.term, name)
            }
            return best?.name
        }
    }

    /// Waits for a leader whose process runs, and which is not `former`.
    @discardableResult
    func waitForLeader(otherThan former: String? = nil, within deadline: Duration = .seconds(120)) async throws -> NodeProcess {
        var found: String?
        do {
            try await eventually("a leader\(former.map { " other than \($0)" } ?? "")", within: deadline) {
                found = await leader()
                return found != nil && found != former && self[found ?? ""].pid != nil
            }
        } catch { throw CommandFailed(description: "\(error); \(logs)") }
        return self[found ?? ""]
    }

    // MARK: - What can happen to a node

    /// Ends the leader with SIGKILL.
    ///
    /// - Returns: its name.
    @discardableResult
    func killLeader() async throws -> String {
        let leader = try await waitForLeader()
        await leader.kill()
        return leader.name
    }

    /// Ends nodes with SIGKILL, at the same time.
    func kill(_ names: [String]) async {
        for name in names { self[name].signal(SIGKILL) }
        for name in names { await self[name].kill() }
    }

    func pause(_ name: String) { self[name].signal(SIGSTOP) }

    func resume(_ name: String) { self[name].signal(SIGCONT) }

    /// Removes the data of a node that does not run.
    func wipe(_ name: String) throws {
        precondition(self[name].pid == nil, "\(name) runs")
        try FileManager.default.removeItem(atPath: self[name].dataDirectory)
    }

    // MARK: - kingbus-ctl

    /// Runs kingbus-ctl with the addresses of the running nodes, and expects it to succeed.
    ///
    /// - Returns: what it wrote.
    @discardableResult
    func control(_ arguments: String...) async throws -> String { try await control(arguments) }

    @discardableResult
    func control(_ arguments: [String]) async throws -> String {
        let addresses = running.map(\.adminURL).joined(separator: ",")
        return try await Command.succeed(try Repository.program("kingbus-ctl"), arguments + ["--admin", addresses]).text
    }

    /// The ends of all logs, for messages.
    var logs: String { nodes.map { "the log of \($0.name):\n\($0.errors.suffix(3000))" }.joined(separator: "\n") }
}
