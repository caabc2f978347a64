import ObjectStore

/// Tries each kind of request that the leader will make, so that a missing permission or a wrong storage class shows now, and not when a
/// segment closes.
struct StoreProbe {
    /// One byte more than S3 gets with a single request.
    private static let multipartBytes = 8 << 20 + 1

    private let store: any ObjectStore
    private let prefix: String
    private let isS3: Bool

    /// - Parameter number: distinguishes the test objects from those of another probe.
    init(_ store: any ObjectStore, number: UInt32) {
        self.store = store
        isS3 = if case .s3 = store.url.place { true } else { false }
        // A policy may allow deletions only in */tail/*, where the pieces are. In a folder, the empty folders would stay.
        prefix = (isS3 ? "probe/tail/" : "probe-") + "\(number)-"
    }

    /// - Throws: ``StoreError``; ``ArchiveRefusal`` if the store does not behave as the archive needs.
    func run() throws {
        let (names, text) = (["a", "b", "c"].map { prefix + $0 }, Array("Kingbus tests the store.\n".utf8))
        var written: [String] = []
        // After a failure, the first error is the one to report.
        defer { for name in written { try? store.delete(name) } }
        // If deleting is denied, only this small object stays.
        try store.put(names[1], text)
        try delete(names[1])
        try store.put(names[1], text)
        written.append(names[1])
        // Only uploads have the storage class, and one in parts may need further permissions.
        for (name, bytes) in [(names[2], text), (names[0], [UInt8](repeating: 0, count: isS3 ? Self.multipartBytes : 0) + text)] {
            try upload(name, bytes)
            written.append(name)
        }
        guard try store.listAll(ListQuery(prefix: prefix, startAfter: names[0])).objects.map(\.name) == Array(names[1...]) else {
            throw ArchiveRefusal(
                .store, "\(store.url) does not list new objects immediately, sorted by name and starting after a given name",
                hint: "Use another store. S3 directory buckets are not supported."
            )
        }
        guard try store.read(names[0], .suffix(4)).bytes == text.suffix(4) else {
            throw ArchiveRefusal(.store, "\(store.url) returned different data than was written", hint: "Use another store.")
        }
        while let name = written.popLast() { try delete(name) }
    }

    /// Seconds since 1970 by the store's clock, which only an object that was just written shows. Nil if that is not listed.
    func time() throws(StoreError) -> UInt64? {
        let name = prefix + "clock"
        try store.put(name, Array("Kingbus reads the store's clock.\n".utf8))
        defer { try? store.delete(name) }
        return try store.list(ListQuery(prefix: name, limit: 1)).objects.first?.modifiedAt
    }

    private func upload(_ name: String, _ bytes: [UInt8]) throws(StoreError) {
        let upload = try store.beginUpload(name, expectedBytes: UInt64(bytes.count))
        try upload.write(bytes.span.bytes)
        try upload.finish()
    }

    private func delete(_ name: String) throws {
        do throws(StoreError) { try store.delete(name) } catch {
            guard error.code == .denied else { throw error }
            throw ArchiveRefusal(
                .store, "the archive cannot be used: \(error)",
                hint: "Allow s3:DeleteObject at least for PREFIX/*/tail/*. "
                    + "The leader uploads the newest segment there in parts, and deletes the parts once the segment is complete.")
        }
    }
}
