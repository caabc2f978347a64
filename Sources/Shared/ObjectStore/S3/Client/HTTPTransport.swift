import AsyncHTTPClient
import Common
import Glibc
import NIOCore
import NIOHTTP1
import NIOPosix
import NIOSSL
import Networking
import Synchronization

/// Sends HTTP requests for threads that wait for the answer, and keeps the connections open.
///
/// The library looks up all names in one queue, which a silent name server would block for the whole process. So ``Connector`` finds an address,
/// and the library is given that. Requests and TLS still have the name. With a proxy, the same holds for its name, and the proxy
/// looks up the server.
final class HTTPTransport: Sendable {
    /// The loop of all stores, so that their TLS and copying never delay a node's replication. It starts with the first request.
    private static let loop = MultiThreadedEventLoopGroup(numberOfThreads: 1).next()
    private static let connectTimeout = TimeAmount.seconds(10)
    /// The name is looked up again after so long, because S3 changes its addresses.
    private static let addressMilliseconds: UInt64 = 300_000
    /// The most bytes of an answer that reports an error.
    private static let maxErrorBytes = 1 << 20

    /// The connections to one address. They are closed when the last request releases them.
    private final class Pool: Sendable {
        let client: HTTPClient
        let expiry = MonotonicTime.inMilliseconds(addressMilliseconds)

        init(_ configuration: HTTPClient.Configuration) { client = HTTPClient(eventLoopGroup: loop, configuration: configuration) }

        deinit { _ = client.shutdown() as EventLoopFuture<Void> }
    }

    private struct Route: Hashable {
        var server: HostPort
        var proxy: ProxySettings.Proxy?
    }

    private let configuration: HTTPClient.Configuration
    private let proxies: ProxySettings
    private let pools = Mutex<[Route: Pool]>([:])

    /// - Throws: `invalidSetting` if the file of certificate authorities cannot be read.
    init(caFile: String?, proxies: ProxySettings) throws(StoreError) {
        // A redirect would send the signed request to whatever host the answer names.
        var configuration = HTTPClient.Configuration(redirectConfiguration: .disallow)
        configuration.httpVersion = .http1Only
        configuration.timeout.connect = Self.connectTimeout
        // Otherwise the library retries an address that refuses connections until the timeout.
        configuration.connectionPool.retryConnectionEstablishment = false
        // Requests that hang must not make others wait for a connection.
        configuration.connectionPool.concurrentHTTP1ConnectionsPerHostSoftLimit = 128
        // S3 closes an idle connection after about 20 seconds, and a request that it meets in that moment fails.
        configuration.connectionPool.idleTimeout = .seconds(15)
        if let caFile {
            let text = try readSmallFile(caFile, failure: .invalidSetting)
            guard let certificates = try? NIOSSLCertificate.fromPEMBytes(Array(text.utf8)) else {
                throw StoreError(.invalidSetting, "\(caFile) has no certificate in PEM format")
            }
            configuration.tlsConfiguration = .makeClientConfiguration()
            configuration.tlsConfiguration?.trustRoots = .certificates(certificates)
        }
        self.configuration = configuration
        self.proxies = proxies
    }

    /// Sends a request once.
    ///
    /// - Parameter maxBytes: the most bytes of a successful answer.
    /// - Throws: `unreachable`, `cancelled`, `invalidSetting`, or `tooLarge`. An answer with any status is returned.
    func send(
        _ request: HTTPRequest, body: ByteBuffer? = nil, maxBytes: Int, idleMilliseconds: UInt64, cancellation: Cancellation
    ) throws(StoreError) -> HTTPAnswer {
        guard !cancellation.isCancelled else { throw .cancelled }
        let endpoint = request.endpoint
        let route = Route(server: endpoint.address, proxy: request.isDirect ? nil : try proxies.proxy(for: endpoint))
        let place = "\(endpoint)" + (route.proxy.map { " through the proxy \($0.address)" } ?? "")
        let timeout = (idleMilliseconds, StoreError(.unreachable, "\(place) has not responded for \(Double(idleMilliseconds) / 1000) s"))
        do {
            let pool = try pool(for: route, to: place, Promise(cancellation, timeout: timeout))
            defer { withExtendedLifetime(pool) {} }
            let promise = Promise<HTTPAnswer>(cancellation, timeout: timeout)
            guard
                let sent = try? HTTPClient.Request(
                    url: request.url, method: HTTPMethod(rawValue: request.method), headers: HTTPHeaders(request.headers.map { ($0, $1) }),
                    body: body.map { body in .stream(contentLength: Int64(body.readableBytes)) { Self.write(body, to: $0) } })
            else { throw StoreError(.invalidSetting, "\(endpoint) is not a valid address") }
            let task = pool.client.execute(request: sent, delegate: Receiver(promise, maxBytes: maxBytes))
            task.futureResult.whenComplete { promise.complete($0.mapError { Self.failure($0, at: place) }) }
            defer { task.cancel() }
            return try promise.wait()
        } catch let error as StoreError {
            if error.code == .unreachable { pools.withLock { $0[route] = nil } }
            throw error
        } catch { throw Self.failure(error, at: place) }
    }

