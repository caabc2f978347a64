import Archive
import Common
import LogFormat
import LogStore
import ObjectStore
import TestSupport

@testable import NodeArchive
@testable import NodeConsensus

/// What happens to an archive over the years, and the invariants 8 to 10 of docs/internals/archive-design.md.
extension ArchiveSimulation {
    /// No run lasts so long.
    static let yearSeconds: UInt64 = 365 * 86_400

    enum Harm: CaseIterable { case vanishes, rots, isCut, goesCold }

    // MARK: - Faults

    /// Segments, pieces and descriptions alike.
    func harmObjects() {
        guard perThousand(40) else { return }
        let kind = ["/segments/", "/segments/", "/tail/", ".json"][random.below(4)]
        guard let key = objects.filter({ $0.key.contains(kind) && $0.value.isSound }).keys.sorted().randomElement(using: &random) else {
            return
        }
        harm(key, kind == ".json" ? .vanishes : Harm.allCases[random.below(Harm.allCases.count)])
    }

    func harm(_ key: String, _ harm: Harm) {
        guard var object = objects[key] else { return }
        count("harmed objects", "\(key) \(harm)")
        let size = object.bytes.count
        switch harm {
        case .vanishes: break
        case .rots: for place in size / 4..<size / 4 + 8 { object.bytes[place] ^= 0x55 }
        case .isCut: (object.bytes, object.isCut) = (Array(object.bytes.prefix(random.below(size))), true)
        case .goesCold: object.isCold = true
        }
        (object.isSound, object.version, oracle.hasLostObjects) = (false, oracle.next(), true)
        objects[key] = harm == .vanishes ? nil : object
    }

    // MARK: - People

    /// Moves the archive, gives up a hole, or asks what a limit would delete that the archive does not exceed.
    func lookAfter(_ archive: ArchiveSettings, _ leader: ArchiveCluster.Process, of cluster: ArchiveCluster) throws {
        guard let operations = leader.archiver?.operations else { return }
        if perThousand(15), let hole = archive.holes.randomElement(using: &random) {
            count("accepted holes", "\(hole.indexes)")
            try leader.consensus.changeSettings({ _ = $0.archive?.accept(holeAt: hole.indexes.lowerBound) }, completion: { _ in })
            try cluster.settle()
        } else if perThousand(10) {
            // All URLs lead to the one bucket, which stands for the copy from then on. The copy may be incomplete.
            let order = ArchiveOrder(url: try StoreURL(parsing: "file:///copy\(round)"))
            ask(cluster, "moves") {
                try operations.set(order)
                for key in objects.keys.sorted() {
                    objects[key]?.modifiedAt = time
                    if seed % 5 < 3, key.contains("/segments/"), objects[key]?.isSound == true, random.oneIn(6) { harm(key, .isCut) }
                }
            }
        } else if perThousand(40) {
            ask(cluster, "plans by age") {
                let purge = try operations.purge(.age(Self.yearSeconds), isDryRun: true) { _, wanted in wanted }
                if purge.count > 0 { throw Violation("10: \(cluster.name) would delete \(purge.count) segments that are not a year old") }
            }
        } else if perThousand(60) {
            let (limit, moment) = (storedBytes(archive), oracle.moment)
            ask(cluster, "plans by size") {
                let purge = try operations.purge(.bytes(limit), isDryRun: true) { _, wanted in wanted }
                guard purge.count > 0, oracle.moment == moment, leader.state.settings.archive == archive else { return }
                throw Violation("10: \(cluster.name) would delete \(purge.count) segments from an archive that is within its limit")
            }
        }
    }

    private func storedBytes(_ archive: ArchiveSettings) -> UInt64 {
        objects.reduce(0) { sum, object in
            guard let name = SegmentName(key: object.key), archive.timeline(of: name.firstIndex) == "\(name.timeline)" else { return sum }
            return sum + UInt64(object.value.bytes.count)
        }
    }

    // MARK: - Purges of the nodes

