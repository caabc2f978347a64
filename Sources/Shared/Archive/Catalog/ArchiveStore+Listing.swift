import ObjectStore

/// A segment or a piece in a listing.
package struct ListedObject<Name: ObjectName>: Hashable, Sendable {
    package let name: Name
    /// Its size in the store.
    package let byteCount: UInt64
    /// When it was stored: seconds since 1970 by the store's clock.
    package let modifiedAt: UInt64
    /// See `ObjectListing.Object.coldClass`.
    package var coldClass: String?
}

extension ArchiveStore {
    /// The segments or pieces of a timeline, in the order of the log. Objects with other names are left out.
    ///
    /// - Parameters:
    ///   - indexes: the first indexes of the segments.
    ///   - limit: at least 1. There are fewer results only if there are no more objects. There are more if they are of the last one's segment.
    package func list<Name: ObjectName>(
        _ kind: Name.Type, in timeline: TimelineID, _ indexes: Range<UInt64> = 0 ..< .max, limit: Int = .max
    ) throws(ArchiveError) -> [ListedObject<Name>] {
        // One more name shows whether the last segment has another object.
        let pageNames = min(limit, ListQuery.pageNames - 1) + 1
        var query = ListQuery(
            prefix: Name.prefix(in: timeline), startAfter: Name.key(before: indexes.lowerBound, in: timeline), limit: pageNames)
        var objects: [ListedObject<Name>] = []
        while !indexes.isEmpty, query.startAfter != nil {
            let page = try request(query.prefix) { () throws(StoreError) in try store.list(query) }
            for object in page.objects {
                guard let name = Name(key: object.name) else { continue }
                guard name.firstIndex < indexes.upperBound, objects.count < limit || objects.last?.name.firstIndex == name.firstIndex else {
                    return objects
                }
                objects.append(
                    ListedObject(name: name, byteCount: object.bytes, modifiedAt: object.modifiedAt, coldClass: object.coldClass))
            }
            query.startAfter = page.next
        }
        return objects
    }

    /// The timelines that have objects, oldest first. Other folders are left out.
    package func timelineIDs() throws(ArchiveError) -> [TimelineID] {
        let listing = try request("") { () throws(StoreError) in try store.listAll(ListQuery(groupsFolders: true)) }
        return listing.folders.compactMap { TimelineID(String($0.dropLast())) }
    }

    /// Reads `timeline.json`.
    ///
    /// - Throws: ``ArchiveError``: `missing` if there is none.
    package func timeline(_ id: TimelineID) throws(ArchiveError) -> Timeline {
        let json = try request(id.fileKey) { () throws(StoreError) in try store.read(id.fileKey, maxBytes: Timeline.maxFileBytes) }
        do { return try Timeline(id: id, json: json) } catch { throw ArchiveError(error.code, location(of: id.fileKey), error.reason) }
    }

    /// Writes `timeline.json`.
    package func write(_ timeline: Timeline) throws(ArchiveError) {
        try request(timeline.id.fileKey) { () throws(StoreError) in try store.put(timeline.id.fileKey, timeline.json) }
    }

    /// Deletes a segment or a piece. It is no error if there is none.
    package func delete(_ name: some ObjectName) throws(ArchiveError) {
        try request(name.key) { () throws(StoreError) in try store.delete(name.key) }
    }
}
