import ObjectStore
import Synchronization

/// A store in memory that records its requests. Tests change its objects directly.
final class MemoryStore: ObjectStore {
    struct Object {
        var bytes: [UInt8]
        var version: Int
        var modifiedAt: UInt64
    }

    struct State {
        var objects: [String: Object] = [:]
        var reads: [(name: String, byteCount: Int)] = []
        var listings = 0
        var writes = 0
        /// The store's clock, in seconds.
        var now: UInt64 = 0
        /// What every read fails with.
        var failure: StoreError?
    }

    let url: StoreURL
    private let state = Mutex(State())

    init(url: String = "s3://bucket/prefix") throws { self.url = try StoreURL(parsing: url) }

    func with<Value>(_ body: (inout State) -> Value) -> Value {
        var copy = state.withLock { $0 }
        defer { state.withLock { $0 = copy } }
        return body(&copy)
    }

    subscript(name: String) -> [UInt8]? {
        get { state.withLock { $0.objects[name]?.bytes } }
        set {
            state.withLock { state in
                state.writes += 1
                state.objects[name] = newValue.map { Object(bytes: $0, version: state.writes, modifiedAt: state.now) }
            }
        }
    }

    /// The reads that `body` makes.
    func reads(of body: () throws -> Void) rethrows -> [(name: String, byteCount: Int)] {
        with { $0.reads = [] }
        try body()
        return with { $0.reads }
    }

    func put(_ name: String, _ bytes: [UInt8]) { self[name] = bytes }
    func delete(_ name: String) { self[name] = nil }
    func beginUpload(_ name: String, expectedBytes: UInt64) -> any ObjectUpload { Upload(store: self, name: name) }
    func handle(limits: StoreLimits?) -> any ObjectStore { self }
    func cancel() { with { $0.failure = StoreError(.cancelled, "cancelled") } }

    func beginRead(_ name: String, _ range: ObjectRange) -> Pending<ObjectPart> {
        state.withLock { state in
            if let failure = state.failure { return Pending(.failure(failure)) }
            guard let object = state.objects[name] else { return Pending(.failure(StoreError(.notFound, "\(name) does not exist"))) }
            let size = UInt64(object.bytes.count)
            let offsets = range.offsets(inObjectOf: size)
            state.reads.append((name, offsets.count))
            let bytes = Array(object.bytes[Int(offsets.lowerBound)..<Int(offsets.upperBound)])
            return Pending(.success(ObjectPart(bytes: bytes, offset: offsets.lowerBound, objectBytes: size, version: "\(object.version)")))
        }
    }

    func list(_ query: ListQuery) -> ObjectListing {
        state.withLock { state in
            state.listings += 1
            var names = state.objects.keys.filter { $0 > query.startAfter ?? "" && $0.hasPrefix(query.prefix) }
            if query.groupsFolders {
                names = Array(
                    Set(names.map { name in name.dropFirst(query.prefix.count).firstIndex(of: "/").map { String(name[...$0]) } ?? name }))
            }
            let page = names.sorted().prefix(min(query.limit, ListQuery.pageNames))
            let objects = page.compactMap { name in
                state.objects[name].map { ObjectListing.Object(name: name, bytes: UInt64($0.bytes.count), modifiedAt: $0.modifiedAt) }
            }
            return ObjectListing(
                objects: objects, folders: page.filter { $0.hasSuffix("/") }, next: page.count < names.count ? page.last : nil)
        }
    }

    private final class Upload: ObjectUpload {
        let store: MemoryStore
        let name: String
        var bytes: [UInt8] = []

        init(store: MemoryStore, name: String) { (self.store, self.name) = (store, name) }

        func write(_ span: RawSpan) { span.withUnsafeBytes { bytes += $0 } }
        func finish() { store[name] = bytes }
        func abort() {}
    }
}
