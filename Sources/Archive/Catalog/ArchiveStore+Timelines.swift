import ObjectStore

extension ArchiveStore {
    /// The timeline that a tool reads: the one that the URL names, or else the newest one, if all others ended before it began.
    ///
    /// - Throws: ``ArchiveError``: `ambiguous`, with the list of the timelines, if the user must name one or has named a wrong one; `missing` if
    ///   there is none.
    package func chooseTimeline() throws(ArchiveError) -> Timeline {
        let ids = try timelineIDs()
        guard let newest = ids.last else { throw ArchiveError(.missing, location(of: ""), "there is no archive here") }
        func question(_ problem: String) -> ArchiveError {
            let list = ids.map(\.description).joined(separator: ", ")
            return ArchiveError(.ambiguous, location(of: ""), "\(problem); add timeline= to the URL, with one of these: \(list)")
        }
        if let named = store.url.timeline {
            guard let id = TimelineID(named), ids.contains(id) else { throw question("the archive has no timeline \(named)") }
            return try timeline(id)
        }
        let timeline = try timeline(newest)
        guard ids.count > 1 else { return timeline }
        // Both times are from the store's clock.
        let began = try descriptionWrittenAt(newest) ?? newest.beganAt
        for id in ids.dropLast() where try lastWrittenAt(id) ?? 0 > began {
            throw question("the timeline \(id) was still written after \(newest) began")
        }
        return timeline
    }

    /// When a timeline got its last object: seconds since 1970 by the store's clock. Nil if it has none.
    package func lastWrittenAt(_ id: TimelineID) throws(ArchiveError) -> UInt64? {
        let pieces = try list(PieceName.self, in: id).map(\.modifiedAt)
        let own = ArchiveCatalog(self, lineage: [Timeline.Start(id: id, firstIndex: 0)], indexes: 0 ..< .max, isRecorded: false)
        let segments = try own.lastName().map { name throws(ArchiveError) in try own.list(name.firstIndex ..< .max).map(\.modifiedAt) }
        return (pieces + (segments ?? []) + [try descriptionWrittenAt(id)].compactMap { $0 }).max()
    }

    private func descriptionWrittenAt(_ id: TimelineID) throws(ArchiveError) -> UInt64? {
        try request(id.fileKey) { () throws(StoreError) in try store.list(ListQuery(prefix: id.fileKey, limit: 1)) }.objects.first?
            .modifiedAt
    }
}
