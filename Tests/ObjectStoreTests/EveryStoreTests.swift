import ObjectStore
import TestSupport
import Testing

/// What a folder and the S3 servers must have in common.
@Suite struct EveryStoreTests {
    @Test(arguments: StoreKind.tested) func `an object is read in any range`(kind: StoreKind) async throws {
        try await kind.withStore { store in
            let bytes = pattern(1000)
            try store.put("a/b.zst", bytes)
            let ranges: [(ObjectRange, Range<Int>)] = [
                (.bytes(from: 0, count: 1), 0..<1), (.bytes(from: 10, count: 90), 10..<100), (.bytes(from: 0, count: 1000), 0..<1000),
                (.bytes(from: 999, count: 50), 999..<1000), (.bytes(from: 1000, count: 1), 1000..<1000),
                (.bytes(from: 5000, count: 9), 1000..<1000), (.bytes(from: .max, count: 9), 1000..<1000), (.suffix(7), 993..<1000),
                (.suffix(1000), 0..<1000), (.suffix(5000), 0..<1000),
            ]
            let version = try store.read("a/b.zst", .suffix(1)).version
            #expect(!version.isEmpty)
            for (pending, (range, offsets)) in zip(ranges.map { store.beginRead("a/b.zst", $0.0) }, ranges) {
                let expected = ObjectPart(
                    bytes: Array(bytes[offsets]), offset: UInt64(offsets.lowerBound), objectBytes: 1000, version: version)
                #expect(try pending.wait() == expected, "\(kind) \(range)")
            }
            expectError(.tooLarge, "a/b.zst", "1000 bytes") { try store.read("a/b.zst", maxBytes: 999) }
        }
    }

    @Test(arguments: StoreKind.tested) func `an object may be empty, is replaced, and is deleted`(kind: StoreKind) async throws {
        try await kind.withStore { store in
            expectError(.notFound, "x/y", "does not exist") { try store.read("x/y", .suffix(1)) }
            try store.upload("x/y", [])
            for range in [ObjectRange.suffix(5), .bytes(from: 0, count: 5), .bytes(from: 3, count: 5)] {
                let part = try store.read("x/y", range)
                #expect(part.bytes == [] && part.objectBytes == 0 && part.offset == 0)
            }
            try store.put("x/y", [1, 2])
            let first = try store.read("x/y", .suffix(5))
            try store.put("x/y", [3, 4])
            let second = try store.read("x/y", .suffix(5))
            #expect(first.bytes == [1, 2] && second.bytes == [3, 4] && first.version != second.version)
            try store.delete("x/y")
            try store.delete("x/y")
            try store.delete("never/there")
            expectError(.notFound) { try store.read("x/y", .suffix(1)) }
            #expect(try store.names() == [])
        }
    }

    @Test(arguments: StoreKind.tested) func `names are listed in order, from any place and in pages`(kind: StoreKind) async throws {
        try await kind.withStore { store in
            let names = [
                "t1/segments/001-a", "t1/segments/002-a", "t1/segments/002-b", "t1/segments/010-a", "t1/tail/010", "t1/timeline.json",
            ]
            let all = names + ["t2/timeline.json", "t3/tail/1", "top"]
            for name in all.shuffled() { try store.put(name, Array(name.utf8)) }

            let listing = try store.list(ListQuery())
            #expect(listing.objects.map(\.name) == all && listing.next == nil && listing.folders == [])
            #expect(listing.objects.allSatisfy { $0.bytes == $0.name.count && $0.modifiedAt > 1_700_000_000 })
            for prefix in ["t1/", "t1/segments/", "t1/segments/002", "t1/t", "t1/ta", "t", "top", "t9/", "t1/segments/9"] {
                for after in [
                    nil, "a", "t1/", "t1/segments/", "top", "t1/segments/002", "t1/segments/002-a", "t1/segments/5", "t1/tail/010", "z",
                ] {
                    let expected = all.filter { $0.hasPrefix(prefix) && $0 > after ?? "" }
                    #expect(try store.names(ListQuery(prefix: prefix, startAfter: after)) == expected, "\(kind) \(prefix) \(after ?? "")")
                }
            }
            for groupsFolders in [false, true] {
                var (query, seen) = (ListQuery(limit: 2, groupsFolders: groupsFolders), [String]())
                repeat {
                    let page = try store.list(query)
                    #expect(page.objects.count + page.folders.count <= 2)
                    seen += page.folders + page.objects.map(\.name)
                    query.startAfter = page.next
                } while query.startAfter != nil
                #expect(seen == (groupsFolders ? ["t1/", "t2/", "t3/", "top"] : all), "\(kind)")
            }
            let inner = try store.list(ListQuery(prefix: "t1/", groupsFolders: true))
            #expect(inner.folders == ["t1/segments/", "t1/tail/"] && inner.objects.map(\.name) == ["t1/timeline.json"])
            #expect(try store.names(ListQuery(limit: 3)) == Array(all.prefix(3)))
        }
    }

    @Test(arguments: StoreKind.tested) func `an upload of several parts appears only when it is finished`(kind: StoreKind) async throws {
        try await kind.withStore { store in
            let bytes = pattern((16 << 20) + 5)
            let (aborted, finished) = (try store.beginUpload("s/1", expectedBytes: 0), try store.beginUpload("s/2", expectedBytes: 1))
            try aborted.write(bytes.span.bytes.extracting(first: 9 << 20))
            try finished.write(bytes.span.bytes)
            #expect(try store.names() == [])
            aborted.abort()
            expectError(.cancelled) { try aborted.finish() }
            try finished.finish()
            finished.abort()
            #expect(try store.names() == ["s/2"])
            #expect(try store.has("s/2", bytes))
        }
    }

    @Test(arguments: StoreKind.tested) func `a handle is cancelled alone, or with its store`(kind: StoreKind) async throws {
        try await kind.withStore { store in
            let (first, second) = (store.handle(limits: nil), store.handle(limits: nil))
            first.cancel()
            expectError(.cancelled) { try first.put("a", [1]) }
            try second.put("b", [1])
            #expect(try store.names() == ["b"])
            store.cancel()
            expectError(.cancelled) { try second.read("b", .suffix(1)) }
            expectError(.cancelled) { try store.handle(limits: nil).names() }
        }
    }

    @Test(arguments: StoreKind.tested) func `a name that could leave the prefix is refused`(kind: StoreKind) async throws {
        try await kind.withStore { store in
            for name in ["", "/a", "a/", "a//b", "../a", "a/./b", ".a", "a b", "a?b", "ä"] {
                expectError(.invalidSetting) { try store.put(name, [1]) }
                expectError(.invalidSetting) { try store.read(name, .suffix(1)) }
                expectError(.invalidSetting) { try store.delete(name) }
            }
        }
    }

    @Test(arguments: [StoreKind.folder, .seaweed]) func `requests are counted by kind and result`(kind: StoreKind) async throws {
        let place = try await kind.place()
        let requests = StoreRequests()
        try await onThread {
            let store = try place.open(requests: requests)
            try store.put("a", [1])
            _ = try store.handle(limits: nil).read("a", .suffix(1))
            expectError(.notFound) { try store.read("b", .suffix(1)) }
            _ = try store.names()
            try store.delete("a")
        }
        #expect(StoreRequests.Kind.allCases.map { requests.count($0, .ok) } == [1, 1, 1, 1])
        #expect(StoreRequests.Kind.allCases.map { requests.count($0, .notFound) } == [0, 1, 0, 0])
    }
}
