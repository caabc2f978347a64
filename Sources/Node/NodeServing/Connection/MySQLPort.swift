import Common
import Glibc
import NIOCore
import NIOPosix
import Networking
import NodeBase
import ServiceLifecycle
import Synchronization

/// The MySQL port. It is open before the node can serve.
///
///     let port = try await MySQLPort.open(on: HostPort(host: "127.0.0.1", port: 3307), group: group, phase: phase)
///     // The log is opened, and the cluster found.
///     port.serve(service)
///
/// A replica tries to connect to a source only a limited number of times, and at a closed port each attempt fails at once. So clients that
/// connect early wait (``EarlyClient``).
package final class MySQLPort: Sendable {
    private struct Shared {
        var service: MySQLService?
        /// For each client that waits: the closure that lets it in.
        var waiting: [ObjectIdentifier: @Sendable (MySQLService) -> Void] = [:]
        /// Nil before the port is open.
        var channel: (any Channel)?
    }

    /// The most bytes that the kernel takes for a connection before it can send them. Otherwise it would hold megabytes for each reader that
    /// stalls. Bytes that are on their way do not count, so a distant reader is not slower.
    private static let maxUnsentBytes: SocketOptionValue = 128 << 10

    /// What the node does until it can serve.
    let phase: Reloadable<StartPhase>
    /// The same as the service's.
    let connections: ConnectionBudget
    private let shared = Mutex(Shared())

    init(phase: Reloadable<StartPhase>, connections: ConnectionBudget) {
        self.phase = phase
        self.connections = connections
    }

    /// - Parameter address: port 0 takes a free one.
    /// - Throws: ``NodeError`` if the port cannot be opened.
    package static func open(
        on address: HostPort, group: any EventLoopGroup, phase: Reloadable<StartPhase>,
        connections: ConnectionBudget = ServingBudget().connections
    ) async throws -> MySQLPort {
        let port = MySQLPort(phase: phase, connections: connections)
        let bootstrap = ServerBootstrap(group: group)
            .serverChannelOption(.backlog, value: 1024)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .serverChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture { try channel.pipeline.syncOperations.addHandler(AcceptLimiter(connections)) }
            }
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            .childChannelOption(.tcpOption(.init(rawValue: TCP_NOTSENT_LOWAT)), value: maxUnsentBytes)
            .childChannelOption(.socketOption(.so_keepalive), value: 1)
            // A connection is writable only while the socket has taken everything. So at most one buffer waits for each.
            .childChannelOption(.writeBufferWaterMark, value: .init(low: 1, high: 1))
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    if let service = port.service {
                        try channel.pipeline.syncOperations.addHandler(try ReplicaConnection(service: service))
                    } else {
                        try channel.pipeline.syncOperations.addHandler(EarlyClient(port))
                    }
                }
            }
        do {
            let host = try await NameResolver.shared.listenAddress(of: address.host)
            let channel = try await bootstrap.bind(host: host, port: Int(address.port)).get()
            port.shared.withLock { $0.channel = channel }
        } catch {
            throw NodeError("--mysql-listen \(address) cannot be used: \(ConnectionReason.describe(error))")
        }
        return port
    }

    private var service: MySQLService? { shared.withLock { $0.service } }

    /// The number of the port; nil before it is open.
    var number: UInt16? { shared.withLock { $0.channel }?.localAddress?.port.flatMap(UInt16.init(exactly:)) }

    /// Whether clients are let in.
    package var isServing: Bool { service != nil }

    /// Lets clients in, including those that wait.
    package func serve(_ service: MySQLService) {
        let waiting = shared.withLock { shared in
            defer { shared.waiting = [:] }
            shared.service = service
            return Array(shared.waiting.values)
        }
        for letIn in waiting { letIn(service) }
    }

    /// Accepts no more clients. Those that are connected stay.
    package func close() async { try? await shared.withLock { $0.channel }?.close() }

    // MARK: - Clients that wait

    /// - Parameter letIn: called once, on any thread, when the client can be served.
    func add(_ client: EarlyClient, letIn: @escaping @Sendable (MySQLService) -> Void) {
        let service = shared.withLock { shared in
            if shared.service == nil { shared.waiting[ObjectIdentifier(client)] = letIn }
            return shared.service
        }
        // The service has started while the client connected.
        if let service { letIn(service) }
    }

    func remove(_ client: EarlyClient) { shared.withLock { _ = $0.waiting.removeValue(forKey: ObjectIdentifier(client)) } }
}

/// Lets clients in, as one of the node's services. To make the key for logins takes some tenths of a second, and nothing else should wait for that.
package struct MySQLOpening: Service {
    /// - Throws: `NodeError` if the port cannot serve.
    let open: @Sendable () async throws -> Void

    package init(open: @escaping @Sendable () async throws -> Void) { self.open = open }

    /// Lets clients in and waits for the node's end.
    package func run() async throws {
        try await open()
        try await gracefulShutdown()
    }
}
