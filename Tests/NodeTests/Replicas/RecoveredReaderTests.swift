import Common
import LogFormat
import MySQLWire
import NodeBase
import Testing

@testable import NodeServing

/// The log has db1's transactions 1 to 5, and the old cluster also had 6 to 8.
@Suite struct RecoveredReaderTests {
    enum Stage: Int, Sendable { case waiting, claimed, inherited, covered }

    private static let (db1, db2) = ("11111111-1111-1111-1111-111111111111", "22222222-2222-2222-2222-222222222222")
    private static let other = "33333333-3333-3333-3333-333333333333"
    private static let generation = Generation(after: .first, at: 1_799_402_285, random: 7)

    private func state(_ stage: Stage) throws -> LogState {
        var state = LogState(
            clusterID: .zero, serverID: 1, serverUUID: .zero, membership: Membership(), settings: ClusterSettings(segmentSize: 1 << 20))
        state.executed = try GTIDSet(parsing: "\(Self.db1):1-5")
        for (name, uuid) in [("db2", Self.db2), ("db1", Self.db1)] {
            state.settings.register(
                RegisteredServer(name: name, url: "mysql://kingbus@\(name)", sealedPassword: [], serverUUID: uuid), at: 0)
        }
        state.settings.failover.recovery = Recovery(generation: Self.generation, former: .first, forkIndex: 1)
        var results: [Bool] = []
        if stage != .waiting { results.append(state.settings.claim(for: "db2", keepsPrimary: true, log: state.executed, at: 0)) }
        if stage.rawValue >= Stage.inherited.rawValue {
            state.executed.formUnion(Self.generation.firstTransaction)
            results.append(state.settings.inherit(state.executed, isPrimaryWritable: false))
        }
        if stage == .covered {
            let gtids = try GTIDSet(parsing: "\(Self.db1):6-8")
            let found = AbandonedTransactions(generation: Self.generation, holder: "server db1", gtids: gtids)
            results.append(state.settings.abandon(found, emptied: gtids, of: "db1", at: 0))
            state.executed.formUnion(gtids)
        }
        #expect(!results.contains(false))
        return state
    }

    private func request(_ held: String, uuid: String = other, serverID: UInt32 = 9, _ stage: Stage) throws -> ReplicaRequest {
        var request = ReplicaRequest(
            start: .gtids(try GTIDSet(parsing: held)), serverID: serverID, isNonBlocking: false, wantsHeartbeatV2: true,
            announcedChecksum: .crc32, replicaUUID: uuid)
        request.postponeCheck(afterRecoveryOf: try state(stage))
        return request
    }

    private func refusal(_ held: String, uuid: String = other, serverID: UInt32 = 9, _ stage: Stage) throws -> DumpFailure? {
        try request(held, uuid: uuid, serverID: serverID, stage).refusal(afterRecoveryOf: state(stage))
    }

    @Test(arguments: [Stage.waiting, .claimed, .inherited, .covered])
    func `ordinary readers are always served`(stage: Stage) throws {
        for held in ["", "\(Self.db1):1-5", "\(Self.db1):1-3,\(Self.other):1-99", "\(Self.db1):1-8,\(Self.generation.firstTransaction)"] {
            #expect(try refusal(held, stage) == nil && !request(held, stage).isCheckPostponed, "\(held)")
        }
        #expect(try refusal("\(Self.db1):1-999", serverID: 0, stage) == nil)
    }

    @Test(arguments: [(Stage.waiting, true), (.claimed, true), (.inherited, false), (.covered, false)])
    func `a reader that is ahead waits until the log has all that it will get, and then gets the list`(stage: Stage, waits: Bool) throws {
        #expect(try request("\(Self.db1):1-7", stage).isCheckPostponed == waits)
        let failure = try refusal("\(Self.db1):1-7", stage)
        #expect(failure.map { !$0.isTemporary && $0.packet.message.hasSuffix("\(Self.db1):6-7") } == (waits ? nil : true))
    }

    @Test func `a reader that a node has admitted before it knew of the recovery is checked again`() throws {
        let first = try GTID(parsing: "\(Self.generation.firstTransaction)")
        var reader = try request("\(Self.db1):1-5", .inherited)
        #expect(!reader.needsCheck(before: first))
        var earlier = try state(.waiting)
        earlier.settings.failover.recovery = nil
        reader.postponeCheck(afterRecoveryOf: earlier)
        let ordinary = try GTID(parsing: "\(Self.db1):6")
        #expect(reader.needsCheck(before: first) && !reader.needsCheck(before: ordinary))
    }

    @Test func `a registered server retries until it is compared`() throws {
        #expect(try refusal("\(Self.db1):1-5", uuid: Self.db2, .waiting)?.isTemporary == true)
        #expect(try refusal("\(Self.db1):1-5", uuid: Self.db1, .inherited)?.isTemporary == true)
        #expect(try refusal("\(Self.db1):1-5", uuid: Self.db2, .inherited) == nil)
    }
}
