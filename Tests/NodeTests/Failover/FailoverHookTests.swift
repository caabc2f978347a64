import Foundation
import LogFormat
import Logging
import MySQLClient
import NodeBase
import Testing

@testable import NodeFailover

/// The hook of the manual, with programs that only print their arguments.
@Suite struct FailoverHookTests {
    private func run(_ call: HookCall) throws -> FailoverHook.Result {
        let root = (0..<4).reduce(URL(filePath: #filePath)) { url, _ in url.deletingLastPathComponent() }
        let page = try String(contentsOf: root.appending(path: "docs/guides/hooks.md"), encoding: .utf8)
        let script = try #require(page.firstMatch(of: /(?s)```sh\n(.*?)```/)).1.replacing("/usr/local/bin/", with: "/bin/echo ")
        let path = FileManager.default.temporaryDirectory.appending(path: "kingbus-hook-\(UInt64.random(in: .min ... .max))").path
        defer { try? FileManager.default.removeItem(atPath: path) }
        // Another process writes the file. A child of this one could inherit it while it is open, and then it could not be run.
        _ = try Program(path: "/bin/sh", arguments: ["-c", #"cat >"$0"; chmod 700 "$0""#, path], input: String(script))
            .run(within: 120_000, stopper: Stopper())
        let logger = Logger(label: "hook") { _ in SwiftLogNoOpLogHandler() }
        return FailoverHook(path: path, timeoutSeconds: 120, isRequired: false).run(call, stopper: Stopper(), logger: logger)
    }

    @Test func `the hook of the manual powers a server off only if the change is known not to be planned`() throws {
        let settings = ServerSamples.settings()
        func call(_ kind: HistoryEvent.Kind, _ cause: PrimaryStep.Cause) -> HookCall {
            HookCall(for: HistoryEvent(kind, "a message\0of a server", from: "db1", to: "db2", cause: cause), in: settings)
        }
        #expect(try run(call(.closed, .silence)) == FailoverHook.Result(lines: ["power-off db1"]))
        #expect(try run(call(.closed, .request)) == FailoverHook.Result())
        #expect(try run(call(.promoted, .request)) == FailoverHook.Result(lines: ["set-dns primary.db db2:3306"]))
        #expect(try run(.test(in: settings)) == FailoverHook.Result(lines: ["power-status db1"]))
        var ofOlderRelease = call(.closed, .silence)
        ofOlderRelease.variables = [:]
        let result = try run(ofOlderRelease)
        #expect(result.failure != nil && !result.lines.contains { $0.hasPrefix("power-off") })
    }
}
