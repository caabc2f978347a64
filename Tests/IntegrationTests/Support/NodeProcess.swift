import Foundation
import Synchronization
import TestSupport

/// A kingbus-node on free ports of 127.0.0.1, or on a machine of a `NamespaceNetwork`. If its flags do not name other members, it is a cluster of its
/// own. It stops when the last reference is released.
///
///     let node = try await NodeProcess.start(upstreamPort: primary.port)
///     try await replica.replicate(fromPort: node.mysqlPort)
///     await node.kill()
///     try await node.start()
final class NodeProcess: Sendable {
    /// The ports of a node that has a machine of its own.
    static let portsOfMachine = (mysql: 3307, admin: 8707, peer: 7707)

    let name: String
    let machine: NamespaceNetwork.Machine?
    /// Where replicas and other members reach it.
    let address: String
    let mysqlPort: Int
    let adminPort: Int
    let peerPort: Int
    let adminURL: String
    let folder: TemporaryFolder
    private let flags: [String]
    private let environment: [String: String?]
    private let process: Mutex<ChildProcess?>

    var dataDirectory: String { folder.path("data") }

    /// Starts a node and waits until it is ready.
    ///
    /// - Parameters:
    ///   - upstreamPort: where the primary listens; nil for a node without an upstream.
    ///   - account: the account with which the node logs in to its upstream, and replicas log in to the node.
    ///   - flags: more flags.
    static func start(
        _ name: String = "n1", upstreamPort: Int?, as account: MySQLServer.Account = MySQLServer.Account(), flags: [String] = []
    ) async throws -> NodeProcess {
        let node = try NodeProcess(name, upstreamPort: upstreamPort, as: account, flags: flags)
        try await node.start()
        return node
    }

    /// Prepares a node without starting it.
    ///
    /// - Parameter opensAdminPort: whether other machines reach the admin port of a node on a machine.
    init(
        _ name: String, on machine: NamespaceNetwork.Machine? = nil, opensAdminPort: Bool = false, upstreamPort: Int?,
        of upstreamHost: String = "127.0.0.1", as account: MySQLServer.Account, peerPort: Int = FreePort.next(), flags: [String],
        environment: [String: String?] = [:]
    ) throws {
        self.name = name
        self.machine = machine
        self.environment = environment
        self.peerPort = peerPort
        address = machine?.address ?? "127.0.0.1"
        mysqlPort = machine == nil ? FreePort.next() : Self.portsOfMachine.mysql
        adminPort = machine == nil ? FreePort.next() : Self.portsOfMachine.admin
        adminURL = "http://\(opensAdminPort ? address : "127.0.0.1"):\(adminPort)"
        folder = try TemporaryFolder(name)
        process = Mutex(nil)
        let password = try folder.writePrivate(account.password, to: "password")
        var all = [
            "--name", name, "--data-dir", folder.path("data"), "--mysql-listen", "\(address):\(mysqlPort)",
            "--admin-listen", "127.0.0.1:\(adminPort)", "--peer-listen", "\(address):\(peerPort)",
            "--replica-user", account.name, "--replica-password-file", password,
        ]
        if machine != nil {
            all.append("--insecure")
            if opensAdminPort { all += ["--admin-listen", "0.0.0.0:\(adminPort)", "--admin-advertise", "\(address):\(adminPort)"] }
        }
        if let upstreamPort {
            all += ["--upstream", "mysql://\(account.name)@\(upstreamHost):\(upstreamPort)", "--upstream-password-file", password]
        }
        self.flags = all + flags
    }

    deinit {
        // The process must end before its folder is removed.
        process.withLock { $0 = nil }
    }

    /// Starts it, again with the same ports and data after `stop` or `kill`, and waits until it is ready.
    func start(within deadline: Duration = .seconds(120)) async throws {
        try await waitUntilReady(launch(), within: deadline)
    }

    /// Waits until a process that `launch` started is ready.
    ///
    /// - Throws: `CommandFailed` with what it wrote, if it ends before.
    func waitUntilReady(_ child: ChildProcess, within deadline: Duration = .seconds(120)) async throws {
        do {
            try await eventually("\(name) to be ready, or to end", within: deadline) {
                if !child.isRunning { return true }
                return try await get("/readyz").status == 200
            }
        } catch {
            throw CommandFailed(description: "\(error); its log:\n\(errors.suffix(4000))")
        }
        if let status = child.exitStatus { throw CommandFailed(description: "\(name) ended (\(status)):\n\(errors)") }
    }

    /// Starts it and does not wait: for starts that are to fail, or to be interrupted.
    ///
    /// - Parameter program: the path of another release's kingbus-node.
    @discardableResult
    func launch(_ program: String? = nil) throws -> ChildProcess {
        let (executable, arguments) = NetworkNamespace.command(try program ?? Repository.program("kingbus-node"), flags, in: machine?.space)
        let child = try ChildProcess(
            executable, arguments, environment: environment, standardOutput: folder.path("output"), standardError: folder.path("errors"))
        process.withLock { $0 = child }
        return child
    }

    /// Ends it with SIGTERM.
    ///
    /// - Returns: how it ended; nil if it did not run.
    @discardableResult
    func stop() async throws -> ExitStatus? {
        try await process.withLock { $0.take() }?.terminate()
    }

    /// Ends it with SIGKILL.
    func kill() async {
        await process.withLock { $0.take() }?.kill()
    }

    /// Sends a signal, if it runs: SIGSTOP, SIGCONT.
    func signal(_ number: Int32) { process.withLock { $0?.signal(number) } }

    /// Its process id; nil after `stop` and `kill`.
    var pid: Int32? { process.withLock { $0?.pid } }

    /// Whether it runs; false if it has ended by itself, too.
    var isRunning: Bool { process.withLock { $0?.isRunning ?? false } }

    /// How it ended by itself; nil if it runs, or if `stop` or `kill` has ended it.
    var exitStatus: ExitStatus? { process.withLock { $0?.exitStatus } }

    /// What it wrote to standard error in all its runs.
    var errors: String { folder.text("errors") }

    /// An answer of the admin port.
    func get(_ path: String, withinSeconds seconds: TimeInterval = 30) async throws -> (status: Int, body: Data) {
        try await request("GET", path, withinSeconds: seconds)
    }

    /// Sends a request to the admin port. On a machine, it goes to the machine's own 127.0.0.1, which no fault of the network touches.
    ///
    /// - Parameter body: JSON.
    func request(
        _ method: String, _ path: String, _ body: String? = nil, withinSeconds seconds: TimeInterval = 30
    ) async throws -> (status: Int, body: Data) {
        try await onThread {
            try NamespaceClient(in: machine?.space, port: adminPort, withinSeconds: Int(seconds)).request(method, path, body)
        }
    }
}
