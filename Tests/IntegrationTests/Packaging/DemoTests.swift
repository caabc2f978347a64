import Foundation
import TestSupport
import Testing

extension IntegrationTests {
    @Suite("The demo", .serialized, .needsNamespaces) struct Demo {
        @Test("it runs the quick start, and prints two screens without a warning", arguments: ["--failover", "--recover"])
        func output(option: String) async throws {
            let folder = try TemporaryFolder("demo")
            let space = try NetworkNamespace()
            let script = #"ip link set lo up && cp -r "$1/scripts" . && KINGBUS_BUILD=$2 scripts/demo "$3" 2>&1"#
            let arguments = [
                "-C", folder.path, "bash", "-c", script, "test", Repository.root, try Repository.folder(of: "kingbus-node"), option,
            ]
            let (program, all) = NetworkNamespace.command("/usr/bin/env", arguments, in: space)
            let text = try await Command.succeed(program, all, within: .seconds(600)).text
            withExtendedLifetime(space) {}
            #expect(text.contains("$ kingbus-ctl init shop --nodes ") && text.contains("$ kingbus-ctl apply shop/shop.yaml"), "\(text)")
            #expect(text.contains(option == "--failover" ? "lost none of its" : "Both incidents are repaired"), "\(text)")
            #expect(!text.lowercased().contains("warning") && text.count { $0 == "\n" } <= 100, "\(text)")
        }
    }
}
