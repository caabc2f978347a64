import Common
import ServiceLifecycle

/// An ``AdminServer`` that starts before the node's other services, and ends with them.
///
///     let port = try await AdminPort.open(AdminServer(listen: address, logger: logger))
///     // Now make the node.
///     port.server.serve(routes)
///     try await ServiceGroup(services: [port], logger: logger).run()
package struct AdminPort: Service {
    package let server: AdminServer
    /// The address that it listens on.
    package let address: HostPort
    private let group: ServiceGroup
    private let end: Task<Void, any Error>

    /// Starts the server, and returns once its port is open.
    ///
    /// - Throws: ``NodeError`` if the port cannot be opened.
    package static func open(_ server: AdminServer) async throws -> AdminPort {
        let (addresses, continuation) = AsyncStream.makeStream(of: HostPort.self)
        var server = server
        server.onListening = { continuation.yield($0) }
        let group = ServiceGroup(configuration: ServiceGroupConfiguration(services: [.init(service: server)], logger: server.logger))
        let end = Task {
            defer { continuation.finish() }
            try await group.run()
        }
        for await address in addresses { return AdminPort(server: server, address: address, group: group, end: end) }
        try await end.value
        throw CancellationError()
    }

    /// Waits for the end of the server. The server shuts down when the service group that runs this method does.
    package func run() async throws {
        try await withTaskCancellationHandler {
            try await withGracefulShutdownHandler {
                try await end.value
            } onGracefulShutdown: {
                Task { await group.triggerGracefulShutdown() }
            }
        } onCancel: {
            end.cancel()
        }
    }
}
