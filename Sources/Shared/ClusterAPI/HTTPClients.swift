import AsyncHTTPClient
import Common
import NIOCore
import NIOPosix
import Networking
import Synchronization

/// The HTTP clients for the nodes' addresses.
///
/// The library looks up all names in one queue, and counts that as time for connecting. It can only be given a fixed address for a name. So
/// ``Connector`` finds an address that accepts connections, and each such address has a client. Requests and TLS still have the name.
final class HTTPClients: Sendable {
    private struct State {
        var configuration: HTTPClient.Configuration
        /// By the name and its address. The client for endpoints without a name has the empty key.
        var clients: [[String: String]: HTTPClient] = [:]
        /// The address in use for each endpoint with a name.
        var addresses: [String: String] = [:]
    }

    private let connectTimeout: TimeAmount
    private let state: Mutex<State>

    init(_ configuration: HTTPClient.Configuration, connectTimeout: TimeAmount) {
        state = Mutex(State(configuration: configuration))
        self.connectTimeout = connectTimeout
    }

    /// - Parameters:
    ///   - endpoint: `http://host:port` or `https://host:port`.
    ///   - time: the longest time for the lookup, and again for connecting.
    /// - Throws: an error for ``ConnectionReason/describe(_:)``.
    func client(for endpoint: String, within time: TimeAmount) async throws -> HTTPClient {
        var override: [String: String] = [:]
        if let text = endpoint.split(separator: "/").last,
            let host = HostPort(parsing: text, defaultPort: endpoint.hasPrefix("https:") ? 443 : 80),
            SocketAddress(literal: host.host) == nil
        {
            var address = state.withLock { $0.addresses[endpoint] }
            if address == nil { address = try await findAddress(of: host, within: time) }
            state.withLock { $0.addresses[endpoint] = address }
            override[host.host] = address
        }
        return state.withLock { state in
            if let client = state.clients[override] { return client }
            var configuration = state.configuration
            (configuration.dnsOverride, configuration.timeout.connect) = (override, connectTimeout)
            let client = HTTPClient(eventLoopGroupProvider: .singleton, configuration: configuration)
            state.clients[override] = client
            return client
        }
    }

    /// Lets the next request look up the endpoint's name again. Call this after a failure.
    func forgetAddress(of endpoint: String) { state.withLock { $0.addresses[endpoint] = nil } }

    /// Closes all connections, and opens later ones with another configuration.
    func replace(_ configuration: HTTPClient.Configuration) {
        state.withLock { $0.configuration = configuration }
        shutDown()
    }

    /// Closes all connections. It does not wait, because that lasts until the last attempt to connect has failed.
    func shutDown() {
        // It can only fail if the client is already shut down.
        for client in state.withLock({ exchange(&$0.clients, with: [:]) }).values { Task.detached { try? await client.shutdown() } }
    }

    private func findAddress(of host: HostPort, within time: TimeAmount) async throws -> String? {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let promise = loop.makePromise(of: String?.self)
        Connector(timeout: min(connectTimeout, time), lookupTimeout: time).connect(to: host, on: loop) { channel -> String? in
            defer { channel.close(promise: nil) }
            return channel.remoteAddress?.ipAddress
        }.cascade(to: promise)
        // A request is cancelled if another node has answered.
        return try await withTaskCancellationHandler {
            try await promise.futureResult.get()
        } onCancel: {
            promise.fail(CancellationError())
        }
    }
}
