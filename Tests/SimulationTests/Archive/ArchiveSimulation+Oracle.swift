import Archive
import LogFormat
import LogStore
import TestSupport

@testable import NodeArchive
@testable import NodeConsensus

/// What the oracle knows about the bucket.
struct ArchiveOracle {
    struct Place: Hashable {
        var timeline: String
        var firstIndex: UInt64
    }

    /// Counts events, so that their order is known.
    var moment = 0
    /// The chains of the segments that were ever stored without damage.
    var sound: [Place: Set<ShortChain>] = [:]
    var recorded: [Place: (chain: ShortChain, moment: Int)] = [:]
    /// When each timeline's description was first stored.
    var storedAt: [String: Int] = [:]
    /// The store has lost objects, which may have been all that showed one cluster the other.
    var hasLostObjects = false

    mutating func next() -> Int {
        moment += 1
        return moment
    }
}

/// The invariants of docs/internals/archive-design.md, by their numbers.
extension ArchiveSimulation {
    // MARK: - Commits

    func observe(_ process: ArchiveCluster.Process, of cluster: ArchiveCluster) throws {
        let snapshot = process.consensus.committed.snapshot
        guard snapshot.state.index > cluster.record.chains.count else { return }
        var state = cluster.record.state ?? process.log.catalog.segments()[0].startState
        try process.log.catalog.forEachEntry(from: state.index + 1, through: snapshot.state.index) { header, payload in
            let (before, formerFloor) = (state.settings.archive, state.purgeFloor)
            let former = state.settings
            try state.fold(header, payload: payload)
            if hasDrills { try checkHold(state.settings, after: former, of: cluster) }
            cluster.record.chains.append(ShortChain(state.chain))
            if state.segment.firstIndex == state.index { cluster.record.executedBefore[state.index] = state.executed }
            guard let archive = state.settings.archive else { return }
            if state.purgeFloor > max(formerFloor, cluster.record.forcedFloor) {
                try checkPurge(max(formerFloor, cluster.record.forcedFloor)..<state.purgeFloor, archive, of: cluster)
            }
            guard state.purgeFloor <= max(archive.archivedBelow, cluster.record.forcedFloor) else {
                throw Violation("3: \(cluster.name) purges below \(state.purgeFloor), and has archived below \(archive.archivedBelow)")
            }
            if archive != before { try observe(archive, after: before, of: cluster) }
        }
        cluster.record.state = state
        cluster.record.visibleIndex = max(cluster.record.visibleIndex, snapshot.visibleIndex)
    }

    private func observe(_ archive: ArchiveSettings, after before: ArchiveSettings?, of cluster: ArchiveCluster) throws {
        let (id, moment) = (archive.timeline.id, oracle.next())
        note(
            "\(cluster.name) commits \(archive.floor)..<\(archive.archivedBelow) in \(archive.timelines.map { "\($0.id)@\($0.firstIndex)" })"
        )
        for (timeline, end) in zip(archive.timelines, archive.timelines.dropFirst().map(\.firstIndex) + [.max]) {
            cluster.record.floors[timeline.id, default: []].append((min(archive.floor, end), moment))
        }
        cluster.record.recordedBelow[id] = max(archive.archivedBelow, cluster.record.recordedBelow[id] ?? 0)
        if archive.pause == .conflict, before?.pause == nil {
            count("conflicts", cluster.name)
            guard clusters.count > 1 else { throw Violation("the only cluster takes its own objects for foreign ones") }
        }
        let holes = [before?.holes ?? [], archive.holes]
        if holes[0] != holes[1] { count(holes[0].count > holes[1].count ? "closed holes" : "noted holes", "\(holes[1])") }
        if archive.lastGapAt != before?.lastGapAt, archive.lastGapAt != nil { count("gaps", cluster.name) }
        guard let before, before.timeline == archive.timeline, archive.pause == nil else { return }
        guard archive.hasSegments || !before.hasSegments else { throw Violation("4: \(cluster.name) purges its last recorded segment") }
        guard archive.archivedBelow > before.archivedBelow else { return }
        count("recorded segments")
        let place = ArchiveOracle.Place(timeline: id, firstIndex: before.archivedBelow)
        let chain = cluster.record.chains[Int(archive.archivedBelow) - 2]
        guard oracle.sound[place]?.contains(chain) == true else {
            throw Violation("2: \(cluster.name) records segment \(place.firstIndex), of which the store never had a sound object")
        }
        if let other = oracle.recorded[place], other.chain != chain, !oracle.hasLostObjects {
            throw Violation("two clusters record different segments \(place.firstIndex) in the timeline \(id)")
        }
        oracle.recorded[place] = oracle.recorded[place] ?? (chain, moment)
    }

