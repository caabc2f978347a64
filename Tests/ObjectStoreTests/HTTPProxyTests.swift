import Common
import Synchronization
import TestSupport
import Testing

@testable import ObjectStore

/// The host `127.1` counts as another machine, but it is this one. So no request can leave it, also if the proxy is passed by.
@Suite struct HTTPProxyTests {
    private func proxy(_ endpoint: String, _ variables: [String: String]) throws -> ProxySettings.Proxy? {
        try ProxySettings { variables[$0] }.proxy(for: #require(Endpoint(parsing: endpoint)))
    }

    @Test func `the variables choose the proxy as in botocore, except for this machine`() throws {
        let cases: [(String, [String: String], String?)] = [
            ("https://s3.invalid", ["https_proxy": "http://a:1/", "HTTPS_PROXY": "b:2", "http_proxy": "c:3"], "a:1"),
            ("https://s3.invalid", ["HTTPS_PROXY": "b:2"], "b:2"), ("https://s3.invalid", ["https_proxy": "", "HTTPS_PROXY": "b:2"], nil),
            ("https://s3.invalid", ["http_proxy": "c:3", "all_proxy": "c:3"], nil), ("http://s3.invalid", ["http_proxy": "//c"], "c:80"),
            ("http://127.0.0.1:9000", ["http_proxy": "c:3"], nil), ("https://localhost", ["https_proxy": "socks5://c:3"], nil),
        ]
        for (endpoint, variables, expected) in cases { #expect(try proxy(endpoint, variables)?.address.description == expected) }
        for (list, isExempt) in [
            ("*", true), ("x, .S3.invalid", true), ("b.s3.invalid", true), ("invalid:9000", true), ("invalid:9001", false),
            ("3.invalid", false), ("*.invalid", false), ("x,*", false), (",", false),
        ] { #expect(try (proxy("https://b.s3.invalid:9000", ["https_proxy": "a:1", "NO_PROXY": list]) == nil) == isExempt, "\(list)") }
        #expect(try proxy("https://s3.invalid", ["https_proxy": "u:a%2F:@b@a:1"])?.login == .init(user: "u", password: "a/:@b"))
        for text in ["https://u:hunter2@a:1", "socks5://u:hunter2@a:1", "http://u:hunter2/x@a:1", "http://u:hunter2"] {
            #expect(
                !expectError(.invalidSetting, "https_proxy") { try proxy("https://s3.invalid", ["https_proxy": text]) }.contains("hunter2"))
        }
    }

    /// The mock has the answers of tinyproxy 1.11.
    @Test(arguments: [StoreKind.seaweed, .minio]) func `requests go through a tunnel, and errors name the proxy without its password`(
        kind: StoreKind
    ) async throws {
        let (server, place) = (try await kind.server(), try await kind.place())
        let tunnels = Atomic(0)
        let mock = try MockHTTPServer { request in
            guard request.headers["proxy-authorization"] == "Basic dXNlcjpodW50ZXIy" else { return .answer(.answer(407)) }
            guard request.firstLine.hasPrefix("CONNECT 127.1:\(server.port) ") else { return .answer(.answer(403)) }
            tunnels.add(1, ordering: .relaxed)
            return .tunnel(port: server.port)
        }
        try await onThread {
            let url = place.url.replacing("127.0.0.1", with: "127.1")
            func open(_ url: String, login: String = "user:hunter2@") throws -> any ObjectStore {
                let name = kind == .minio ? "https_proxy" : "http_proxy"
                let variables = [name: "http://\(login)localhost:\(mock.port)"]
                return try StoreURL(parsing: url).open(
                    StoreOptions(credentials: key(), allowsPlainHTTP: true, limits: oneAttempt, environment: { variables[$0] }))
            }
            let (store, bytes) = (try open(url), pattern(1 << 20))
            try store.put("a", bytes)
            #expect(try store.has("a", bytes) && tunnels.load(ordering: .relaxed) > 0)
            expectError(.unreachable, "through the proxy localhost:\(mock.port)", "password") { try open(url, login: "").delete("a") }
            let other = url.replacing("127.1:\(server.port)", with: "127.1:\(mock.port)")
            #expect(!expectError(.unreachable, "rejected CONNECT") { try open(other).delete("a") }.contains("hunter2"))
        }
    }

    @Test func `STS is asked through the proxy, but the metadata service and a container's agent are not`() async throws {
        let proxied = Atomic(0)
        let direct = Atomic(0)
        let proxy = try MockHTTPServer { _ in
            proxied.add(1, ordering: .relaxed)
            return .close
        }
        let service = try MockHTTPServer { _ in
            direct.add(1, ordering: .relaxed)
            return .close
        }
        try await onThread {
            let (address, folder) = ("127.1:\(service.port)", try TemporaryFolder())
            func fail(_ parameters: String, _ variables: [String: String]) -> String {
                let all = variables.merging(["http_proxy": proxy.endpoint, "https_proxy": proxy.endpoint]) { own, _ in own }
                return expectError(.unreachable) {
                    try openStore("s3://b?endpoint=\(service.endpoint)" + parameters, environment: all).delete("a")
                }
            }
            #expect(fail("&auth=instance", ["AWS_EC2_METADATA_SERVICE_ENDPOINT": "http://" + address]).contains("metadata service"))
            #expect(direct.load(ordering: .relaxed) > 0 && proxied.load(ordering: .relaxed) == 0)
            let token = try folder.write("token", to: "token")
            let web = ["AWS_WEB_IDENTITY_TOKEN_FILE": token, "AWS_ROLE_ARN": "r", "AWS_ENDPOINT_URL_STS": "https://" + address]
            #expect(fail("", web).contains("through the proxy") && proxied.load(ordering: .relaxed) > 0)
            let agent = CredentialSource.container(try #require(Endpoint(parsing: "http://" + address)), authorization: nil)
            expectError(.cancelled) {
                try CredentialRequests.fetch(agent, at: 0) { _ in
                    []
                } send: { request, _, _ throws(StoreError) in
                    #expect(request.isDirect)
                    throw .cancelled
                }
            }
        }
    }
}