    /// Asks the store before a purge, as `Purger` does.
    ///
    /// - Returns: the first segment that is kept.
    func provenFloor(_ wanted: UInt64, _ leader: ArchiveCluster.Process, of cluster: ArchiveCluster) throws -> UInt64 {
        guard leader.state.settings.archive != nil, sabotage != .purgesHoles else { return wanted }
        guard let archiver = leader.archiver, let session = archiver.session, let settings = session.settings else { return 0 }
        let (first, lost) = (archiver.firstLocalIndex, plainlyLost(settings, of: cluster))
        let floor = sabotage == .purgesWithoutAsking ? wanted : min(wanted, (try? session.proof(below: wanted, settings).neededIndex) ?? 0)
        let purged = lost.intersection(plainlyLost(settings, of: cluster)).filter { $0 >= first && $0 < floor && settings.isUnnoted($0) }
        if let index = purged.min() { throw Violation("9: \(cluster.name) purges the last copy of segment \(index)") }
        return floor
    }

    /// The recorded segments of which no trailer can be read.
    private func plainlyLost(_ settings: ArchiveSettings, of cluster: ArchiveCluster) -> Set<UInt64> {
        let chains = Set(cluster.record.chains)
        let names = objects.filter { !$0.value.isCut && !$0.value.isCold }.keys.compactMap(SegmentName.init)
        let stored = names.filter { settings.timeline(of: $0.firstIndex) == "\($0.timeline)" && chains.contains($0.chain) }
        return Set(cluster.record.executedBefore.keys.filter { settings.timeline(of: $0) != nil }).subtracting(stored.map(\.firstIndex))
    }

    func checkPurge(_ purged: Range<UInt64>, _ archive: ArchiveSettings, of cluster: ArchiveCluster) throws {
        guard let hole = archive.holes.first(where: { !$0.isAccepted && $0.indexes.overlaps(purged) }) else { return }
        throw Violation("9: \(cluster.name) purges \(purged), although the archive has a hole at \(hole.indexes)")
    }

    // MARK: - The end

    /// Lets a day pass, and then time until the cluster rests. The second check counts what the first one has repaired.
    func finishChecks(of cluster: ArchiveCluster) {
        for _ in 0..<2 {
            uptime += 86_400_000
            var (quietRounds, last) = (0, requests)
            for _ in 0..<200 where quietRounds < 6 {
                pass(rounds: 1)
                (quietRounds, last) = (requests == last ? quietRounds + 1 : 0, requests)
            }
        }
    }

    /// Each recorded segment can be read, or is in a hole that names its transactions. The nodes have nothing of a hole.
    func checkHoles(_ cluster: ArchiveCluster, _ archiver: SimulatedArchiver, _ settings: ArchiveSettings) throws {
        let (stored, starts) = (storedSegments(settings, of: cluster), cluster.record.executedBefore.sorted { $0.key < $1.key })
        var writing = ArchiveReport.Writing()
        writing.setGTIDs(at: archiver.writer?.tail, archiver.session?.settings ?? settings)
        var lost: [UInt64] = []
        for ((index, before), (_, after)) in zip(starts, starts.dropFirst())
        where settings.timeline(of: index) != nil && !stored.contains(index) {
            lost.append(index)
            let gtids = after.subtracting(before)
            guard index < archiver.firstLocalIndex else { throw Violation("9: the nodes have segment \(index), and it is not repaired") }
            guard let hole = settings.holes.first(where: { $0.indexes.contains(index) }), gtids.isSubset(of: hole.gtids ?? GTIDSet()) else {
                throw Violation("8: segment \(index) with \(gtids) is lost, and the holes are \(settings.holes)")
            }
            guard writing.archivedGTIDs?.intersection(gtids).isEmpty != false else {
                throw Violation("8: \(gtids) is lost, and is reported as archived")
            }
        }
        if let hole = settings.holes.first(where: { !lost.contains(where: $0.indexes.contains) }) {
            throw Violation("8: nothing is lost in the hole \(hole)")
        }
        if let failure = archiver.keeper?.failure { throw Violation("after the faults, \(cluster.name) still fails: \(failure.message)") }
    }

    /// The state after the last entry in the segments and pieces of a timeline.
    func lastState(in archive: ArchiveStore, _ id: TimelineID) throws -> LogState? {
        let end = try ArchiveCatalog(archive, timeline: try archive.timeline(id)).openEnd()
        return try end.tails.last.map { try ArchiveWriter.state(of: $0.segment, at: $0.file.size()) } ?? end.lastSegment?.end
    }
}
