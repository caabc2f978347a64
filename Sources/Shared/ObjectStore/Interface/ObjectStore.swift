/// A place that keeps named objects: a bucket of S3, or a folder.
///
///     let store = try StoreURL(parsing: "s3://logs/shop").open(StoreOptions())
///     try store.put("a/b.json", bytes)
///     let end = try store.read("a/b.json", .suffix(100))
///
/// Calls block their thread, so they must not be made on an event loop or in a task. Any number of threads may use a store. A name is relative to
/// the URL's prefix; see ``ObjectNames``. An object appears completely or not at all, and a later read or listing sees it.
package protocol ObjectStore: AnyObject, Sendable {
    var url: StoreURL { get }

    /// The id of the access key that signed the last request of this store or its handles. Nil before that, and for a folder. It does not block.
    var accessKeyID: String? { get }

    /// How a lifecycle rule will delete an object that this store or its handles wrote, as in `expiry-date="…", rule-id="…"`. Nil if no answer
    /// had the header `x-amz-expiration`. It does not block.
    var announcedExpiry: String? { get }

    /// Stores a small object durably, and replaces one with the same name. The URL's storage class does not apply.
    func put(_ name: String, _ bytes: [UInt8]) throws(StoreError)

    /// Begins to store an object of any size, in the URL's storage class. It replaces one with the same name when it is finished.
    ///
    /// - Parameter expectedBytes: an estimate of the size from above. It only matters beyond 75 GiB, where the parts must be larger.
    func beginUpload(_ name: String, expectedBytes: UInt64) throws(StoreError) -> any ObjectUpload

    /// Begins to read a range into memory, and returns at once. So several ranges can be under way.
    func beginRead(_ name: String, _ range: ObjectRange) -> Pending<ObjectPart>

    /// One page of names, in the order of their bytes.
    func list(_ query: ListQuery) throws(StoreError) -> ObjectListing

    /// Deletes an object. It is no error if there is none.
    func delete(_ name: String) throws(StoreError)

    /// Another handle for the same store, which shares its connections and can be cancelled alone.
    ///
    /// - Parameter limits: nil keeps the limits of this handle.
    func handle(limits: StoreLimits?) -> any ObjectStore

    /// Ends all present and future calls of this handle, and of the handles made from it, with `cancelled`. It does not block, even if the store hangs.
    func cancel()
}

extension ObjectStore {
    package var accessKeyID: String? { nil }
    package var announcedExpiry: String? { nil }

    /// Reads a range of an object.
    package func read(_ name: String, _ range: ObjectRange) throws(StoreError) -> ObjectPart { try beginRead(name, range).wait() }

    /// Reads a whole small object.
    ///
    /// - Throws: `tooLarge` if it has more than `maxBytes`.
    package func read(_ name: String, maxBytes: Int) throws(StoreError) -> [UInt8] {
        let part = try read(name, .bytes(from: 0, count: maxBytes))
        guard part.objectBytes <= maxBytes else {
            throw StoreError(.tooLarge, "\(url.location(of: name)) is \(part.objectBytes) bytes, but at most \(maxBytes) are expected")
        }
        return part.bytes
    }

    /// The pages of a listing together, until the query's limit is reached or no name is left. Here the limit may be of any size.
    package func listAll(_ query: ListQuery) throws(StoreError) -> ObjectListing {
        var (query, all) = (query, ObjectListing())
        repeat {
            let page = try list(query)
            all.objects += page.objects
            all.folders += page.folders
            all.next = page.next
            query.startAfter = page.next
            query.limit -= page.objects.count + page.folders.count
        } while all.next != nil && query.limit > 0
        return all
    }
}

/// An object that is being written. One thread at a time may use it. It is aborted if it is released before it is finished.
package protocol ObjectUpload: AnyObject {
    /// Appends bytes. An upload holds at most one part in memory, which is 8 MiB. After an error, only ``abort()`` may be called.
    func write(_ bytes: RawSpan) throws(StoreError)

    /// Makes the object durable and visible. After an error, the object may exist or not.
    func finish() throws(StoreError)

    /// Drops what was written. This happens in the background, also after the store was cancelled, and may fail unnoticed.
    func abort()
}