    // MARK: - Changes of the store

    func store(_ bytes: [UInt8], as key: String, by cluster: ArchiveCluster) {
        var object = Object(bytes: bytes, version: oracle.next(), modifiedAt: time, isSound: true)
        defer { objects[key] = object }
        let timeline = String(key.prefix { $0 != "/" })
        // A cluster that has resumed repairs the earlier timelines, too.
        let resumedAt = cluster.record.recordedBelow.filter { !cluster.record.inherited.contains($0.key) }.values.max() ?? 0
        if cluster.record.inherited.contains(timeline), SegmentName(key: key)?.firstIndex ?? .max >= resumedAt {
            fail(Violation("the forced cluster \(cluster.name) writes \(key)"))
        }
        if key.hasSuffix(".json"), oracle.storedAt[timeline] == nil { oracle.storedAt[timeline] = object.version }
        guard let name: any ObjectName = SegmentName(key: key) ?? PieceName(key: key) else { return }
        note("\(cluster.name) stores \(key)")
        if cluster.record.chains.prefix(Int(cluster.record.visibleIndex)).lastIndex(of: name.chain) == nil {
            fail(Violation("1: \(cluster.name) uploads \(key), whose last entry is not visible"))
        }
        guard name is SegmentName else { return }
        if name.firstIndex < cluster.record.archive?.archivedBelow ?? 0, objects[key]?.isSound != true { count("repairs") }
        // Nothing protects a recorded object from a late write that the store itself damages; the checksums of S3 make that unlikely.
        if objects[key]?.isSound != true, fails(8) {
            count("damaged uploads")
            for place in bytes.count / 4..<bytes.count / 4 + 8 { object.bytes[place] ^= 0x55 }
            object.isSound = false
        } else {
            oracle.sound[.init(timeline: timeline, firstIndex: name.firstIndex), default: []].insert(name.chain)
        }
    }

    func delete(_ key: String, by cluster: ArchiveCluster) {
        guard let object = objects.removeValue(forKey: key) else { return }
        if let piece = PieceName(key: key), piece.firstIndex >= cluster.record.recordedBelow["\(piece.timeline)"] ?? 0 {
            fail(Violation("4: \(cluster.name) deletes \(key), whose segment is not recorded"))
        }
        // A repair deletes a damaged object if the new one has another name.
        guard let name = SegmentName(key: key), object.isSound else { return }
        count("deleted segments", "\(cluster.name) \(key)")
        guard let floor = cluster.record.floors["\(name.timeline)"]?.first(where: { $0.index > name.firstIndex }) else {
            return fail(Violation("4: \(cluster.name) deletes \(key), which is not below a committed floor"))
        }
        for other in living where other !== cluster && !oracle.hasLostObjects {
            guard let theirs = other.record.archive, theirs.pause == nil, theirs.timeline(of: name.firstIndex) == "\(name.timeline)",
                let moment = takeover(by: theirs, of: other, from: cluster), moment < floor.moment
            else { continue }
            fail(Violation("\(cluster.name) purges \(key) after \(other.name) has taken the archive over"))
        }
    }

