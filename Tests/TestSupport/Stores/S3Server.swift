import Foundation
import ObjectStore

/// A real S3 server of `scripts/s3-server`. All tests of a process share it, and it ends with the process. ``TestStore`` gives a test its own prefix.
package final class S3Server: Sendable {
    package enum Kind: Sendable {
        case seaweed, moto
    }

    package static let bucket: String = "tests"
    /// In the format of `--credentials-file`.
    package static let credentialsText: String = "[default]\naws_access_key_id = test\naws_secret_access_key = testsecret\n"

    private static let script = URL(filePath: #filePath + "/../../../../scripts/s3-server").standardized.path(percentEncoded: false)
    private static let seaweed = Task { try await start([]) }
    private static let moto = Task { try await start(["--moto"]) }

    /// Runs the server until its input ends, which is when this process ends in any way.
    private static let keeper = """
        trap '' HUP INT TERM
        folder=$1 port=$2
        shift 2
        "$@" run "$folder" "$port" >"$folder/log" 2>&1 &
        read -r _
        kill -KILL $!
        wait
        rm -rf -- "$folder" /tmp/seaweedfs-*-grpc-"${port%0}"?.sock
        """

    package let port: Int
    private let log: String
    private let input = Pipe()
    /// Listens on the port after those of the server, so that other test processes leave them alone.
    private let claim: LoopbackSocket

    /// Starts the server at the first call. Nil if this machine cannot install it; this is printed once.
    package static func shared(_ kind: Kind = .seaweed) async throws -> S3Server? { try await (kind == .seaweed ? seaweed : moto).value }

    package var endpoint: String { "http://127.0.0.1:\(port)" }

    private static func start(_ options: [String]) async throws -> S3Server? {
        let status = try await onThread {
            let process = Process()
            (process.executableURL, process.arguments) = (URL(filePath: script), options + ["prepare"])
            process.standardOutput = FileHandle.nullDevice
            try process.run()
            process.waitUntilExit()
            return process.terminationStatus
        }
        if status == 72 {
            print("There is no S3 server, so the tests that need one use a folder, or are left out.")
            return nil
        }
        guard status == 0 else { throw CocoaError(.executableLoad, userInfo: [NSFilePathErrorKey: script]) }
        let server = try S3Server(options)
        let store = try StoreURL(parsing: "s3://\(bucket)?endpoint=\(server.endpoint)").open(
            StoreOptions(
                credentials: StoreCredentials(profileText: credentialsText), limits: StoreLimits(retryMilliseconds: 0),
                environment: { _ in nil }))
        try await eventually("the S3 server to store an object (see \(server.log))", within: .seconds(300)) {
            try await onThread {
                // moto needs no signature for this, and SeaweedFS creates the bucket with the first object.
                if !options.isEmpty { _ = HTTPMessage("PUT /\(bucket) HTTP/1.1", headers: ["host": "127.0.0.1"]).send(toPort: server.port) }
                // After its first object, SeaweedFS takes no other one for about 15 seconds.
                for _ in 1...2 { try store.put("ready", [1]) }
                return true
            }
        }
        return server
    }

    private init(_ options: [String]) throws {
        // Below the ports of the other servers of the tests, and those of outgoing connections.
        let free = stride(from: 10_000, to: 12_000, by: 10).shuffled().lazy.compactMap { first -> (Int, LoopbackSocket)? in
            let claim = LoopbackSocket()
            return claim.listen(on: first + 8) != nil && (first..<first + 8).allSatisfy { LoopbackSocket().listen(on: $0) != nil }
                ? (first, claim) : nil
        }
        guard let found = free.first(where: { _ in true }) else { throw POSIXError(.EADDRINUSE) }
        (port, claim) = found
        let folder = FileManager.default.temporaryDirectory.appending(path: "kingbus-s3-\(UUID().uuidString)").path(percentEncoded: false)
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        log = folder + "/log"
        _ = fcntl(input.fileHandleForWriting.fileDescriptor, F_SETFD, FD_CLOEXEC)
        let process = Process()
        process.executableURL = URL(filePath: "/bin/bash")
        process.arguments = ["-c", Self.keeper, "keeper", folder, "\(port)", Self.script] + options
        (process.standardInput, process.standardOutput, process.standardError) = (input, FileHandle.nullDevice, FileHandle.nullDevice)
        try process.run()
    }
}
