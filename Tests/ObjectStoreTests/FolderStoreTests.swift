import CAllocations
import Foundation
import TestSupport
import Testing

@testable import ObjectStore

@Suite struct FolderStoreTests {
    @Test func `a missing folder is reported, and never created`() async throws {
        try await onThread {
            let folder = try TemporaryFolder()
            let store = try openStore("file://" + folder.path("mount"))
            expectError(.noBucket, folder.path("mount"), "mount it") { try store.put("a/b", [1]) }
            expectError(.noBucket) { try store.read("a/b", .suffix(1)) }
            expectError(.noBucket) { try store.names(ListQuery(prefix: "a/")) }
            expectError(.noBucket) { try store.delete("a/b") }
            #expect(try folder.names == [])
        }
    }

    @Test func `nothing is written into a folder that was unmounted after the last read`() async throws {
        try await onThread {
            let (folder, files) = (try TemporaryFolder(), FileManager.default)
            let (root, away) = (folder.path("mount"), folder.path("away"))
            try files.createDirectory(atPath: root, withIntermediateDirectories: false)
            let store = try openStore("file://" + root)
            try store.put("a/b", [1])
            _ = try store.read("a/b", .suffix(1))
            try files.moveItem(atPath: root, toPath: away)
            try files.createDirectory(atPath: root, withIntermediateDirectories: false)
            #expect(try store.names() == [])
            expectError(.unavailable, "unmounted") { try store.put("a/c", [2]) }
            #expect(try files.contentsOfDirectory(atPath: root) == [])

            // A file system may have another device number after its next mount.
            try files.moveItem(atPath: away + "/a", toPath: root + "/a")
            #expect(try store.names() == ["a/b"])
            try store.put("a/c", [2])
        }
    }

    @Test func `files of dead writers are never listed, and are deleted after a day`() async throws {
        try await onThread {
            let folder = try TemporaryFolder()
            let store = try openStore("file://" + folder.path(""))
            func unfinished() throws -> [String] { try FileManager.default.contentsOfDirectory(atPath: folder.path(".unfinished")) }
            try store.put("a", [1])
            for (name, hours) in [("old", 25.0), ("new", 23)] {
                let path = try folder.write([1], ".unfinished/" + name)
                try FileManager.default.setAttributes([.modificationDate: Date(timeIntervalSinceNow: -hours * 3600)], ofItemAtPath: path)
            }
            for name in ["lost+found", "empty"] {
                try FileManager.default.createDirectory(atPath: folder.path(name), withIntermediateDirectories: false)
            }
            try store.put("b", [1])
            #expect(try unfinished() == ["new"])
            #expect(try store.names() == ["a", "b"])
            #expect(try store.list(ListQuery(groupsFolders: true)).folders == [])

            var upload: (any ObjectUpload)? = try store.beginUpload("c", expectedBytes: 0)
            let bytes = pattern(5 << 20)
            try upload?.write(bytes.span.bytes)
            #expect(try unfinished().count == 2)
            upload = nil
            try waitUntil("the released upload to remove its file") { try unfinished() == ["new"] }
        }
    }

    @Test func `a listing of the newest object or of the folders makes no name for the other objects`() throws {
        let folder = try TemporaryFolder()
        try FileManager.default.createDirectory(atPath: folder.path("timeline/segments"), withIntermediateDirectories: true)
        let names = (1000..<4000).map { "timeline/segments/\($0)" }
        for name in names { _ = try folder.write([], name) }
        let (files, before) = (Folder(root: folder.path("")), allocations_of_thread())
        let newest = try files.list(ListQuery(prefix: "timeline/segments/", startAfter: "timeline/segments/3998"))
        let top = try files.list(ListQuery(groupsFolders: true))
        #expect(allocations_of_thread() - before < names.count)
        #expect(newest.objects.map(\.name) == ["timeline/segments/3999"] && top.folders == ["timeline/"])
    }

    @Test func `a listing has pages of 1000 names, and a folder sorts as its names do`() async throws {
        try await onThread {
            let folder = try TemporaryFolder()
            let store = try openStore("file://" + folder.path(""))
            let names = ["a-1", "a/1", "a0"] + (1000..<2000).map { "n\($0)" }
            try store.put("a/1", [])
            for name in names where name != "a/1" { _ = try folder.write([], name) }
            #expect(try store.list(ListQuery()).next == "n1996")
            #expect(try store.names() == names)
        }
    }

    @Test func `a system call that hangs ends for the caller by a timeout or by cancelling`() async throws {
        try await onThread {
            let folder = try TemporaryFolder()
            let store = try openStore("file://" + folder.path(""))
            // Opening a pipe hangs until it has a writer.
            try #require(mkfifo(folder.path("pipe"), 0o600) == 0)
            defer { close(open(folder.path("pipe"), O_RDWR)) }
            let impatient = store.handle(limits: StoreLimits(idleMilliseconds: 50, retryMilliseconds: 0))
            expectError(.unreachable, "is not responding") { try impatient.read("pipe", .suffix(1)) }
            let pending = store.beginRead("pipe", .suffix(1))
            store.cancel()
            expectError(.cancelled) { try pending.wait() }
        }
    }
}
