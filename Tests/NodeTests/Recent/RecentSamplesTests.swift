import ClusterAPI
import Common
import TestSupport
import Testing

@testable import NodeStatus

@Suite struct RecentSamplesTests {
    private let start = ContinuousClock.now

    private func totals(transactions: UInt64 = 0, commits: UInt64 = 0, nanoseconds: UInt64 = 0) -> RecentSamples.Totals {
        .init(transactions: transactions, commits: .init(count: commits, nanoseconds: nanoseconds), syncs: .init(count: 0, nanoseconds: 0))
    }

    @Test func `a sample has what was added since the one before it`() {
        var recent = RecentSamples()
        recent.add(LoadSample(time: 100), totals: totals(transactions: 1000, commits: 1, nanoseconds: 9_000_000), at: start)
        let later = totals(transactions: 1025, commits: 3, nanoseconds: 12_000_000)
        recent.add(LoadSample(time: 102), totals: later, at: start + .seconds(2))
        recent.add(LoadSample(time: 103), totals: later, at: start + .seconds(3))
        #expect(recent.all(after: 0).map(\.transactionsPerSecond) == [nil, 12.5, 0])
        #expect(recent.all(after: 0).map(\.commitSeconds) == [nil, 0.0015, nil])
        #expect(recent.all(after: 102).map(\.time) == [103] && recent.all(after: .max).isEmpty)
    }

    @Test func `what the primary had purged before the first contact is not load`() throws {
        let fixture = try LogFixture(fileSystem: SimulatedFileSystem())
        try fixture.skip(try GTIDSet(parsing: "\(SourceID.sample):1-600000000"))
        #expect(fixture.state.storedTransactions == 0)
        let events = EventEnvelope.sample.gtid(600_000_001) + EventEnvelope.sample.query("DO 1")
        try fixture.append([SourceEvent(bytes: events, file: Array("b.1".utf8), position: 4)])
        #expect(fixture.state.storedTransactions == 1)
    }

    @Test func `only the last hour is kept, in order, also if the clock jumps`() {
        var recent = RecentSamples()
        func add(_ time: UInt64) { recent.add(LoadSample(time: time), totals: totals(), at: start) }
        for time in UInt64(1)...4000 { add(time) }
        let hour = Array(UInt64(401)...4000)
        #expect(recent.all(after: 0).map(\.time) == hour)
        add(403)
        #expect(recent.all(after: 0).map(\.time) == [401, 402, 403])
        add(1_000_000)
        #expect(recent.all(after: 0).map(\.time) == [1_000_000])
    }
}
