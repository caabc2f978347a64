import ArgumentParser
import TestSupport
import Testing

@testable import NodeBase
@testable import kingbus_node

/// Reads the bundles and the installed hosts of earlier releases: see `Tests/Fixtures/README.md`.
@Suite struct ReleasedHostTests {
    /// Where the fixtures have the files of the host kb1.
    private static let installed = "kb1/etc/kingbus/shop"

    private func configuration(at path: String) throws -> NodeConfiguration {
        try NodeConfiguration(try #require(try KingbusNode.parseAsRoot(["--config", path]) as? KingbusNode))
    }

    @Test(arguments: ReleasedFiles.releasesWithSite) func `the options that install has written are read`(release: String) throws {
        let folder = try ReleasedFiles.unpack(release)
        let options = folder.text("\(Self.installed)/kingbus.yaml").replacing(ReleasedFiles.originalRoot, with: folder.path)
        let node = try configuration(at: try folder.write(options, to: "kingbus.yaml"))
        #expect(node.name == "kb1" && node.clusterName == "shop")
        #expect(node.dataDirectory == folder.path("kb1/var/lib/kingbus-shop") && node.secretFile == folder.path("\(Self.installed)/secret"))
        #expect(node.initialCluster?.entries.map(\.name) == ["kb1", "kb2", "kb3"])
        #expect("\(node.mysqlListen)" == "0.0.0.0:3307" && "\(node.adminAdvertise)" == "kb1:8707")
        #expect(node.peerTLS != nil && node.adminToken != nil && node.adminReadToken != nil)
        #expect(node.replicaUser?.name == (release == "0.7.0" ? "repl" : nil) && node.mysqlRequiresUser == (release == "0.8.0"))
    }

    @Test(arguments: ReleasedFiles.releasesWithSite) func `a node's bundle is installed on a new host`(release: String) throws {
        let folder = try ReleasedFiles.unpack(release)
        try InstallCommand.parse([folder.path("shop/kb2.bundle"), "--prefix", folder.path("kb2")]).run()
        let node = try configuration(at: folder.path("kb2/etc/kingbus/shop/kingbus.yaml"))
        #expect(node.name == "kb2" && node.clusterName == "shop" && "\(node.peerAdvertise)" == "kb2:7707")
        #expect(node.replicaUser?.name == (release == "0.7.0" ? "repl" : nil))
        for name in ["secret", "token", "read-token", "ca.pem"] {
            #expect(try folder.bytes("kb2/etc/kingbus/shop/\(name)") == folder.bytes("shop/\(name)"), "\(name)")
        }
    }

    @Test(arguments: ReleasedFiles.releasesWithSite, [("client", "read-token"), ("database", "token")])
    func `a bundle without a node installs one token and no secret`(release: String, host: (bundle: String, token: String)) throws {
        let folder = try ReleasedFiles.unpack(release)
        try InstallCommand.parse([folder.path("shop/\(host.bundle).bundle"), "--prefix", folder.path("host")]).run()
        #expect(try folder.bytes("host/etc/kingbus/shop/\(host.token)") == folder.bytes("shop/\(host.token)"))
        #expect(folder.text("host/etc/kingbus/shop/ctl.yaml").contains("token-file: \(host.token)\n"))
        #expect(folder.text("host/etc/kingbus/shop/secret").isEmpty)
    }

    @Test(arguments: ReleasedFiles.releasesWithSite) func `installing a host's bundle again changes none of its files`(release: String)
        throws
    {
        let folder = try ReleasedFiles.unpack(release)
        let names = ["kingbus.yaml", "ctl.yaml", "secret", "token", "read-token", "ca.pem", "node.pem", "node.key"]
        let before = try names.map { try folder.bytes("\(Self.installed)/\($0)") }
        try InstallCommand.parse([folder.path("shop/kb1.bundle"), "--prefix", folder.path("kb1")]).run()
        #expect(try names.map { try folder.bytes("\(Self.installed)/\($0)") } == before)
    }
}
