import Foundation
import Glibc
import Synchronization
import TestSupport

/// Passes a port on to a server, and delays each answer, as a long way does.
final class SlowRelay: Sendable {
    private final class Counter: Sendable { let value = Atomic(0) }

    let port = FreePort.next()
    private let listener = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
    private let turns = Counter()

    /// How often a client has waited for an answer.
    var roundTripCount: Int { turns.value.load(ordering: .relaxed) }

    init(to server: Int, milliseconds: UInt32) throws {
        guard Self.withAddress(port, { bind(listener, $0, $1) }) == 0, listen(listener, 16) == 0 else {
            throw CommandFailed(description: "the port \(port) cannot be opened")
        }
        Thread.detachNewThread { [listener, turns] in
            defer { close(listener) }
            while case let client = accept(listener, nil, nil), client >= 0 {
                _ = fcntl(client, F_SETFD, FD_CLOEXEC)
                Thread.detachNewThread { Self.carry(client, to: server, milliseconds, turns) }
            }
        }
    }

    deinit { shutdown(listener, Int32(SHUT_RDWR)) }

    private static func withAddress(_ port: Int, _ body: (UnsafePointer<sockaddr>, socklen_t) -> Int32) -> Int32 {
        var address = sockaddr_in()
        (address.sin_family, address.sin_port, address.sin_addr.s_addr) = (
            sa_family_t(AF_INET), UInt16(port).bigEndian, inet_addr("127.0.0.1")
        )
        return withUnsafePointer(to: address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { body($0, socklen_t(MemoryLayout<sockaddr_in>.size)) }
        }
    }

    private static func carry(_ client: Int32, to port: Int, _ milliseconds: UInt32, _ turns: Counter) {
        let server = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        defer { for end in [client, server] { close(end) } }
        guard withAddress(port, { connect(server, $0, $1) }) == 0 else { return }
        var on: Int32 = 1
        for end in [client, server] { setsockopt(end, Int32(IPPROTO_TCP), TCP_NODELAY, &on, socklen_t(MemoryLayout<Int32>.size)) }
        var (buffer, hasAsked) = ([UInt8](repeating: 0, count: 1 << 20), false)
        var ends = [client, server].map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) }
        while poll(&ends, 2, -1) >= 0 || errno == EINTR {
            guard let from = ends.first(where: { $0.revents != 0 })?.fd else { continue }
            let count = read(from, &buffer, buffer.count)
            if from == server, hasAsked {
                turns.value.add(1, ordering: .relaxed)
                // This is the simulated distance to the server. No test waits for a condition here.
                usleep(milliseconds * 1000)
            }
            hasAsked = from == client
            guard count > 0, send(hasAsked ? server : client, buffer, count, Int32(MSG_NOSIGNAL)) == count else { return }
        }
    }
}
