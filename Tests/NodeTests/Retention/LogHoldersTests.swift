import ClusterAPI
import LogFormat
import NIOCore
import Raft
import Testing

@testable import NodeAdmin
@testable import NodeConsensus
@testable import NodeStatus

@Suite struct LogHoldersTests {
    private static let consumer = ClusterSettings.Consumer(name: "cdc", holdBytes: 7, expandCompressed: false, neededIndex: 5)
    private let all = Set(ClusterFixture.membership.members.map(memberID))

    private func needs(_ readers: [UInt64], _ consumers: [String: UInt64] = [:], isDiskLow: Bool = false) -> LogNeeds {
        LogNeeds(readers: readers, consumers: consumers, isDiskLow: isDiskLow)
    }

    private func holders(
        _ own: LogNeeds, _ second: LogNeeds, _ ago: TimeAmount = .seconds(1), connected: Set<MemberID> = []
    ) throws -> [String] {
        let view = ClusterFixture.view(
            own: ClusterFixture.report("n1", needs: own), leader: "n1", heard: [(ClusterFixture.report("n2", needs: second), ago)])
        return try view.logHolders(connected: connected, [Self.consumer]).map { "\($0.kind) \($0.name) \($0.neededIndex) \($0.maxBytes)" }
    }

    private static let most = LogHolder.defaultMaxBytes

    @Test func `readers of all nodes hold, members that are behind, and consumers`() throws {
        #expect(
            try holders(needs([30]), needs([10, 20])) == [
                "reader n1 30 \(Self.most)", "member n1 41 \(Self.most)", "reader n2 10 \(Self.most)", "reader n2 20 \(Self.most)",
                "member n2 41 \(Self.most)", "consumer cdc 5 7",
            ])
    }

    @Test func `a member holds from where the leader knows its log to end, though it has not told yet that it is there`() throws {
        let view = ClusterFixture.view(
            own: ClusterFixture.report("n1", role: .leader, matches: ["n1": 90, "n2": 80, "n3": 7]), leader: "n1",
            heard: [(ClusterFixture.report("n2"), .zero), (ClusterFixture.report("n3"), .zero)])
        #expect(try view.logHolders(connected: [], []).map(\.neededIndex) == [91, 81, 41])
    }

    @Test func `a member that claims to hold whatever there could be breaks nothing`() throws {
        var liar = ClusterFixture.report("n2")
        liar.appliedIndex = .max
        let view = ClusterFixture.view(own: ClusterFixture.report("n1", role: .leader), leader: "n1", heard: [(liar, .zero)])
        #expect(try view.logHolders(connected: [], []).map(\.neededIndex).contains(.max))
    }

    @Test func `a consumer that is connected holds from where it is, and otherwise from where it was`() throws {
        #expect(try holders(needs([], ["cdc": 30]), needs([], ["cdc": 20])).last == "consumer cdc 20 7")
        #expect(try holders(needs([]), needs([], ["cdc": 20]), .seconds(4)).last == "consumer cdc 5 7")
    }

    @Test func `a member that is connected and has not told lately holds everything, one that is gone nothing`() throws {
        #expect(try holders(needs([]), needs([10]), .seconds(4)) == ["member n1 41 \(Self.most)", "consumer cdc 5 7"])
        let second = try #require(ClusterFixture.membership.members.first { $0.name == "n2" })
        let error = #expect(throws: AdminError.self) { try holders(needs([]), needs([10]), .seconds(4), connected: [memberID(second)]) }
        #expect(error?.code == "needs_unknown")
        #expect(error?.message.contains("'n2'") == true)
    }

    @Test func `where a disk is nearly full readers hold nothing, and consumers what they were promised`() throws {
        #expect(
            try holders(needs([30]), needs([10], isDiskLow: true)) == [
                "reader n1 30 0", "member n1 41 0", "reader n2 10 0", "member n2 41 0", "consumer cdc 5 7",
            ])
    }
}
