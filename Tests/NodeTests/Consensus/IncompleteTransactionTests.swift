import Common
import LogFormat
import LogStore
import Testing

@testable import NodeBase
@testable import NodeConsensus
@testable import NodeServing

/// What a node that has just started reports about the end of its log.
@Suite struct IncompleteTransactionTests {
    private let fixture: LogFixture

    init() throws { fixture = try LogFixture() }

    /// The offset at which the binlog would end for readers if the node restarted now.
    private func end(_ state: LogState) -> UInt64 {
        let catalog = fixture.log.catalog
        return CommittedLog.Snapshot(
            state: state, visibleIndex: state.visibleIndex, purged: GTIDSet(),
            incomplete: catalog.incompleteTransaction(state).map(CommittedLog.Snapshot.Beginning.init)
        ).binlogEnd.offset
    }

    @Test func `the end of the log is before a transaction that was begun, or aborted, until another one comes`() throws {
        var file = SourceFile("b.000001")
        try fixture.append([file.format()])
        _ = file.previousGTIDs(GTIDSet())
        try fixture.append(file.transaction(1))
        let start = file.position
        #expect(end(fixture.state) == start)
        let run = file.transaction(2, rowBytes: [1000, 1000])
        try fixture.append(Array(run[0...2]), chunk: .begin)
        try fixture.append(Array(run[3...3]), chunk: .middle)
        #expect(fixture.state.position > start && end(fixture.state) == start)

        try fixture.abort()
        #expect(fixture.state.position > start && end(fixture.state) == start)
        // As if the node had stopped between the abort entry and the segment entry after it.
        let before = try #require(fixture.log.catalog.segments().last).startState
        #expect(before.abortedRunIndex > 0 && end(before) == start)
        // Segments without events follow.
        try fixture.change { $0.retainAge = 5 }
        try fixture.roll()
        #expect(end(fixture.state) == start)

        try fixture.append(run)
        #expect(end(fixture.state) == file.position)
        try fixture.roll()
        #expect(end(fixture.state) == file.position)
    }
}
