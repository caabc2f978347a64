import Foundation
import ObjectStore

/// An empty store for one test: a prefix on the shared ``S3Server``, or a folder.
///
///     let place = try await TestStore.s3OrFolder()
///     try await ctl(["archive", "set", place.url] + place.credentialArguments)
package final class TestStore: Sendable {
    package let url: String
    /// For `--credentials-file`; nil for a folder.
    package let credentialsFile: String?
    /// The path of the store, if it is a folder.
    package let folder: String?
    /// The proxy in ``url``, if one was asked for.
    package let proxy: FaultProxy?
    /// The same place without the proxy.
    package let directURL: String
    private let files = FileManager.default.temporaryDirectory.appending(path: "kingbus-store-\(UUID().uuidString)").path(
        percentEncoded: false)

    /// - Parameter server: nil for a folder, which has no proxy.
    package init(on server: S3Server?, proxied: Bool = false) throws {
        try FileManager.default.createDirectory(atPath: files + "/archive", withIntermediateDirectories: true)
        guard let server else {
            (folder, credentialsFile, proxy) = (files + "/archive", nil, nil)
            (url, directURL) = ("file://\(files)/archive", "file://\(files)/archive")
            return
        }
        let place = "s3://\(S3Server.bucket)/\(UUID().uuidString)?"
        (folder, credentialsFile) = (nil, files + "/credentials")
        proxy = proxied ? try FaultProxy(to: server) : nil
        (url, directURL) = (place + (proxy.map { "endpoint=\($0.endpoint)" } ?? server.parameters), place + server.parameters)
        _ = FileManager.default.createFile(
            atPath: files + "/credentials", contents: Data(S3Server.credentialsText.utf8), attributes: [.posixPermissions: 0o600])
    }

    deinit { try? FileManager.default.removeItem(atPath: files) }

    /// On SeaweedFS, or in a folder if this machine cannot install that.
    package static func s3OrFolder() async throws -> TestStore { try TestStore(on: await S3Server.shared()) }

    /// On SeaweedFS, through a ``FaultProxy``. Nil if this machine cannot install the server.
    package static func proxied() async throws -> TestStore? { try await S3Server.shared().map { try TestStore(on: $0, proxied: true) } }

    package var credentialArguments: [String] { credentialsFile.map { ["--credentials-file", $0] } ?? [] }

    /// Opens the store, without the variables of this process. Call it through ``onThread(_:)``.
    ///
    /// - Parameter direct: whether to leave out the proxy.
    package func open(
        direct: Bool = false, limits: StoreLimits = StoreLimits(idleMilliseconds: 120_000, retryMilliseconds: 120_000),
        requests: StoreRequests = StoreRequests()
    ) throws -> any ObjectStore {
        let credentials = try StoreCredentials(profileText: S3Server.credentialsText)
        return try StoreURL(parsing: direct ? directURL : url)
            .open(StoreOptions(credentials: credentials, limits: limits, requests: requests, environment: { _ in nil }))
    }
}
