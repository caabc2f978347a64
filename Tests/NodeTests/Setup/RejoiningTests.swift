import ClusterAPI
import Common
import Logging
import NodeBase
import Testing

@testable import NodeAdmin
@testable import kingbus_node

@Suite struct RejoiningTests {
    @Test func `a node asks to be added until it has a leader, and then never again`() async throws {
        let fixture = AdminFixture()
        try await fixture.server().whileRunning { bound in
            let joining = Joining(
                urls: ["http://\(bound)"], addition: MemberAddition(name: "n4", peer: "kb4:7707"), token: nil, authority: nil)
            try await Rejoining(hasLeader: { true }, joining: { joining }, logger: AdminFixture.logger).run()
            try await Rejoining(hasLeader: { false }, joining: { nil }, logger: AdminFixture.logger).run()
            #expect(fixture.changed.isEmpty)
            try await Rejoining(hasLeader: { !fixture.changed.isEmpty }, joining: { joining }, logger: AdminFixture.logger).run()
            #expect(Set(fixture.changed) == ["add n4 kb4:7707"])
        }
    }
}
