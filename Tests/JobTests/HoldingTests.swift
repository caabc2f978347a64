import Common
import Synchronization
import Terminal
import Testing

@testable import ClusterAPI
@testable import DataRecovery
@testable import Job

@Suite struct HoldingTests {
    /// Grants so many holds, and refuses the later ones.
    private final class Node: NodeStandIn {
        let remaining: Mutex<Int>

        init(granting count: Int) { remaining = Mutex(count) }

        func response(to method: String, _ url: String, body: [UInt8]?, send: () async throws -> NodeResponse) -> NodeResponse {
            let isGranted = remaining.withLock { count in
                count -= 1
                return count >= 0
            }
            return NodeResponse(status: isGranted ? 200 : 403, hasLeader: true, isEmpty: false, body: Array("{}".utf8))
        }
    }

    @Test(.timeLimit(.minutes(2)), arguments: [0, 3]) func `a hold that is refused or not renewed is a warning, also with JSON`(
        granted: Int
    ) async throws {
        let (warnings, writer) = AsyncStream.makeStream(of: String.self)
        var dialogue = Dialogue(
            tool: "test",
            streams: Dialogue.Streams(output: { _ in }, error: { writer.yield($0) }, readLine: { nil }, hasTerminal: { false }))
        dialogue.encodeJSON = { _ in [] }
        let warning = try await Deadline.frozenTime.withValue(.now) {
            try await NodeStandIns.current.withValue(Node(granting: granted)) {
                try await AdminClient.with(["http://127.0.0.1:1"], tool: "test", logLevel: .error) { client async throws(ToolError) in
                    try await LogSource(cluster: client).holdingLog(after: GTIDSet(), as: "test", in: dialogue) {
                        await warnings.first { _ in true }
                    }
                }
            }
        }
        #expect(warning?.contains("retention may remove transactions") == true)
    }
}
