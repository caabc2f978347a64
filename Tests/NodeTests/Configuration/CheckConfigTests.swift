import ArgumentParser
import Foundation
import TestSupport
import Testing

@testable import kingbus_node

/// `--check-config`.
@Suite final class CheckConfigTests {
    private let folder = FileManager.default.temporaryDirectory.appending(path: "kingbus-check-\(UInt32.random(in: .min ... .max))").path
    private var dataDirectory: String { folder + "/data" }

    init() throws { try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: false) }

    deinit { try? FileManager.default.removeItem(atPath: folder) }

    private func file(_ name: String, _ text: String) throws -> String {
        let path = "\(folder)/\(name)"
        try text.write(toFile: path, atomically: false, encoding: .utf8)
        try FileManager.default.setAttributes([.posixPermissions: 0o600], ofItemAtPath: path)
        return path
    }

    private func check(_ arguments: [String]) async throws {
        let command = try KingbusNode.parseAsRoot(["--name", "n1", "--data-dir", dataDirectory, "--check-config"] + arguments)
        let node = try #require(command as? KingbusNode)
        try await node.run()
    }

    @Test func `options that can be used are accepted, and nothing is created`() async throws {
        let options = try file("options.yaml", "mysql-listen: 0.0.0.0:3307\nreplica-user: repl\nlog-format: json\n")
        let password = try file("password", "secret\n")
        try await check(["--config", options, "--replica-password-file", password])
        #expect(!FileManager.default.fileExists(atPath: dataDirectory))
    }

    @Test(.enabled(if: runsAllTests))
    func `the exit code is 64 for a wrong option and for a file that cannot be used`() async throws {
        let empty = try file("empty", "")
        let key = try file("key", "not a key\n")
        let cluster = ["--initial-cluster", "n1=127.0.0.1:7707,n2=127.0.0.1:7708"]
        let wrong = [
            ["--log-level", "loud"], ["--config", folder + "/missing.yaml"], ["--config", try file("json.yaml", "log-format: xml\n")],
            ["--admin-token-file", empty], ["--admin-tls-cert", key, "--admin-tls-key", key], ["--secret-file", key],
            cluster, cluster + ["--secret-file", key], ["--mysql-listen", "0.0.0.0:3307"],
        ]
        for arguments in wrong {
            let error = await #expect(throws: ExitCode.self, "\(arguments)") { try await self.check(arguments) }
            #expect(error == ExitCode(64), "\(arguments)")
        }
        #expect(!FileManager.default.fileExists(atPath: dataDirectory))
    }
}
