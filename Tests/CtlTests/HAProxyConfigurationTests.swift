import ArgumentParser
import Common
import Foundation
import Testing

@testable import kingbus_ctl

/// What `export --haproxy` prints. The integration tests run it in a real HAProxy.
@Suite struct HAProxyConfigurationTests {
    private static func configuration(
        nodes: [String] = ["https://kb1:8707"], hasOwnAuthority: Bool = true, _ addresses: String...
    ) throws(ToolError) -> HAProxyConfiguration {
        try HAProxyConfiguration(
            endpoints: nodes, hasOwnAuthority: hasOwnAuthority, servers: zip(1..., addresses).map { ("db\($0)", $1) })
    }

    @Test("the integration tests run the configuration that the quick start's cluster exports")
    func fixture() throws {
        let root = (0..<3).reduce(URL(filePath: #filePath)) { url, _ in url.deletingLastPathComponent() }
        let fixture = try String(contentsOf: root.appending(path: "Tests/Fixtures/haproxy.cfg"), encoding: .utf8)
        let text = try Self.configuration(nodes: (1...3).map { "https://kb\($0):8707" }, "db1:3306", "db2:3306", "db3:3306").text
        #expect(text == fixture, "\(text)")
    }

    @Test("IP addresses need no resolver, and nodes without TLS no CA")
    func addresses() throws {
        let text = try Self.configuration(nodes: ["http://10.0.0.1", "http://[::1]:8707"], "10.0.0.5:3310", "[fd00::5]:3306").text
        #expect(!text.contains("resolvers") && !text.contains("ssl"))
        for line in [
            "server node1 10.0.0.1:80 check", "server node2 [::1]:8707 check", "server db1 10.0.0.5:3310 track is_primary/db1",
            "server db2 [fd00::5]:3306 track is_replica/db2",
        ] { #expect(text.contains("    \(line)\n")) }
    }

    @Test("without a CA of its own, HAProxy trusts those of the system")
    func systemAuthority() throws {
        let text = try Self.configuration(nodes: ["https://kb.example.com"], hasOwnAuthority: false, "db1:3306").text
        #expect(text.contains("server node1 kb.example.com:443 check ssl verify required ca-file @system-ca\n"))
    }

    @Test("only names without a domain are reported")
    func domains() throws {
        #expect(try Self.configuration("db1.example.com:3306", "db2:3306", "10.0.0.3:3306", "[::1]:3306").serversWithoutDomain == ["db2"])
    }

    @Test("an address cannot add words to the configuration", arguments: ["db1 backup:3306", "db1\nglobal:1", "unix@db1:1", "$HOST:1", ""])
    func strangeAddress(address: String) {
        #expect(throws: ToolError.self) { try Self.configuration(address) }
    }

    @Test("a cluster without servers has no configuration")
    func noServers() { #expect(throws: ToolError.self) { try Self.configuration() } }

    @Test("with a prefix, no section, variable, file or port of another cluster is used")
    func prefix() throws {
        let text = try HAProxyConfiguration(
            endpoints: ["https://kb1:8707"], hasOwnAuthority: true, servers: [("db1", "db1:3310")], prefix: "crm",
            ports: .init(writers: 1, readers: 2, checks: 3)
        ).text
        let plain = try Self.configuration("db1:3310").text
        let ports = ["bind :3306": "bind :1", "bind :3316": "bind :2", ":8700": ":3"]
        #expect(text.replacing("crm_", with: "") == ports.reduce(plain) { $0.replacing($1.key, with: $1.value) })
        #expect(!text.contains(/(listen|backend|resolvers|track) (?!crm_)|(proc\.|nbsrv\(|srv_is_up\(|haproxy\/)(?!crm_)/), "\(text)")
    }

    @Test(
        "a prefix needs three different ports, and cannot add words",
        arguments: [
            "--haproxy --prefix crm", "--haproxy --prefix a-b --ports 1,2,3", "--haproxy --ports 1,2", "--haproxy --ports 1,2,2",
            "--haproxy --ports 1,2,70000", "--ports 1,2,3",
        ])
    func wrongOptions(line: String) throws {
        #expect(
            try ExportCommand.parse(["--haproxy", "--prefix", "a_1", "--ports", "1,2,3"]).ports == .init(writers: 1, readers: 2, checks: 3))
        #expect(throws: (any Error).self) { try ExportCommand.parse(line.split(separator: " ").map(String.init)) }
    }

    @Test("--haproxy takes no name")
    func name() throws {
        #expect(try ExportCommand.parse(["--haproxy"]).haproxy)
        #expect(throws: (any Error).self) { try ExportCommand.parse(["--haproxy", "shop"]) }
    }
}
