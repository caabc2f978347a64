import Foundation
import Glibc
import TestSupport
import Testing

/// A program for `--failover-hook` that notes its input. A test can give it more to do for each event.
final class RecordingHook: Sendable {
    struct Call: Decodable {
        var event: String
        var epoch: UInt64
        var from: String?
        var to: String?
        var toAddress: String?
        var server: String?
        var cause: String?
        var planned: Bool
    }

    /// Commands that last as long as the node that has started the hook.
    static let hanging = "while kill -0 $PPID 2>/dev/null; do sleep 0.2; done"

    private let folder: TemporaryFolder

    var flags: [String] { ["--failover-hook", folder.path("hook")] }

    init() throws {
        folder = try TemporaryFolder("hook")
        // The commands are taken before the call is noted, so a test that has seen the call can set others.
        let script = """
            #!/bin/sh
            cd '\(folder.path)' || exit 9
            commands=$(cat "$1" 2>/dev/null); rm -f "$1"
            commands=${commands:-$(cat "each-$1" 2>/dev/null)}
            env | grep ^KINGBUS_ | grep -v ^KINGBUS_HOOK_ >>calls
            cat >>calls
            eval "$commands"

            """
        guard chmod(try folder.write(script, to: "hook"), 0o700) == 0 else { throw CommandFailed(description: "the hook cannot run") }
    }

    /// Lets the next call for an event run these commands of the shell.
    func next(_ event: String, runs commands: String) throws { _ = try folder.write(commands, to: event) }

    /// Lets all further calls for an event run these commands of the shell.
    func always(_ event: String, runs commands: String) throws { _ = try folder.write(commands, to: "each-\(event)") }

    /// - Throws: if the hook has got a variable of the node.
    func calls(_ event: String) throws -> [Call] {
        let decoder = JSONDecoder()
        decoder.keyDecodingStrategy = .convertFromSnakeCase
        let text = folder.text("calls")
        return try text.split(separator: "\n").map { try decoder.decode(Call.self, from: Data($0.utf8)) }.filter { $0.event == event }
    }

    /// Waits until it was called so often for an event, and returns the last call.
    @discardableResult
    func wait(for event: String, count: Int = 1) async throws -> Call {
        try await eventually("call \(count) of the hook \(event)") { try calls(event).count >= count }
        return try #require(try calls(event).last)
    }
}
