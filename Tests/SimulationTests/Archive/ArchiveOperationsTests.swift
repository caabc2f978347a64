import Common
import Foundation
import LogStore
import ObjectStore
import TestSupport
import Testing

@testable import Archive
@testable import LogFormat
@testable import NodeArchive
@testable import NodeBase
@testable import NodeConsensus

/// What `archive set`, `off` and `resume` accept and refuse, in the simulation's world without its random faults.
@Suite(.enabled(if: runsAllTests)) struct ArchiveOperationsTests {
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

    /// Operations that reach a real folder, or the simulated bucket under any URL of S3.
    private func operations(_ cluster: ArchiveCluster, policy: @escaping PolicyStore.Policy) throws -> ArchiveOperations {
        let bucket = SimulatedStore(ArchiveSimulation.url, world, for: cluster)
        let opener = ArchiveOpener(sealer: try archiver(cluster).opener.sealer) { url, options throws(StoreError) in
            if case .folder = url.place, url != ArchiveSimulation.url { return try url.open(options) }
            return PolicyStore(url, bucket, policy)
        }
        return ArchiveOperations(host: try archiver(cluster), opener: opener, clock: { 0 }, wake: {})
    }

    private func order(_ url: String? = nil, _ change: (inout ArchiveOrder) throws -> Void = { _ in }) throws -> ArchiveOrder {
        var order = ArchiveOrder(url: try url.map(StoreURL.init(parsing:)) ?? ArchiveSimulation.url)
        order.intervalMilliseconds = 1000
        try change(&order)
        return order
    }

    private var segments: [SegmentName] { world.objects.keys.sorted().compactMap(SegmentName.init) }

    private func pass(_ rounds: Int) throws {
        world.pass(rounds: rounds)
        if let violation = world.violation { throw violation }
    }

    private func refusal(_ request: () throws -> Void) throws -> ArchiveRefusal {
        try #require(throws: ArchiveRefusal.self, performing: request)
    }

    /// An archive of some segments, of which the node has only the last ones.
    private func begin(keys: ArchiveKeys? = nil) throws {
        try pass(30)
        try operations(first).set(order { $0.keys = keys })
        try pass(30)
        try purge(below: try settings(first).archivedBelow)
    }

    private func purge(below index: UInt64) throws {
        try #require(first.leader).consensus.purge(below: index, force: false) { _ in }
        try pass(2)
    }

    private func rest() throws {
        world.isWriting = false
        try pass(20)
    }

    private func startCopy() throws -> ArchiveCluster {
        let backup = ArchiveSimulation.Backup(of: first.nodes[0], in: first)
        let copy = try world.start(try #require(backup), isForced: true)
        try pass(5)
        return copy
    }

    private func watch(_ operations: ArchiveOperations) throws {
        #expect(try refusal { try operations.resume(force: false) }.code == .watching)
        try pass(13)
    }

    // MARK: - Generations

    private static let generation = Generation(after: .first, at: 9, random: 1)

    /// Registers a server, and gives the cluster a recovery in this stage.
    private func register(at cluster: ArchiveCluster, _ stage: Recovery.Stage?) throws {
        let host = try archiver(cluster)
        try host.changeSettings(in: try #require(host.leadingTerm)) { settings, state in
            settings.register(RegisteredServer(name: "db1", url: "mysql://k@db1", sealedPassword: [], serverUUID: "db1"), at: 1)
            guard let stage else { return }
            settings.failover.recovery = Recovery(generation: Self.generation, former: .first, forkIndex: state.index)
            settings.failover.recovery?.stage = stage
        }
    }

    @Test func `a recovered cluster sees the uploads of the old one, and begins a timeline only after its claim`() throws {
        defer { end() }
        try begin()
        try register(at: first, nil)
        let copy = try startCopy()
        try register(at: copy, .waiting)
        try pass(30)
        let (old, new) = (try archiver(first).generations, try archiver(copy).generations)
        #expect(new.signsOfLife == ["another cluster has uploaded to the archive since the recovery"] && old.replacement == nil)
        #expect(try refusal { try operations(copy).resume(force: true) } == .awaitsClaim)
        #expect(try refusal { try operations(copy).set(order { $0.isNew = true }) } == .awaitsClaim)
        #expect(try settings(copy).pause == .newCluster)

        let replaced = try settings(first).timeline.id
        try register(at: copy, .claimed)
        try pass(20)
        #expect(try settings(copy).pause == nil && settings(copy).timelines.dropLast().map(\.id) == [replaced])
        #expect(old.replacement?.generation == Self.generation && new.replacement == nil)
    }

    @Test func `what only the replaced timeline has is reported as abandoned`() throws {
        defer { end() }
        try begin()
        let backup = ArchiveSimulation.Backup(of: first.nodes[0], in: first)
        try pass(30)
        try rest()
        let all = try #require(first.record.state).executed
        first.lose()
        let copy = try world.start(try #require(backup), isForced: true)
        try pass(5)
        try register(at: copy, .claimed)
        try pass(20)
        let lacking = all.subtracting(try #require(copy.record.state).executed)
        #expect(try !lacking.isEmpty && archiver(copy).generations.abandoned.map(\.gtids) == [lacking])
    }

    @Test func `a claim begins no timeline in a store that is not mounted, and goes on when it is`() throws {
        defer { end() }
        try begin()
        let copy = try startCopy()
        first.lose()
        let mounted = world.objects
        world.objects = [:]
        try register(at: copy, .claimed)
        try pass(20)
        #expect(try world.objects.isEmpty && archiver(copy).keeper?.failure?.message.contains("does not contain") == true)
        world.objects = mounted
        try pass(60)
        #expect(try settings(copy).pause == nil)
    }

    // MARK: - Timelines

    @Test func `an older copy resumes only by force, and the refusal names what the archive has beyond it`() throws {
        defer { end() }
        try begin()
        let backup = ArchiveSimulation.Backup(of: first.nodes[0], in: first)
        try pass(30)
        try rest()
        let (all, timeline) = (try #require(first.record.state).executed, try settings(first).timeline.id)
        first.lose()
        let copy = try world.start(try #require(backup), isForced: true)
        try pass(5)
        let hidden = "\(all.subtracting(try #require(copy.record.state).executed)) in the timeline \(timeline)"
        try watch(operations(copy))
        #expect(try refusal { try operations(copy).resume(force: false) }.message.hasSuffix(hidden))
        #expect(try refusal { try operations(copy).resume(force: true, isDryRun: true) }.message.hasSuffix(hidden))
        #expect(try settings(copy).pause != nil)
        try operations(copy).resume(force: true)
        #expect(try settings(copy).pause == nil)
    }

    @Test func `a resume keeps the earlier segments if only the last one is missing`() throws {
        defer { end() }
        try begin()
        try rest()
        let copy = try startCopy()
        first.lose()
        world.objects[try #require(world.objects.keys.filter { $0.contains("/segments/") }.max())] = nil
        #expect(try refusal { try operations(copy).resume(force: false) }.code == .incomplete)
        try operations(copy).resume(force: true)
        #expect(try settings(copy).floor == 1 && settings(copy).timelines.count == 2)
    }

    @Test func `a resume names the transactions of a hole at the beginning`() throws {
        defer { end() }
        try begin()
        try rest()
        let (copy, names) = (try startCopy(), segments)
        first.lose()
        for name in names[..<2] { world.harm(name.key, .vanishes) }
        let lost = try #require(first.record.executedBefore[names[2].firstIndex])
        #expect(try refusal { try operations(copy).resume(force: true, isDryRun: true) }.message.hasSuffix("would lose \(lost)"))
        try operations(copy).resume(force: true)
        #expect(try settings(copy).floor == names[2].firstIndex && settings(copy).purged == lost)
    }

    @Test func `a resume gives up no segment at the beginning that the nodes have`() throws {
        defer { end() }
        try pass(30)
        try operations(first).set(order())
        try pass(30)
        try rest()
        let (copy, name) = (try startCopy(), segments[0])
        first.lose()
        world.harm(name.key, .vanishes)
        try operations(copy).resume(force: true, isDryRun: true)
        try operations(copy).resume(force: true)
        try pass(30)
        #expect(try settings(copy).floor == name.firstIndex && segments.first == name)
    }

    @Test func `a renewed description keeps the ancestors that the settings no longer have`() throws {
        defer { end() }
        try begin()
        try rest()
        let copy = try startCopy()
        first.lose()
        try operations(copy).resume(force: true)
        var later = try settings(copy)
        (later.timelines, later.floor) = ([later.timeline], later.timeline.firstIndex)
        let key = "\(later.timeline.id)/timeline.json"
        let before = try #require(world.objects[key])
        try archiver(copy).renewTimeline(of: archiver(copy).opener.catalog(later, following: nil))
        #expect(world.objects[key]?.bytes == before.bytes && world.objects[key]?.version != before.version)
    }

    @Test func `after off, limits need a command of their own`() throws {
        defer { end() }
        try begin()
        try operations(first).off()
        for limited in [try order { $0.retainAge = 1 }, try order { $0.retainBytes = 1 }] {
            #expect(try refusal { try operations(first).set(limited) }.hint.contains("Then set the limits") && first.record.archive == nil)
        }
        try operations(first).set(order { $0.retainAge = .some(nil) })
    }

    @Test func `after off, purged segments that could not be deleted stay purged`() throws {
        defer { end() }
        try begin()
        world.undeletable = "/segments/"
        let names = segments
        let purged = try #require(first.record.executedBefore[names[1].firstIndex])
        _ = try operations(first).purge(.gtidSet(purged), isDryRun: false) { $1 }
        try pass(30)
        try rest()
        try operations(first).off()
        try operations(first).set(order())
        #expect(try segments.first == names[0] && settings(first).floor == names[1].firstIndex && settings(first).purged == purged)
    }

    @Test(arguments: [0, 30]) func `after off, a purge that was never archived leaves no hole`(roundsWithoutStore: Int) throws {
        defer { end() }
        try begin()
        try rest()
        let names = segments
        let purged = try #require(first.record.executedBefore[names[1].firstIndex])
        _ = try operations(first).purge(.gtidSet(purged), isDryRun: false) { $1 }
        let left = world.objects.filter { $0.key != names[0].key }
        (world.objects, world.isWriting) = ([:], true)
        try pass(roundsWithoutStore)
        try operations(first).off()
        try pass(20)
        world.objects = left
        try operations(first).set(order())
        try rest()
        let after = try settings(first)
        #expect(after.floor == names[1].firstIndex && after.purged == purged && after.holes.isEmpty)
        let catalog = try archiver(first).opener.catalog(after, following: nil)
        #expect(try world.read(archiver(first), of: first) && catalog.tally() == (after.segmentCount, after.byteCount))
    }

    @Test(arguments: [0, 1]) func `after off, a copy from before a purge keeps its segments`(lost: Int) throws {
        defer { end() }
        try begin()
        try rest()
        let names = segments
        let copy = world.objects.filter { !names.prefix(lost).map(\.key).contains($0.key) }
        let purged = try #require(first.record.executedBefore[names[2].firstIndex])
        _ = try operations(first).purge(.gtidSet(purged), isDryRun: false) { $1 }
        try operations(first).off()
        world.objects = copy
        try operations(first).set(order())
        try rest()
        #expect(try settings(first).floor == names[0].firstIndex && settings(first).holes.count == lost && segments.first == names[lost])
    }

    @Test(arguments: [false, true]) func `after off, a log that continues the archive continues it`(hasDescription: Bool) throws {
        defer { end() }
        let keys = try world.newKeys()
        try begin(keys: keys)
        let before = try settings(first)
        try operations(first).off()
        try pass(20)
        if !hasDescription { world.objects["\(before.timeline.id)/timeline.json"] = nil }
        #expect(try refusal { try operations(first).set(order()) }.hint.contains("--key-file"))
        try operations(first).set(order { $0.keys = keys })
        try rest()
        let after = try settings(first)
        #expect(after.floor == before.floor && after.timelines.first == before.timeline && after.archivedBelow > before.archivedBelow)
        let catalog = try archiver(first).opener.catalog(after, following: nil)
        #expect(try world.read(archiver(first), of: first) && catalog.tally() == (after.segmentCount, after.byteCount))
    }

    @Test func `after off and a purge, only a new archive can begin`() throws {
        defer { end() }
        try begin()
        let timeline = try settings(first).timeline.id
        try operations(first).off()
        try pass(40)
        first.record.forcedFloor = try #require(first.leader).state.segment.firstIndex
        try purge(below: first.record.forcedFloor)
        for order in [try order(), try order(nil) { ($0.isNew, $0.isDryRun) = (true, true) }] {
            let message = try refusal { try operations(first).set(order) }.message
            #expect(message.contains("\(SourceID.sample):1-") && message.hasSuffix(timeline) && first.record.archive == nil)
        }
        try operations(first).set(order { $0.isNew = true })
        #expect(try settings(first).timelines.count == 1)
    }

    @Test func `a detached copy cannot begin to write`() throws {
        defer { end() }
        try begin()
        try rest()
        let copy = try startCopy()
        try archiver(copy).changeArchive(in: try #require(try archiver(copy).leadingTerm)) { archive, _ in archive?.isDetached = true }
        let (operations, objects) = (try operations(copy), world.objects.mapValues(\.version))
        let requests: [() throws -> Void] = [
            { try operations.resume(force: false) }, { try operations.resume(force: true) }, { try operations.off() },
            { try operations.set(order { $0.isNew = true }) },
        ]
        for request in requests { #expect(try refusal(request).message.contains("detached")) }
        try operations.set(order { $0.keys = try world.newKeys() })
        try pass(20)
        #expect(world.objects.mapValues(\.version) == objects)
    }

    @Test func `the next leader completes a first set that was cut off after its commit`() throws {
        defer { end() }
        try pass(30)
        let host = try archiver(first)
        let dying = try operations(first) { _, _ in host.snapshot.state.settings.archive == nil }
        #expect(try refusal { try dying.set(order()) }.code == .store)
        first.kill(first.nodes[0], for: 0)
        try pass(40)
        #expect(try settings(first).hasSegments)
    }

    // MARK: - Purge

    @Test func `a dry run by age reads the store's clock, and changes no object`() throws {
        defer { end() }
        try begin()
        try rest()
        let objects = world.objects.mapValues(\.version)
        world.uptime += 3_600_000
        let plan = try operations(first).purge(.age(1800), isDryRun: true) { $1 }
        #expect(try plan.count == settings(first).segmentCount - 1 && world.objects.mapValues(\.version) == objects)
    }

    @Test func `a store that takes no more objects can be purged by age`() throws {
        defer { end() }
        try begin()
        world.uptime += 3_600_000
        try pass(30)
        let bucket = PolicyStore(ArchiveSimulation.url, SimulatedStore(ArchiveSimulation.url, world, for: first)) { request, _ in
            request == .read || request == .delete
        }
        let (host, now) = (try archiver(first), world.time)
        let full = ArchiveOperations(
            host: host, opener: ArchiveOpener(sealer: host.opener.sealer) { _, _ in bucket }, clock: { now }, wake: {})
        let purge = try full.purge(.age(1800), isDryRun: false) { $1 }
        #expect(try purge.count > 0 && settings(first).floor == purge.floor)
    }

    // MARK: - Places

    @Test(arguments: ["/segments/", "/tail/"]) func `a move is refused while an object of the copy is cut`(kind: String) throws {
        defer { end() }
        try begin()
        try rest()
        let folder = try TemporaryFolder()
        defer { withExtendedLifetime(folder) {} }
        let moved = try order("file://\(folder.path)")
        let copy = try #require(moved.url).open(StoreOptions())
        for (key, object) in world.objects { try copy.put(key, object.bytes) }
        let (key, object) = try #require(world.objects.filter { $0.key.contains(kind) }.min { $0.key < $1.key })
        try copy.put(key, object.bytes.dropLast(20))
        let operations = try operations(first) { _, _ in true }
        #expect(try refusal { try operations.set(moved) }.message.contains(key))
        // The copy of a damaged archive may have the same holes as the original.
        world.objects[key]?.bytes.removeLast(20)
        try operations.set(moved)
    }

    @Test func `a folder inside the data directory is refused`() throws {
        defer { end() }
        try pass(10)
        for url in ["file:///data", "file:///data/archive"] {
            #expect(try refusal { try operations(first).set(order(url)) }.code == .invalid)
        }
        try operations(first).set(order("file:///database"))
    }

    // MARK: - Credentials and keys

    @Test func `set tries the storage class, and needs to delete only pieces`() throws {
        defer { end() }
        try pass(10)
        let order = try order("s3://logs?storage-class=STANDARD_IA")
        #expect(try refusal { try operations(first) { request, _ in request != .upload }.set(order) }.code == .store)
        try operations(first) { $0 != .delete || $1.contains("/tail/") }.set(order)
        #expect(!world.objects.keys.contains { $0.hasPrefix("probe") })
    }

    @Test func `a set that is refused because nothing can be deleted leaves only one small test object`() throws {
        defer { end() }
        try pass(10)
        #expect(try refusal { try operations(first) { request, _ in request != .delete }.set(order("s3://logs")) }.code == .store)
        #expect(world.objects.filter { $0.key.hasPrefix("probe") }.map { $0.value.bytes.count < 100 } == [true])
    }

    @Test func `a key that only reads is enough while the cluster is paused, and not to resume`() throws {
        defer { end() }
        try begin()
        try rest()
        let copy = try startCopy()
        let reading = try operations(copy) { request, _ in request == .read }
        try reading.set(order { $0.credentials = try StoreCredentials(accessKeyID: "reader", secretAccessKey: "s") })
        try watch(reading)
        #expect(try refusal { try reading.resume(force: false) }.code == .store && settings(copy).pause != nil)
    }

    @Test func `the way to log in that was named last is the one in use`() throws {
        defer { end() }
        try pass(10)
        let (operations, key) = (try operations(first) { _, _ in true }, try StoreCredentials(accessKeyID: "a", secretAccessKey: "s"))
        for login in ["profile=other", "auth=instance"] {
            try operations.set(order("s3://logs") { $0.credentials = key })
            try operations.set(order("s3://logs?\(login)"))
            #expect(try settings(first).sealedCredentials.isEmpty)
        }
        #expect(try refusal { try operations.set(order("s3://logs?auth=instance") { $0.credentials = key }) }.code == .invalid)
        try operations.set(order { ($0.url, $0.credentials) = (nil, key) })
        #expect(try settings(first).url == "s3://logs" && !settings(first).sealedCredentials.isEmpty)
    }

    @Test func `a further key replaces one that no object needs, or one that a person names`() throws {
        defer { end() }
        let keys = try (0..<ArchiveKeys.maxCount + 2).map { _ in try world.newKeys() }
        func stored() throws -> [ArchiveKeys] { try archiver(first).opener.keys(of: settings(first)).separated }
        try begin(keys: keys[0])
        // Nothing is written with the second key.
        for key in keys[1...ArchiveKeys.maxCount] {
            try operations(first).set(order { $0.keys = key })
            let count = try settings(first).segmentCount
            while key != keys[1], try settings(first).segmentCount < count + 2 { try pass(1) }
        }
        #expect(try stored() == keys.dropLast().reversed().filter { $0 != keys[1] })
        var last = try order { $0.keys = keys.last }
        #expect(try refusal { try operations(first).set(last) }.hint.contains(keys[0].recipients[0]))
        last.forgottenKey = keys[0].recipients[0]
        try operations(first).set(last)
        #expect(try stored() == keys.dropFirst(2).reversed())
    }

    @Test(arguments: ["/segments/", "/"]) func `no key is dropped while objects are missing`(missing: String) throws {
        defer { end() }
        try begin(keys: world.newKeys())
        try rest()
        for _ in 1..<ArchiveKeys.maxCount { try operations(first).set(order { $0.keys = try world.newKeys() }) }
        let (objects, keys, further) = (world.objects, try settings(first).sealedKeys, try order { $0.keys = try world.newKeys() })
        world.objects = objects.filter { !$0.key.contains(missing) }
        #expect(throws: ArchiveRefusal.self) { try operations(first).set(further) }
        #expect(try settings(first).sealedKeys == keys)
        world.objects = objects
        try operations(first).set(further)
    }

    @Test func `set reports a rule that lets objects expire, if it has tried the store`() throws {
        defer { end() }
        try pass(10)
        let operations = try operations(first) { _, _ in true }
        try operations.set(order("s3://logs"))
        #expect(operations.announcedExpiry == PolicyStore.expiry)
        try operations.set(order { $0.url = nil })
        #expect(operations.announcedExpiry == nil)
    }

    @Test func `an old key only decrypts`() throws {
        defer { end() }
        let (present, old) = (try world.newKeys(), try world.newKeys())
        try begin(keys: present)
        try operations(first).set(order { $0.oldKeys = old })
        #expect(try archiver(first).opener.keys(of: settings(first)) == present.keeping(old))
    }
}

/// A store under another URL, which denies some requests.
private final class PolicyStore: ObjectStore {
    enum Request { case read, put, upload, delete }
    /// Gets a request and its object's name, and returns whether it is allowed.
    typealias Policy = @Sendable (Request, String) -> Bool

    static let expiry = "in 30 days"

    let url: StoreURL
    var announcedExpiry: String? { Self.expiry }
    private let base: any ObjectStore
    private let allows: Policy

    init(_ url: StoreURL, _ base: any ObjectStore, _ allows: @escaping Policy) { (self.url, self.base, self.allows) = (url, base, allows) }

    private func store(for request: Request, _ name: String) throws(StoreError) -> any ObjectStore {
        guard allows(request, name) else { throw StoreError(.denied, "access to \(name) is denied") }
        return base
    }

    func put(_ name: String, _ bytes: [UInt8]) throws(StoreError) { try store(for: .put, name).put(name, bytes) }
    func delete(_ name: String) throws(StoreError) { try store(for: .delete, name).delete(name) }
    func list(_ query: ListQuery) throws(StoreError) -> ObjectListing { try store(for: .read, query.prefix).list(query) }
    func beginRead(_ name: String, _ range: ObjectRange) -> Pending<ObjectPart> { base.beginRead(name, range) }
    func handle(limits: StoreLimits?) -> any ObjectStore { self }
    func cancel() {}

    func beginUpload(_ name: String, expectedBytes: UInt64) throws(StoreError) -> any ObjectUpload {
        try store(for: .upload, name).beginUpload(name, expectedBytes: expectedBytes)
    }
}
