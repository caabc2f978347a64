import Foundation
import Glibc
import TestSupport

/// A cluster of three nodes, n1 to n3, on free ports of 127.0.0.1 or on the machines of a network. They stop when the last reference is released.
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
    /// The network in which kingbus-ctl runs.
    private let space: NetworkNamespace?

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
    ///   - isStandalone: whether the only node starts without a list of members and without the secret.
    ///   - opensAdminPorts: whether kingbus-ctl reaches the nodes of a network from its machine `outside`.
    ///   - ownFlags: more flags for the node of this name.
    ///   - environment: environment variables for the node of this name, in addition to those of the tests.
    init(
        count: Int = names.count, isStandalone: Bool = false, in network: NamespaceNetwork? = nil, opensAdminPorts: Bool = false,
        upstreamPort: Int?, of upstreamHost: String = "127.0.0.1", as account: MySQLServer.Account = MySQLServer.Account(),
        flags: [String] = [], ownFlags: (String) -> [String] = { _ in [] }, environment: (String) -> [String: String?] = { _ in [:] }
    ) throws {
        folder = try TemporaryFolder("cluster")
        space = network?.outside.space
        let key = (0..<64).map { _ in String(UInt8.random(in: 0..<16), radix: 16) }.joined()
        secretFile = try folder.writePrivate(key + "\n", to: "secret")
        let members = (0..<count).map { index in
            (
                name: Self.names[index], machine: network?.members[index],
                port: network == nil ? FreePort.next() : NodeProcess.portsOfMachine.peer
            )
        }
        let list = members.map { "\($0.name)=\($0.machine?.address ?? "127.0.0.1"):\($0.port)" }.joined(separator: ",")
        let common = (isStandalone ? [] : ["--initial-cluster", list, "--secret-file", secretFile]) + flags
        nodes = try members.map { name, machine, port in
            try NodeProcess(
                name, on: machine, opensAdminPort: opensAdminPorts, upstreamPort: upstreamPort, of: upstreamHost, as: account,
                peerPort: port, flags: common + ownFlags(name), environment: environment(name))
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

    /// The status of each node.
    func reports() async throws -> [NodeReport] {
        var reports: [NodeReport] = []
        for node in nodes { reports.append(try await node.report()) }
        return reports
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
        try await Control.succeed(arguments) { try await tryControl($0) }.text
    }

    /// The same, but it is repeated after an election.
    ///
    /// - Parameter codes: other error codes after which it is repeated.
    @discardableResult
    func insist(_ arguments: [String], after codes: Set<String> = []) async throws -> String {
        try await Repetition.run(Control.name(arguments), after: codes) { try await control(arguments) }
    }

    /// Makes a node the leader, if it is not.
    func transferLeadership(to name: String) async throws {
        try await eventually("\(name) to lead") {
            if await leader() == name { return true }
            // A node that has just started is not reached at once, and then has to catch up.
            try await insist(["leader", "transfer", name], after: ["member_unreachable", "not_caught_up"])
            return await leader() == name
        }
    }

    /// Runs kingbus-ctl with the addresses of the running nodes, whatever its exit status.
    func tryControl(
        _ arguments: [String], on machine: NamespaceNetwork.Machine? = nil, environment: [String: String?] = [:],
        within deadline: Duration = .seconds(120)
    ) async throws -> CommandResult {
        let (executable, words) = try controlCommand(arguments, on: machine)
        return try await Command.run(executable, words, environment: environment, within: deadline)
    }

    /// The program and the arguments that run kingbus-ctl with the addresses of the running nodes.
    ///
    /// - Parameter machine: where it runs, if not on the machine of the clients.
    func controlCommand(_ arguments: [String], on machine: NamespaceNetwork.Machine? = nil) throws -> (String, [String]) {
        let words = arguments + ["--admin", running.map(\.adminURL).joined(separator: ",")]
        return NetworkNamespace.command(try Repository.program("kingbus-ctl"), words, in: machine?.space ?? space)
    }

    /// The ends of all logs, for messages.
    var logs: String {
        nodes.map { "the log of \($0.name)\($0.exitStatus.map { " (\($0))" } ?? ""):\n\($0.errors.suffix(3000))" }.joined(separator: "\n")
    }
}
