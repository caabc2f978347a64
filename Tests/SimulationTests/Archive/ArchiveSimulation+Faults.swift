import LogFormat
import LogStore
import ObjectStore
import Raft
import TestSupport

@testable import Archive
@testable import NodeArchive
@testable import NodeConsensus

/// What goes wrong, and what people do, wisely or not.
extension ArchiveSimulation {
    private static let maxClusters = 4

    var living: [ArchiveCluster] { clusters.filter { !$0.isLost } }

    func perThousand(_ count: Int) -> Bool { random.below(1000) < count }

    func causeFaults() throws {
        guard let cluster = living.randomElement(using: &random) else { return }
        let node =
            cluster.nodes.first { $0.process?.isLeader == true && !random.oneIn(4) } ?? cluster.nodes[random.below(cluster.nodes.count)]
        if perThousand(15) {
            count("kills", cluster.name)
            cluster.kill(node, for: random.below(15))
        }
        if perThousand(25), cluster.nodes.count > 1 {
            count("cuts", cluster.name)
            node.cutUntil = round + 3 + random.below(25)
        }
        if perThousand(8) { storeDownUntil = round + 5 + random.below(25) }
        // Work that is due each minute, hour or day.
        if perThousand(10) { uptime += [60_000, 3_600_000, 86_400_000][random.below(3)] }
        if perThousand(30), let backup = Backup(of: node, in: cluster) { backups.append(backup) }
        // A copy may be old, or the clone of a running machine. It runs beside its cluster, or in its place.
        if perThousand(15), clusters.count < Self.maxClusters,
            let backup = random.oneIn(2) ? Backup(of: node, in: cluster) : backups.popLast()
        {
            _ = try start(backup, isForced: backup.source.nodes.count > 1 || random.oneIn(3))
            if random.oneIn(3) { backup.source.lose() }
        }
        if seed.isMultiple(of: 5) { loseObjects() }
        if seed % 5 < 3 { harmObjects() }
        if perThousand(50) { try upgrade(cluster) }
    }

    private func loseObjects() {
        if perThousand(10), let name = objects.keys.filter({ $0.contains("/segments/") }).sorted().randomElement(using: &random) {
            count("lost objects", name)
            (objects[name], oracle.hasLostObjects) = (nil, true)
        }
        if perThousand(2) {
            count("emptied buckets")
            (objects, oracle.hasLostObjects) = ([:], true)
        }
    }

    /// Installs this build on the node that has an older one. The next time, the leader raises the feature level.
    func upgrade(_ cluster: ArchiveCluster) throws {
        if let node = cluster.nodes.first(where: { $0.level < .supported }) {
            count("upgrades")
            node.level = .supported
            return cluster.kill(node, for: 0)
        }
        guard let raft = cluster.leader?.consensus.raft else { return }
        var support = LevelSupport(term: raft.term, leader: raft.id)
        for member in raft.configuration.members { support.record(.supported, of: member, in: raft.term) }
        cluster.leader?.consensus.raiseFeatureLevel(support)
        try cluster.settle()
    }

    // MARK: - Second clusters

    private var nextName: String { String(UnicodeScalar(UInt8(65 + clusters.count))) }

    /// A copy of a running node's data directory.
    struct Backup {
        let source: ArchiveCluster
        let node: ArchiveCluster.Node
        let record: ArchiveRecord

        init?(of node: ArchiveCluster.Node, in cluster: ArchiveCluster) {
            guard let state = node.process?.state, state.settings.archive != nil else { return nil }
            (source, self.node, record) = (cluster, ArchiveCluster.Node(node.name, node.disk.copy()), cluster.record.cut(at: state))
        }
    }

