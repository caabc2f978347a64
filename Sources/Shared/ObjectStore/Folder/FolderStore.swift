import Common
import Synchronization

/// A store in a folder, in which each object is a file.
///
/// A system call on a network's file system can hang, and cannot be interrupted. So each request has a thread of its own, which the caller can leave
/// behind. The calls themselves are in ``Folder``.
final class FolderStore: ObjectStore {
    /// The most requests under way, and so the most threads that a hanging folder costs.
    static let maxRequests = 128

    private final class Count: Sendable {
        let value = Atomic(0)
    }

    let url: StoreURL
    private let folder: Folder
    private let options: StoreOptions
    private let cancellation: Cancellation
    private let running: Count

    convenience init(url: StoreURL, root: String, options: StoreOptions) {
        self.init(url: url, folder: Folder(root: root), options: options, cancellation: Cancellation(), running: Count())
    }

    private init(url: StoreURL, folder: Folder, options: StoreOptions, cancellation: Cancellation, running: Count) {
        self.url = url
        self.folder = folder
        self.options = options
        self.cancellation = cancellation
        self.running = running
    }

    func put(_ name: String, _ bytes: [UInt8]) throws(StoreError) {
        let upload = try beginUpload(name, expectedBytes: UInt64(bytes.count))
        try upload.write(bytes.span.bytes)
        try upload.finish()
    }

    func beginUpload(_ name: String, expectedBytes: UInt64) throws(StoreError) -> any ObjectUpload {
        try ObjectNames.check(name)
        return Upload(store: self, file: UnfinishedObject(name: name, in: folder))
    }

    func beginRead(_ name: String, _ range: ObjectRange) -> Pending<ObjectPart> {
        begin(.get) { [folder] () throws(StoreError) in try folder.read(name, range) }
    }

    func list(_ query: ListQuery) throws(StoreError) -> ObjectListing {
        try begin(.list) { [folder] () throws(StoreError) in try folder.list(query) }.wait()
    }

    func delete(_ name: String) throws(StoreError) {
        try begin(.delete) { [folder] () throws(StoreError) in try folder.delete(name) }.wait()
    }

    func handle(limits: StoreLimits?) -> any ObjectStore {
        var options = options
        options.limits = limits ?? options.limits
        // A new handle knows no earlier root, so that an operator can begin again in an empty one.
        let folder = Folder(root: folder.root)
        return FolderStore(url: url, folder: folder, options: options, cancellation: cancellation.child(), running: running)
    }

    func cancel() { cancellation.cancel() }

    private func begin<Value>(_ kind: StoreRequests.Kind, _ body: @escaping @Sendable () throws(StoreError) -> Value) -> Pending<Value> {
        guard !cancellation.isCancelled else { return Pending(.failure(.cancelled)) }
        let silence = StoreError(.unreachable, "the directory \(folder.root) is not responding")
        guard running.value.add(1, ordering: .relaxed).newValue <= Self.maxRequests else {
            running.value.subtract(1, ordering: .relaxed)
            options.requests.record(kind, error: silence)
            return Pending(.failure(silence))
        }
        // A call cannot be repeated while it hangs, so it gets the time of all attempts.
        let time = max(options.limits.idleMilliseconds, options.limits.retryMilliseconds)
        let promise = Promise<Value>(cancellation, timeout: (time, silence))
        WorkerThread { [running, requests = options.requests] in
            let result = Result(catching: body)
            running.value.subtract(1, ordering: .relaxed)
            if case .failure(let error) = result { requests.record(kind, error: error) } else { requests.record(kind, error: nil) }
            promise.complete(result)
        }.detach()
        return Pending(promise)
    }

    private final class Upload: ObjectUpload {
        /// So many bytes are written and synced by one request. A single sync at the end could take longer than a request may.
        private static let partBytes = 4 << 20

        private let store: FolderStore
        /// Nil after the end.
        private var file: UnfinishedObject?
        private var part: [UInt8] = []

        init(store: FolderStore, file: UnfinishedObject) {
            self.store = store
            self.file = file
        }

        deinit { abort() }

        func write(_ bytes: RawSpan) throws(StoreError) {
            var rest = bytes
            while !rest.isEmpty {
                let count = min(rest.byteCount, Self.partBytes - part.count)
                rest.extracting(first: count).withUnsafeBytes { part += $0 }
                rest = rest.extracting(droppingFirst: count)
                if part.count == Self.partBytes { try send(isLast: false) }
            }
        }

        func finish() throws(StoreError) {
            try send(isLast: true)
            file = nil
        }

        func abort() {
            if let file = file.take() { WorkerThread { file.remove() }.detach() }
        }

        private func send(isLast: Bool) throws(StoreError) {
            guard let file else { throw .cancelled }
            try store.begin(.put) { [part] () throws(StoreError) in try file.append(part, isLast: isLast) }.wait()
            part = []
            if !isLast { part.reserveCapacity(Self.partBytes) }
        }
    }
}
