import Foundation
import NIOCore
import Synchronization
import TestSupport
import Testing

@testable import ObjectStore

/// MinIO with TLS, with the policies and the lifecycle rule of the manual.
@Suite struct S3PolicyTests {
    private static let segment = "t/segments/1"

    /// A bucket of its own, and a user with the same name.
    private struct Account {
        let server: S3Server
        let name = UUID().uuidString.prefix(18).lowercased()
        let folder: TemporaryFolder

        var url: String { "s3://\(name)/shop?\(server.parameters)" }

        func open(_ parameters: String = "") throws -> any ObjectStore { try openStore(url + parameters, credentials: key(name)) }

        func write(_ json: String) throws -> String { try folder.write(json.replacing("binlogs", with: name), to: "json") }
    }

    /// The block of JSON in the manual that has this text.
    private static func example(with text: String) throws -> String {
        let manual = try String(
            contentsOf: URL(filePath: #filePath + "/../../../docs/reference/archive-stores.md").standardized, encoding: .utf8)
        let block = manual.components(separatedBy: "```").first { $0.hasPrefix("json") && $0.contains(text) }
        return String(try #require(block).dropFirst("json".count))
    }

    private static func policy(adding statement: String? = nil) throws -> String {
        try example(with: "s3:ListBucket").replacing(#""Statement": ["#, with: #""Statement": ["# + (statement.map { $0 + "," } ?? ""))
    }

    private func withAccount(_ policy: String, _ test: @escaping @Sendable (Account) throws -> Void) async throws {
        let account = Account(server: try await StoreKind.minio.server(), folder: try TemporaryFolder())
        try await onThread {
            let (server, name) = (account.server, account.name)
            try server.administer("mb", "store/\(name)")
            try server.administer("admin", "policy", "create", "store", name, account.write(policy))
            try server.administer("admin", "user", "add", "store", name, "testsecret")
            try server.administer("admin", "policy", "attach", "store", name, "--user", name)
            try test(account)
        }
    }

    /// Sends each kind of request that a leader sends, and leaves a segment of two parts.
    private static func work(in store: any ObjectStore) throws {
        let bytes = pattern((8 << 20) + 1)
        try store.put("t/timeline.json", [1])
        try store.upload("t/tail/1", [1])
        try store.upload(segment, bytes)
        try store.delete("t/tail/1")
        #expect(try store.has(segment, bytes) && store.names() == [segment, "t/timeline.json"])
        expectError(.notFound) { try store.read("t/tail/1", .suffix(1)) }
    }

    @Test func `the manual's policy allows all requests, and only in its prefix`() async throws {
        try await withAccount(Self.policy()) { account in
            try Self.work(in: account.open())
            try account.open().delete(Self.segment)
            expectError(.denied) {
                try openStore(account.url.replacing("/shop", with: "/other"), credentials: key(account.name)).put("a", [1])
            }
        }
    }

    @Test func `a key that only reads is enough for reading`() async throws {
        let policy = try Self.policy().replacing(#", "s3:PutObject", "s3:DeleteObject", "s3:AbortMultipartUpload""#, with: "")
        try await withAccount(policy) { account in
            try openStore(account.url, credentials: key()).put("a", [1])
            let store = try account.open()
            #expect(try store.names() == ["a"] && store.has("a", [1]))
            expectError(.notFound) { try store.read("b", .suffix(1)) }
            expectError(.denied, "cannot write") { try store.put("a", [2]) }
            expectError(.denied, "cannot delete") { try store.delete("a") }
        }
    }

    @Test func `a key that may not delete segments does everything else`() async throws {
        try await withAccount(Self.policy(adding: Self.example(with: "Deny"))) { account in
            try Self.work(in: account.open())
            expectError(.denied, "cannot delete") { try account.open().delete(Self.segment) }
        }
    }

    @Test(arguments: [
        ("x-amz-server-side-encryption", "&sse=AES256"), ("x-amz-server-side-encryption-aws-kms-key-id", "&sse=aws:kms&kms-key=archive"),
    ])
    func `a bucket that demands server-side encryption is used with it`(header: String, parameters: String) async throws {
        let demand = """
            {"Effect": "Deny", "Action": "s3:PutObject", "Resource": "arn:aws:s3:::binlogs/*", "Condition": {"Null": {"s3:\(header)": "true"}}}
            """
        try await withAccount(Self.policy(adding: demand)) { account in
            expectError(.denied) { try account.open().put("a", [1]) }
            try Self.work(in: account.open(parameters))
            #expect(try account.open().has("t/timeline.json", [1]))
            #expect(throws: StoreError.self) { try account.open("&sse=aws:kms&kms-key=unknown").put("a", [1]) }
        }
    }

    @Test func `parts do not name the encryption if the store takes them without`() async throws {
        try await withProxy { _, proxy, place in
            try openStore(place.url + "&sse=AES256", credentials: key()).upload("a", pattern((8 << 20) + 1))
            #expect(proxy.requests.map { $0.headers["x-amz-server-side-encryption"] } == ["AES256", nil, nil, nil])
        }
    }

    @Test func `a rule that expires objects is noticed, and the manual's rule is none`() async throws {
        try await withAccount(Self.policy()) { account in
            let store = try account.open()
            try account.server.administer(
                "ilm", "rule", "import", "store/\(account.name)", input: account.write(Self.example(with: "Rules")))
            try store.put("a", [1])
            #expect(store.announcedExpiry == nil)
            try account.server.administer("ilm", "rule", "add", "--expire-days", "90", "store/\(account.name)")
            try store.handle(limits: nil).put("a", [1])
            #expect(store.announcedExpiry?.hasPrefix("expiry-date=") == true)
        }
    }

    @Test func `a role is assumed with the key of its source, and again before it ends`() async throws {
        try await withAccount(Self.policy()) { account in
            func open(secret: String) throws -> any ObjectStore {
                let config = """
                    [profile archive]
                    role_arn = arn:aws:iam::111122223333:role/archive
                    source_profile = user
                    external_id = shop
                    duration_seconds = 900
                    endpoint_url = \(account.server.endpoint)
                    [profile user]
                    aws_access_key_id = \(account.name)
                    aws_secret_access_key = \(secret)
                    """
                return try openStore(
                    account.url + "&profile=archive", environment: ["AWS_CONFIG_FILE": account.folder.write(config, to: "config")])
            }
            #expect(!expectError(.noCredentials, "STS for the role") { try open(secret: "hunter2").names() }.contains("hunter2"))
            let store = try open(secret: "testsecret")
            try store.put("a", [1])
            let first = store.accessKeyID
            #expect(first != nil && first != account.name)
            // The key is due, and the clock is so wrong that STS and the store refuse it.
            try #require(store as? S3Store).bucket.clockOffset.store(3600, ordering: .relaxed)
            try store.put("a", [1])
            #expect(store.accessKeyID != first)
        }
    }

    @Test func `the request for a role has its external id and its duration`() throws {
        let service = try #require(Endpoint(parsing: "http://127.0.0.1:1"))
        let role = CredentialSource.Role(service: service, region: "r", arn: "a:b", session: "s", externalID: "e", seconds: 900)
        expectError(.cancelled) {
            try CredentialRequests.fetch(.role(role, source: .fixed(key())), at: 0) { _ in
                []
            } send: { _, body, _ throws(StoreError) in
                let form = "Action=AssumeRole&DurationSeconds=900&ExternalId=e&RoleArn=a%3Ab&RoleSessionName=s&Version=2011-06-15"
                #expect(body.map { String(buffer: $0) } == form)
                throw .cancelled
            }
        }
    }
}
