import ClusterAPI
import Foundation
import LogFormat
import Testing

@testable import NodeStatus

/// What `scripts/demo` reads from the output of `servers list --output json`.
@Suite struct DemoScriptTests {
    @Test(arguments: [RegisteredServer.Standing.left, .fenced, .undoing, .undone, .held])
    func `the demo waits for a former primary in every step of its rejoin`(standing: RegisteredServer.Standing) throws {
        let root = (0..<4).reduce(URL(filePath: #filePath)) { url, _ in url.deletingLastPathComponent() }
        let script = try String(contentsOf: root.appending(path: "scripts/demo"), encoding: .utf8)
        let pattern = try #require(script.firstMatch(of: /servers list --output json\) && ! grep -qE? '([^']+)'/))
        let isRejoining = try Regex(String(pattern.1))

        let answer = ServerSamples.overview {
            ServerSamples.replace(&$0)
            _ = $0.setStanding(standing, of: "db1")
        }.answer
        #expect(answer.servers[0].standing.rawValue == "\(standing)")
        #expect(String(decoding: try JSONEncoder().encode(answer), as: UTF8.self).contains(isRejoining))
        #expect(!String(decoding: try JSONEncoder().encode(ServerSamples.overview().answer), as: UTF8.self).contains(isRejoining))
    }
}
