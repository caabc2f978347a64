import Foundation
import ObjectStore
import TestSupport
import Testing

enum StoreKind: CaseIterable, Sendable {
    case folder, seaweed, minio, moto

    static var tested: [StoreKind] { ProcessInfo.processInfo.environment["KINGBUS_LONG"] == "1" ? allCases : [.folder, .seaweed, .minio] }

    /// An empty store. If this machine cannot install the server, the test's case ends here, and is reported as cancelled.
    func place(proxied: Bool = false) async throws -> TestStore {
        try TestStore(on: self == .folder ? nil : await server(), proxied: proxied)
    }

    /// The shared server; see ``place(proxied:)``.
    func server() async throws -> S3Server {
        guard runsAllTests else { try Test.cancel("scripts/test runs the tests with servers") }
        guard let server = try await S3Server.shared(self == .moto ? .moto : self == .minio ? .minio : .seaweed) else {
            // Swift Testing prints nothing about a case that is cancelled.
            FileHandle.standardOutput.write(Data("skipped: \(Test.current?.name ?? "a test"): needs the server \(self)\n".utf8))
            try Test.cancel("needs the server \(self), which this machine cannot install")
        }
        return server
    }

    /// Runs a test with an empty store on a thread of its own.
    func withStore(_ test: @escaping @Sendable (any ObjectStore) throws -> Void) async throws {
        let place = try await place()
        try await onThread { try withExtendedLifetime(place) { try test(place.open()) } }
    }
}

/// Runs a test with an empty store on SeaweedFS, which it reaches through a proxy.
func withProxy(_ test: @escaping @Sendable (any ObjectStore, FaultProxy, TestStore) throws -> Void) async throws {
    let place = try await StoreKind.seaweed.place(proxied: true)
    let proxy = try #require(place.proxy)
    try await onThread { try test(place.open(), proxy, place) }
}

/// One attempt, with time for an overloaded machine.
let oneAttempt = StoreLimits(idleMilliseconds: 120_000, retryMilliseconds: 0)

/// Opens a store that sees only these variables.
func openStore(
    _ url: String, credentials: StoreCredentials? = nil, environment: [String: String] = [:], limits: StoreLimits = oneAttempt
) throws -> any ObjectStore {
    try StoreURL(parsing: url).open(StoreOptions(credentials: credentials, limits: limits, environment: { environment[$0] }))
}

func key(_ id: String = "test", _ secret: String = "testsecret", token: String? = nil) throws -> StoreCredentials {
    try StoreCredentials(accessKeyID: id, secretAccessKey: secret, sessionToken: token)
}

/// Bytes in which a range at a wrong offset is noticed.
func pattern(_ count: Int) -> [UInt8] {
    var generator = SystemRandomNumberGenerator()
    let block = (0..<min(count, 4099)).map { _ in UInt8(truncatingIfNeeded: generator.next()) }
    var bytes = block
    while bytes.count < count { bytes += bytes.prefix(count - bytes.count) }
    return bytes
}

/// Expects an error of the store whose message contains all these texts, and returns the message.
@discardableResult
func expectError<Value>(
    _ code: StoreError.Code, _ texts: String..., sourceLocation: SourceLocation = #_sourceLocation, from body: () throws -> Value
) -> String {
    let error = #expect(throws: StoreError.self, sourceLocation: sourceLocation) { _ = try body() }
    #expect(error?.code == code, "\(error?.message ?? "")", sourceLocation: sourceLocation)
    for text in texts { #expect(error?.message.contains(text) == true, "\(error?.message ?? "")", sourceLocation: sourceLocation) }
    return error?.message ?? ""
}

/// `eventually` for a thread that may block.
func waitUntil(_ what: String, _ condition: () throws -> Bool) throws {
    let end = ContinuousClock.now + .seconds(120)
    while try !condition() {
        guard .now < end else { throw TimedOut(what, .seconds(120)) }
        usleep(10_000)
    }
}

extension ObjectStore {
    func names(_ query: ListQuery = ListQuery()) throws -> [String] { try listAll(query).objects.map(\.name) }

    func upload(_ name: String, _ bytes: [UInt8]) throws {
        let upload = try beginUpload(name, expectedBytes: UInt64(bytes.count))
        // The writes do not end where the parts do.
        for start in stride(from: 0, to: bytes.count, by: 3_000_001) {
            try upload.write(bytes.span.bytes.extracting(start..<min(start + 3_000_001, bytes.count)))
        }
        try upload.finish()
    }

    /// Whether the object has exactly these bytes. An expectation that compares them itself would print them all.
    func has(_ name: String, _ bytes: [UInt8]) throws -> Bool { Data(try read(name, maxBytes: bytes.count + 1)) == Data(bytes) }
}
