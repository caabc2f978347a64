import Glibc
import TestSupport
import Testing

@testable import LogStore

@Suite struct DirectoryLockTests {
    @Test func `a lock ends although a child still has a copy of its descriptor`() throws {
        let folder = try TemporaryFolder()
        var lock = try RealFileSystem().lock(folder.path("lock")) as? RealFile
        let copy = dup(try #require(lock?.descriptor))
        defer { close(copy) }
        #expect(throws: LogError.self) { try RealFileSystem().lock(folder.path("lock")) }
        lock = nil
        #expect(throws: Never.self) { try RealFileSystem().lock(folder.path("lock")) }
    }
}
