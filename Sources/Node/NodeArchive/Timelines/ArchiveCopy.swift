import Archive
import Common
import LogFormat
import LogStore
import ObjectStore

/// Checks that a store has a cluster's archive, before the cluster depends on it.
struct ArchiveCopy {
    /// The recorded segments in that store.
    let catalog: ArchiveCatalog
    let settings: ArchiveSettings

    /// Which of the timeline and its last recorded segment the store lacks; nil if it has both.
    func lack() throws(ArchiveError) -> ArchiveError? {
        do throws(ArchiveError) {
            // A paused cluster cannot write the description again, and its next timeline gets a new one.
            if settings.isTimelineStored {
                let writtenAt = settings.pause == nil ? nil : try catalog.archive.lastWrittenAt(catalog.timeline.id)
                if writtenAt == nil { try catalog.checkTimeline() }
            } else if try catalog.archive.owner() == nil {
                return ArchiveError(.missing, catalog.archive.location(of: ""), "the store contains no timeline")
            }
            if settings.hasSegments, let next = catalog.following { _ = try catalog.name(of: ClosedSegment(before: next)) }
            return nil
        } catch {
            guard error.isDamage else { throw error }
            return error
        }
    }

    /// - Throws: ``ArchiveRefusal`` with the ``lack()``; ``ArchiveError``.
    func checkLacksNothing() throws {
        guard let lack = try lack() else { return }
        throw ArchiveRefusal(
            .incomplete, "the store does not contain the cluster's archive: \(lack)",
            hint: "Mount or restore the store, or add --force to start over with the data that remains.")
    }

    /// The first thing that is wrong with the copy and not with the original, as a phrase; nil if there is none. Trailers are read only if the
    /// names and sizes are not those that were recorded.
    ///
    /// - Parameter original: nil if it cannot be opened. It may also be gone, or unreachable.
    func flaw(comparedWith original: ArchiveCatalog?) throws(ArchiveError) -> String? {
        if let lack = try lack() { return "\(lack)" }
        guard original?.archive.store.url.isSamePlace(as: catalog.archive.store.url) != true else { return nil }
        if let piece = try truncatedPiece(original) {
            return "\(catalog.archive.location(of: piece.key)) differs in size from the original"
        }
        guard try catalog.tally() != (settings.segmentCount, settings.byteCount) else { return nil }
        let holes = try catalog.walk(from: (settings.floor, settings.purged)).holes.filter { !settings.findings.covers($0.indexes) }
        let known = holes.isEmpty ? [] : (try? self.holes(of: original)) ?? []
        return holes.first { hole in !known.contains { $0.indexes.clamped(to: hole.indexes) == hole.indexes } }.map { hole in
            "\(hole.cause)" + (hole.gtids.map { $0.isEmpty ? "" : ", so these transactions are missing: \($0)" } ?? "")
        }
    }

    /// None if the original is gone. It then proves nothing.
    private func holes(of original: ArchiveCatalog?) throws(ArchiveError) -> [ArchiveHole] {
        guard let original, try original.archive.lastWrittenAt(original.timeline.id) != nil else { return [] }
        return try original.walk(from: (settings.floor, settings.purged)).holes
    }

    /// The leader uploads missing pieces again, but trusts those that it finds.
    private func truncatedPiece(_ original: ArchiveCatalog?) throws(ArchiveError) -> PieceName? {
        let open = settings.archivedBelow ..< .max
        guard let originals = try? original?.archive.list(PieceName.self, in: catalog.timeline.id, open) else { return nil }
        let sizes = Dictionary(originals.map { ($0.name, $0.byteCount) }) { first, _ in first }
        return try catalog.archive.list(PieceName.self, in: catalog.timeline.id, open).first {
            sizes[$0.name] ?? $0.byteCount != $0.byteCount
        }?.name
    }
}
