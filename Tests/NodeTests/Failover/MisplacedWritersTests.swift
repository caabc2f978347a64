import LogFormat
import MySQLClient
import Testing

@testable import NodeFailover

/// At which servers the leader disconnects clients that try to write.
@Suite struct MisplacedWritersTests {
    private func areEnded(
        at name: String, settings: (inout ClusterSettings) -> Void = { _ in }, facts change: (inout ObservedServer) -> Void = { _ in }
    ) -> Bool {
        var facts = ServerSamples.facts(name)
        change(&facts)
        return MisplacedWriters.shouldBeKilled(at: name, facts, settings: ServerSamples.settings(settings).failover, now: 100)
    }

    @Test func `writers are disconnected at a read-only replica, and not at a read-only primary`() {
        #expect(areEnded(at: "db2"))
        #expect(!areEnded(at: "db2", facts: { $0.isReadOnly = false }))
        #expect(!areEnded(at: "db1", facts: { $0.isReadOnly = true }))
    }

    @Test func `writers stay while there is no primary to which they could go`() {
        #expect(!areEnded(at: "db2", settings: { _ = $0.closePrimary(of: 1, because: .request, at: 1) }))
    }

    @Test func `another server at the address, and a former primary that is not back yet, are left alone`() {
        #expect(!areEnded(at: "db2", facts: { $0.serverUUID = ServerSamples.uuid("db3") }))
        #expect(!areEnded(at: "db1", settings: ServerSamples.replace, facts: { $0.isReadOnly = true }))
    }

    @Test(arguments: ["db2", ""])
    func `a replica is left alone until its maintenance, or that of the cluster, ends`(server: String) {
        #expect(!areEnded(at: "db2", settings: { $0.failover.begin(Maintenance(server: server, since: 0, until: 101, reason: "")) }))
        #expect(areEnded(at: "db2", settings: { $0.failover.begin(Maintenance(server: server, since: 0, until: 100, reason: "")) }))
    }
}
