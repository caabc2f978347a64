import Glibc
import NIOCore
import Networking

/// Makes the sockets at which clients connect, or takes over those of the last process.
///
/// systemd keeps a copy of each socket (`FileDescriptorStoreMax`), and passes it to the next process: see sd_listen_fds(3). During a restart, new
/// clients wait in the socket's queue. A socket unit would do the same, but it would have its own addresses beside `--writers` and `--readers`.
struct ListeningSockets {
    /// A pool may open all of its connections at once. The kernel lowers this to `net.core.somaxconn`.
    static let backlog: Int32 = 4096
    private static let firstInherited: Int32 = 3

    private let manager: NotifySocket?
    private var inherited: [SocketAddress: Int32] = [:]

    /// Has no service manager.
    ///
    /// - Parameter inherited: sockets that listen already.
    init(inherited: [SocketAddress: Int32] = [:]) { (manager, self.inherited) = (nil, inherited) }

    /// Takes the sockets that the service manager has passed to this process.
    ///
    /// - Parameter wanted: the addresses of this process. Other sockets are closed, because they may have the same ports.
    init(inheritedFor wanted: [SocketAddress]) {
        manager = NotifySocket.shared
        guard getenv("LISTEN_PID").map({ String(cString: $0) }) == "\(getpid())",
            let count = getenv("LISTEN_FDS").flatMap({ UInt8(String(cString: $0)) })
        else { return }
        for descriptor in Self.firstInherited..<Self.firstInherited + Int32(count) {
            guard let address = Self.address(of: descriptor) else { continue }
            if wanted.contains(address) {
                inherited[address] = descriptor
            } else {
                manager?.send("FDSTOREREMOVE=1\nFDNAME=\(Self.name(of: address))")
                close(descriptor)
            }
        }
    }

    /// A socket that listens at an address. The caller closes it.
    ///
    /// - Throws: `IOError` if the address cannot be used.
    mutating func take(_ address: SocketAddress) throws -> Int32 {
        let descriptor = try inherited.removeValue(forKey: address) ?? Self.listen(at: address)
        if address.port != 0 { manager?.send("FDSTORE=1\nFDNAME=\(Self.name(of: address))", with: descriptor) }
        return descriptor
    }

    private static func name(of address: SocketAddress) -> String { "port\(address.port ?? 0)" }

    private static func listen(at address: SocketAddress) throws -> Int32 {
        let descriptor = socket(address.protocol.rawValue, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { throw IOError(errnoCode: errno, reason: "socket") }
        var (on, off) = (Int32(1), Int32(0))
        let size = socklen_t(MemoryLayout<Int32>.size)
        setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &on, size)
        if address.protocol == .inet6 { setsockopt(descriptor, Int32(IPPROTO_IPV6), IPV6_V6ONLY, &off, size) }
        guard address.withSockAddr({ bind(descriptor, $0, socklen_t($1)) }) == 0, Glibc.listen(descriptor, backlog) == 0 else {
            let code = errno
            close(descriptor)
            throw IOError(errnoCode: code, reason: "bind")
        }
        return descriptor
    }

    /// Nil if it is not a socket of IPv4 or IPv6.
    static func address(of descriptor: Int32) -> SocketAddress? {
        // Both kinds begin with the family and the port.
        var bytes = [UInt8](repeating: 0, count: MemoryLayout<sockaddr_in6>.size)
        var size = socklen_t(bytes.count)
        let result = bytes.withUnsafeMutableBytes { getsockname(descriptor, $0.assumingMemoryBound(to: sockaddr.self).baseAddress, &size) }
        let family = Int32(bytes.withUnsafeBytes { $0.loadUnaligned(as: sa_family_t.self) })
        guard result == 0, family == AF_INET || family == AF_INET6 else { return nil }
        let host = ByteBuffer(bytes: family == AF_INET ? bytes[4..<8] : bytes[8..<24])
        return try? SocketAddress(packedIPAddress: host, port: Int(bytes[2]) << 8 | Int(bytes[3]))
    }
}
