import Common
import Glibc
import NIOCore

/// Addresses at which a program on this machine can listen.
enum LocalAddress {
    static let loopback = "127.0.0.1"

    /// The address from which this machine reaches a server. This sends nothing, but blocks while the name is looked up.
    static func host(towards server: HostPort) throws(ToolError) -> String {
        guard !server.isLoopback else { return loopback }
        guard let remote = try? SocketAddress.makeAddressResolvingHost(server.host, port: Int(server.port)) else {
            throw ToolError(.unreachable, "\(server): cannot resolve the host name")
        }
        guard let host = ownAddress(ofSocket: SOCK_DGRAM, after: connect, remote)?.ipAddress else {
            throw ToolError(.unreachable, "\(server): no route to host")
        }
        return host
    }

    /// A port that is free now.
    ///
    /// - Parameter host: an IP address of this machine.
    static func freePort(at host: String) throws(ToolError) -> HostPort {
        guard let any = try? SocketAddress(ipAddress: host, port: 0), let port = ownAddress(ofSocket: SOCK_STREAM, after: bind, any)?.port
        else { throw .system("cannot open a port on \(host)") }
        return HostPort(host: host, port: UInt16(port))
    }

    /// The address that the kernel gives a new socket in `call`; nil if that fails.
    private static func ownAddress(
        ofSocket type: __socket_type, after call: (Int32, UnsafePointer<sockaddr>?, socklen_t) -> Int32, _ address: SocketAddress
    ) -> SocketAddress? {
        let socket = socket(address.protocol.rawValue, Int32(type.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard socket >= 0 else { return nil }
        defer { close(socket) }
        guard address.withSockAddr({ call(socket, $0, socklen_t($1)) }) == 0 else { return nil }
        var (storage, size) = (sockaddr_storage(), socklen_t(MemoryLayout<sockaddr_storage>.size))
        return withUnsafeMutableBytes(of: &storage) { bytes in
            guard getsockname(socket, bytes.assumingMemoryBound(to: sockaddr.self).baseAddress, &size) == 0 else { return nil }
            return address.protocol == .inet
                ? SocketAddress(bytes.load(as: sockaddr_in.self)) : SocketAddress(bytes.load(as: sockaddr_in6.self))
        }
    }
}
