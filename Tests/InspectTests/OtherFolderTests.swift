import Common
import Terminal
import TestSupport
import Testing

@testable import binlog_inspect

/// Inputs that the user probably did not mean.
@Suite struct OtherFolderTests {
    @Test("a server's data directory is recognised, and the message names its binlog files")
    func server() throws {
        let folder = try TemporaryFolder()
        for name in ["ibdata1", "db1.example-bin.000001", "db1.example-bin.index"] { _ = try folder.write([], name) }
        let path = folder.path("")
        let error = try #require(try Inspected([path]).error)
        #expect(error.reason.contains("a MySQL data directory") && error.hint?.hasSuffix("/db1.example-bin.[0-9]*") == true)
    }

    @Test("for the folder inside a node's data directory, the message names the directory")
    func segments() throws {
        let log = try SampleDirectory()
        try log.write()
        #expect(try Inspected(["\(log.path)/segments"]).error?.hint == "specify the parent directory")
    }

    @Test("if a name differs by letter case, or has a line end of Windows, the message names the file")
    func names() throws {
        let folder = try TemporaryFolder()
        let path = try folder.write([], "Binlog.000001")
        #expect(try Inspected([folder.path("binlog.000001")]).error?.hint?.hasSuffix("the directory contains Binlog.000001") == true)
        #expect(try Inspected([path + "\r"]).error?.hint?.hasSuffix(path) == true)
        #expect(try Inspected([folder.path("other")]).error?.hint == "check the path")
    }
}
