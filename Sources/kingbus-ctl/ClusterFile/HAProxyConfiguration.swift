import ArgumentParser
import Common

/// The sections of a configuration for HAProxy 2.6 or newer that lead writers to the primary, and readers to the replicas.
///
/// HAProxy asks the nodes about each server. It never connects to MySQL only for a check, because MySQL blocks a host after too many
/// unfinished logins.
struct HAProxyConfiguration {
    /// The ports at which HAProxy listens.
    struct Ports: Hashable {
        var writers: UInt16 = 3306
        var readers: UInt16 = 3316
        /// It leads HAProxy's own checks to a node.
        var checks: UInt16 = 8700
    }

    /// Begins each name that must be unique in HAProxy. It is empty, or ends with an underscore.
    private let prefix: String
    private let ports: Ports
    /// The admin port of each node, with its options for TLS.
    private let nodes: [(address: HostPort, tls: String)]
    private let servers: [(name: String, address: HostPort)]

    /// - Parameters:
    ///   - endpoints: the URLs of the nodes' admin ports.
    ///   - hasOwnAuthority: false if a CA that the system trusts has signed the nodes' certificates.
    ///   - servers: the registered servers, with their addresses as `host:port`.
    ///   - prefix: for the names of the sections and of the CA's file; see ``isPrefix(_:)``.
    /// - Throws: if there is no server, or an address has a character that HAProxy could read as a part of its language.
    init(
        endpoints: [String], hasOwnAuthority: Bool, servers: [(name: String, address: String)], prefix: String? = nil,
        ports: Ports = Ports()
    ) throws(ToolError) {
        guard !servers.isEmpty else {
            throw ToolError(.failure, "no MySQL server is registered", hint: "see kingbus-ctl servers add --help")
        }
        (self.prefix, self.ports) = (prefix.map { $0 + "_" } ?? "", ports)
        let tls = " ssl verify required ca-file \(hasOwnAuthority ? "/etc/haproxy/\(self.prefix)kingbus.pem" : "@system-ca")"
        nodes = try endpoints.map { (url) throws(ToolError) in
            let hasTLS = url.hasPrefix("https://")
            return (try Self.address(url.trimmingPrefix(hasTLS ? "https://" : "http://"), port: hasTLS ? 443 : 80), hasTLS ? tls : "")
        }
        self.servers = try servers.map { (server) throws(ToolError) in (server.name, try Self.address(server.address[...], port: 3306)) }
    }

    /// The prefix is also in the name of a variable, which allows fewer characters than that of a section.
    static func isPrefix(_ text: String) -> Bool {
        !text.isEmpty && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") }
    }

    private var checkAddress: String { "127.0.0.1:\(ports.checks)" }

