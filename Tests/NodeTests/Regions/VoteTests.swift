import ClusterAPI
import Common
import LogFormat
import NodeAdmin
import Testing

@testable import NodeOperations

extension AdminFixture: RegionsBackend {
    func setRegions(_ settings: RegionSettings) -> RegionSettings {
        note("regions \(settings.value.summary)")
        return settings
    }

    func recover(_ request: RecoveryRequest) -> RecoveryAnswer {
        note("recover for \(request.to)")
        return RecoveryAnswer(node: "n1", stage: .withoutQuorum, index: 42)
    }
}

/// Which members vote, and the setting `regions`.
@Suite struct VoteTests {
    /// The next roles, as ``RegionSamples/membership(_:)`` writes them.
    private func next(_ roles: String, behind: Set<String> = [], _ change: (inout ClusterSettings) -> Void = { _ in }) -> String? {
        RegionSamples.settings(change).failover.nextMembership(after: RegionSamples.membership(roles)) { !behind.contains($0.name) }
            .map { $0.members.map { $0.role == .voter ? "v" : "l" }.joined() }
    }

    private func move(_ settings: inout ClusterSettings) { settings.failover.regions.move = Regions.Move(to: "db3", at: 1) }

    @Test func `only the learners of the primary's region become voters`() {
        #expect(next("vvvl") == nil && next("vvllll") == "vvvlll" && next("vvll", behind: ["n3"]) == nil)
        #expect(next("vvll") { $0.failover.regions = Regions() } == "vvvv")
    }

    @Test func `a remote voter gives up its vote, also before a server is registered`() {
        #expect(next("vvvv") == "vvvl")
        #expect(next("vvvv", behind: ["n2", "n3"]) == nil)
        #expect(next("vvvv") { for name in ["db3", "db2", "db1"] { _ = $0.unregister(name) } } == "vvvl")
    }

    @Test func `the votes move only to a region whose majority has caught up`() {
        #expect(next("vvvl", move) == "lllv" && next("vvvl", behind: ["n4"], move) == nil)
        #expect(next("vvvlll", behind: ["n5"], move) == "lllvvv" && next("vvvlll", behind: ["n5", "n6"], move) == nil)
    }

    @Test func `the votes stay during a switchover, and return after its abort`() {
        func leave(_ settings: inout ClusterSettings) {
            move(&settings)
            _ = settings.leavePrimary(to: "db3", at: 2)
        }
        #expect(next("lllv", leave) == nil)
        #expect(
            next("lllv") {
                leave(&$0); _ = $0.closePrimary(of: 1, because: .request, at: 2)
            } == nil)
        #expect(
            next("lllv") {
                leave(&$0); _ = $0.keepPrimary(at: 3)
            } == "vvvl")
    }

    @Test func `the setting is stored at feature level 9`() throws {
        var settings = RegionSamples.settings(move)
        settings.featureLevel = .eight
        #expect(throws: ClusterSettings.LevelError(name: "the setting regions", level: .nine)) { try settings.checkLevel() }
        settings.featureLevel = .nine
        let bytes = settings.encoded()
        #expect(try ClusterSettings(decoding: bytes.span.bytes) == settings)
    }

    @Test func `a new setting keeps each member and server in a region`() throws {
        var regions = RegionSamples.regions
        try regions.replace(with: Regions(names: ["east": ["n1"], "west": ["n7"]]), keeping: ["n1", "n4", "db1"])
        #expect(regions.summary == "east: db1, n1; west: n4, n7")
        let error = #expect(throws: AdminError.self) {
            try regions.replace(with: Regions(names: ["east": ["n1"], "north": ["n7"]]), keeping: ["n4"])
        }
        #expect(error?.message == "n4 is not listed under regions")
        #expect(Regions(names: ["east": ["n1"]]).problem == "there must be 2 regions, not 1")
        #expect(Regions(names: ["east": ["n1"], "west": ["n1"]]).problem == "n1 is in both regions")
    }

    @Test func `a node of the standby region can neither be promoted nor lead`() throws {
        let membership = RegionSamples.membership("vvll")
        try MemberChange.checkIsNotStandby("n3", in: membership, RegionSamples.regions)
        #expect(throws: AdminError.self) { try MemberChange.checkIsNotStandby("n4", in: membership, RegionSamples.regions) }
    }

    @Test func `a recovery is not passed on to the leader, and the setting is`() async throws {
        let fixture = AdminFixture()
        fixture.follow { (_) throws(AdminError) in throw AdminError(.serviceUnavailable, code: .noLeader, message: "no leader") }
        #expect(try await fixture.change(.put, "/v1/regions", #"{"regions":{"east":["n1"],"west":["n4"]}}"#).status == 503)
        #expect(try await fixture.change(.post, "/v1/recovery", #"{"to":"db3"}"#).status == 200)
        #expect(fixture.changed == ["recover for db3"])
    }
}