    func start(_ backup: Backup, isForced: Bool) throws -> ArchiveCluster {
        let (source, node) = (backup.source, backup.node)
        var record = backup.record
        if isForced {
            node.disk.kill()
            let log = try ArchiveCluster.openLog(node.name, node.disk)
            record.inherited.formUnion(log.recovered.state?.settings.archive?.timelines.map(\.id) ?? [])
            try log.forceNewCluster(incarnation: UInt64(100 + clusters.count))
            log.stop()
        }
        node.disk.kill()
        count(isForced ? "forced copies" : "older copies", "\(nextName) of \(source.name) at entry \(record.chains.count)")
        let cluster = ArchiveCluster(nextName, [node], record, in: self)
        clusters.append(cluster)
        return cluster
    }

    /// Makes a cluster from the archive alone, as `recover --from-archive` does.
    ///
    /// - Returns: the cluster, and the state after the last archived entry; nil if the archive has nothing yet.
    func restore(_ source: ArchiveCluster, _ archive: ArchiveStore, _ id: TimelineID) throws -> (cluster: ArchiveCluster, end: LogState)? {
        let timeline = try archive.timeline(id)
        let end = try ArchiveCatalog(archive, timeline: timeline).openEnd()
        let parts = (end.lastSegment.map { [($0.segment, $0.file as any File)] } ?? []) + end.tails.map { ($0.segment, $0.file) }
        guard let first = parts.first?.0, var settings = source.record.archive else { return nil }
        let oldest = try end.catalog.firstSegment()?.segment ?? first
        let listed = try end.catalog.list()
        let node = ArchiveCluster.Node("n1", SimulatedFileSystem())
        let restored = try Log.restore(
            parts.map { .init(firstIndex: $0.0.firstIndex, file: $0.1) }, in: "/data", fileSystem: node.disk,
            options: LogOptions(name: node.name, newIncarnation: UInt64(200 + clusters.count))
        ) { state in
            // The last closed segment is archived again, unless the lost cluster had recorded it.
            let recordedBelow = min(max(state.purgeFloor, timeline.firstIndex), parts[parts.count - 1].0.firstIndex)
            let next = parts.first { $0.0.firstIndex >= recordedBelow }?.0.firstIndex ?? first.firstIndex
            let earlier = listed.filter { $0.name.firstIndex < next }
            settings.timelines = timeline.lineage.map { .init(id: $0.id.description, firstIndex: min($0.firstIndex, next)) }
            (settings.floor, settings.purged) = (min(oldest.firstIndex, next), oldest.startState.executed)
            (settings.archivedBelow, settings.isTimelineStored, settings.pause) = (next, true, .newCluster)
            settings.segmentCount = UInt64(Set(earlier.map(\.name.firstIndex)).count)
            settings.byteCount = earlier.reduce(0) { $0 + $1.byteCount }
            var all = state.settings
            (all.archive, all.featureLevel) = (settings, .supported)
            return all
        }
        node.disk.kill()
        let log = try ArchiveCluster.openLog(node.name, node.disk)
        var last = first.startState
        // The restore has added three entries.
        try log.catalog.forEachEntry(from: first.firstIndex, through: restored.index - 3) { try last.fold($0, payload: $1) }
        log.stop()
        node.disk.kill()
        guard var record = clusters.first(where: { $0.record.has(last) })?.record.cut(at: last) else {
            throw Violation("a restore ends with an entry \(last.index) that no cluster has committed")
        }
        record.inherited.formUnion(settings.timelines.map(\.id))
        record.restoredIndex = restored.index
        record.forcedFloor = max(record.forcedFloor, first.firstIndex)
        return (ArchiveCluster(nextName, [node], record, in: self), last)
    }

    // MARK: - People