    /// When the store first showed that `other` goes on with the archive of `cluster`: by a later timeline, or a segment of another history.
    private func takeover(by theirs: ArchiveSettings, of other: ArchiveCluster, from cluster: ArchiveCluster) -> Int? {
        guard let ours = cluster.record.archive?.timeline.id, theirs.timeline.id >= ours else { return nil }
        guard theirs.timeline.id == ours else { return oracle.storedAt[theirs.timeline.id] }
        return oracle.recorded.filter { place, segment in
            place.timeline == ours && other.record.chains.contains(segment.chain) && !cluster.record.chains.contains(segment.chain)
        }.map(\.value.moment).min()
    }

    // MARK: - Readers

    /// Reads the recorded segments as a dump does that begins below the local log.
    ///
    /// - Returns: whether it has reached their end.
    @discardableResult
    func read(_ archiver: SimulatedArchiver, of cluster: ArchiveCluster) throws -> Bool {
        guard let settings = archiver.snapshot.state.settings.archive, settings.hasSegments else { return true }
        let following = archiver.catalog.segment(beginningWith: settings.archivedBelow)?.startState
        var index = settings.floor
        do {
            let catalog = try archiver.opener.catalog(settings, following: following)
            var next = try catalog.firstSegment()
            while let current = next {
                guard current.name.firstIndex == index else { throw Violation("5: a reader of \(cluster.name) skips segment \(index)") }
                guard cluster.record.has(current.end) else {
                    // A known limit: see "The loser's last segment" in the design.
                    guard storedSegments(settings, of: cluster).contains(index) else {
                        count("foreign segments in the place of lost ones")
                        return false
                    }
                    throw Violation("5: a reader of \(cluster.name) gets \(current.name.key) of another history")
                }
                if isHealed { try catalog.archive.check(current.name, against: current.trailer.contents) }
                index = current.end.index + 1
                next =
                    sabotage == .readsAcrossHole
                    ? try catalog.list(index ..< .max, limit: 1).first.map { try catalog.archive.open($0.name) }
                    : try catalog.segment(after: current.end)
            }
            guard index == settings.archivedBelow else { throw Violation("5: a reader of \(cluster.name) ends before segment \(index)") }
            count("complete reads")
            return true
        } catch let error as ArchiveError {
            note("a reader of \(cluster.name) stops: \(error)")
            if !isHealed { archiver.opener.damage.note(error) }
            guard error.isDamage, isHealed, isIntact(settings, of: cluster) else { return false }
            throw Violation("a reader of \(cluster.name) stops in an archive that is complete: \(error)")
        }
    }

    /// The first indexes of the recorded segments that have an object of the cluster's history.
    func storedSegments(_ settings: ArchiveSettings, of cluster: ArchiveCluster) -> Set<UInt64> {
        let chains = Set(cluster.record.chains)
        let names = objects.filter(\.value.isSound).keys.compactMap(SegmentName.init)
        return Set(names.filter { settings.timeline(of: $0.firstIndex) == "\($0.timeline)" && chains.contains($0.chain) }.map(\.firstIndex))
    }

    private func isIntact(_ settings: ArchiveSettings, of cluster: ArchiveCluster) -> Bool {
        let recorded = oracle.recorded.keys.filter { settings.timeline(of: $0.firstIndex) == $0.timeline }.map(\.firstIndex)
        return storedSegments(settings, of: cluster).isSuperset(of: recorded + [settings.floor])
    }

    // MARK: - The end

    /// Ends the faults, and keeps one cluster. Its archive must catch up, be tidy, report what it has lost, and then rest.
    func recover() throws {
        isHealed = true
        guard let cluster = living.randomElement(using: &random) else { return }
        for other in living where other !== cluster { other.lose() }
        for node in cluster.nodes { (node.cutUntil, node.downUntil) = (0, 0) }
        note("only \(cluster.name) goes on")
        // Each pause after a failure is over, and a closed segment makes the leader delete pieces that arrived late.
        uptime += 60_000
        try wait(for: "the archive to be written", in: cluster) { leader, settings in
            settings?.pause == nil && settings?.isTimelineStored == true && leader.archiver?.writer?.progress.comparedAt != nil
        }
        let open = cluster.record.state?.segment.firstIndex ?? 0
        try wait(for: "a further segment", in: cluster) { _, settings in
            settings?.archivedBelow ?? 0 > open && settings?.hasSegments == true
        }
        while cluster.leader?.state.openRun != nil { try cluster.write() }
        isWriting = false
        uptime += 86_400_000
        pass(rounds: 16)
        try wait(for: "the archive to catch up", in: cluster) { leader, settings in
            guard let settings, settings.pause == nil, let writer = leader.archiver?.writer else { return false }
            return !hasLeftovers(settings) && hasCaughtUp(writer, settings, with: leader.state)
        }
        finishChecks(of: cluster)
        guard violation == nil, let archiver = cluster.leader?.archiver, let settings = cluster.record.archive,
            let id = TimelineID(settings.timeline.id)
        else { return }
        try checkEnd(cluster, archiver, settings, id)
    }

