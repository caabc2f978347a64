import Common
import NIOCore

/// The machine on which this program runs.
enum ThisMachine {
    /// Whether `host:port` leads to one of its network interfaces. This blocks while the name is looked up.
    ///
    /// - Returns: nil if the name cannot be looked up.
    static func has(_ address: String) -> Bool? {
        guard let host = HostPort(parsing: address), let found = try? SocketAddress.makeAddressResolvingHost(host.host, port: 0)
        else { return nil }
        return ((try? System.enumerateDevices()) ?? []).contains {
            interface(at: $0.address, netmask: $0.netmask, named: $0.name, has: found)
        }
    }

    /// The loopback interface has all addresses of its network. Debian gives the machine's own name one of them, 127.0.1.1.
    static func interface(at own: SocketAddress?, netmask: SocketAddress?, named name: String, has other: SocketAddress) -> Bool {
        func bytes(_ address: SocketAddress?) -> [UInt8] { address?.ipAddress?.split(separator: ".").compactMap { UInt8($0) } ?? [] }
        let (first, second, mask) = (bytes(own), bytes(other), bytes(netmask))
        guard name == "lo", [first, second, mask].allSatisfy({ $0.count == 4 }) else { return own?.ipAddress == other.ipAddress }
        return mask.indices.allSatisfy { first[$0] & mask[$0] == second[$0] & mask[$0] }
    }
}
