import ClusterAPI
import Common
import Foundation
import LogFormat
import TestSupport
import Testing

@testable import ClusterSetup
@testable import kingbus_ctl

/// Reads the files that `init`, `apply` and `kingbus-node install` of earlier releases have written: see `Tests/Fixtures/README.md`.
@Suite struct ReleasedClusterTests {
    private static let endpoints = ["https://kb1:8707", "https://kb2:8707", "https://kb3:8707"]

    @Test(arguments: ReleasedFiles.releasesWithSite) func `the cluster configuration file is read`(release: String) throws {
        let folder = try ReleasedFiles.unpack(release)
        let file = try ClusterFile(reading: folder.path("shop/shop.yaml"))
        #expect(file.name == "shop" && file.access.endpoints == Self.endpoints)
        #expect(file.retention.retainBytes == .at(ByteAmount(count: 200 << 20)))
        #expect(file.servers?.map(\.addition.url) == ["mysql://kingbus@127.0.0.1:28071", "mysql://kingbus@127.0.0.1:28072"])
        #expect(file.servers?.map(\.addition.zone) == ["", "east"])
        #expect(file.isAutomatic == true && file.policy.detectAfter?.seconds == 30 && file.tls?.isRequired == true)
        #expect(file.policy.targetLag?.amount?.seconds == (release == "0.8.0" ? 10 : nil))
        #expect(file.users?.map(\.name) == ["repl"] && file.archive?.keyFile == folder.path("shop/archive.key"))
        #expect(file.access.tokenFile == folder.path("shop/token") && file.access.passwordFile == folder.path("shop/kingbus.password"))
    }

    @Test(arguments: ReleasedFiles.releasesWithSite) func `the ctl file of an installed host is read`(release: String) throws {
        let folder = try ReleasedFiles.unpack(release)
        let installed = folder.path("kb1/etc/kingbus/shop")
        let file = try ConfigurationFile(reading: "\(installed)/ctl.yaml", home: nil)
        #expect(file[.admin] == Self.endpoints.joined(separator: ","))
        #expect(file[.tokenFile] == "\(installed)/token" && file[.authority] == folder.path("kb1/etc/kingbus/shop/ca.pem"))
    }

    @Test(arguments: ReleasedFiles.releasesWithSite) func `the file with which apply has registered the cluster is read`(release: String)
        throws
    {
        let folder = try ReleasedFiles.unpack(release)
        defer { withExtendedLifetime(folder) {} }
        let file = try ConfigurationFile(reading: folder.path("config/kingbus/clusters/shop.yaml"), home: nil)
        let shop = "\(ReleasedFiles.originalRoot)/shop"
        #expect(file[.admin] == Self.endpoints.joined(separator: ",") && file[.tokenFile] == "\(shop)/token")
        #expect(file[.passwordFile] == "\(shop)/kingbus.password" && file[.replicaPasswordFile] == "\(shop)/repl.password")
    }

    @Test(arguments: ReleasedFiles.releasesWithSite)
    func `init changes nothing in the cluster directory, and a renewal keeps its secrets`(release: String) throws {
        let folder = try ReleasedFiles.unpack(release)
        var directory = try ClusterFolder(name: "shop", nodes: ["kb1", "kb2", "kb3"], port: 8707)
        directory.path = folder.path("shop")
        func contents() throws -> [String: String] {
            let names = try FileManager.default.contentsOfDirectory(atPath: directory.path)
            return Dictionary(uniqueKeysWithValues: names.map { ($0, folder.text("shop/\($0)")) })
        }
        func bundle() throws -> NodeBundle { try JSON.decode(NodeBundle.self, from: folder.bytes("shop/kb1.bundle")) }
        let before = try contents()
        let oldBundle = try bundle()
        try directory.write()
        #expect(try contents() == before)

        try directory.write(renewal: ClusterFolder.Renewal())
        #expect(try contents().filter { !$0.key.hasSuffix(".bundle") } == before.filter { !$0.key.hasSuffix(".bundle") })
        let newBundle = try bundle()
        #expect(newBundle[.certificate] != oldBundle[.certificate] && newBundle.admin == oldBundle.admin)
        for file in [NodeBundle.File.secret, .token, .readToken, .authority] { #expect(newBundle[file] == oldBundle[file], "\(file)") }
    }
}