    /// - Parameter promise: waits for the address, if it must be looked up.
    private func pool(for route: Route, to place: String, _ promise: Promise<String?>) throws(StoreError) -> Pool {
        let host = route.proxy?.address ?? route.server
        if let pool = pools.withLock({ $0[route] }), .now < pool.expiry { return pool }
        var configuration = configuration
        if SocketAddress(literal: host.host) == nil {
            Connector(timeout: Self.connectTimeout).connect(to: host, on: Self.loop) { channel -> String? in
                defer { channel.close(promise: nil) }
                return channel.remoteAddress?.ipAddress
            }.whenComplete { promise.complete($0.mapError { Self.failure($0, at: place) }) }
            configuration.dnsOverride[host.host] = try promise.wait()
        }
        if let proxy = route.proxy {
            let address = configuration.dnsOverride.removeValue(forKey: host.host) ?? host.host
            configuration.proxy = .server(
                host: address, port: Int(host.port), authorization: proxy.login.map { .basic(username: $0.user, password: $0.password) })
        }
        let pool = Pool(configuration)
        pools.withLock { $0[route] = pool }
        return pool
    }

    /// Writes the body in slices, which copies nothing. Each slice that leaves counts as progress, and TLS holds only few of them.
    private static func write(_ body: ByteBuffer, to writer: HTTPClient.Body.StreamWriter) -> EventLoopFuture<Void> {
        let sliceBytes = 256 << 10
        var rest = body
        guard rest.readableBytes > sliceBytes, let slice = rest.readSlice(length: sliceBytes) else {
            return writer.write(.byteBuffer(rest))
        }
        return writer.write(.byteBuffer(slice)).flatMap { [rest] in loop.flatSubmit { write(rest, to: writer) } }
    }

    private static func failure(_ error: any Error, at place: String) -> StoreError {
        if let error = error as? StoreError { return error }
        var reason = ConnectionReason.describe(error)
        // In full, the library's errors would show the headers.
        if let error = error as? HTTPClientError { reason = error.shortDescription.lowercased() }
        if error as? HTTPClientError == .proxyAuthenticationRequired { reason = "the proxy requires a valid user name and password" }
        if error as? HTTPClientError == .invalidProxyResponse {
            reason = "the proxy rejected CONNECT or the password, or cannot reach the server"
        }
        if error is HTTPParserError { reason = "the response is truncated or is not HTTP" }
        switch ConnectionReason.tlsName(of: error) {
        case "CERTIFICATE_VERIFY_FAILED": reason += "; if the server uses a private CA, add ca=FILE to the URL"
        case "WRONG_VERSION_NUMBER": reason += "; use http:// instead"
        default: break
        }
        return StoreError(.unreachable, "the connection to \(place) failed: \(reason)")
    }

    /// Collects an answer.
    private final class Receiver: HTTPClientResponseDelegate {
        private let promise: Promise<HTTPAnswer>
        private let maxBytes: Int
        private let answer = Mutex(HTTPAnswer(status: 0))

        init(_ promise: Promise<HTTPAnswer>, maxBytes: Int) {
            self.promise = promise
            self.maxBytes = maxBytes
        }

        func didSendRequestPart(task: HTTPClient.Task<HTTPAnswer>, _ part: IOData) { promise.noteProgress() }

        func didReceiveHead(task: HTTPClient.Task<HTTPAnswer>, _ head: HTTPResponseHead) -> EventLoopFuture<Void> {
            promise.noteProgress()
            answer.withLock { answer in
                answer.status = head.status.code
                for (name, value) in head.headers { answer.headers[name.lowercased()] = value }
                answer.body.reserveCapacity(min(maxBytes, answer.headers["content-length"].flatMap { Int($0) } ?? 0))
            }
            return task.eventLoop.makeSucceededVoidFuture()
        }

        func didReceiveBodyPart(task: HTTPClient.Task<HTTPAnswer>, _ buffer: ByteBuffer) -> EventLoopFuture<Void> {
            promise.noteProgress()
            return answer.withLock { answer in
                let limit = answer.status < 300 ? maxBytes : maxErrorBytes
                guard buffer.readableBytes <= limit - answer.body.count else {
                    return task.eventLoop.makeFailedFuture(StoreError(.tooLarge, "the response exceeds \(limit) bytes"))
                }
                buffer.withUnsafeReadableBytes { answer.body += $0 }
                return task.eventLoop.makeSucceededVoidFuture()
            }
        }

        func didFinishRequest(task: HTTPClient.Task<HTTPAnswer>) -> HTTPAnswer { answer.withLock { $0 } }
    }
}
