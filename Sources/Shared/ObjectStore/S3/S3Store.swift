import Common
import NIOCore
import Synchronization

/// A store below a prefix of an S3 bucket.
///
/// It uses only what all servers of this protocol have in common: no conditional requests, no checksums but MD5, and no deletion in batches.
/// `Wire` has the formats, which need no network, and `Client` sends them.
///
/// Some servers check only `Content-MD5`, and others only the signed SHA-256, so a body has both. Redirects are not followed; the error
/// names the right region instead.
final class S3Store: ObjectStore {
    let url: StoreURL
    let bucket: Bucket
    private let location: S3Location
    private let limits: StoreLimits
    private let cancellation: Cancellation

    convenience init(url: StoreURL, location: S3Location, options: StoreOptions) throws(StoreError) {
        let bucket = try Bucket(AWSSettings(location: location, options: options))
        self.init(url: url, bucket: bucket, location: location, limits: options.limits, cancellation: Cancellation())
    }

    private init(url: StoreURL, bucket: Bucket, location: S3Location, limits: StoreLimits, cancellation: Cancellation) {
        self.url = url
        self.bucket = bucket
        self.location = location
        self.limits = limits
        self.cancellation = cancellation
    }

    var accessKeyID: String? { bucket.seen.withLock { $0.accessKeyID } }
    var announcedExpiry: String? { bucket.seen.withLock { $0.expiry } }

    func put(_ name: String, _ bytes: [UInt8]) throws(StoreError) {
        var request = try request(.put, "PUT", name)
        (request.headers, request.body) = (headersOfNewObject(in: nil), ByteBuffer(bytes: bytes))
        _ = try perform(request, read: Self.storedTag)
    }

    func beginUpload(_ name: String, expectedBytes: UInt64) throws(StoreError) -> any ObjectUpload {
        try Upload(store: self, request: request(.put, "PUT", name), expectedBytes: expectedBytes)
    }

    func beginRead(_ name: String, _ range: ObjectRange) -> Pending<ObjectPart> {
        let promise = Promise<ObjectPart>(cancellation)
        let reader = handle(limits: limits, cancellation: promise.cancellation)
        WorkerThread { promise.complete(Result { () throws(StoreError) in try reader.readNow(name, range) }) }.detach()
        return Pending(promise)
    }

    func list(_ query: ListQuery) throws(StoreError) -> ObjectListing {
        guard let parameters = ListingPage.parameters(of: query, root: root) else { return ObjectListing() }
        var request = Bucket.Request(kind: .list, action: "list \(url.location(of: query.prefix))", method: "GET", query: parameters)
        while true {
            let page = try perform(request) { answer throws(StoreError) in
                let page = try ListingPage(answer.document(named: "ListBucketResult"), for: query, root: root)
                guard page.token == nil || page.token != request.query["continuation-token"] else {
                    throw StoreError(.badAnswer, "the listing repeats the same continuation token")
                }
                return page
            }
            // A page may have no name, for example in a bucket with many deleted versions.
            guard let token = page.token, page.listing.next == nil else { return page.listing }
            request.query["continuation-token"] = token
        }
    }

    func delete(_ name: String) throws(StoreError) {
        // S3 reports success for a missing object, and other servers an error.
        do { try perform(request(.delete, "DELETE", name)) { _ in } } catch { if error.code != .notFound { throw error } }
    }

    func handle(limits: StoreLimits?) -> any ObjectStore { handle(limits: limits ?? self.limits, cancellation: cancellation.child()) }

    func cancel() { cancellation.cancel() }

    private func handle(limits: StoreLimits, cancellation: Cancellation) -> S3Store {
        S3Store(url: url, bucket: bucket, location: location, limits: limits, cancellation: cancellation)
    }

