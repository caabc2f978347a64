import TestSupport
import Testing

@testable import Proxy

/// Reads the state files of the proxies of earlier releases: see `Tests/Fixtures/README.md`.
@Suite struct ReleasedStateFileTests {
    @Test(arguments: [("0.7.0", 38), ("0.8.0", 41)] as [(String, UInt64)])
    func `the file has the last primary`(release: String, index: UInt64) throws {
        let folder = try ReleasedFiles.unpack(release)
        defer { withExtendedLifetime(folder) {} }
        let primary = try #require(try StateFile(path: folder.path("proxy.json"), endpoints: ["https://kb2:8707"]).read()?.primary)
        #expect(primary.server == Destination(name: "db2", address: "127.0.0.1:28072") && primary.former == nil)
        #expect(primary.epoch == 2 && primary.index == index && primary.isRegistered)
    }
}
