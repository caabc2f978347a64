import Common

/// Chooses the HTTP proxy of a request from `https_proxy`, `http_proxy` and `no_proxy`, by the rules of botocore.
///
/// Unlike there, a loopback address never has a proxy. It would mean the proxy's machine, and a request without TLS would leave this one.
struct ProxySettings: Sendable {
    struct Proxy: Hashable, Sendable {
        struct Login: Hashable, Sendable {
            var user: String
            var password: String
        }

        var address: HostPort
        var login: Login?
    }

    let environment: @Sendable (String) -> String?

    /// - Throws: `invalidSetting`. The message does not repeat the variable's value, which may have a password.
    func proxy(for endpoint: Endpoint) throws(StoreError) -> Proxy? {
        let name = endpoint.usesTLS ? "https_proxy" : "http_proxy"
        guard !endpoint.address.isLoopback, let text = variable(name), !isExempt(endpoint) else { return nil }
        let wrong = StoreError(
            .invalidSetting,
            "\(name) or \(name.uppercased()) must have the form http://host:port or http://user:password@host:port; "
                + "https:// and SOCKS proxies are not supported, and / in a password must be written as %2F")
        let rest = text.trimmingPrefix("http:").trimmingPrefix("//")
        let authority = rest.prefix { $0 != "/" }
        let at = authority.lastIndex(of: "@")
        guard rest[authority.endIndex...].count <= 1,
            let server = Endpoint(parsing: "http://" + (at.map { authority[$0...].dropFirst() } ?? authority))
        else { throw wrong }
        let parts = at.map { authority[..<$0].split(separator: ":", maxSplits: 1) } ?? []
        guard parts.count == 2 else { return Proxy(address: server.address) }
        let login = parts.map { PercentCoding.decoded($0) ?? String($0) }
        return Proxy(address: server.address, login: Proxy.Login(user: login[0], password: login[1]))
    }

    /// `no_proxy` is `*`, or a list of hosts and domains, each with or without a port.
    private func isExempt(_ endpoint: Endpoint) -> Bool {
        guard let list = variable("no_proxy") else { return false }
        let host = endpoint.address.host
        let names = [host.contains(":") ? "[\(host)]" : host, endpoint.authority]
        return list == "*"
            || list.split(separator: ",").map { trimmed($0).drop { $0 == "." }.lowercased() }.contains { entry in
                !entry.isEmpty && names.contains { $0 == entry || $0.hasSuffix("." + entry) }
            }
    }

    /// The name in lower case wins, also if its value is empty.
    private func variable(_ name: String) -> String? {
        (environment(name) ?? environment(name.uppercased())).flatMap { $0.isEmpty ? nil : $0 }
    }
}
