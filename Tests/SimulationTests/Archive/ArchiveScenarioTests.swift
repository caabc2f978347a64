import LogFormat
import LogStore
import ObjectStore
import TestSupport
import Testing

@testable import Archive
@testable import NodeArchive
@testable import NodeConsensus

/// Single stories in the simulation's world, without its random faults.
@Suite(.enabled(if: runsAllTests)) struct ArchiveScenarioTests {
    private let world = ArchiveSimulation(seed: 2)
    private let first: ArchiveCluster

    init() throws {
        var settings = ClusterSettings(segmentSize: 4000)
        settings.featureLevel = .supported
        first = ArchiveCluster("A", try ArchiveCluster.found(1, settings: settings, seed: 1), ArchiveRecord(), in: world)
        (world.clusters, world.isHealed) = ([first], true)
    }

    /// The event loops must begin and end on the test's own thread.
    private func end() { for cluster in world.clusters { cluster.lose() } }

    private func archiver(_ cluster: ArchiveCluster) throws -> SimulatedArchiver { try #require(cluster.leader?.archiver) }
    private func operations(_ cluster: ArchiveCluster) throws -> ArchiveOperations { try #require(try archiver(cluster).operations) }
    private func settings(_ cluster: ArchiveCluster) throws -> ArchiveSettings { try #require(cluster.record.archive) }
    private var segmentKeys: [String] { world.objects.keys.filter { $0.contains("/segments/") }.sorted() }

    private func set(_ cluster: ArchiveCluster, _ change: (inout ArchiveOrder) throws -> Void = { _ in }) throws {
        var order = ArchiveOrder(url: ArchiveSimulation.url)
        order.intervalMilliseconds = 1000
        try change(&order)
        try operations(cluster).set(order)
    }

    private func pass(_ rounds: Int) throws {
        world.pass(rounds: rounds)
        if let violation = world.violation { throw violation }
    }

    private func refusal(_ request: () throws -> Void) -> ArchiveRefusal.Code? {
        #expect(throws: ArchiveRefusal.self, performing: request)?.code
    }

    private func startCopy(isForced: Bool) throws -> ArchiveCluster {
        let backup = ArchiveSimulation.Backup(of: first.nodes[0], in: first)
        return try world.start(try #require(backup), isForced: isForced)
    }

    @Test func `a damaged local segment is not archived, and is reported for repair`() throws {
        defer { end() }
        try pass(30)
        let log = try #require(first.leader).log.catalog
        let damaged = log.segments()[1]
        first.nodes[0].disk.alter(damaged.path) { $0[$0.count - 40] ^= 1 }
        try set(first)
        try pass(20)
        #expect(try settings(first).archivedBelow == damaged.firstIndex)
        #expect(segmentKeys.count == 1)
        #expect(log.takeSuspects() == [damaged.firstIndex])
        #expect(try archiver(first).writer?.failure?.message.contains(damaged.path) == true)
        first.nodes[0].disk.alter(damaged.path) { $0[$0.count - 40] ^= 1 }
        try pass(60)
        #expect(try settings(first).archivedBelow > damaged.firstIndex)
        #expect(try archiver(first).writer?.failure == nil)
    }

    @Test func `nothing is written into a folder that is not mounted, not even after a gap`() throws {
        defer { end() }
        try pass(30)
        try set(first)
        try pass(20)
        let (mounted, timeline) = (world.objects, try settings(first).timeline)
        world.objects = [:]
        try pass(40)
        let leader = try #require(first.leader)
        first.record.forcedFloor = leader.state.segment.firstIndex
        leader.consensus.purge(below: first.record.forcedFloor, force: true) { _ in }
        try pass(20)
        #expect(try settings(first).timeline != timeline && settings(first).lastGapAt != nil)
        #expect(refusal { try operations(first).resume(force: false) } == .incomplete)
        #expect(world.objects.isEmpty)
        world.objects = mounted
        try pass(50)
        #expect(try settings(first).hasSegments && archiver(first).writer?.failure == nil)
    }

    @Test func `a prefix of another cluster is refused, and the probe leaves nothing`() throws {
        defer { end() }
        try pass(30)
        try set(first)
        var settings = ClusterSettings(segmentSize: 4000)
        settings.featureLevel = .supported
        let other = ArchiveCluster("B", try ArchiveCluster.found(1, settings: settings, seed: 9), ArchiveRecord(), in: world)
        world.clusters.append(other)
        try pass(3)
        #expect(refusal { try set(other) { $0.isNew = true } } == .otherCluster)
        #expect(!world.objects.keys.contains { $0.hasPrefix("probe") })
    }

    @Test func `a new URL needs the last segment, and options need no store`() throws {
        defer { end() }
        try pass(30)
        try set(first)
        try pass(20)
        world.isWriting = false
        try pass(10)
        let moved = try StoreURL(parsing: "file:///elsewhere")
        let (last, timeline) = (try #require(segmentKeys.last), try settings(first).timeline)
        let object = world.objects.removeValue(forKey: last)
        #expect(refusal { try set(first) { $0.url = moved } } == .incomplete)
        world.objects[last] = object
        try set(first) { $0.url = moved }
        #expect(try settings(first).timeline == timeline)
        let requests = world.requests
        try set(first) { ($0.url, $0.whenFull) = (nil, .purge) }
        #expect(try world.requests == requests && settings(first).whenFull == .purge)
    }

    @Test func `a new key encrypts, and the former ones still decrypt`() throws {
        defer { end() }
        try pass(30)
        let keys = try (0..<2).map { _ in try world.newKeys() }
        for key in keys {
            try set(first) { $0.keys = key }
            try pass(20)
        }
        #expect(try archiver(first).opener.keys(of: settings(first)) == keys[1].keeping(keys[0]))
        #expect(segmentKeys.allSatisfy { $0.hasSuffix(".age") })
        #expect(try world.read(archiver(first), of: first))
    }

    @Test func `a forced copy cannot resume while the cluster writes, and pauses it by force`() throws {
        defer { end() }
        try pass(30)
        try set(first)
        try pass(20)
        let copy = try startCopy(isForced: true)
        try pass(3)
        #expect(refusal { _ = try operations(copy).purge(.bytes(0), isDryRun: false) { $1 } } == .paused)
        #expect(refusal { try operations(copy).resume(force: false) } == .watching)
        try pass(12)
        #expect(refusal { try operations(copy).resume(force: false) } == .otherCluster)
        try operations(copy).resume(force: true)
        let kept = segmentKeys
        _ = try? operations(first).purge(.bytes(0), isDryRun: false) { $1 }
        try pass(30)
        #expect(try settings(first).pause == .conflict && settings(copy).pause == nil)
        #expect(Set(segmentKeys).isSuperset(of: kept))
        #expect(try world.read(archiver(copy), of: copy))
    }

    @Test func `a copy resumes after what the lost cluster has purged`() throws {
        defer { end() }
        try pass(30)
        try set(first)
        try pass(20)
        let copy = try startCopy(isForced: true)
        let purge = try operations(first).purge(.bytes(0), isDryRun: false) { _, _ in 1 }
        try pass(6)
        first.lose()
        #expect(refusal { try operations(copy).resume(force: false) } == .watching)
        try pass(12)
        try operations(copy).resume(force: false)
        #expect(try settings(copy).floor == purge.floor && settings(copy).purged == purge.purged)
        #expect(try world.read(archiver(copy), of: copy))
    }

    @Test func `a missing segment is named, and a purge gets past it`() throws {
        defer { end() }
        try pass(30)
        try set(first)
        try pass(40)
        world.isWriting = false
        let leader = try #require(first.leader)
        leader.consensus.purge(below: try settings(first).archivedBelow) { _ in }
        try pass(4)
        let lost = try #require(SegmentName(key: segmentKeys[1]))
        world.objects[lost.key] = nil
        world.uptime += 86_400_000
        try pass(10)
        #expect(try settings(first).holes.map(\.indexes.lowerBound) == [lost.firstIndex])
        let before = segmentKeys
        // The recorded size still counts the missing object.
        let limit = try settings(first).byteCount - 1
        let none = try operations(first).purge(.bytes(limit), isDryRun: true) { $1 }
        #expect(none.byteCount == 0)
        #expect(try operations(first).purge(.bytes(0), isDryRun: true) { $1 }.count == before.count - 1)
        try pass(5)
        #expect(segmentKeys == before)
        _ = try operations(first).purge(.bytes(0), isDryRun: false) { $1 }
        try pass(10)
        #expect(try settings(first).holes.isEmpty)
        #expect(segmentKeys.first == before.last)
    }
}