    private func readNow(_ name: String, _ range: ObjectRange) throws(StoreError) -> ObjectPart {
        var request = try request(.get, "GET", name)
        switch range {
        case .bytes(let from, let count):
            // Servers read the numbers as signed.
            let first = min(from, UInt64(Int64.max))
            (request.headers["range"], request.maxBytes) = ("bytes=\(first)-\(min(first + UInt64(count) - 1, UInt64(Int64.max)))", count)
        case .suffix(let count): (request.headers["range"], request.maxBytes) = ("bytes=-\(count)", count)
        }
        do {
            if let part = try perform(
                request, read: { answer throws(StoreError) in answer.status == 416 ? nil : try answer.part(for: range) })
            {
                return part
            }
        } catch {
            throw error.code == .tooLarge ? HTTPAnswer.noRanges.during("cannot \(request.action)") : error
        }
        // The range has no byte of the object, and that answer need not have the size.
        guard case .bytes(let from, _) = range, from > 0 else { return ObjectPart(bytes: [], offset: 0, objectBytes: 0, version: "") }
        let last = try readNow(name, .suffix(1))
        guard last.objectBytes <= from else {
            throw StoreError(.changed, "\(url.location(of: name)) was overwritten while it was being read")
        }
        return ObjectPart(bytes: [], offset: last.objectBytes, objectBytes: last.objectBytes, version: last.version)
    }

    /// What precedes each name in a key.
    private var root: String { location.prefix.isEmpty ? "" : location.prefix + "/" }

    private func request(_ kind: StoreRequests.Kind, _ method: String, _ name: String) throws(StoreError) -> Bucket.Request {
        try ObjectNames.check(name)
        let verb = kind == .put ? "write" : kind == .get ? "read" : "delete"
        return Bucket.Request(kind: kind, action: "\(verb) \(url.location(of: name))", method: method, key: root + name)
    }

    /// The headers of a PUT of a whole object, or of the request that begins an upload in parts.
    private func headersOfNewObject(in storageClass: String?) -> [String: String] {
        [
            "x-amz-storage-class": storageClass, "x-amz-server-side-encryption": location.encryption?.rawValue,
            "x-amz-server-side-encryption-aws-kms-key-id": location.kmsKey,
        ].compactMapValues { $0 }
    }

    private func perform<Value>(_ request: Bucket.Request, read: (HTTPAnswer) throws(StoreError) -> Value) throws(StoreError) -> Value {
        try bucket.perform(request, limits: limits, cancellation: cancellation, read: read)
    }

    /// The ETag of what a PUT has stored. A server that is not S3 may answer 200 to everything.
    private static func storedTag(_ answer: HTTPAnswer) throws(StoreError) -> String {
        guard XMLElement(parsing: answer.body)?.name != "Error" else { throw answer.failure }
        guard let tag = answer.headers["etag"] else { throw StoreError(.badAnswer, "the response has no ETag, so it is not from S3") }
        return tag
    }
}

extension S3Store {
    /// An object of at most one part is sent by one PUT, and a larger one as a multipart upload.
    final class Upload: ObjectUpload {
        /// All parts but the last one have the same size, because R2 requires that.
        static let usualPartBytes: UInt64 = 8 << 20
        /// S3 allows 10 000. The rest is room for an estimate that was too low.
        private static let plannedParts: UInt64 = 9600
        private static let maxPartBytes: UInt64 = 1 << 30

        private let store: S3Store
        /// A PUT of the object, without a body.
        private let request: Bucket.Request
        private let partBytes: Int
        private var part = ByteBuffer()
        private var id: String?
        private var tags: [String] = []
        private var hasEnded = false
        /// Whether the parts and the completion must name the encryption, too.
        private var repeatsEncryption = false

        fileprivate init(store: S3Store, request: Bucket.Request, expectedBytes: UInt64) {
            self.store = store
            self.request = request
            partBytes = Self.partBytes(for: expectedBytes)
            part.reserveCapacity(min(partBytes, Int(clamping: expectedBytes)))
        }

        deinit { abort() }

