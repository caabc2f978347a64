import Common
import MySQLClient
import NIOCore
import NIOPosix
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

    /// What the node does until it can serve.
    let phase: Reloadable<StartPhase>
    private let shared = Mutex(Shared())

    init(phase: Reloadable<StartPhase>) { self.phase = phase }

    /// - Parameter address: port 0 takes a free one.
    /// - Throws: ``NodeError`` if the port cannot be opened.
    package static func open(on address: HostPort, group: any EventLoopGroup, phase: Reloadable<StartPhase>) async throws -> MySQLPort {
        let port = MySQLPort(phase: phase)
        let bootstrap = ServerBootstrap(group: group)
            .serverChannelOption(.backlog, value: 256)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            .childChannelOption(.socketOption(.so_keepalive), value: 1)
            .childChannelOption(.writeBufferWaterMark, value: .init(low: 512 << 10, high: 1 << 20))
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
    /// - Returns: false if too many wait already.
    func add(_ client: EarlyClient, letIn: @escaping @Sendable (MySQLService) -> Void) -> Bool {
        let (isAdded, service) = shared.withLock { shared in
            if let service = shared.service { return (true, service) as (Bool, MySQLService?) }
            guard shared.waiting.count < ReplicaRegistry.maxConnections else { return (false, nil) }
            shared.waiting[ObjectIdentifier(client)] = letIn
            return (true, nil)
        }
        // The service has started while the client connected.
        if let service { letIn(service) }
        return isAdded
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
