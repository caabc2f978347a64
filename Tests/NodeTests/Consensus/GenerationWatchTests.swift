import Common
import LogFormat
import Testing

@testable import NodeBase
@testable import NodeConsensus
@testable import NodePeers
@testable import kingbus_node

/// Which generations replace a node's cluster.
@Suite struct GenerationWatchTests {
    private static let older: Generation = Generation(after: .first, at: 100, random: 9)
    private static let newer: Generation = Generation(after: .first, at: 200, random: 1)

    private func state(_ generation: Generation? = nil, _ stage: Recovery.Stage = .claimed, cluster: UInt64 = 1) -> LogState {
        var settings = ClusterSettings(segmentSize: 1 << 20)
        settings.failover.recovery = generation.map { Recovery(generation: $0, former: .first, forkIndex: 1) }
        settings.failover.recovery?.stage = stage
        let id = SourceID(high: cluster, low: 2)
        return LogState(clusterID: id, serverID: 1, serverUUID: id, membership: Membership(), settings: settings)
    }

    private func makeWatch(_ state: LogState, secret: UInt8 = 1, isMember: Bool = true) -> GenerationWatch {
        let watch = GenerationWatch(sealer: Sealer(key: [UInt8](repeating: secret, count: Sealer.keyBytes)))
        watch.follow(latest: state, committed: state, isMember: isMember)
        return watch
    }

    @Test(arguments: [Recovery.Stage.waiting, .claimed])
    func `only a generation above the one in the log replaces a member, and for good`(stage: Recovery.Stage) {
        let watch = makeWatch(state(Self.older, stage))
        for generation in [.first, Self.older] { watch.record(generation, at: "server db1") }
        #expect(watch.replacement == nil && watch.awaitsClaim == (stage == .waiting))
        watch.record(Self.newer, at: "server db2")
        watch.record(Self.older, at: "node n2")
        watch.follow(latest: state(Self.newer), committed: state(Self.newer), isMember: false)
        #expect(watch.replacement == GenerationKnowledge.Sighting(Self.newer, at: "server db2") && watch.current == Self.newer)
    }

    @Test(arguments: [true, false])
    func `a joining node judges only when it has read the entry that added it`(joinsNewCluster: Bool) {
        let watch = makeWatch(state(), isMember: false)
        watch.record(Self.newer, at: "server db2")
        #expect(watch.replacement == nil && watch.token == nil)
        let end = state(joinsNewCluster ? Self.newer : Self.older)
        watch.follow(latest: end, committed: end, isMember: true)
        #expect((watch.replacement == nil) == joinsNewCluster)
    }

    @Test func `a copy that gives up its recovery is not replaced by what it saw at the servers`() {
        let watch = makeWatch(state(Self.newer, .waiting))
        watch.record(Self.older, at: "server db1")
        watch.follow(latest: state(.first), committed: state(.first), isMember: true)
        #expect(watch.replacement == nil)
    }

    @Test func `a proxy's token counts only with a signature of this cluster's secret, id and generation`() throws {
        func token(secret: UInt8 = 1, cluster: UInt64 = 1) throws -> String {
            let replaced = makeWatch(state(cluster: cluster), secret: secret)
            replaced.record(Self.older, at: "server db1")
            return try #require(replaced.token)
        }
        let watch = makeWatch(state())
        let raised = try token().replacing("\(Self.older)", with: "\(Self.newer)")
        for wrong in ["", ".", "\(Self.older)", "\(Self.older).", raised, try token(secret: 2), try token(cluster: 2)] {
            watch.record(signed: wrong, at: "proxy app1")
            #expect(watch.highestSeen == .first, "\(wrong)")
        }
        watch.record(signed: try token(), at: "proxy app1")
        #expect(watch.replacement?.generation == Self.older)
    }

    @Test func `a replaced node deletes only the part of its log that the new cluster is known to share`() {
        func recovered(_ generation: Generation, from former: Generation, at index: UInt64) -> LogState {
            var state = state()
            state.settings.failover.recovery = Recovery(generation: generation, former: former, forkIndex: index)
            return state
        }
        let (never, once) = (state().settings.failover, recovered(Self.older, from: .first, at: 30).settings.failover)
        let sibling = FormerMemberCall(recovered(Self.newer, from: .first, at: 50), from: 1)
        #expect(sibling.lastSharedIndex(with: never) == 50 && sibling.lastSharedIndex(with: once) == 30)
        let child = FormerMemberCall(recovered(Self.newer, from: Self.older, at: 50), from: 1)
        #expect(child.lastSharedIndex(with: never) == 0 && child.lastSharedIndex(with: once) == 50)
    }

    @Test func `the new cluster vouches only for the past that its log and its archive have`() {
        var log = state(Self.newer)
        #expect(FormerMemberCall(log, from: 90).completeFrom == 0)
        log.settings.archive = ArchiveSettings(url: "file:///a", timeline: .init(id: "t1", firstIndex: 40), purged: GTIDSet())
        #expect(FormerMemberCall(log, from: 90).completeFrom == 90)
        log.settings.archive?.archivedBelow = 90
        #expect(FormerMemberCall(log, from: 90).completeFrom == 40)
    }

    private func hello(_ name: String) -> PeerHello {
        PeerHello(clusterID: nil, name: name, incarnation: 1, initialCluster: "", peer: "", mysql: "", admin: "", segmentSize: 1)
    }

    @Test(arguments: [nil, 1 << 30] as [UInt64?])
    func `an answer carries the generation`(room: UInt64?) throws {
        var hello = hello("n1")
        (hello.generation, hello.logRoomBytes) = (Self.newer, room)
        let bytes = PeerAnswer(refusal: nil, hello: hello).encoded()
        #expect(try PeerAnswer(decoding: bytes.span.bytes).hello == hello)
    }

    @Test func `former members are a sign of life if they have a leader, or are a majority that is not replaced`() {
        let former = ["n1", "n2", "n3"].map {
            Member(name: $0, incarnation: 1, role: .voter, peerAddress: "", mysqlAddress: "", adminAddress: "")
        }
        func isAlive(_ responses: FormerMemberCall.Response?...) -> Bool {
            let findings = zip(former, responses).map { FormerMemberCaller.Finding(hello: hello($0.name), response: $1) }
            return FormerMemberCaller.signOfLife(in: findings, of: former) != nil
        }
        var (led, replaced) = (FormerMemberCall.Response(), FormerMemberCall.Response())
        (led.hasLeader, replaced.isReplaced) = (true, true)
        #expect(isAlive(led) && isAlive(nil, nil) && isAlive(.init(), .init()))
        #expect(!isAlive() && !isAlive(nil) && !isAlive(.init(), replaced))
    }
}
