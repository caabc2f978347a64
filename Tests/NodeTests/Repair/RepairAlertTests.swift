import ClusterAPI
import LogStore
import TestSupport
import Testing

@testable import NodePeers
@testable import NodeStatus
@testable import kingbus_node

@Suite struct RepairAlertTests {
    @Test func `a damaged file is reported until it is replaced`() async throws {
        let fixture = try await RepairFixture()
        try fixture.flipBit(1)
        fixture.log.catalog.suspect(fixture.log.catalog.segments()[1].firstIndex)
        var options = Repair.Options()
        options.interval = .milliseconds(20)
        let source = SegmentSource(local: RepairFixture.local("n2", 2, fixture.clusterID), members: [], logger: RepairFixture.logger)
        let repair = try Repair(
            log: fixture.log, committed: fixture.donor.committed, options: options, logger: RepairFixture.logger, hasRoom: { _ in true },
            source: { source })
        let task = Task { await repair.run() }
        try await eventually { !repair.status.damaged.isEmpty }
        let alert = AlertAnswer(try #require(repair.status.damaged.first), directory: fixture.log.directory, isAlone: true)
        #expect(alert.code == "segment_damaged" && alert.message.hasPrefix("\(fixture.path(1)) is damaged"))
        task.cancel()
        await task.value
        await fixture.peers.close()
    }
}
