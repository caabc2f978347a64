import Common
import MySQLClient
import Testing

@testable import NodeOperations

/// Whether the replica db2 can take over from the outside primary db1.
@Suite struct MoveRulesTests {
    private static let clusterUUID = "00000000-0000-0000-0000-0000000000c1"
    private static let rules = MoveRules(
        log: ServerSamples.set("db1:1-10"), purged: ServerSamples.set("db1:1-3"), clusterUUID: clusterUUID, clusterServerID: 99,
        sourceUUID: ServerSamples.uuid("db1"), sourceServerID: 1)

    private static func server(_ name: String) -> ObservedServer {
        var facts = ObservedServer()
        (facts.version, facts.serverUUID, facts.serverID) = ("8.4.2", ServerSamples.uuid(name), name == "db1" ? 1 : 2)
        (facts.executed, facts.isReadOnly) = (ServerSamples.set("db1:1-10"), true)
        return facts
    }

    private static func replica() -> ObservedServer {
        var (facts, channel) = (server("db2"), ReplicationChannel())
        (channel.sourceUUID, channel.isReceiving, channel.isConnected, channel.isApplying) = (clusterUUID, true, true, true)
        facts.channels = [channel]
        return facts
    }

    struct Case: Sendable {
        var title: String
        var obstacle: String?
        var change: @Sendable (inout ObservedServer) -> Void
    }

    @Test(arguments: [
        Case(title: "it lags") { $0.executed = ServerSamples.set("db1:1-4") },
        Case(title: "it is ahead of the leader") { $0.executed = ServerSamples.set("db1:1-11") },
        Case(title: "it changes to another node") { $0.channels[0].isConnected = false },
        Case(title: "its copy is old", obstacle: "no longer in the cluster log") { $0.executed = ServerSamples.set("db1:1-2") },
        Case(title: "a client has written", obstacle: "errant transactions") { $0.executed = ServerSamples.set("db1:1-10,db2:1") },
        Case(title: "the source's id", obstacle: "same server_id as the upstream") { $0.serverID = 1 },
        Case(title: "the nodes' id", obstacle: "same server_id as the nodes") { $0.serverID = 99 },
        Case(title: "it is not attached", obstacle: "it does not replicate") { $0.channels = [] },
        Case(title: "it reads the source", obstacle: "not from the cluster") { $0.channels[0].sourceUUID = ServerSamples.uuid("db1") },
        Case(title: "its applier is stopped", obstacle: "is not running") { $0.channels[0].isApplying = false },
        Case(title: "a backup runs", obstacle: "a backup lock") { $0.hasBackupLock = true },
    ])
    func `a new server has the obstacle of its state, and no other`(given: Case) {
        var facts = Self.replica()
        given.change(&facts)
        let found = Self.rules.obstacles(at: facts, harmless: GTIDSet(), final: nil)
        #expect(found.map { $0.contains(given.obstacle ?? "?") } == (given.obstacle == nil ? [] : [true]), "\(found)")
    }

    @Test func `stopped replication is accepted only with the last transaction of a read-only source`() {
        func count(_ final: String?) -> Int {
            Self.rules.obstacles(at: Self.server("db2"), harmless: GTIDSet(), final: final.map { ServerSamples.set($0) }).count
        }
        #expect([count(nil), count("db1:1-11"), count("db1:1-10")] == [1, 1, 0])
    }

    @Test(arguments: [
        Case(title: "it accepts writes") { $0.isReadOnly = false },
        Case(title: "it is a stopped replica", obstacle: "it is a replica of") { $0.channels = [ReplicationChannel()] },
        Case(title: "it is in a group", obstacle: "Group Replication") { $0.variables["group_replication_group_name"] = "a" },
        Case(title: "it has imported a dump", obstacle: "it has purged") { $0.purged = ServerSamples.set("db3:1") },
    ])
    func `the source must be the only origin of transactions`(given: Case) {
        var facts = Self.server("db1")
        given.change(&facts)
        let found = Self.rules.obstacles(atSource: facts)
        #expect(found.map { $0.contains(given.obstacle ?? "?") } == (given.obstacle == nil ? [] : [true]), "\(found)")
    }

    @Test(arguments: [
        Case(title: "nothing has changed") { _ in },
        Case(title: "it is writable again", obstacle: "accepts writes") { $0.isReadOnly = false },
        Case(title: "it has committed", obstacle: "although it is read-only") { $0.executed = ServerSamples.set("db1:1-11") },
        Case(title: "it is committing", obstacle: "although it is read-only") { $0.owned = ServerSamples.set("db1:11") },
        Case(title: "the service has failed over", obstacle: "another server") { $0.serverUUID = ServerSamples.uuid("db3") },
    ])
    func `any change at the source stops the cut-over`(given: Case) {
        var last = Self.server("db1")
        given.change(&last)
        let change = MoveRules.change(from: Self.server("db1"), to: last)
        #expect(change.map { $0.contains(given.obstacle ?? "?") } == given.obstacle.map { _ in true }, "\(change ?? "none")")
    }
}
