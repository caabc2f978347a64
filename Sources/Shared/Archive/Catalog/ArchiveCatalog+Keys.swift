import ObjectStore

extension ArchiveCatalog {
    /// So many headers are requested together.
    private static let headersAtOnce = 16

    /// The keys that decrypt none of the catalog's segments, and no later object of its timeline. This reads the beginning of each encrypted
    /// object, until all keys are found to be needed.
    ///
    /// - Parameter keys: each has one key.
    /// - Throws: ``ArchiveError``, also if an object must first be restored from its storage class.
    package func unneeded(of keys: [ArchiveKeys]) throws(ArchiveError) -> [ArchiveKeys] {
        var unneeded = keys
        func examine(_ names: [some ObjectName]) throws(ArchiveError) {
            let encrypted = names.filter(\.isEncrypted).map(\.key)
            for first in stride(from: 0, to: encrypted.count, by: Self.headersAtOnce) where !unneeded.isEmpty {
                let batch = encrypted.dropFirst(first).prefix(Self.headersAtOnce)
                for (key, reading) in batch.map({ ($0, archive.store.beginRead($0, .bytes(from: 0, count: AgeHeader.maxBytes))) }) {
                    do throws(StoreError) {
                        let bytes = try reading.wait().bytes
                        unneeded.removeAll { (try? AgeHeader(opening: bytes, with: $0)) != nil }
                    } catch { if error.code != .notFound { throw ArchiveError(error, archive.location(of: key)) } }
                }
            }
        }
        try examine(try archive.list(PieceName.self, in: timeline.id).map(\.name))
        let all = ArchiveCatalog(archive, lineage: lineage, indexes: indexes.lowerBound ..< .max, isRecorded: false)
        var page = try all.list()
        while let last = page.last, !unneeded.isEmpty {
            try examine(page.map(\.name))
            page = try all.list(last.name.firstIndex + 1 ..< .max)
        }
        return unneeded
    }
}
