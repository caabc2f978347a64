import Glibc

/// An IPv4 address and port as the socket calls take them.
struct SocketAddress {
    private var storage = sockaddr_in()

    /// - Parameter host: in the machine's byte order, as INADDR_LOOPBACK.
    init(_ host: UInt32, _ port: UInt16) {
        storage.sin_family = sa_family_t(AF_INET)
        storage.sin_port = port.bigEndian
        storage.sin_addr.s_addr = host.bigEndian
    }

    /// The original destination of a connection that the firewall has redirected to this process.
    init?(originalTargetOf socket: Int32) {
        let originalTarget: Int32 = 80  // SO_ORIGINAL_DST of linux/netfilter_ipv4.h
        var size = socklen_t(MemoryLayout<sockaddr_in>.size)
        guard getsockopt(socket, Int32(IPPROTO_IP), originalTarget, &storage, &size) == 0 else { return nil }
    }

    /// The other end of a connection; nil if it is not connected.
    init?(peerOf socket: Int32) {
        var size = socklen_t(MemoryLayout<sockaddr_in>.size)
        guard with({ address, _ in getpeername(socket, UnsafeMutablePointer(mutating: address), &size) }) == 0 else { return nil }
    }

    var port: UInt16 { UInt16(bigEndian: storage.sin_port) }

    mutating func with<Result>(_ body: (UnsafePointer<sockaddr>, socklen_t) -> Result) -> Result {
        withUnsafePointer(to: &storage) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) { body($0, socklen_t(MemoryLayout<sockaddr_in>.size)) }
        }
    }
}
