import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    /// What the programs print and ask about a time on a machine that is not in UTC.
    @Suite("Typed times") struct TypedTimeCommands {
        private static let berlin: [String: String?] = ["TZ": "Europe/Berlin", "MYSQL_PWD": "", "HOME": "/nonexistent"]
        private static let since = ["--since", "2020-01-05 14:05"]
        private static let notice = "--since '2020-01-05 14:05' is 2020-01-05 14:05:00 UTC (2020-01-05 15:05:00 CET)\n"
        private static let doubt = "write --since '2020-01-05 14:05:00 UTC' or --since '2020-01-05 14:05:00 +01:00'"

        @Test func `a time is printed back on stderr, and a script must name its zone`() async throws {
            let written = try WrittenArchive(segments: 1)
            let commands = [
                ("binlog-inspect", [written.directory.path]), ("flashback", ["--output", "binlog", written.directory.path]),
                ("kingbus-ctl", ["archive", "fetch", written.place.url, written.directory.folder.path("fetched")] + written.place.options),
            ]
            for (name, arguments) in commands {
                let program = try Repository.program(name)
                let result = try await Command.run(program, arguments + Self.since, environment: Self.berlin)
                #expect(result.errors.hasPrefix("\(name): \(Self.notice)"), "\(result.errors)")
                #expect(result.status == .code(64) && result.errors.contains(Self.doubt), "\(result.errors)")
                let named = try await Command.succeed(program, arguments + Self.since + ["--time-zone", "JST"], environment: Self.berlin)
                #expect(named.errors.contains("JST is read as Asia/Tokyo") && !named.errors.contains("has no time zone"), "\(named.errors)")
                let refused = try await Command.run(program, arguments + Self.since + ["--time-zone", "BST"], environment: Self.berlin)
                #expect(refused.status == .code(64) && refused.errors.contains("Europe/London"), "\(refused.errors)")
            }
        }

        @Test(arguments: [["--whole-rows", "--repair"], ["--repair"]])
        func `flashback asks about a time without a zone before it connects`(mode: [String]) async throws {
            let written = try WrittenArchive(segments: 1)
            let terminal = try PasswordPromptTests.Terminal()
            let arguments = mode + ["mysql://root@127.0.0.1:\(FreePort.next())", written.directory.path] + Self.since
            let process = try ChildProcess(
                try Repository.program("flashback"), arguments, environment: Self.berlin, standardInput: terminal.path,
                standardError: terminal.path)
            var text = ""
            try await eventually("the question") {
                text += terminal.output()
                return text.contains("[y/N]") || !process.isRunning
            }
            terminal.type("n\n")
            #expect(try await process.exit(within: .seconds(60)) == .code(64))
            text += terminal.output()
            #expect(text.contains(Self.doubt), "\(text)")
        }
    }
}
