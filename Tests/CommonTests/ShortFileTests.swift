import Common
import Glibc
import TestSupport
import Testing

@Suite struct ShortFileTests {
    @Test func `a file or a pipe is read up to the limit`() throws {
        let folder = try TemporaryFolder()
        let path = try folder.write([1, 2, 3])
        #expect(try ShortFile.read(path, upTo: 2) == [1, 2])
        #expect(try ShortFile.read(path, upTo: 9) == [1, 2, 3])
        var ends: [Int32] = [0, 0]
        try #require(pipe(&ends) == 0)
        defer { close(ends[0]) }
        try #require(write(ends[1], "ab", 2) == 2 && close(ends[1]) == 0)
        #expect(try ShortFile.read("/dev/fd/\(ends[0])", upTo: 9) == Array("ab".utf8))
    }

    @Test func `an error shows whether the file could be opened`() throws {
        let folder = try TemporaryFolder()
        let missing = #expect(throws: ShortFile.Failure.self) { try ShortFile.read(folder.path("none"), upTo: 1) }
        let unreadable = #expect(throws: ShortFile.Failure.self) { try ShortFile.read(folder.path("."), upTo: 1) }
        #expect(missing?.openError == ENOENT && unreadable?.openError == nil && unreadable?.reason == "Is a directory")
    }

    @Test func `a protected file is ordinary, short, and not writable by everyone`() throws {
        let folder = try TemporaryFolder()
        let (open, large) = (try folder.write([1], "open"), try folder.write([UInt8](repeating: 0, count: 1 << 20 + 1), "large"))
        try #require(chmod(open, 0o666) == 0 && chmod(large, 0o600) == 0 && mkfifo(folder.path("pipe"), 0o600) == 0)
        for (path, reason) in [(open, "it is world-writable"), (large, "it is larger"), (folder.path("pipe"), "it is not a regular")] {
            let failure = #expect(throws: ShortFile.Failure.self) { try ShortFile.readProtected(path, maxBytes: 1 << 20) }
            #expect(failure?.reason.hasPrefix(reason) == true)
        }
        #expect(try ShortFile.readProtected("/dev/null", maxBytes: 1 << 20).isEmpty)
    }
}
