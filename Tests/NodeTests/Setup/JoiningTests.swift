import ClusterAPI
import Common
import Foundation
import Hummingbird
import NIOSSL
import Testing

@testable import NodeAdmin
@testable import NodeBase
@testable import kingbus_node

@Suite struct JoiningTests {
    private func joining(_ url: String, token: String? = nil, authority: String? = nil) -> Joining {
        Joining(
            urls: [url], addition: MemberAddition(name: "n4", peer: "kb4:7707"), token: token.map { SecretBytes(Array($0.utf8)) },
            authority: authority)
    }

    @Test func `a node sends its name, its peer address and the cluster's token`() async throws {
        let fixture = AdminFixture()
        let tokens = AdminTokens(full: AdminFixture.fullToken, read: AdminFixture.readToken)
        try await fixture.server(tokens: tokens).whileRunning { bound in
            try await joining("http://\(bound)", token: "full-secret").ask()
            #expect(fixture.changed == ["add n4 kb4:7707"])
            for token in [nil, "wrong", "read-secret"] {
                let error = await #expect(throws: NodeError.self) { try await self.joining("http://\(bound)", token: token).ask() }
                #expect(error?.exitCode == 77)
            }
            #expect(fixture.changed.count == 1)
        }
    }

    @Test func `the cluster's reason for a refusal is reported, and the node may ask again`() async throws {
        let fixture = AdminFixture()
        fixture.follow { _ throws(AdminError) in
            throw AdminError(.conflict, code: .nameTaken, message: "'n4' is a member already", hint: "Remove it first.")
        }
        try await fixture.server().whileRunning { bound in
            let error = await #expect(throws: NodeError.self) { try await self.joining("http://\(bound)").ask() }
            #expect(
                error?.description
                    == "this node cannot join the cluster: http://\(bound): 'n4' is a member already. Remove it first.")
            #expect(error?.exitCode == 1)
        }
    }

    @Test func `a cluster that does not answer is no reason to give up`() async {
        let error = await #expect(throws: NodeError.self) { try await joining("http://127.0.0.1:1").ask() }
        #expect(error?.exitCode == 1)
        #expect(error?.description.contains("no node responds: http://127.0.0.1:1") == true)
    }

    @Test func `a member has a cluster, and a refused connection proves nothing`() async throws {
        let fixture = AdminFixture()
        try await fixture.server().whileRunning { bound in
            let found = await joining("http://\(bound)").findCluster()
            #expect(found == .cluster)
        }
        let silent = await joining("http://127.0.0.1:1").findCluster()
        #expect(silent != .cluster && silent != .noCluster)
    }

    @Test func `with TLS, the cluster's certificate must be signed by the given CA`() async throws {
        let certificates = try NIOSSLCertificate.fromPEMBytes(Array(AdminCertificate.certificate.utf8))
        let tls = TLSConfiguration.makeServerConfiguration(
            certificateChain: certificates.map { .certificate($0) },
            privateKey: .privateKey(try NIOSSLPrivateKey(bytes: Array(AdminCertificate.key.utf8), format: .pem)))
        let fixture = AdminFixture()
        let server = AdminServer(
            listen: HostPort(host: "127.0.0.1", port: 0), tls: tls, routes: fixture.routes, logger: AdminFixture.logger)
        let file = FileManager.default.temporaryDirectory.appending(path: "kingbus-ca-\(UInt32.random(in: .min ... .max)).pem").path
        try AdminCertificate.certificate.write(toFile: file, atomically: false, encoding: .utf8)
        defer { try? FileManager.default.removeItem(atPath: file) }
        try await server.whileRunning { bound in
            await #expect(throws: NodeError.self) { try await self.joining("https://localhost:\(bound.port)").ask() }
            #expect(fixture.changed.isEmpty)
            try await joining("https://localhost:\(bound.port)", authority: file).ask()
            #expect(fixture.changed == ["add n4 kb4:7707"])
        }
    }

    @Test(arguments: [true, false]) func `only an empty node has no cluster, whatever its message is`(isEmpty: Bool) async throws {
        let server = AdminServer(
            listen: HostPort(host: "127.0.0.1", port: 0), tokens: AdminTokens(full: AdminFixture.fullToken),
            phase: Reloadable(StartPhase(text: "any wording", isEmpty: isEmpty)), logger: AdminFixture.logger)
        try await server.whileRunning { bound in
            let found = await joining("http://\(bound)", token: "full-secret").findCluster()
            #expect((found == .noCluster) == isEmpty)
        }
    }
}
