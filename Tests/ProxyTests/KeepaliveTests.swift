import Common
import Foundation
import NIOCore
import NIOPosix
import TestSupport
import Testing

@testable import Proxy

@Suite struct KeepaliveTests {
    /// The options of the proxy's socket whose peer is a scripted one: keepalive, its three values, the limit for sending, and no delay.
    private static func options(opposite peer: ScriptedSocket) throws -> [Int32] {
        let (local, remote) = (try #require(peer.channel.remoteAddress?.port), try #require(peer.channel.localAddress?.port))
        let inode = try #require(try SocketTable.inode(from: UInt16(local), to: UInt16(remote)))
        let descriptors = try FileManager.default.contentsOfDirectory(atPath: "/proc/self/fd").compactMap { Int32($0) }
        let found = descriptors.first {
            (try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/fd/\($0)")) == "socket:[\(inode)]"
        }
        let descriptor = try #require(found)
        let names = [TCP_KEEPIDLE, TCP_KEEPINTVL, TCP_KEEPCNT, TCP_USER_TIMEOUT, TCP_NODELAY].map { (Int32(IPPROTO_TCP), $0) }
        return ([(SOL_SOCKET, SO_KEEPALIVE)] + names).map { level, name in
            var (value, size) = (Int32(-1), socklen_t(MemoryLayout<Int32>.size))
            getsockopt(descriptor, level, name, &value, &size)
            return value
        }
    }

    @Test(arguments: [(ClientKind.writer, 0), (.reader, 40_000)] as [(ClientKind, Int32)])
    func `all sockets have keepalive, also those of clients that connected before the process started`(kind: ClientKind, sendLimit: Int32)
        async throws
    {
        let db1 = try await ScriptedServer("db1")
        let switchboard = Switchboard(limit: 10)
        switchboard.follow(Directions(primary: db1.destination, obstacle: nil))
        // The socket of an earlier process, which has set no keepalive on it.
        let address = try SocketAddress(ipAddress: "127.0.0.1", port: 0)
        var earlier = ListeningSockets()
        let descriptor = try earlier.take(address)
        var on: Int32 = 1
        setsockopt(descriptor, Int32(IPPROTO_TCP), TCP_NODELAY, &on, socklen_t(MemoryLayout<Int32>.size))
        let number = UInt16(try #require(ListeningSockets.address(of: descriptor)?.port))
        var clients = [try await ScriptedSocket.connect(to: number), try await ScriptedSocket.connect(to: number)]

        var sockets = ListeningSockets(inherited: [address: descriptor])
        let port = try await ClientPort(
            HostPort(host: "127.0.0.1", port: 0), for: kind, switchboard, from: &sockets, wait: .minutes(10),
            on: MultiThreadedEventLoopGroup.singleton.next())
        clients += [try await ScriptedSocket.connect(to: number), try await ScriptedSocket.connect(to: number)]
        for client in clients {
            try await client.expect("db1")
            #expect(try Self.options(opposite: client) == [1, 10, 10, 3, 0, 1])
        }
        #expect(try db1.accepted.map(Self.options(opposite:)) == clients.map { _ in [1, 10, 10, 3, sendLimit, 1] })
        for client in clients { try await client.channel.close() }
        await port.close()
    }
}
