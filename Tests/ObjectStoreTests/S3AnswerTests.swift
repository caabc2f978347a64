import Foundation
import NIOCore
import NIOPosix
import NIOSSL
import TestSupport
import Testing

@testable import ObjectStore

/// Answers that the real servers of the tests do not give. Their codes and fields are those of the S3 API Reference.
@Suite struct S3AnswerTests {
    private func withStore(answering answer: HTTPMessage, _ test: @escaping @Sendable (any ObjectStore) throws -> Void) async throws {
        let mock = try MockHTTPServer { _ in .answer(answer) }
        try await onThread { try test(openStore("s3://b/p?endpoint=\(mock.endpoint)", credentials: key(token: "session-token"))) }
        withExtendedLifetime(mock) {}
    }

    private static let refusals: [(HTTPMessage, StoreError.Code, String)] = [
        (.s3Error(301, "PermanentRedirect", headers: ["x-amz-bucket-region": "eu-west-1"]), .wrongRegion, "add region=eu-west-1"),
        (
            .answer(400, "<Error><Code>AuthorizationHeaderMalformed</Code><Region>ap-south-1</Region></Error>"), .wrongRegion,
            "add region=ap-south-1"
        ),
        (.s3Error(403, "InvalidObjectState"), .archivedClass, "GLACIER"), (.s3Error(400, "ExpiredToken"), .wrongCredentials, "expired"),
        (.s3Error(400, "RequestTimeout"), .unavailable, "RequestTimeout"), (.s3Error(501, "NotImplemented"), .refused, "NotImplemented"),
        (.s3Error(400, "InvalidToken", "session-token\nis wrong"), .wrongCredentials, "(InvalidToken: … is wrong)"),
        (.answer(404, "<html>Not found</html>"), .refused, "not an S3 response"),
        (.answer(302, headers: ["location": "/elsewhere"]), .refused, "HTTP 302"), (.answer(200, "0123456789"), .refused, "entire object"),
        (.answer(206, "01", headers: ["content-range": "bytes 0-1/10"]), .badAnswer, "different range"),
        (.answer(206, "01"), .badAnswer, "no valid Content-Range"),
    ]

    @Test(arguments: refusals.indices) func `a read that fails names the cause`(index: Int) async throws {
        let (answer, code, text) = Self.refusals[index]
        try await withStore(answering: answer) { store in
            expectError(code, "cannot read s3://b/p/a: ", text) { try store.read("a", .bytes(from: 4, count: 2)) }
        }
    }

    @Test func `a server that answers 200 to everything stores nothing`() async throws {
        try await withStore(answering: .answer(200, "<html>Welcome</html>")) { store in
            expectError(.badAnswer, "not from S3") { try store.put("a", [1]) }
            expectError(.badAnswer, "not an S3 ListBucketResult") { try store.names() }
        }
    }

    private static func listing(_ keys: [String], token: String? = nil) -> HTTPMessage {
        let entries = keys.map {
            "<Contents><Key>\($0)</Key><LastModified>2026-12-25T21:30:00.000Z</LastModified><Size>1</Size></Contents>"
        }
        let more = token.map { "<NextContinuationToken>\($0)</NextContinuationToken>" } ?? ""
        return .answer(200, "<ListBucketResult><IsTruncated>\(token != nil)</IsTruncated>\(more)\(entries.joined())</ListBucketResult>")
    }

    @Test func `a listing that is not in order, or does not go on, is refused`() async throws {
        try await withStore(answering: Self.listing(["p/b", "p/a"])) { store in
            expectError(.refused, "directory bucket") { try store.names() }
        }
        try await withStore(answering: Self.listing(["p/a"], token: "t")) { store in
            expectError(.badAnswer, "same continuation token") { try store.names() }
        }
        try await withStore(answering: Self.listing([], token: "t")) { store in
            expectError(.badAnswer, "same continuation token") { try store.names() }
        }
    }

    @Test func `a page without a name of ours does not end a listing`() async throws {
        let mock = try MockHTTPServer { request in
            .answer(
                request.target.contains("continuation-token=1%2B%3D")
                    ? Self.listing(["p/a/1"]) : Self.listing(["p/", "p/a/"], token: "1+="))
        }
        let listing = try await onThread { try openStore("s3://b/p?endpoint=\(mock.endpoint)", credentials: key()).list(ListQuery()) }
        #expect(listing == ObjectListing(objects: [.init(name: "a/1", bytes: 1, modifiedAt: 1_798_234_200)]))
        withExtendedLifetime(mock) {}
    }

    @Test func `a server that closes the connection is unreachable`() async throws {
        let mock = try MockHTTPServer { _ in .close }
        try await onThread {
            let store = try openStore("s3://b?endpoint=\(mock.endpoint)", credentials: key())
            expectError(.unreachable, "the connection to \(mock.endpoint) failed", "closed") { try store.put("a", [1]) }
        }
    }

    @Test func `a certificate is trusted only with its authority and for its name`() async throws {
        let folder = try TemporaryFolder()
        let (certificate, privateKey) = (folder.path("ca.pem"), folder.path("key.pem"))
        try await onThread {
            let arguments =
                "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=store -addext subjectAltName=DNS:localhost"
            let process = Process()
            process.executableURL = URL(filePath: "/usr/bin/env")
            process.arguments = arguments.components(separatedBy: " ") + ["-out", certificate, "-keyout", privateKey]
            process.standardError = FileHandle.nullDevice
            try process.run()
            process.waitUntilExit()
        }
        let context = try NIOSSLContext(
            configuration: .makeServerConfiguration(
                certificateChain: NIOSSLCertificate.fromPEMFile(certificate).map { .certificate($0) },
                privateKey: .privateKey(NIOSSLPrivateKey(file: privateKey, format: .pem))))
        let server = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton).childChannelInitializer { channel in
            channel.eventLoop.makeCompletedFuture {
                try channel.pipeline.syncOperations.addHandlers(NIOSSLServerHandler(context: context), DeletesEverything())
            }
        }.bind(host: "127.0.0.1", port: 0).get()
        defer { server.close(promise: nil) }
        let port = try #require(server.localAddress?.port)
        try await onThread {
            func delete(_ host: String, _ parameters: String = "", environment: [String: String] = [:]) throws {
                try openStore("s3://b?endpoint=https://\(host):\(port)\(parameters)", credentials: key(), environment: environment).delete(
                    "a")
            }
            try delete("localhost", "&ca=\(certificate)")
            try delete("localhost", environment: ["AWS_CA_BUNDLE": certificate])
            expectError(.unreachable, "not signed by a trusted CA", "ca=FILE") { try delete("localhost") }
            expectError(.unreachable, "for another host") { try delete("127.0.0.1", "&ca=\(certificate)") }
            expectError(.invalidSetting, privateKey, "no certificate in PEM format") { try delete("localhost", "&ca=\(privateKey)") }
            expectError(.invalidSetting, "no such file") { try delete("localhost", "&ca=\(certificate).missing") }
        }
        withExtendedLifetime(folder) {}
    }

    private final class DeletesEverything: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer
        typealias OutboundOut = ByteBuffer

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            context.writeAndFlush(wrapOutboundOut(ByteBuffer(string: "HTTP/1.1 204 No Content\r\n\r\n")), promise: nil)
        }
    }

    @Test func `parts grow only for objects of more than 75 GiB`() {
        #expect([0, 74 << 30, 76 << 30, 1 << 40, .max].map { S3Store.Upload.partBytes(for: $0) >> 20 } == [8, 8, 16, 112, 1024])
    }
}
