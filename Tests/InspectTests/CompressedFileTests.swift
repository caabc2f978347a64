import Common
import Terminal
import TestSupport
import Testing

@testable import binlog_inspect

/// Compressed binlogs, as in backups.
@Suite struct CompressedFileTests {
    @Test("a file of gzip or zstd is printed like the binlog in it")
    func expanded() throws {
        let folder = try TemporaryFolder()
        let name = "mysql-9.7.4-shapes.000002"
        let bytes = try Corpus.bytes(name)
        let plain = try Inspected([Corpus.path(name)])
        for file in [CompressedBytes.gzip(bytes), CompressedBytes.zstd(bytes)] {
            let shown = try Inspected([try folder.write(file, "binlog.000002.gz")])
            #expect(shown.error == nil && !shown.events.isEmpty && shown.events == plain.events)
        }
    }

    @Test("if a compressed file is incomplete, everything in it is printed before the error")
    func cut() throws {
        let folder = try TemporaryFolder()
        let bytes = try Corpus.bytes("mysql-9.7.4-shapes.000002")
        let shown = try Inspected([try folder.write(Array(CompressedBytes.gzip(bytes).dropLast(20)))])
        #expect(shown.error?.code == .damaged && shown.error?.reason.contains("gzip") == true)
        #expect(shown.events.count > 1)
    }

    @Test("for other compressed files, the message names the program and how to use a pipe")
    func named() throws {
        let folder = try TemporaryFolder()
        let error = try #require(try Inspected([try folder.write([0xfd, 0x37, 0x7a, 0x58, 0x5a, 0, 0, 0])]).error)
        #expect(error.code == .failure && error.reason.contains("xz") && error.hint?.contains("xz -dc") == true)
    }
}