    private static func address(_ text: Substring, port: UInt16) throws(ToolError) -> HostPort {
        guard let address = HostPort(parsing: text, defaultPort: port),
            address.host.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "-_.:".contains($0)) })
        else { throw ToolError(.failure, "HAProxy cannot use the address \(TerminalText.escaped(String(text), upTo: 100))") }
        return address
    }

    /// The servers whose host names have no domain. HAProxy does not search domains, so it probably cannot follow their addresses.
    var serversWithoutDomain: [String] { servers.filter { $0.address.isName && !$0.address.host.contains(".") }.map(\.name) }

    var text: String {
        let hasNames = (nodes.map(\.address) + servers.map(\.address)).contains(where: \.isName)
        let sections = [Self.global] + (hasNames ? [resolvers] : []) + [Self.defaults, nodeSection, checks, writers, readers]
        return sections.joined(separator: "\n\n") + "\n"
    }

    private static let global: String = """
        global
            # After a reload, the old process runs no health checks, so its clients would miss a failover.
            hard-stop-after 30s
            max-spread-checks 10ms
        """

    private var resolvers: String {
        """
        # The lines with ":dns" follow DNS changes. The others keep the address that was resolved at startup.
        resolvers \(prefix)dns
            parse-resolv-conf
            hold nx 24h
            hold timeout 24h
            hold refused 24h
            hold other 24h
        """
    }

    private static let defaults: String = """
        defaults
            mode tcp
            option allbackups
            timeout connect 1s
            timeout check 2s
            timeout client 8h
            timeout server 8h
            default-server init-addr libc,none resolve-prefer ipv4 resolve-opts allow-dup-ip
        """

    /// A name that only /etc/hosts or a search domain has is unknown to HAProxy's resolver, which turns its server off after the `hold`
    /// time. So each name also has a line without the resolver.
    private var followingDNS: String { "resolvers \(prefix)dns init-addr none" }

    private var nodeSection: String {
        let lines = zip(1..., nodes).flatMap { number, node in
            ["server node\(number) \(node.address) check\(node.tls)"]
                + (node.address.isName ? ["server node\(number):dns \(node.address) check \(followingDNS)\(node.tls)"] : [])
                + ["server node\(number):any \(node.address) backup\(node.tls)"]
        }
        return """
            # The admin ports of the nodes. The backup entries are used while no node has a leader.
            listen \(prefix)kingbus
                bind \(checkAddress)
                option httpchk GET /readyz
                option redispatch 1
                default-server inter 500ms fall 2 rise 1
            \(Self.indented(lines))
            """
    }

    private var checks: String {
        let lines = Self.indented(servers.map { "server \($0.name) \(checkAddress)" })
        return """
            backend \(prefix)is_primary
                option httpchk
                http-check send meth GET uri-lf /v1/servers/%[srv_name]/primary
                http-check expect status 200
                http-check set-var(proc.\(prefix)has_primary) bool(true)
                default-server check inter 300ms fastinter 100ms fall 2 rise 1
            \(lines)

            backend \(prefix)is_replica
                option httpchk
                http-check send meth GET uri-lf /v1/servers/%[srv_name]/replica?max_lag=5
                default-server check inter 1s fall 2 rise 1
            \(lines)
            """
    }

    /// `init-state down` would do this, but needs HAProxy 3.1. A MySQL client sends nothing before the server's greeting, so HAProxy
    /// evaluates the rules only at the beginning and at the end of the delay.
    private var delay: [String] { ["acl checked nbsrv(\(prefix)is_primary) le 1", "tcp-request inspect-delay 500ms"] }

    private var waitForChecks: String {
        Self.indented(
            delay + ["tcp-request content accept if checked", "tcp-request content reject if WAIT_END !checked"])
    }

    /// The result of a check reaches `primary` a moment after `is_primary`, and another thread can accept a client in between. So these
    /// rules choose by `is_primary`. HAProxy skips a rule whose server is down.
    private var choiceOfPrimary: String {
        Self.indented(
            servers.flatMap { name, address in
                (address.isName ? ["\(name):dns", name] : [name]).map { "use-server \($0) if { srv_is_up(\(prefix)is_primary/\(name)) }" }
            })
    }

    /// Without a primary, the server that is checked last would be the only one that still counts as up.
    private var waitForPrimary: String {
        Self.indented(
            delay + [
                "tcp-request content accept if checked { var(proc.\(prefix)has_primary) -m found }",
                "tcp-request content reject if WAIT_END",
            ])
    }

    private var writers: String {
        """
        # Until its first health check, every server is treated as the primary. New clients wait for that check.
        listen \(prefix)primary
            bind :\(ports.writers)
        \(waitForPrimary)
        \(choiceOfPrimary)
            default-server on-marked-down shutdown-sessions
        \(serverLines(tracking: "\(prefix)is_primary"))
        """
    }

    private var readers: String {
        """
        listen \(prefix)replicas
            bind :\(ports.readers)
        \(waitForChecks)
            use_backend \(prefix)primary if { nbsrv(\(prefix)is_replica) eq 0 }
        \(serverLines(tracking: "\(prefix)is_replica"))
        """
    }

    private func serverLines(tracking backend: String) -> String {
        Self.indented(
            servers.flatMap { name, address in
                let rest = "\(address) track \(backend)/\(name)"
                guard address.isName else { return ["server \(name) \(rest)"] }
                return ["server \(name):dns \(rest) \(followingDNS)", "server \(name) \(rest) backup"]
            })
    }

    private static func indented(_ lines: [String]) -> String { lines.map { "    " + $0 }.joined(separator: "\n") }
}

extension HAProxyConfiguration.Ports: ExpressibleByArgument {
    /// Reads three different ports, as in `3306,3316,8700`.
    init?(argument: String) {
        let ports = argument.split(separator: ",", omittingEmptySubsequences: false).map { UInt16($0) ?? 0 }
        guard ports.count == 3, Set(ports).count == 3, !ports.contains(0) else { return nil }
        self.init(writers: ports[0], readers: ports[1], checks: ports[2])
    }
}

extension HostPort {
    /// Whether the host is not an IP address.
    fileprivate var isName: Bool { !host.contains(":") && !host.allSatisfy { $0.isNumber || $0 == "." } }
}
