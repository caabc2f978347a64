import Archive
import Common
import LogFormat
import LogStore
import Logging
import ObjectStore

extension ArchiveFindings.Hole {
    /// - Parameter purged: the transactions before the floor, which may have risen during the walk.
    init(_ hole: ArchiveHole, purged: GTIDSet) {
        self.init(indexes: hole.indexes, gtids: hole.gtids?.subtracting(purged), reason: "\(hole.cause)")
    }

    /// The hole of one segment, whose states at both ends are known.
    init(from start: LogState, to end: LogState, _ cause: ArchiveError) {
        self.init(
            indexes: start.index + 1..<end.index + 1, gtids: end.executed.subtracting(start.executed).subtracting(end.lost),
            reason: "\(cause)"
        )
    }
}

/// How far the nodes may purge their log, as far as the archive is concerned.
package struct ArchiveProof: Hashable, Sendable {
    /// The first segment that the nodes must keep.
    package let neededIndex: UInt64
    /// What that would be if the segments are sound for which the check had no time left. Otherwise, it is the same.
    package let expectedIndex: UInt64

    package init(neededIndex: UInt64, expectedIndex: UInt64? = nil) {
        self.neededIndex = neededIndex
        self.expectedIndex = expectedIndex ?? neededIndex
    }
}

extension ArchiveSession {
    /// A purge waits for the store only so long, and gets the segments that were checked by then.
    private static let proofMilliseconds: UInt64 = 2000
    private static let proofLimits = StoreLimits(idleMilliseconds: 2000, retryMilliseconds: 500)

    /// Notes the holes that are new, and not purged by now.
    func note(_ holes: [ArchiveFindings.Hole], _ catalog: ArchiveCatalog) throws {
        guard let settings else { throw ArchiveRefusal.changed }
        let new = holes.filter { !settings.findings.covers($0.indexes.clamped(to: settings.floor..<settings.archivedBelow)) }
        guard !new.isEmpty else { return }
        // In a store that is not mounted, everything would seem to be missing.
        try catalog.checkTimeline()
        try changeFindings { findings in for hole in new { findings.add(hole) } }
        for hole in new {
            logger.error(
                "the archive has a gap: \(hole.reason)",
                metadata: ["first_entry": "\(hole.indexes.lowerBound)", "gtids": "\(hole.gtids.map { "\($0)" } ?? "unknown")"])
        }
    }

    /// The first segment that the nodes must keep for the archive, by what is known without asking the store.
    func neededIndex(_ settings: ArchiveSettings) -> UInt64 {
        let first = host.firstLocalIndex
        let suspects = opener.damage.suspects(in: settings).map(\.index) + reportedSuspects(in: settings)
        return (suspects.filter { $0 >= first } + [settings.neededIndex(withLogFrom: first)]).min() ?? first
    }

    /// Asks the store whether it still has the segments that the nodes are about to purge. It reads their trailers, and blocks for a few seconds.
    ///
    /// - Parameter floor: the first segment that would be left.
    /// - Throws: ``ArchiveError`` if the store does not answer, or is empty.
    func proof(below floor: UInt64, _ settings: ArchiveSettings) throws(ArchiveError) -> ArchiveProof {
        let needed = neededIndex(settings)
        let limit = min(floor, needed)
        let first = max(host.firstLocalIndex, settings.floor)
        let wanted = host.catalog.segments().map(\.firstIndex).filter { $0 >= first && $0 < limit && settings.isUnnoted($0) }
        guard !wanted.isEmpty else { return ArchiveProof(neededIndex: needed) }
        let catalog = try ArchiveCatalog(try opener.open(settings, limits: Self.proofLimits), settings, in: host.catalog)
        defer { catalog.archive.store.cancel() }
        let deadline = host.uptime + Self.proofMilliseconds
        let listed = try catalog.list(first..<limit).map(\.name)
        for index in wanted {
            guard let contents = host.catalog.closedSegment(at: index)?.contents else { return ArchiveProof(neededIndex: index) }
            guard host.uptime < deadline || index == wanted[0] else { return ArchiveProof(neededIndex: index, expectedIndex: needed) }
            let chain = ShortChain(contents.end.chain)
            do throws(ArchiveError) {
                let names = listed.filter { $0.firstIndex == index && $0.chain == chain }
                // Otherwise the catalog chooses as it does for a reader, or names what is missing.
                let name = names.count == 1 ? names[0] : try catalog.segment(beginningWith: index).name
                guard contents.ends(with: try catalog.archive.trailer(of: name).contents.end) else {
                    throw ArchiveError(.damaged, catalog.archive.location(of: name.key), "the object is from a different log history")
                }
            } catch {
                guard error.isDamage else { throw error }
                try catalog.checkTimeline()
                opener.damage.note(error)
                return ArchiveProof(neededIndex: index)
            }
        }
        return ArchiveProof(neededIndex: needed)
    }
}