/// The bytes to read. A range that passes the object's end or beginning is cut there, and may become empty.
package enum ObjectRange: Hashable, Sendable {
    /// `count` is at least 1.
    case bytes(from: UInt64, count: Int)
    /// The last so many bytes; at least 1.
    case suffix(Int)

    /// The offsets in an object of this size.
    package func offsets(inObjectOf size: UInt64) -> Range<UInt64> {
        switch self {
        case .bytes(let from, let count): min(from, size)..<min(from, size) + min(UInt64(count), size - min(from, size))
        case .suffix(let count): size - min(UInt64(count), size)..<size
        }
    }
}

/// A range of an object.
package struct ObjectPart: Hashable, Sendable {
    package var bytes: [UInt8]
    /// Where the bytes begin in the object.
    package var offset: UInt64
    /// The size of the whole object.
    package var objectBytes: UInt64
    /// The ETag, or what a folder has in its place. If it differs between two parts with bytes, the object was written again in between.
    package var version: String

    package init(bytes: [UInt8], offset: UInt64, objectBytes: UInt64, version: String) {
        self.bytes = bytes
        self.offset = offset
        self.objectBytes = objectBytes
        self.version = version
    }
}

/// Which names to list.
package struct ListQuery: Hashable, Sendable {
    /// The most names of one page.
    package static let pageNames: Int = 1000

    /// Only names that begin with this text, which need not end with a slash.
    package var prefix: String
    /// Only names after this one. It is a whole name, with the prefix, and need not exist.
    package var startAfter: String?
    /// The most objects and folders together; at least 1.
    package var limit: Int
    /// Whether names with a slash after the prefix are left out, and their folders are listed in their place.
    package var groupsFolders: Bool

    package init(prefix: String = "", startAfter: String? = nil, limit: Int = .max, groupsFolders: Bool = false) {
        self.prefix = prefix
        self.startAfter = startAfter
        self.limit = limit
        self.groupsFolders = groupsFolders
    }
}

/// The answer to a ``ListQuery``. Names are whole, with the query's prefix.
package struct ObjectListing: Hashable, Sendable {
    package struct Object: Hashable, Sendable {
        package var name: String
        package var bytes: UInt64
        /// When it was stored, in seconds since 1970 by the store's clock.
        package var modifiedAt: UInt64
        /// Its storage class, if that is one from which it must be restored before it can be read, such as GLACIER; otherwise nil.
        package var coldClass: String?

        package init(name: String, bytes: UInt64, modifiedAt: UInt64, coldClass: String? = nil) {
            self.name = name
            self.bytes = bytes
            self.modifiedAt = modifiedAt
            self.coldClass = coldClass
        }
    }

    package var objects: [Object]
    /// Each ends with a slash. Some servers still list a folder for a while after its last object was deleted.
    package var folders: [String]
    /// The `startAfter` of the next page; nil if no name is left.
    package var next: String?

    package init(objects: [Object] = [], folders: [String] = [], next: String? = nil) {
        self.objects = objects
        self.folders = folders
        self.next = next
    }
}

/// The rule for names of objects, and for the prefix in a URL. Such a name means the same in a bucket and in a folder, and needs no escaping.
package enum ObjectNames {
    /// Whether the name has only `A-Za-z0-9._-` and single slashes between them, and no part of it begins with a dot.
    package static func isValid(_ name: some StringProtocol) -> Bool {
        name.utf8.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false).allSatisfy { part in
            !part.isEmpty && part.first != UInt8(ascii: ".") && part.allSatisfy(isPlain)
        }
    }

    static func isPlain(_ byte: UInt8) -> Bool {
        switch Unicode.Scalar(byte) {
        case "a"..."z", "A"..."Z", "0"..."9", ".", "_", "-": true
        default: false
        }
    }

    static func check(_ name: String) throws(StoreError) {
        guard isValid(name) else { throw StoreError(.invalidSetting, "\(name.debugDescription) is not a valid object name") }
    }

    /// The order of a listing.
    static func precedes(_ left: String, _ right: String) -> Bool { left.utf8.lexicographicallyPrecedes(right.utf8) }
}