    func operate() throws {
        guard let cluster = living.randomElement(using: &random), let process = cluster.processes.randomElement(using: &random),
            let archiver = process.archiver
        else { return }
        if perThousand(60) { try read(archiver, of: cluster) }
        if perThousand(8), clusters.count < Self.maxClusters { try startRestored(from: cluster, archiver) }
        // A former leader that is cut off gets requests, too.
        guard let leader = cluster.processes.filter(\.isLeader).randomElement(using: &random), let operations = leader.archiver?.operations
        else { return }
        if perThousand(100) { try purgeLog(leader, of: cluster) }
        guard let archive = leader.state.settings.archive else { return ask(cluster, "set") { try begin(operations) } }
        try lookAfter(archive, leader, of: cluster)
        if hasDrills { try drill(leader, of: cluster) }
        if archive.pause != nil {
            if perThousand(250) { ask(cluster, "resume") { try operations.resume(force: random.oneIn(4)) } }
        } else if perThousand(80) {
            let goal = [ArchivePurgeGoal.bytes(UInt64(random.below(12_000))), .age(10), .gtidSet(leader.state.executed)][random.below(3)]
            if random.oneIn(3), cluster.nodes.count > 1 { cluster.nodes.first { $0.process === leader }?.cutUntil = round + 10 }
            ask(cluster, "purge") {
                _ = try operations.purge(goal, isDryRun: false) { parts, wanted in
                    cluster.record.askedFloor = max(cluster.record.askedFloor, parts[wanted].firstIndex)
                    return wanted
                }
            }
        } else if perThousand(4) {
            ask(cluster, "resume") { try operations.resume(force: true) }
        } else if perThousand(6) {
            var order = try order()
            order.isNew = random.oneIn(3)
            ask(cluster, order.isNew ? "set --new" : "set") { try operations.set(order) }
        } else if perThousand(3) {
            ask(cluster, "off") { try operations.off() }
        }
    }

    func order() throws -> ArchiveOrder {
        var order = ArchiveOrder(url: Self.url)
        order.checkRate = 1 << 30
        order.intervalMilliseconds = 1000
        order.retainBytes = .some(random.oneIn(3) ? 8000 : nil)
        order.retainAge = .some(random.oneIn(5) ? 20 : nil)
        if random.oneIn(6) { order.keys = try newKeys() }
        return order
    }

    /// Turns the archive on, with `--new` if the log does not continue what the store has.
    func begin(_ operations: ArchiveOperations) throws {
        var order = try order()
        do { try operations.set(order) } catch let refusal as ArchiveRefusal where refusal.code == .incomplete {
            order.isNew = true
            try operations.set(order)
        }
    }

    func newKeys() throws -> ArchiveKeys {
        let line = String(decoding: Bech32.encode(random.bytes(32), prefix: "age-secret-key-"), as: UTF8.self).uppercased()
        return try ArchiveKeys(keyFile: Array(line.utf8))
    }

    func ask(_ cluster: ArchiveCluster, _ name: String, _ request: () throws -> Void) {
        do {
            try request()
            count(name, cluster.name)
        } catch let refusal as ArchiveRefusal {
            note("\(name) at \(cluster.name) is refused: \(refusal)")
        } catch is ClusterSettings.LevelError {
            count("refusals for an older build")
        } catch { fail(error) }
    }

    private func purgeLog(_ leader: ArchiveCluster.Process, of cluster: ArchiveCluster) throws {
        guard var floor = leader.log.catalog.segments().randomElement(using: &random)?.firstIndex else { return }
        let isForced = random.oneIn(25)
        if !isForced, sabotage != .purgesUnarchived { floor = try provenFloor(floor, leader, of: cluster) }
        guard cluster.processes.contains(where: { $0 === leader }) else { return }
        let passesHoles = sabotage == .purgesHoles && floor <= leader.state.settings.archive?.archivedBelow ?? 0
        if isForced { cluster.record.forcedFloor = max(cluster.record.forcedFloor, floor) }
        leader.consensus.purge(below: floor, force: isForced || sabotage == .purgesUnarchived || passesHoles) { _ in }
        try cluster.settle()
    }

    private func startRestored(from source: ArchiveCluster, _ archiver: SimulatedArchiver) throws {
        guard let settings = source.record.archive, let id = TimelineID(settings.timeline.id) else { return }
        do {
            guard let cluster = try restore(source, try archiver.opener.open(settings), id)?.cluster, cluster.name == nextName else {
                return
            }
            count("restores", "\(cluster.name) of \(source.name)")
            clusters.append(cluster)
            if random.oneIn(2) { source.lose() }
        } catch let error where error is ArchiveError || error is LogError { note("a restore has failed: \(error)") }
    }
}
