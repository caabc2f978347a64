import Common
import LogFormat
import LogStore
import ObjectStore
import TestSupport
import Testing

@testable import Archive

/// Reads the encrypted archives of earlier releases, and compares them with the data directories of the same clusters: see
/// `Tests/Fixtures/README.md`.
@Suite struct ReleasedArchiveTests {
    private static let releases = ["0.5.0", "0.6.0", "0.7.0", "0.8.0"]

    private func catalog(in folder: TemporaryFolder) throws -> ArchiveCatalog {
        let store = try StoreURL(parsing: "file://" + folder.path("archive")).open(StoreOptions())
        let archive = ArchiveStore(store: store, keys: try ArchiveKeys(file: folder.path("archive.key")))
        return ArchiveCatalog(archive, timeline: try #require(try archive.newestTimeline()))
    }

    @Test(arguments: releases) func `each closed segment has the node's bytes, and a trailer with its end and its index`(release: String)
        throws
    {
        let folder = try ReleasedFiles.unpack(release)
        defer { withExtendedLifetime(folder) {} }
        let catalog = try catalog(in: folder)
        let names = try catalog.list().map(\.name)
        let files = try StoredLog(directory: folder.path("data")).segments.dropLast()
        #expect(names.map(\.firstIndex) == files.map(\.firstIndex))
        var gtids = GTIDSet()
        for (name, file) in zip(names, files) {
            let archived = try catalog.archive.open(name)
            let bytes = try archived.file.allBytes()
            #expect(try areEqual(bytes, RealFileSystem().open(file.path, .read).allBytes()))
            #expect(try verifiedEnd(of: bytes)?.chain == archived.end.chain)
            for mark in try #require(archived.trailer.index).marks { gtids = gtids.union(mark.gtids) }
            #expect(gtids == archived.end.executed)
        }
        #expect(!gtids.isEmpty)
    }

    @Test(arguments: releases) func `the pieces of the open segment have the node's last transactions`(release: String) throws {
        let folder = try ReleasedFiles.unpack(release)
        defer { withExtendedLifetime(folder) {} }
        let end = try catalog(in: folder).openEnd()
        let archived = try #require(try end.state())
        let stored = try #require(try StoredLog(directory: folder.path("data")).recovered().state)
        #expect(end.tails.count == 1 && archived.executed != end.lastSegment?.end.executed)
        #expect(archived.executed == stored.executed && archived.clusterID == stored.clusterID)
    }
}