    private func hasLeftovers(_ settings: ArchiveSettings) -> Bool {
        for key in objects.keys where key.hasPrefix(settings.timeline.id) {
            if let piece = PieceName(key: key), piece.firstIndex < settings.archivedBelow { return true }
            if undeletable == nil, let segment = SegmentName(key: key), segment.firstIndex < settings.floor { return true }
        }
        return false
    }

    private func hasCaughtUp(_ writer: ArchiveWriter, _ settings: ArchiveSettings, with state: LogState) -> Bool {
        guard case nil = writer.failure, let tail = writer.tail else { return false }
        return tail.index == state.index && settings.archivedBelow == state.segment.firstIndex
    }

    private func checkEnd(_ cluster: ArchiveCluster, _ archiver: SimulatedArchiver, _ settings: ArchiveSettings, _ id: TimelineID) throws {
        try checkHoles(cluster, archiver, settings)
        if try read(archiver, of: cluster) {
            let count = storedSegments(settings, of: cluster).count
            guard settings.segmentCount == count else {
                throw Violation("\(settings.segmentCount) segments are counted, and \(count) stored")
            }
        } else {
            guard oracle.hasLostObjects || clusters.count > 1 else { throw Violation("the only cluster has lost a segment") }
            guard !settings.holes.isEmpty else { throw Violation("8: a reader of \(cluster.name) stops, and no hole is noted") }
            count("reported losses")
        }
        let archive = try archiver.opener.open(settings)
        // This restore needs the first segment in the store, which may be in a hole, or purged and harmed.
        let end = settings.holes.isEmpty && undeletable == nil ? try restore(cluster, archive, id)?.end : try lastState(in: archive, id)
        guard end?.chain == cluster.record.state?.chain else {
            throw Violation("a restore ends with entry \(end?.index ?? 0), and the log with \(cluster.record.chains.count)")
        }
        guard settings.retainAge == nil, settings.holes.isEmpty else { return }
        let before = requests
        pass(rounds: 20)
        guard requests - before <= 10 else { throw Violation("an idle cluster makes \(requests - before) requests in 5 seconds") }
    }

    /// Lets time pass, while a person does what the alerts ask for.
    private func wait(
        for what: String, in cluster: ArchiveCluster, until isDone: (ArchiveCluster.Process, ArchiveSettings?) -> Bool
    ) throws {
        for _ in 0..<300 where violation == nil {
            pass(rounds: 1)
            try upgrade(cluster)
            guard let leader = cluster.leader, let operations = leader.archiver?.operations else { continue }
            let settings = leader.state.settings.archive
            if isDone(leader, settings) { return }
            if let settings {
                let prefix = settings.isTimelineStored ? settings.timeline.id : ""
                let isMissing = !objects.keys.contains { $0.hasPrefix(prefix) && $0.hasSuffix("/timeline.json") }
                guard settings.pause != nil || isMissing else { continue }
                ask(cluster, "resume") {
                    do { try operations.resume(force: false) } catch let refusal as ArchiveRefusal where refusal.code == .incomplete {
                        try operations.resume(force: true)
                    }
                }
            } else {
                ask(cluster, "set") { try begin(operations) }
            }
        }
        throw Violation("after the faults, \(cluster.name) waits in vain for \(what)")
    }
}
