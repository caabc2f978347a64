import Common
import LogFormat
import LogStore
import ObjectStore

/// An archive as a cluster gets it that has no settings for it: after a restore, or after `archive off`.
package struct FoundArchive: Sendable {
    /// The place and the segments. Options and secrets have their defaults. The floor and the numbers are those that the archive should have, so
    /// they still count segments that are gone.
    package var settings: ArchiveSettings
    /// Whether the listing has the number and the size of the segments that the former cluster had recorded.
    package var isAsRecorded: Bool
    /// The highest commit time in the last name that has one: seconds since 1970.
    package var lastNamedTime: UInt64?
}

extension ArchiveCatalog {
    /// The archive's settings in a state of its log; nil if the cluster had no archive then, or one with other timelines.
    package func recordedSettings(in state: LogState?) -> ArchiveSettings? {
        state?.settings.archive.flatMap { settings in lineage.contains { $0.id.description == settings.timeline.id } ? settings : nil }
    }

    /// Lists the segments that a cluster takes over as recorded.
    ///
    /// - Parameters:
    ///   - next: the start state of the first segment that it archives itself.
    ///   - last: the state at the archive's end.
    package func takeOver(before next: LogState, endingWith last: LogState) throws(ArchiveError) -> FoundArchive {
        let end = next.index + 1
        let recorded = recordedSettings(in: last).flatMap { $0.floor <= end ? $0 : nil }
        var url = archive.store.url
        url.timeline = nil
        var settings = ArchiveSettings(url: "\(url)", timeline: .init(id: "", firstIndex: end), purged: next.executed)
        settings.floor = recorded?.floor ?? end
        // What is recorded and not listed. Each object that is listed is subtracted.
        var lacking = (segments: recorded?.segmentCount ?? 0, bytes: recorded?.byteCount ?? 0)
        var (counted, latest, hasExtra): (UInt64, UInt64?, Bool) = (0, nil, false)
        try forEach { object in
            latest = object.name.seconds?.upperBound ?? latest
            let index = object.name.firstIndex
            // Purged objects stay if the key may not delete them.
            guard index > counted, index >= recorded?.floor ?? 0 else { return true }
            counted = index
            if let recorded, (recorded.floor..<recorded.archivedBelow).contains(index) {
                hasExtra = hasExtra || lacking.segments == 0 || lacking.bytes < object.byteCount || object.coldClass != nil
                lacking = (lacking.segments - min(lacking.segments, 1), lacking.bytes - min(lacking.bytes, object.byteCount))
            }
            guard index < end else { return true }
            settings.floor = min(settings.floor, index)
            settings.segmentCount += 1
            settings.byteCount &+= object.byteCount
            return true
        }
        settings.timelines = lineage.map { .init(id: "\($0.id)", firstIndex: min($0.firstIndex, end)) }
        settings.timelines[0].firstIndex = min(settings.timelines[0].firstIndex, settings.floor)
        if settings.hasSegments {
            settings.segmentCount &+= lacking.segments
            settings.byteCount &+= lacking.bytes
            // The oldest object may be gone, or need a key or a storage class that nothing else needs.
            let known = recorded?.floor == settings.floor ? recorded?.purged : nil
            settings.purged = if let known { known } else { try segment(beginningWith: settings.floor).segment.startState.executed }
        }
        return FoundArchive(settings: settings, isAsRecorded: recorded != nil && lacking == (0, 0) && !hasExtra, lastNamedTime: latest)
    }
}

extension OpenEnd {
    /// The segments between the floor of the archived settings and the first object; nil if none is missing there.
    ///
    /// A purge is archived one interval after it has deleted its segments. Until then they seem to be missing.
    package func missingBeginning() throws(ArchiveError) -> ArchiveError? {
        guard let first = try catalog.list(limit: 1).first?.name.firstIndex ?? tails.first?.segment.firstIndex else { return nil }
        // The floor only rises, so the pieces are read only after a purge.
        if let known = catalog.recordedSettings(in: knownState), known.floor >= first { return nil }
        guard first > catalog.lineage[0].firstIndex || catalog.recordedSettings(in: knownState) != nil,
            let settings = catalog.recordedSettings(in: try state()), settings.floor < first
        else { return nil }
        let error = catalog.missing(settings.floor)
        let start = try catalog.firstSegment()?.segment.startState ?? tails.first?.segment.startState
        let gtids = start.map { $0.executed.subtracting($0.lost).subtracting(settings.purged) } ?? GTIDSet()
        return ArchiveError(.missing, error.object, error.reason + (gtids.isEmpty ? "" : ", so these transactions are missing: \(gtids)"))
    }
}
