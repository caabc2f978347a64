import Common
import Glibc
import Synchronization
import TestSupport
import Testing

@testable import ObjectStore

/// SeaweedFS through a proxy that spoils requests, and with wrong settings.
@Suite struct S3FaultTests {
    @Test(arguments: [FaultProxy.Fault.slowDown, .errorInSuccess, .lostAnswer, .flippedRequest, .answer(.answer(502, "<html>"))])
    func `a write is repeated after a temporary fault`(fault: FaultProxy.Fault) async throws {
        try await withProxy { store, proxy, _ in
            let bytes = pattern(100)
            proxy.add(fault, times: 3)
            let error = #expect(throws: StoreError.self) { try store.handle(limits: oneAttempt).put("a", bytes) }
            #expect(error?.isTemporary == true, "\(error?.message ?? "")")
            try store.put("a", bytes)
            #expect(proxy.requests.count == 4)
            #expect(try store.has("a", bytes))
        }
    }

    @Test func `each step of an upload in parts is repeated, and the parts have 8 MiB`() async throws {
        try await withProxy { _, proxy, place in
            let store = try openStore(
                place.url + "&storage-class=standard_ia", credentials: key(),
                limits: StoreLimits(idleMilliseconds: 120_000, retryMilliseconds: 120_000))
            proxy.add(.cutAnswer, times: 1) { $0.target.hasSuffix("?uploads=") }
            proxy.add(.flippedRequest, times: 1) { $0.target.contains("partNumber=1") }
            proxy.add(.lostAnswer, times: 1) { $0.target.contains("partNumber=2") }
            proxy.add(.errorInSuccess, times: 1) { $0.method == "POST" && $0.target.contains("uploadId") }
            let bytes = pattern((8 << 20) + 10)
            try store.upload("a", bytes)
            try store.upload("b", [1])
            try store.put("c", [1])
            #expect(proxy.faultCount == 4)
            let parts = proxy.requests.filter { $0.target.contains("partNumber") }
            #expect(parts.map { $0.headers["content-length"] } == ["8388608", "8388608", "10", "10"])
            let classed = proxy.requests.filter { $0.headers["x-amz-storage-class"] == "STANDARD_IA" }
            #expect(classed.map { $0.target.split(separator: "/").last } == ["a?uploads=", "a?uploads=", "b"])
            #expect(try place.open(direct: true).has("a", bytes))
        }
    }

    @Test func `an upload is aborted in the store, also after cancelling`() async throws {
        try await withProxy { store, proxy, _ in
            let (upload, bytes) = (try store.beginUpload("a", expectedBytes: 0), pattern((8 << 20) + 1))
            try upload.write(bytes.span.bytes)
            proxy.add(.answer(.s3Error(404, "NoSuchUpload"))) { $0.method == "POST" }
            expectError(.unavailable, "upload no longer exists") { try upload.finish() }
            store.cancel()
            upload.abort()
            try waitUntil("the abort") { proxy.requests.contains { $0.method == "DELETE" && $0.target.contains("?uploadId=") } }
        }
    }

    @Test func `a cut listing or range is never taken for a shorter one`() async throws {
        try await withProxy { store, proxy, _ in
            for name in ["a", "b", "c", "d"] { try store.put(name, [1, 2, 3, 4]) }
            proxy.add(.cutAnswer, times: 2) { $0.target.contains("list-type") }
            proxy.add(.cutAnswer, times: 2) { $0.headers["range"] != nil }
            expectError(.badAnswer, "cannot list s3://tests/", "truncated") { try store.handle(limits: oneAttempt).names() }
            expectError(.badAnswer, "cannot read s3://tests/") { try store.handle(limits: oneAttempt).read("a", .suffix(4)) }
            #expect(try store.names() == ["a", "b", "c", "d"])
            #expect(try store.has("a", [1, 2, 3, 4]))
            #expect(proxy.faultCount == 4)
        }
    }

