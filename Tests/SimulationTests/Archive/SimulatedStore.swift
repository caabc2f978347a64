import Archive
import LogFormat
import ObjectStore

/// One process's connection to the simulated bucket. During each request, the rest of the simulation may go on for a while.
final class SimulatedStore: ObjectStore, @unchecked Sendable {  // The simulation has one thread.
    let url: StoreURL
    private unowned let world: ArchiveSimulation
    private unowned let cluster: ArchiveCluster
    private let parent: SimulatedStore?
    private var isCancelled = false
    /// Names that listings leave out. Mutants use it.
    var hides: (String) -> Bool = { _ in false }
    /// Changes what listings say about an object. Mutants use it.
    var distorts: (inout ObjectListing.Object) -> Void = { _ in }

    init(_ url: StoreURL, _ world: ArchiveSimulation, for cluster: ArchiveCluster, parent: SimulatedStore? = nil) {
        (self.url, self.world, self.cluster, self.parent) = (url, world, cluster, parent)
    }

    func handle(limits: StoreLimits?) -> any ObjectStore { SimulatedStore(url, world, for: cluster, parent: self) }
    func cancel() { isCancelled = true }

    private var isOpen: Bool { !isCancelled && parent?.isOpen != false }
    private func isHidden(_ name: String) -> Bool { hides(name) || parent?.isHidden(name) == true }
    private var root: SimulatedStore { parent?.root ?? self }

    /// A change that has left its sender happens even if the sender dies, or has given up long ago.
    private func request<Answer>(changes: Bool = false, _ body: @escaping () -> Answer) throws(StoreError) -> Answer {
        let (cancelled, unreachable) = (StoreError(.cancelled, "the process is dead"), StoreError(.unreachable, "no answer"))
        guard isOpen else { throw cancelled }
        world.beginRequest()
        world.uptime += world.requestMilliseconds
        guard !world.isStoreDown, !world.fails(2) else { throw unreachable }
        if changes, world.fails(4) {
            world.later { _ = body() }
            throw unreachable
        }
        world.stall()
        let answer = body()
        world.stall()
        guard isOpen else { throw cancelled }
        return answer
    }

    func put(_ name: String, _ bytes: [UInt8]) throws(StoreError) {
        if world.sabotage == .repairsNothing, SegmentName(key: name)?.firstIndex ?? .max < cluster.record.archive?.archivedBelow ?? 0 {
            return
        }
        try request(changes: true) { [world, cluster] in world.store(bytes, as: name, by: cluster) }
    }

    func delete(_ name: String) throws(StoreError) {
        if world.undeletable.map(name.contains) == true { throw StoreError(.denied, "access is denied") }
        try request(changes: true) { [world, cluster] in world.delete(name, by: cluster) }
    }

    func beginUpload(_ name: String, expectedBytes: UInt64) -> any ObjectUpload { Upload(self, name) }

    func beginRead(_ name: String, _ range: ObjectRange) -> Pending<ObjectPart> {
        do {
            guard let object = try request({ [world] in world.objects[name] }) else {
                return Pending(.failure(StoreError(.notFound, "\(name) does not exist")))
            }
            if object.isCold { return Pending(.failure(StoreError(.archivedClass, "\(name) is in GLACIER"))) }
            let size = UInt64(object.bytes.count)
            let offsets = range.offsets(inObjectOf: size)
            let bytes = Array(object.bytes[Int(offsets.lowerBound)..<Int(offsets.upperBound)])
            return Pending(.success(ObjectPart(bytes: bytes, offset: offsets.lowerBound, objectBytes: size, version: "\(object.version)")))
        } catch { return Pending(.failure(error)) }
    }

    func list(_ query: ListQuery) throws(StoreError) -> ObjectListing {
        try request { [self] in
            let after = query.startAfter ?? ""
            var names = world.objects.keys.filter { $0.hasPrefix(query.prefix) && $0 > after && !isHidden($0) }
            if query.groupsFolders {
                let grouped = names.map { name in name.dropFirst(query.prefix.count).firstIndex(of: "/").map { String(name[...$0]) } ?? name
                }
                names = Set(grouped).filter { $0 != after }
            }
            let page = names.sorted().prefix(min(query.limit, world.pageNames))
            return ObjectListing(
                objects: page.compactMap { name in
                    guard let object = world.objects[name] else { return nil }
                    var listed = ObjectListing.Object(
                        name: name, bytes: UInt64(object.bytes.count), modifiedAt: object.modifiedAt,
                        coldClass: object.isCold ? "GLACIER" : nil)
                    root.distorts(&listed)
                    return listed
                }, folders: page.filter { $0.hasSuffix("/") }, next: page.count < names.count ? page.last : nil)
        }
    }

    private final class Upload: ObjectUpload {
        private let store: SimulatedStore
        private let name: String
        private var bytes: [UInt8] = []

        init(_ store: SimulatedStore, _ name: String) { (self.store, self.name) = (store, name) }

        func write(_ bytes: RawSpan) { bytes.withUnsafeBytes { self.bytes += $0 } }
        func finish() throws(StoreError) { try store.put(name, bytes) }
        func abort() {}
    }
}
