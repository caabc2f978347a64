import Common
import Foundation
import LogFormat
import ObjectStore
import Synchronization
import TestSupport
import Testing

@testable import NodeArchive
@testable import NodeConsensus

/// The real threads of a follower, which only tries the store and proposes nothing.
@Suite(.enabled(if: runsAllTests)) struct ArchiverTests {
    @Test func `a store that has not answered yet is reported, and so is the access key after the answer`() throws {
        let world = ArchiveSimulation(seed: 2)
        var settings = ClusterSettings(segmentSize: 4000)
        settings.featureLevel = .supported
        let cluster = ArchiveCluster("A", try ArchiveCluster.found(3, settings: settings, seed: 1), ArchiveRecord(), in: world)
        (world.clusters, world.isHealed) = ([cluster], true)
        defer { cluster.lose() }
        world.pass(rounds: 30)
        let leader = try #require(cluster.leader?.archiver)
        try #require(leader.operations).set(ArchiveOrder(url: ArchiveSimulation.url))
        world.pass(rounds: 5)

        let store = HangingStore()
        let follower = try #require(cluster.processes.first { !$0.isLeader })
        let archiver = Archiver(
            consensus: follower.consensus, opener: ArchiveOpener(sealer: leader.opener.sealer) { _, _ in store },
            retention: ArchiveRetentionRules(clock: { 0 }, allowed: { $1 }), logger: ArchiveCluster.logger)
        archiver.start()
        defer { archiver.stop() }
        #expect(holds { archiver.report.reachesStore != nil })
        #expect(archiver.report.reachesStore == false && archiver.report.accessFailure?.message.contains("not responded yet") == true)
        store.cancel()
        #expect(holds { archiver.report.accessKeyID == store.accessKeyID })
        #expect(archiver.report.accessFailure?.message.contains("access is denied") == true)
    }
}

/// Waits without leaving the thread, on which the simulation's event loops must end.
private func holds(_ condition: () -> Bool) -> Bool {
    let deadline = ContinuousClock.now + .seconds(60)
    while !condition(), ContinuousClock.now < deadline { Thread.sleep(forTimeInterval: 0.02) }
    return condition()
}

/// Answers no request until it is cancelled, and then denies all.
private final class HangingStore: ObjectStore {
    let url = ArchiveSimulation.url
    let accessKeyID: String? = "AKIAWRITER"
    private let answers = Mutex(false)

    private var denial: StoreError {
        _ = holds { answers.withLock { $0 } }
        return StoreError(.denied, "access is denied")
    }

    func put(_ name: String, _ bytes: [UInt8]) throws(StoreError) { throw denial }
    func delete(_ name: String) throws(StoreError) { throw denial }
    func list(_ query: ListQuery) throws(StoreError) -> ObjectListing { throw denial }
    func beginRead(_ name: String, _ range: ObjectRange) -> Pending<ObjectPart> { Pending(.failure(denial)) }
    func beginUpload(_ name: String, expectedBytes: UInt64) throws(StoreError) -> any ObjectUpload { throw denial }
    func handle(limits: StoreLimits?) -> any ObjectStore { self }
    func cancel() { answers.withLock { $0 = true } }
}
