import ObjectStore

/// A store and the keys of its objects. It writes, checks and opens single objects; ``ArchiveCatalog`` finds them.
///
///     TIMELINE/timeline.json                                 Timeline
///     TIMELINE/segments/N-EARLIEST-LATEST-CHAIN.binlog.zst   SegmentName: frames, SegmentTrailer, SeekTable
///     TIMELINE/tail/N-FROM-TO-CHAIN.zst                      PieceName: frames, SeekTable
///
/// With keys, segments and pieces are also encrypted as files of age. All calls block, and end when the store is cancelled.
package struct ArchiveStore: Sendable {
    package let store: any ObjectStore
    package let keys: ArchiveKeys

    package init(store: any ObjectStore, keys: ArchiveKeys) {
        self.store = store
        self.keys = keys
    }

    /// The URL of an object, for messages.
    package func location(of key: String) -> String { store.url.location(of: key) }

    /// Makes a call of the store that concerns an object or a folder.
    func request<Value>(_ key: String, _ call: () throws(StoreError) -> Value) throws(ArchiveError) -> Value {
        do { return try call() } catch { throw ArchiveError(error, location(of: key)) }
    }
}
