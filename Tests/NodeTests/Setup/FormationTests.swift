import ArgumentParser
import Common
import LogFormat
import LogStore
import Logging
import Testing

@testable import NodeBase
@testable import NodeConsensus
@testable import kingbus_node

@Suite struct FormationTests {
    @Test func `a first entry that is older than the cluster's secret is accepted, also if it is sent several times`() async throws {
        let node = try await PeerNode("n2", incarnation: 22, cluster: nil)
        let arguments = ["--name", "n2", "--data-dir", node.directory, "--initial-cluster", "n1=127.0.0.1:1,n2=127.0.0.1:2"]
        let command = try #require(try KingbusNode.parseAsRoot(arguments) as? KingbusNode)
        let logger = Logger(label: "test", factory: { _ in SwiftLogNoOpLogHandler() })
        let formation = Formation(
            log: node.log, configuration: try NodeConfiguration(command), sealer: Sealer(key: Array(repeating: 1, count: Sealer.keyBytes)),
            peers: node.peers, logger: logger)

        var state = SampleEntries.state
        state.settings.keyCheck = try Sealer(key: Array(repeating: 2, count: Sealer.keyBytes)).makeKeyCheck()
        var factory = EntryFactory(state: state)
        let entry = try factory.segment(state, term: 1, commitIndex: 0)
        for _ in 1...3 { try await formation.accept(entry) }
        #expect(node.log.catalog.segments().count == 1)
        await PeerNode.close(node)
    }
}
