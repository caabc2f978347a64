import Common
import NIOCore

/// The machine on which this program runs.
enum ThisMachine {
    /// Whether `host:port` leads to one of its network interfaces. This blocks while the name is looked up.
    ///
    /// - Returns: nil if the name cannot be looked up.
    static func has(_ address: String) -> Bool? {
        guard let host = HostPort(parsing: address), let found = try? SocketAddress.makeAddressResolvingHost(host.host, port: 0).ipAddress
        else { return nil }
        // Debian gives the machine's own name the address 127.0.1.1, which no interface lists.
        return found.hasPrefix("127.") || ((try? System.enumerateDevices()) ?? []).contains { $0.address?.ipAddress == found }
    }
}
