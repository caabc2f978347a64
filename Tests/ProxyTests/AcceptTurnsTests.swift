import Glibc
import NIOCore
import NIOPosix
import Synchronization
import TestSupport
import Testing

@testable import Proxy

@Suite struct AcceptTurnsTests {
    @Test func `clients that stay are spread over the threads, and short ones stay on one`() async throws {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 2)
        let turns = AcceptTurns()
        let accepted = Mutex<[(thread: Int, channel: any Channel)]>([])
        let known = Mutex<[any Channel]>([])
        let othersListen = Mutex<[EventLoopFuture<Bool>]>([])
        var sockets = ListeningSockets()
        let descriptor = try sockets.take(try SocketAddress(ipAddress: "127.0.0.1", port: 0))
        var listeners: [any Channel] = []
        for (thread, loop) in group.makeIterator().enumerated() {
            let bootstrap = ServerBootstrap(group: loop).serverChannelOption(.autoRead, value: false).childChannelInitializer { channel in
                turns.count(channel, at: thread)
                let answer = known.withLock { $0[1 - thread] }.getOption(.autoRead)
                othersListen.withLock { $0.append(answer) }
                accepted.withLock { $0.append((thread, channel)) }
                return loop.makeSucceededVoidFuture()
            }
            listeners.append(try await bootstrap.withBoundSocket(dup(descriptor)).get())
        }
        close(descriptor)
        known.withLock { [listeners] in $0 = listeners }
        turns.begin(with: listeners)
        let port = UInt16(try #require(listeners[0].localAddress?.port))

        var clients: [ScriptedSocket] = []
        func connect() async throws -> (thread: Int, channel: any Channel) {
            clients.append(try await ScriptedSocket.connect(to: port))
            try await eventually("client \(clients.count)") { accepted.withLock { $0.count } == clients.count }
            // The thread may still accept more before it returns to its tasks.
            for listener in listeners { try await listener.eventLoop.submit {}.get() }
            return accepted.withLock { $0[clients.count - 1] }
        }
        for _ in 1...5 {
            let (thread, channel) = try await connect()
            #expect(thread == 0)
            try await channel.close()
            try await channel.closeFuture.get()
        }
        var counts = [0, 0]
        for _ in 1...20 {
            let thread = try await connect().thread
            counts[thread] += 1
            #expect(abs(counts[0] - counts[1]) <= AcceptTurns.maxLead + 1)
        }
        for answer in othersListen.withLock({ $0 }) { #expect(try await !answer.get(), "a thread listens while another one accepts") }
        for client in clients { client.channel.close(promise: nil) }
        try await group.shutdownGracefully()
    }
}
