/// A host and a TCP port, written as `host:port`. An IPv6 address is written in brackets.
public struct HostPort: Hashable, Sendable, CustomStringConvertible {
    public var host: String
    public var port: UInt16

    public init(host: String, port: UInt16) {
        self.host = host
        self.port = port
    }

    /// Returns nil if the host is empty, an IPv6 address has no brackets, or the port is not a number from 0 to 65535. Also returns nil if
    /// there is neither a port nor a default.
    public init?(parsing text: some StringProtocol, defaultPort: UInt16? = nil) {
        var host = Substring(text)
        var portText: Substring?
        if host.first == "[" {
            guard let bracket = host.firstIndex(of: "]") else { return nil }
            let behind = host[host.index(after: bracket)...]
            host = host[host.index(after: host.startIndex)..<bracket]
            if !behind.isEmpty {
                guard behind.first == ":" else { return nil }
                portText = behind.dropFirst()
            }
        } else if let colon = host.lastIndex(of: ":") {
            guard host.firstIndex(of: ":") == colon else { return nil }
            portText = host[host.index(after: colon)...]
            host = host[..<colon]
        }
        guard !host.isEmpty else { return nil }
        if let portText {
            guard portText.first != "+", let port = UInt16(portText) else { return nil }
            self.port = port
        } else {
            guard let defaultPort else { return nil }
            port = defaultPort
        }
        self.host = String(host)
    }

    public var description: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }

    /// Whether only this machine can reach the address.
    ///
    /// A name that only begins like an address, such as `127.example.com`, is not a loopback address.
    public var isLoopback: Bool {
        let name = host.lowercased()
        let parts = name.split(separator: ".", omittingEmptySubsequences: false)
        let isLoopbackIPv4 = parts.count == 4 && parts[0] == "127" && parts.allSatisfy { UInt8($0) != nil }
        return isLoopbackIPv4 || name == "localhost" || name == "::1"
    }

    /// Whether the address means all addresses of a machine: `0.0.0.0`, `::`, and others that have only zeros. A server can listen on such
    /// an address, but other machines cannot reach the server by it.
    public var isWildcard: Bool {
        host.allSatisfy { $0 == "0" || $0 == "." || $0 == ":" }
    }
}
