import Common
import Glibc
import NIOCore
import NIOPosix
import Networking

/// A port at which the application connects.
struct ClientPort: Sendable {
    /// A pool may open all of its connections at once. The kernel lowers this to `net.core.somaxconn`.
    private static let backlog: Int32 = 4096

    /// With the port that the kernel has chosen, if that was 0.
    let address: HostPort
    private let channel: any Channel

    /// Begins to listen.
    ///
    /// - Parameter wait: how long a client may wait for a server.
    /// - Throws: ``ToolError`` if the address cannot be used.
    init(_ address: HostPort, for kind: ClientKind, _ switchboard: Switchboard, wait: TimeAmount, on group: any EventLoopGroup)
        async throws(ToolError)
    {
        let bootstrap = ServerBootstrap(group: group)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .serverChannelOption(.backlog, value: Self.backlog)
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            .childChannelOption(.socketOption(.so_keepalive), value: 1)
            .childChannelOption(.tcpOption(.init(rawValue: TCP_KEEPIDLE)), value: ForwardedConnection.keepaliveSeconds)
            .childChannelOption(.tcpOption(.init(rawValue: TCP_KEEPINTVL)), value: ForwardedConnection.keepaliveSeconds)
            .childChannelOption(.tcpOption(.init(rawValue: TCP_KEEPCNT)), value: ForwardedConnection.keepaliveProbes)
            .childChannelOption(.allowRemoteHalfClosure, value: true)
            .childChannelOption(.maxMessagesPerRead, value: 1)
            .childChannelOption(.recvAllocator, value: ConnectionEnd.allocator)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture { try ForwardedConnection.serve(channel, as: kind, switchboard, wait: wait) }
            }
        do {
            let host = try await NameResolver.shared.listenAddress(of: address.host)
            channel = try await bootstrap.bind(host: host, port: Int(address.port)).get()
        } catch {
            let option = kind == .writer ? "--writers" : "--readers"
            throw ToolError(.failure, "\(option) \(address) cannot be used: \(ConnectionReason.describe(error))")
        }
        self.address = HostPort(host: address.host, port: channel.localAddress?.port.map(UInt16.init) ?? address.port)
    }

    /// Stops listening. The clients stay connected.
    func close() async { try? await channel.close() }
}