    @Test func `a request that hangs ends by a timeout or by cancelling, and closes its connection`() async throws {
        try await withProxy { store, proxy, _ in
            proxy.add(.hang)
            let pending = (0..<20).map { _ in store.beginRead("a", .suffix(1)) }
            try waitUntil("all ranges to be under way together") { proxy.faultCount == 20 }
            let impatient = store.handle(limits: StoreLimits(idleMilliseconds: 50, retryMilliseconds: 0))
            expectError(.unreachable, proxy.endpoint, "has not responded for 0.05 s") { try impatient.put("a", [1]) }
            store.cancel()
            for read in pending { expectError(.cancelled) { try read.wait() } }
            try waitUntil("the connections to close") { proxy.connectionCount == 0 }
        }
    }

    @Test func `cancelling ends the attempts of a request, and releasing a store closes its connections`() async throws {
        try await withProxy { _, proxy, place in
            do {
                let store = try place.open()
                try store.put("a", [1])
                proxy.add(.slowDown)
                let pending = store.beginRead("a", .suffix(1))
                try waitUntil("the third attempt") { proxy.faultCount >= 3 }
                pending.cancel()
                expectError(.cancelled) { try pending.wait() }
            }
            try waitUntil("the connections to close") { proxy.connectionCount == 0 }
        }
    }

    @Test func `a wrong clock is corrected by the store's`() async throws {
        try await withProxy { store, proxy, _ in
            try store.put("a", [1])
            try #require(store as? S3Store).bucket.clockOffset.store(-3600, ordering: .relaxed)
            try store.handle(limits: oneAttempt).put("a", [1])
            try store.put("a", [1])
            #expect(proxy.requests.count == 4)
            proxy.add(.answer(.s3Error(403, "RequestTimeTooSkewed", headers: ["date": "Fri, 25 Dec 2026 21:30:00 GMT"])))
            expectError(.wrongClock, "clock skew") { try store.put("a", [1]) }
        }
    }

    @Test func `a wrong key, secret or bucket is named at once`() async throws {
        try await withProxy { store, proxy, place in
            try store.put("a", [1])
            func put(as credentials: StoreCredentials) throws {
                try openStore(place.url, credentials: credentials, limits: StoreLimits()).put("a", [2])
            }
            expectError(.wrongCredentials, "does not recognize the access key") { try put(as: key("nobody")) }
            let message = expectError(.wrongCredentials, "secret access key is incorrect") { try put(as: key("test", "hunter2")) }
            #expect(!message.contains("hunter2"))
            expectError(.denied, "cannot write s3://tests/", "access is denied") { try put(as: key("reader", "readersecret")) }
            #expect(proxy.requests.count == 4)
            let other = try openStore("s3://missing/p?endpoint=\(proxy.endpoint)", credentials: key())
            expectError(.noBucket, "s3://missing/p", "bucket does not exist") { try other.names() }
            expectError(.noBucket) { try other.read("a", .suffix(1)) }
        }
    }

    @Test func `a bucket with versions is listed from any name`() async throws {
        let server = try await StoreKind.seaweed.server()
        try await onThread {
            let endpoint = try #require(Endpoint(parsing: server.endpoint + "/versions"))
            let versioning = Array("<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>".utf8)
            for (query, body) in [([:], []), (["versioning": ""], versioning)] {
                let request = HTTPRequest(method: "PUT", endpoint: endpoint, query: query)
                    .signed(by: try key(), region: "us-east-1", bodyDigest: sha256(body.span.bytes), at: time(nil))
                let line = "PUT \(request.url.trimmingPrefix(server.endpoint)) HTTP/1.1"
                #expect(HTTPMessage(line, headers: request.headers, body: body).send(toPort: server.port)?.target == "200")
            }
            let store = try openStore("s3://versions/p?\(server.parameters)", credentials: key(), limits: StoreLimits())
            for name in ["a", "b", "c", "d"] { try store.put(name, [1]) }
            try store.delete("c")
            #expect(try store.names(ListQuery(startAfter: "a")) == ["b", "d"])
            #expect(try store.names(ListQuery(startAfter: "b", limit: 1)) == ["d"])
        }
    }

    @Test func `the endpoint may be a name`() async throws {
        try await withProxy { store, proxy, place in
            try openStore(place.url.replacing("127.0.0.1", with: "localhost"), credentials: key()).put("a", [1])
            #expect(proxy.requests.last?.headers["host"]?.hasPrefix("localhost:") == true)
            #expect(try store.has("a", [1]))
        }
    }
}
