import Common
import Glibc
import MySQLWire
import NIOCore
import NIOPosix
import Networking

/// A connection to a server. A plain thread reads it, and waits if it must. One thread serves the sockets of all connections.
struct ServerChannel: Sendable {
    private static let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    private static let allocator = AdaptiveRecvByteBufferAllocator(minimum: 16 << 10, initial: 64 << 10, maximum: 512 << 10)

    let endpoint: String
    private let url: MySQLURL
    private let channel: any Channel
    private let inbox: Inbox
    private let hasLinkTimeout: Bool

    /// Connects, within the time limits of `options`.
    init(to url: MySQLURL, options: MySQLConnection.Options) throws(ClientError) {
        let host = HostPort(host: url.host, port: url.port)
        endpoint = host.description
        self.url = url
        inbox = Inbox()
        hasLinkTimeout = options.linkTimeoutMilliseconds != nil
        channel =
            if let path = options.socketPath { try Self.connect(toSocket: path, inbox) } else { try Self.connect(to: host, options, inbox) }
    }

    private static func connect(toSocket path: String, _ inbox: Inbox) throws(ClientError) -> any Channel {
        let bootstrap = ClientBootstrap(group: group).channelOption(.recvAllocator, value: allocator).channelInitializer { channel in
            channel.eventLoop.makeCompletedFuture { try channel.pipeline.syncOperations.addHandler(inbox) }
        }
        do { return try bootstrap.connect(unixDomainSocketPath: path).wait() } catch {
            throw ClientError(.unreachable, at: path, "cannot connect: \(ConnectionReason.describe(error))")
        }
    }

    private static func connect(to host: HostPort, _ options: MySQLConnection.Options, _ inbox: Inbox) throws(ClientError) -> any Channel {
        let keepaliveSeconds = options.linkTimeoutMilliseconds != nil ? 1 : 30
        let connector = Connector(timeout: .milliseconds(Int64(options.connectTimeoutMilliseconds)), lookupTimeout: options.lookupTimeout) {
            $0.channelOption(.socketOption(.so_keepalive), value: 1)
                // A machine that was reset tells nobody. By default, the kernel would first ask it after two hours.
                .channelOption(.tcpOption(.init(rawValue: TCP_KEEPIDLE)), value: keepaliveSeconds)
                .channelOption(.tcpOption(.init(rawValue: TCP_KEEPINTVL)), value: keepaliveSeconds)
                .channelOption(.tcpOption(.init(rawValue: TCP_USER_TIMEOUT)), value: Int(options.linkTimeoutMilliseconds ?? 0))
                .channelOption(.tcpOption(.tcp_nodelay), value: 1)
                .channelOption(.recvAllocator, value: Self.allocator)
        }
        do {
            return try connector.connect(to: host, on: Self.group.next()) { channel -> any Channel in
                if let bytes = options.receiveBufferBytes {
                    try channel.syncOptions?.setOption(.socketOption(.so_rcvbuf), value: .init(bytes))
                }
                try channel.pipeline.syncOperations.addHandler(inbox)
                return channel
            }.wait()
        } catch {
            var failure = ClientError(
                .unreachable, at: host.description, "cannot connect: \(ConnectionReason.describe(error))",
                hint: error is LookupError
                    ? "check the host name and the local DNS configuration"
                    : "check the host and port, and that the server is running")
            failure.isPortClosed = ConnectionReason.isRefusal(error)
            throw failure
        }
    }

    func stopProbing() { _ = channel.setOption(.socketOption(.so_keepalive), value: 0) }

    var link: ServerLink? { ServerLink(channel) }

    /// Whether a read would wait.
    var isIdle: Bool { inbox.isEmpty }

    /// The next bytes that the server sent.
    func read(until deadline: MonotonicTime) throws(ClientError) -> ByteBuffer {
        try value(inbox.take(from: channel, until: deadline))
    }

    /// Sends without waiting. If that fails, the connection ends, and the next read reports it.
    func write(_ bytes: [UInt8]) {
        channel.writeAndFlush(ByteBuffer(bytes: bytes), promise: nil)
    }

    /// Sends the request for TLS unencrypted, and continues encrypted.
    ///
    /// - Returns: the server's certificate if the URL verifies it, and the chain for the check of its ``Issuer``.
    func startTLS(_ request: [UInt8], until deadline: MonotonicTime) throws(ClientError) -> (verified: PeerCertificate?, chain: [[UInt8]]) {
        let chain = NIOLoopBoundBox<[[UInt8]]>.makeBoxSendingValue([], eventLoop: channel.eventLoop)
        do {
            try channel.eventLoop.submit { [channel, inbox, endpoint, url] in
                // Unencrypted bytes after the greeting were inserted by someone between the client and the server.
                guard inbox.isEmpty else {
                    throw ClientError(.malformed, at: endpoint, "the server sent unexpected data before the TLS handshake")
                }
                channel.writeAndFlush(ByteBuffer(bytes: request), promise: nil)
                try channel.pipeline.syncOperations.addHandler(try url.makeTLSHandler { chain.value = $0 }, position: .first)
            }.wait()
        } catch let error as ClientError {
            throw error
        } catch {
            throw url.certificateError(for: error, at: endpoint)
                ?? ClientError(.tls, at: endpoint, "TLS cannot be started: \(ConnectionReason.describe(error))")
        }
        do {
            try value(inbox.waitForTLS(until: deadline))
        } catch {
            guard error.code == .closed else { throw error }
            throw ClientError(.tls, at: endpoint, "TLS cannot be established: \(error.reason)")
        }
        let presented = try? channel.eventLoop.submit { [channel, url] in (PeerCertificate(of: channel, to: url), chain.value) }.wait()
        return (presented?.0, presented?.0.map { [$0.bytes] } ?? presented?.1 ?? [])
    }

    /// Ends the connection, and all waiting for it. Any thread may call this.
    func interrupt() {
        inbox.interrupt()
        close()
    }

    func close() { channel.close(promise: nil) }

    private func value<Value>(_ outcome: Inbox.Outcome<Value>) throws(ClientError) -> Value {
        switch outcome {
        case .value(let value): return value
        case .timedOut: throw ClientError(.silent, at: endpoint, "the server does not respond")
        case .end(.closed): throw ClientError(.closed, at: endpoint, "the server closed the connection")
        case .end(.interrupted): throw ClientError(.interrupted, at: endpoint, "interrupted")
        case .end(.failed(let error)):
            // With TLS 1.3, a server refuses the client's certificate only after the handshake.
            if let failure = url.certificateError(for: error, at: endpoint) { throw failure }
            let isLost = hasLinkTimeout && [ETIMEDOUT, EHOSTUNREACH, ENETUNREACH].contains((error as? IOError)?.errnoCode)
            throw ClientError(isLost ? .unreachable : .closed, at: endpoint, "the connection failed: \(ConnectionReason.describe(error))")
        }
    }
}
