import Foundation
import Synchronization
import TestSupport
import Testing

@testable import ObjectStore

/// `credential_process`, with shell scripts.
@Suite struct CredentialProgramTests {
    private let folder: TemporaryFolder

    init() throws { folder = try TemporaryFolder() }

    /// The script gets the folder as `$1`, and a secret as `$2`.
    private func environment(running script: String, with shell: String = "sh") throws -> [String: String] {
        let command = "\(shell) '\(try folder.write(script, to: "get key"))' '\(folder.path)' hunter2"
        return ["AWS_CONFIG_FILE": try folder.write("[default]\ncredential_process = \(command)\n", to: "config")]
    }

    @Test func `the program runs once, and again before its key expires or after the store has refused it`() async throws {
        try await withProxy { _, _, place in
            // The key is due in ten minutes.
            let end = Date(timeIntervalSinceNow: 1500).ISO8601Format()
            let json = #"{"Version": 1, "AccessKeyId": "%s", "SecretAccessKey": "testsecret", "Expiration": "\#(end)"}"#
            let variables = try environment(running: #"printf x >>"$1/runs"; printf '\#(json)' "$(cat "$1/id")""#)
            _ = try folder.write("revoked", to: "id")
            let store = try openStore(place.url, environment: variables)
            #expect(store.accessKeyID == nil)
            expectError(.wrongCredentials) { try store.put("a", [1]) }
            _ = try folder.write("test", to: "id")
            for _ in 1...3 { try store.handle(limits: nil).put("a", [1]) }
            #expect(folder.text("runs") == "xxx" && store.accessKeyID == "test")
            try #require(store as? S3Store).bucket.clockOffset.store(601, ordering: .relaxed)
            try store.put("a", [1])
            #expect(folder.text("runs") == "xxxx")
        }
    }

    @Test(arguments: [
        ("sh", "echo $2; echo $2 >&2; exit 3", "exited with code 3"), ("/bin/sh", "echo $2", "did not print JSON"),
        ("sh", "kill $$", "signal 15"),
        ("sh", #"echo '{"Version": 2, "AccessKeyId": "a", "SecretAccessKey": "hunter2"}'"#, "Version 1"), ("sh", "yes $2", "more than"),
        ("/missing/hunter2", "", "cannot be started"),
    ])
    func `a program that fails is reported without its arguments and its output`(shell: String, script: String, reason: String) async throws
    {
        let mock = try MockHTTPServer { _ in .close }
        try await onThread {
            let store = try openStore("s3://b?endpoint=\(mock.endpoint)", environment: environment(running: script, with: shell))
            let message = expectError(.noCredentials, "credential_process of the profile default", reason) { try store.delete("a") }
            #expect(!message.contains("hunter2"))
        }
    }

    @Test func `a program that hangs is ended with its children, by cancelling or after the time limit`() async throws {
        let mock = try MockHTTPServer { _ in .close }
        try await onThread {
            let variables = try environment(running: #"sleep 600 & echo $! >"$1/child"; wait"#)
            let store = try openStore("s3://b?endpoint=\(mock.endpoint)", environment: variables)
            let pending = store.beginRead("a", .suffix(1))
            try waitUntil("the program to start") { folder.text("child").hasSuffix("\n") }
            let child = "/proc/\(folder.text("child").dropLast())/exe"
            pending.cancel()
            try waitUntil("its child to end") { access(child, F_OK) != 0 }
            let impatient = store.handle(limits: StoreLimits(idleMilliseconds: 50, retryMilliseconds: 0))
            expectError(.unreachable, "did not exit within 0.05 s") { try impatient.delete("a") }
        }
    }
}
