import Foundation
import ObjectStore

/// A real S3 server of `scripts/s3-server`. All tests of a process share it, and it ends with the process. ``TestStore`` gives a test its own prefix.
package final class S3Server: Sendable {
    package enum Kind: Sendable {
        case seaweed, moto, minio
    }

    package static let bucket: String = "tests"
    /// In the format of `--credentials-file`.
    package static let credentialsText: String = "[default]\naws_access_key_id = test\naws_secret_access_key = testsecret\n"

    private static let script = URL(filePath: #filePath + "/../../../../scripts/s3-server").standardized.path(percentEncoded: false)
    private static let seaweed = Task { try await start(.seaweed) }
    private static let moto = Task { try await start(.moto) }
    private static let minio = Task { try await start(.minio) }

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
    private let kind: Kind
    private let folder: String
    private let input = Pipe()
    /// Listens on the port after those of the server, so that other test processes leave them alone.
    private let claim: LoopbackSocket

    /// Starts the server at the first call. Nil if this machine cannot install it; this is printed once.
    package static func shared(_ kind: Kind = .seaweed) async throws -> S3Server? {
        switch kind {
        case .seaweed: try await seaweed.value
        case .moto: try await moto.value
        case .minio: try await minio.value
        }
    }

    package var endpoint: String { "\(kind == .minio ? "https" : "http")://127.0.0.1:\(port)" }
    /// The parameters of a URL that lead to the server.
    package var parameters: String { "endpoint=\(endpoint)" + (kind == .minio ? "&ca=\(certificate)" : "") }
    /// The path of MinIO's certificate.
    package var certificate: String { folder + "/certs/public.crt" }

    /// Runs MinIO's client as the administrator, and blocks until it has ended. The server has the name `store`.
    ///
    /// - Parameter input: the path of its standard input.
    package func administer(_ arguments: String..., input: String = "/dev/null") throws {
        let (process, output) = (Process(), Pipe())
        (process.executableURL, process.arguments) = (URL(filePath: folder + "/mc"), arguments)
        (process.standardInput, process.standardOutput, process.standardError) = (
            FileHandle(forReadingAtPath: input), FileHandle.nullDevice, output
        )
        try process.run()
        let text = String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
        process.waitUntilExit()
        guard process.terminationStatus == 0 else { throw CocoaError(.executableLoad, userInfo: [NSDebugDescriptionErrorKey: text]) }
    }

    private static func start(_ kind: Kind) async throws -> S3Server? {
        let options = kind == .seaweed ? [] : ["--\(kind)"]
        let status = try await onThread {
            let process = Process()
            (process.executableURL, process.arguments) = (URL(filePath: script), options + ["prepare"])
            process.standardOutput = FileHandle.nullDevice
            try process.run()
            process.waitUntilExit()
            return process.terminationStatus
        }
        if status == 72 {
            print("left out: the S3 server \(kind), which cannot be installed; a folder takes its place where it can")
            return nil
        }
        guard status == 0 else { throw CocoaError(.executableLoad, userInfo: [NSFilePathErrorKey: script]) }
        let server = try S3Server(kind, options)
        try await eventually("the S3 server to store an object (see \(server.folder)/log)", within: .seconds(300)) {
            try await onThread {
                // moto needs no signature for this, and SeaweedFS creates the bucket with the first object.
                if kind == .moto { _ = HTTPMessage("PUT /\(bucket) HTTP/1.1", headers: ["host": "127.0.0.1"]).send(toPort: server.port) }
                if kind == .minio { try server.administer("mb", "--ignore-existing", "store/\(bucket)") }
                let store = try StoreURL(parsing: "s3://\(bucket)?\(server.parameters)").open(
                    StoreOptions(
                        credentials: StoreCredentials(profileText: credentialsText), limits: StoreLimits(retryMilliseconds: 0),
                        environment: { _ in nil }))
                // After its first object, SeaweedFS takes no other one for about 15 seconds.
                for _ in 1...2 { try store.put("ready", [1]) }
                return true
            }
        }
        return server
    }

    private init(_ kind: Kind, _ options: [String]) throws {
        // Below the ports of the other servers of the tests, and those of outgoing connections.
        let free = stride(from: 10_000, to: 12_000, by: 10).shuffled().lazy.compactMap { first -> (Int, LoopbackSocket)? in
            let claim = LoopbackSocket()
            return claim.listen(on: first + 8) != nil && (first..<first + 8).allSatisfy { LoopbackSocket().listen(on: $0) != nil }
                ? (first, claim) : nil
        }
        guard let found = free.first(where: { _ in true }) else { throw POSIXError(.EADDRINUSE) }
        (port, claim) = found
        self.kind = kind
        folder = FileManager.default.temporaryDirectory.appending(path: "kingbus-s3-\(UUID().uuidString)").path(percentEncoded: false)
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        _ = fcntl(input.fileHandleForWriting.fileDescriptor, F_SETFD, FD_CLOEXEC)
        let process = Process()
        process.executableURL = URL(filePath: "/bin/bash")
        process.arguments = ["-c", Self.keeper, "keeper", folder, "\(port)", Self.script] + options
        (process.standardInput, process.standardOutput, process.standardError) = (input, FileHandle.nullDevice, FileHandle.nullDevice)
        try process.run()
    }
}
