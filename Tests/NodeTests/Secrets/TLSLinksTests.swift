import ClusterAPI
import LogFormat
import MySQLClient
import MySQLWire
import NIOSSL
import NodeBase
import NodeStatus
import TestSupport
import Testing

@testable import kingbus_node

/// Which certificates the links of a node depend on. One file has the CAs of the company and of the nodes, and a third one that signs nothing.
@Suite struct TLSLinksTests {
    private let folder: TemporaryFolder
    private let company: Certificate
    private let nodes: Certificate
    private let trust: String

    init() throws {
        folder = try TemporaryFolder()
        company = try Certificate(name: "company", extensions: Certificate.authorityExtensions)
        nodes = try Certificate(name: "nodes", extensions: Certificate.authorityExtensions)
        let unused = try Certificate(name: "unused", extensions: Certificate.authorityExtensions)
        trust = try folder.write(unused.pem + company.pem + nodes.pem, to: "trust.pem")
    }

    private func presented(_ name: String, by issuer: Certificate) throws -> PeerCertificate {
        let certificate = try NIOSSLCertificate(bytes: Array(try Certificate(name: name, issuer: issuer).pem.utf8), format: .pem)
        return PeerCertificate(bytes: try certificate.toDERBytes(), begin: 0, end: 0)
    }

    /// The subjects of the alerts one day before the first end.
    private func subjects(_ links: TLSLinks) -> Set<String> {
        let found = links.certificates()
        let time = (found.first?.end ?? 0) - 86_400
        #expect(found.allSatisfy { $0.alert(at: time - 21 * 86_400) == nil })
        let messages = found.compactMap { $0.alert(at: time)?.message }
        #expect(Set(messages).count == found.count)
        return Set(messages.map { $0.replacing(/\ expires on .*/, with: "") })
    }

    @Test func `a link to a server depends on the CA that has signed it, and on the client certificate`() throws {
        let client = try folder.write(try Certificate(name: "client", issuer: company).pem, to: "client.pem")
        let link = LinkTLS(mode: .verifyCA, authority: trust, certificate: client, key: "key")
        var links = TLSLinks()
        for name in ["db1", "db2"] {
            links.servers.append(.init(name: name, link: link, certificate: try presented(name, by: company), isRegistered: name == "db1"))
        }
        let expected: Set<String> = [
            "the CA CN=company in \(trust)", "the client certificate \(client) (ssl-cert)", "the certificate of the upstream db2",
        ]
        #expect(subjects(links) == expected)
    }

    @Test func `a port depends on its CA also through an intermediate one, unless an option has that alert already`() throws {
        let middle = try Certificate(name: "middle", extensions: Certificate.authorityExtensions, issuer: nodes)
        let own = try folder.write(try Certificate(name: "kb1", issuer: middle).pem + middle.pem, to: "node.pem")
        var links = TLSLinks(ports: [.init(certificate: own, authority: trust), .init(certificate: own, authority: folder.path("missing"))])
        #expect(subjects(links) == ["the CA CN=nodes in \(trust)"])
        links.options = links.certificates().map { CertificateDates(option: "peer-tls-ca", file: trust, begin: 0, end: $0.end) }
        #expect(subjects(links).isEmpty)
    }

    @Test func `a reader depends on its certificate and on the CA of that one`() throws {
        let malformed = PeerCertificate(bytes: [1, 2, 3], begin: 0, end: 0)
        let links = TLSLinks(readers: [try presented("cdc", by: company): "db3", malformed: "db4"], readerAuthority: trust)
        #expect(subjects(links) == ["the client certificate CN=cdc of the binlog client db3", "the CA CN=company in \(trust)"])
    }
}
