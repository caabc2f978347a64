import Common
import Foundation
import LogFormat
import LogStore
import Synchronization
import TestSupport
import Testing

@testable import NodePeers
@testable import NodeStatus
@testable import kingbus_node

/// How a running node finds damage in its log, and repairs it.
@Suite struct RepairTests {
    private func repair(
        _ fixture: RepairFixture, members: [LogFormat.Member], scrubs: Bool = false, bytesPerSecond: Int = 32 << 20,
        hasRoom: @escaping @Sendable (UInt64) -> Bool = { _ in true }
    ) throws -> Repair {
        var options = Repair.Options()
        options.interval = .milliseconds(20)
        options.bytesPerSecond = bytesPerSecond
        options.firstRoundDelay = scrubs ? .milliseconds(1) : .seconds(600)
        let source = SegmentSource(
            local: RepairFixture.local("n2", 2, fixture.clusterID), members: members, logger: RepairFixture.logger)
        return try Repair(
            log: fixture.log, committed: fixture.donor.committed, options: options, logger: RepairFixture.logger, hasRoom: hasRoom,
            source: { source })
    }

    @Test func `a round through all closed segments finds damage, and another member's copy takes its place`() async throws {
        let fixture = try await RepairFixture()
        try fixture.flipBit(0)
        try fixture.flipBit(2)
        let repair = try repair(fixture, members: [await fixture.member], scrubs: true)
        let task = Task { await repair.run() }
        try await eventually { repair.status.lastRound != nil && repair.status.replaced == 2 }
        #expect(repair.status.damaged.isEmpty)
        for number in [0, 2] { #expect(try fixture.bytes(number) == fixture.donorBytes(number)) }
        task.cancel()
        await task.value
        await fixture.peers.close()
    }

    @Test(.enabled(if: runsAllTests))
    func `a round reads no faster than it may`() async throws {
        let fixture = try await RepairFixture(rowBytes: 1 << 20)
        let byteCount = try (0..<3).reduce(0) { $0 + (try fixture.bytes($1).count) }
        let repair = try repair(fixture, members: [], scrubs: true, bytesPerSecond: byteCount)
        let start = ContinuousClock.now
        let task = Task { await repair.run() }
        try await eventually { repair.status.lastRound != nil }
        // The round does not wait after its last read, so it may take less than a second.
        #expect(ContinuousClock.now - start > .milliseconds(500))
        #expect(repair.status.damaged.isEmpty)
        task.cancel()
        await task.value
        await fixture.peers.close()
    }

    @Test func `what a reader stumbles on is examined, and only what is damaged replaced`() async throws {
        let fixture = try await RepairFixture()
        let repair = try repair(fixture, members: [await fixture.member])
        let task = Task { await repair.run() }
        fixture.log.catalog.suspect(LogError(.corruption, file: fixture.path(0), "a reader's mistake"))
        try fixture.flipBit(1)
        fixture.log.catalog.suspect(LogError(.corruption, file: fixture.path(1), "the payload's CRC-32C is wrong"))
        try await eventually { repair.status.replaced == 1 }
        #expect(try fixture.bytes(1) == fixture.donorBytes(1))
        #expect(repair.status.replaced == 1 && repair.status.damaged.isEmpty)
        task.cancel()
        await task.value
        await fixture.peers.close()
    }

    @Test func `without a member or room the damage stays known, also to the next start, until the file is sound`() async throws {
        let fixture = try await RepairFixture()
        let intact = try fixture.bytes(1)
        try fixture.flipBit(1)
        fixture.log.catalog.suspect(fixture.log.catalog.segments()[1].firstIndex)
        let alone = try repair(fixture, members: [])
        var task = Task { await alone.run() }
        try await eventually { alone.status.damaged.first?.obstacle?.contains("no other member") == true }
        #expect(alone.offer(fixture.log.catalog.segments()[1].firstIndex) == nil)
        #expect(alone.offer(fixture.log.catalog.segments()[0].firstIndex) != nil)
        task.cancel()
        await task.value

        let full = try repair(fixture, members: [await fixture.member], hasRoom: { _ in false })
        #expect(full.status.damaged.map(\.path) == [fixture.path(1)])
        task = Task { await full.run() }
        try await eventually { full.status.damaged.first?.obstacle?.contains("not enough disk space") == true }
        task.cancel()
        await task.value

        try intact.write(to: URL(filePath: fixture.path(1)))
        let mended = try repair(fixture, members: [])
        #expect(mended.status.damaged.count == 1)
        task = Task { await mended.run() }
        try await eventually { mended.status.damaged.isEmpty }
        #expect(try fixture.log.segmentsUnderRepair() == [])
        task.cancel()
        await task.value
        await fixture.peers.close()
    }
}