        static func partBytes(for expectedBytes: UInt64) -> Int {
            Int(min(maxPartBytes, (expectedBytes / (plannedParts * usualPartBytes) + 1) * usualPartBytes))
        }

        func write(_ bytes: RawSpan) throws(StoreError) {
            guard !hasEnded else { throw .cancelled }
            var rest = bytes
            while !rest.isEmpty {
                if part.readableBytes == partBytes { try sendPart() }
                let count = min(rest.byteCount, partBytes - part.readableBytes)
                rest.extracting(first: count).withUnsafeBytes { _ = part.writeBytes($0) }
                rest = rest.extracting(droppingFirst: count)
            }
        }

        func finish() throws(StoreError) {
            guard !hasEnded else { throw .cancelled }
            var request = request
            if let id {
                try sendPart()
                let parts = zip(1..., tags).map { "<Part><PartNumber>\($0)</PartNumber><ETag>\(XMLElement.escaped($1))</ETag></Part>" }
                request.body = ByteBuffer(string: "<CompleteMultipartUpload>\(parts.joined())</CompleteMultipartUpload>")
                (request.method, request.query, request.headers) = ("POST", ["uploadId": id], ["content-type": "application/xml"])
                _ = try goOn(request) { answer throws(StoreError) in try answer.document(named: "CompleteMultipartUploadResult") }
            } else {
                request.headers = store.headersOfNewObject(in: store.location.storageClass)
                request.body = part
                _ = try perform(request, read: storedTag)
            }
            (id, part, hasEnded) = (nil, ByteBuffer(), true)
        }

        func abort() {
            (part, hasEnded) = (ByteBuffer(), true)
            guard let id = id.take() else { return }
            var request = request
            (request.kind, request.method, request.query) = (.delete, "DELETE", ["uploadId": id])
            let store = store.handle(limits: store.limits, cancellation: Cancellation())
            WorkerThread { [request] in try? store.perform(request) { _ in } }.detach()
        }

        private func sendPart() throws(StoreError) {
            if id == nil { id = try begin() }
            var request = request
            (request.query["partNumber"], request.query["uploadId"], request.body) = ("\(tags.count + 1)", id, part)
            tags.append(try goOn(request, read: storedTag))
            // While the request refers to the buffer, clearing it would allocate a second one.
            request.body = nil
            part.clear()
        }

        private func begin() throws(StoreError) -> String {
            var request = request
            (request.method, request.query) = ("POST", ["uploads": ""])
            request.headers = store.headersOfNewObject(in: store.location.storageClass)
            return try perform(request) { answer throws(StoreError) in
                guard let id = try answer.document(named: "InitiateMultipartUploadResult")["UploadId"], !id.isEmpty else {
                    throw StoreError(.badAnswer, "the response has no upload ID")
                }
                return id
            }
        }

        /// Sends a part or the completion. In S3's API they have no header for the encryption, but MinIO denies them without it if a policy
        /// demands encryption. So it is added after the first denial.
        private func goOn<Value>(_ request: Bucket.Request, read: (HTTPAnswer) throws(StoreError) -> Value) throws(StoreError) -> Value {
            var named = request
            named.headers.merge(store.headersOfNewObject(in: nil)) { own, _ in own }
            do { return try perform(repeatsEncryption ? named : request, read: read) } catch let denial {
                guard denial.code == .denied, store.location.encryption != nil, !repeatsEncryption else { throw denial }
                repeatsEncryption = true
                do { return try perform(named, read: read) } catch { throw error.code == .refused ? denial : error }
            }
        }

        private func perform<Value>(_ request: Bucket.Request, read: (HTTPAnswer) throws(StoreError) -> Value) throws(StoreError) -> Value {
            do { return try store.perform(request, read: read) } catch {
                // An upload also vanishes if it was completed and that answer was lost. Repeating its request is useless, but a new upload is not.
                throw error.code == .changed ? StoreError(.unavailable, error.message) : error
            }
        }
    }
}
