import Common
import Glibc
import NIOCore
import NIOPosix
import Networking

/// A port at which the application connects.
struct ClientPort: Sendable {
    /// With the port that the kernel has chosen, if that was 0.
    let address: HostPort
    /// The same socket, once for each thread.
    private let channels: [any Channel]

    /// Begins to listen.
    ///
    /// - Parameter wait: how long a client may wait for a server.
    /// - Throws: ``ToolError`` if the address cannot be used.
    init(
        _ address: HostPort, for kind: ClientKind, _ switchboard: Switchboard, from sockets: inout ListeningSockets, wait: TimeAmount,
        on group: any EventLoopGroup
    ) async throws(ToolError) {
        let turns = AcceptTurns()
        var channels: [any Channel] = []
        do {
            let descriptor = try sockets.take(try await Self.resolve(address))
            defer { Glibc.close(descriptor) }
            for (index, loop) in group.makeIterator().enumerated() {
                let copy = fcntl(descriptor, F_DUPFD_CLOEXEC, 0)
                guard copy >= 0 else { throw IOError(errnoCode: errno, reason: "fcntl") }
                let bootstrap = Self.bootstrap(on: loop) { channel in
                    turns.count(channel, at: index)
                    try ForwardedConnection.serve(channel, as: kind, switchboard, wait: wait)
                }
                channels.append(try await bootstrap.withBoundSocket(copy).get())
            }
            // The library has shortened the queue to its own default.
            _ = listen(descriptor, ListeningSockets.backlog)
        } catch {
            let option = kind == .writer ? "--writers" : "--readers"
            throw ToolError(.failure, "\(option) \(address) cannot be used: \(ConnectionReason.describe(error))")
        }
        self.channels = channels
        self.address = HostPort(host: address.host, port: channels.first?.localAddress?.port.map(UInt16.init) ?? address.port)
        turns.begin(with: channels)
    }

    private static func bootstrap(on loop: any EventLoop, serve: @escaping @Sendable (any Channel) throws -> Void) -> ServerBootstrap {
        // Clients inherit the kernel's options from the listening socket when they connect. The first ones in its queue may have connected before
        // it had keepalive, for example during an upgrade. After one client that has it, all later ones have it.
        let inheritsKeepalive = NIOLoopBoundBox.makeBoxSendingValue(false, eventLoop: loop)
        return ServerBootstrap(group: loop)
            .serverChannelOption(.autoRead, value: false)
            .serverChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            .serverChannelInitializer { channel in loop.makeCompletedFuture { try SocketOptions.enableKeepalive(on: channel) } }
            .childChannelInitializer { channel in
                loop.makeCompletedFuture {
                    if !inheritsKeepalive.value { inheritsKeepalive.value = try SocketOptions.hasKeepalive(channel) }
                    if !inheritsKeepalive.value { try SocketOptions.enableKeepalive(on: channel) }
                    try serve(channel)
                }
            }
    }

    /// - Throws: an error for ``ConnectionReason/describe(_:)``.
    static func resolve(_ address: HostPort) async throws -> SocketAddress {
        try SocketAddress.makeAddressResolvingHost(try await NameResolver.shared.listenAddress(of: address.host), port: Int(address.port))
    }

    /// Stops accepting. The clients stay connected, and the switchboard has all of them afterwards.
    func close() async {
        for channel in channels {
            try? await channel.close()
            // The library activates an accepted client in a task of its own.
            try? await channel.eventLoop.submit {}.get()
        }
    }
}
