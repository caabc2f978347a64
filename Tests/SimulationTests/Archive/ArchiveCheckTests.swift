import Common
import LogFormat
import LogStore
import ObjectStore
import TestSupport
import Testing

@testable import Archive
@testable import NodeArchive
@testable import NodeConsensus

/// Stories of objects that are lost, in the simulation's world without its random faults.
@Suite(.enabled(if: runsAllTests)) struct ArchiveCheckTests {
    /// One node with an archive of some segments, which has stopped writing.
    private struct Story {
        let world = ArchiveSimulation(seed: 2)
        let cluster: ArchiveCluster

        init(segmentSize: UInt64) throws {
            var settings = ClusterSettings(segmentSize: segmentSize)
            settings.featureLevel = .supported
            cluster = ArchiveCluster("A", try ArchiveCluster.found(1, settings: settings, seed: 1), ArchiveRecord(), in: world)
            (world.clusters, world.isHealed, world.rowBytes) = ([cluster], true, Int(segmentSize / 10))
        }

        var leader: ArchiveCluster.Process { get throws { try #require(cluster.leader) } }
        var archiver: SimulatedArchiver { get throws { try #require(try leader.archiver) } }
        var session: ArchiveSession { get throws { try #require(try archiver.session) } }
        var settings: ArchiveSettings { get throws { try #require(try session.settings) } }
        var segments: [SegmentName] { world.objects.keys.sorted().compactMap(SegmentName.init) }
        var pieces: [String] { world.objects.keys.filter { $0.contains("/tail/") }.sorted() }

        func pass(_ rounds: Int, afterDays days: UInt64 = 0) throws {
            world.uptime += days * 86_400_000
            world.pass(rounds: rounds)
            if let violation = world.violation { throw violation }
        }

        func set(_ change: (inout ArchiveOrder) throws -> Void) throws {
            var order = ArchiveOrder()
            try change(&order)
            try #require(try archiver.operations).set(order)
        }

        /// Purges the node's log as far as the archive allows, and returns its first segment.
        @discardableResult
        func purgeLog() throws -> UInt64 {
            try leader.consensus.purge(below: try session.proof(below: try settings.archivedBelow, try settings).neededIndex) { _ in }
            try cluster.settle()
            return try archiver.firstLocalIndex
        }

        func restart() throws {
            cluster.kill(cluster.nodes[0], for: 0)
            try pass(30)
        }

        func gtids(_ segments: ClosedRange<Int>, of names: [SegmentName]) throws -> GTIDSet {
            let before = cluster.record.executedBefore
            let (first, next) = (names[segments.lowerBound].firstIndex, names[segments.upperBound + 1].firstIndex)
            return try #require(before[next]).subtracting(try #require(before[first]))
        }

        var isReadable: Bool { get throws { try world.read(archiver, of: cluster) } }
    }

    private func story(
        segmentSize: UInt64 = 2500, rounds: Int = 70, _ body: (Story) throws -> Void
    ) throws {
        let story = try Story(segmentSize: segmentSize)
        // The event loops must begin and end on the test's own thread.
        defer { story.cluster.lose() }
        try story.pass(15)
        try story.set { ($0.url, $0.intervalMilliseconds) = (ArchiveSimulation.url, 1000) }
        try story.pass(rounds)
        while try story.leader.state.openRun != nil { try story.cluster.write() }
        story.world.isWriting = false
        try story.pass(20)
        try body(story)
    }

    @Test(arguments: ArchiveSimulation.Harm.allCases)
    func `the daily check uploads a harmed segment again`(harm: ArchiveSimulation.Harm) throws {
        try story { story in
            story.world.harm(story.segments[1].key, harm)
            try story.pass(30, afterDays: 1)
            #expect(try story.isReadable && story.settings.holes.isEmpty && story.archiver.keeper?.failure == nil)
            #expect(story.world.totals["repairs"] == 1)
        }
    }

    @Test func `with a slow store, each purge takes the segments that it has checked, and reports that there are more`() throws {
        try story { story in
            let end = try story.settings.archivedBelow
            story.world.requestMilliseconds = 3000
            for next in story.segments.dropFirst().prefix(2) {
                let proof = try story.session.proof(below: end, try story.settings)
                #expect(proof == ArchiveProof(neededIndex: next.firstIndex, expectedIndex: end))
                #expect(try story.purgeLog() == next.firstIndex)
            }
            story.world.requestMilliseconds = 0
            #expect(try story.session.proof(below: end, try story.settings) == ArchiveProof(neededIndex: end))
        }
    }

    @Test func `a check does not lower the recorded size by a segment that was repaired meanwhile`() throws {
        try story { story in
            let before = try story.settings
            story.world.harm(story.segments[1].key, .vanishes)
            for round in 0..<30 {
                try story.pass(1, afterDays: round == 0 ? 1 : 0)
                #expect(try story.settings.segmentCount >= before.segmentCount)
            }
            #expect(story.world.totals["repairs"] == 1)
        }
    }

    @Test func `a purge of the node stops at a segment that was lost since the last check, until it is repaired`() throws {
        try story { story in
            let lost = story.segments[2]
            story.world.harm(lost.key, .vanishes)
            #expect(try story.purgeLog() == lost.firstIndex)
            try story.pass(10)
            #expect(try story.purgeLog() == story.settings.archivedBelow && story.isReadable)
        }
    }

    @Test func `holes are named with their transactions, outlast a restart, and can be accepted or filled`() throws {
        try story { story in
            try story.purgeLog()
            let (names, recorded) = (story.segments, try story.settings.byteCount)
            let saved = story.world.objects[names[4].key]
            story.world.harm(names[1].key, .vanishes)
            story.world.harm(names[2].key, .isCut)
            story.world.harm(names[4].key, .goesCold)
            try story.restart()
            let expected = [try story.gtids(1...2, of: names), try story.gtids(4...4, of: names)]
            #expect(story.cluster.record.archive?.holes.map(\.gtids) == expected)
            #expect(try story.settings.holes[1].reason.contains("GLACIER") && story.settings.byteCount == recorded)
            var writing = ArchiveReport.Writing()
            writing.setGTIDs(at: try story.leader.state, try story.settings)
            #expect(try writing.archivedGTIDs == story.leader.state.executed.subtracting(expected[0].union(expected[1])))

            try story.leader.consensus.changeSettings({ _ = $0.archive?.accept(holeAt: names[1].firstIndex) }, completion: { _ in })
            story.world.objects[names[4].key] = saved
            try story.pass(30, afterDays: 1)
            #expect(try story.settings.holes.map(\.isAccepted) == [true] && story.settings.holes[0].gtids == expected[0])
        }
    }

    @Test func `damage after a segment's first frame is found by reading all bytes, if there is a rate`() throws {
        try story(segmentSize: 1_500_000, rounds: 30) { story in
            try story.set { $0.checkRate = 0 }
            let archive = try story.session.catalog(try story.settings).archive
            let frames = try story.segments.flatMap { name in try archive.openFile(name).file.table.frames.map { (name.key, $0) } }
            let (key, frame) = try #require(frames.first { $0.1.content.lowerBound >= 1_000_000 })
            story.world.objects[key]?.bytes[Int(frame.stored.lowerBound) + 16] ^= 1
            story.world.objects[key]?.isSound = false
            try story.pass(20, afterDays: 31)
            #expect(story.world.totals["repairs"] == nil)
            try story.set { $0.checkRate = 256 << 10 }
            // The damage is after the first megabyte, which takes four seconds.
            try story.pass(8)
            #expect(story.world.totals["repairs"] == nil)
            try story.pass(100)
            #expect(try story.world.totals["repairs"] == 1 && story.isReadable)
            #expect(try story.settings.findings.readAt ?? 0 > story.world.time - 60)
        }
    }

    @Test func `a repair after encryption was turned on removes the damaged plain object`() throws {
        try story { story in
            try story.set { $0.keys = try story.world.newKeys() }
            let plain = story.segments[1]
            story.world.harm(plain.key, .rots)
            try story.pass(30)
            #expect(try story.segments.filter { $0.firstIndex == plain.firstIndex }.map(\.isEncrypted) == [true] && story.isReadable)
        }
    }

    @Test func `the description of the timeline is renewed daily, and put back while the store has the segments`() throws {
        try story { story in
            let key = "\(story.segments[0].timeline)/timeline.json"
            let bytes = story.world.objects[key]?.bytes
            try story.pass(10, afterDays: 1)
            #expect(story.world.objects[key]?.modifiedAt ?? 0 > story.world.time - 60)
            story.world.objects[key] = nil
            try story.cluster.write()
            try story.pass(10)
            #expect(story.world.objects[key]?.bytes == bytes)
            story.world.objects = [:]
            try story.pass(20, afterDays: 1)
            #expect(try story.world.objects.isEmpty && story.settings.holes.isEmpty)
            #expect(throws: ArchiveError.self) { try story.purgeLog() }
        }
    }

    @Test(arguments: [ArchiveSimulation.Harm.vanishes, .rots])
    func `an idle leader replaces pieces that are harmed`(harm: ArchiveSimulation.Harm) throws {
        try story { story in
            story.world.harm(try #require(story.pieces.first), harm)
            try story.pass(30, afterDays: 1)
            let archive = try story.archiver.opener.open(story.settings)
            #expect(try story.world.lastState(in: archive, story.segments[0].timeline)?.chain == story.leader.state.chain)
        }
    }

    @Test func `a clock that is years ahead deletes nothing`() throws {
        try story { story in
            let names = story.segments
            try story.archiver.skew = 3 * ArchiveSimulation.yearSeconds
            try story.set { $0.retainAge = 2 * ArchiveSimulation.yearSeconds }
            try story.pass(20)
            #expect(story.segments == names)
            try story.pass(20, afterDays: 731)
            #expect(story.segments.count == 1)
        }
    }

    @Test func `a limit on the size deletes nothing because newer objects are missing`() throws {
        try story { story in
            try story.purgeLog()
            story.world.harm(story.segments[story.segments.count - 2].key, .vanishes)
            let names = story.segments
            try story.set { $0.retainBytes = names.reduce(UInt64(0)) { $0 + UInt64(story.world.objects[$1.key]?.bytes.count ?? 0) } }
            try story.pass(3)
            #expect(story.segments.starts(with: names))
        }
    }

    @Test(arguments: ["/segments/", "/"])
    func `credentials that may not delete cause no failure, and the floor still rises`(undeletable: String) throws {
        try story { story in
            let names = story.segments
            (story.world.undeletable, story.world.isWriting) = (undeletable, true)
            try story.set { $0.retainBytes = 1 }
            try story.pass(30)
            #expect(try story.segments.starts(with: names) && story.settings.floor > names[1].firstIndex)
            let archiver = try story.archiver
            #expect(archiver.keeper?.isDeletionDenied == true && archiver.keeper?.failure == nil && archiver.writer?.failure == nil)
        }
    }
}
