import Archive
import Common
import LogFormat
import LogStore

/// The warnings for a reader whose timeline lacks transactions that it may want. Its result would otherwise look complete.
struct ArchiveLacks {
    private(set) var lines: [String] = []

    /// - Parameters:
    ///   - objects: the closed segments.
    ///   - looksForFloor: whether missing first segments are a warning.
    init(
        of end: OpenEnd, _ objects: [ListedObject<SegmentName>], selecting filter: TransactionFilter, looksForFloor: Bool
    ) throws(ArchiveError) {
        var earlier = GTIDSet()
        do throws(ArchiveError) {
            earlier = try wantedBeforeBeginning(of: end, objects, filter)
            if looksForFloor, !earlier.isEmpty, let missing = try end.missingBeginning() { lines.append("\(missing)") }
        } catch {
            // The reader meets this damage itself, if it needs the object.
            guard error.isDamage else { throw error }
        }
        for hidden in try end.hiddenTransactions(earlier: earlier) {
            if let wanted = filter.included, case .success(let gtids) = hidden.gtids, gtids.intersection(wanted).isEmpty { continue }
            lines.append(
                "the timeline \(end.catalog.timeline.id) does not include \(hidden); "
                    + "to read them, add timeline=\(hidden.timeline) to the URL")
        }
    }

    /// The transactions before the first segment that the filter may select.
    private mutating func wantedBeforeBeginning(
        of end: OpenEnd, _ objects: [ListedObject<SegmentName>], _ filter: TransactionFilter
    ) throws(ArchiveError) -> GTIDSet {
        // Seconds since 1970.
        let earliest = objects.lazy.compactMap(\.name.seconds?.lowerBound).first ?? end.tails.first?.segment.startState.segmentBeganAt
        guard let earliest, filter.since ?? 0 < (min(earliest, CompactTime.latest) + 1) * 1_000_000 || earliest == 0,
            let start = try (end.catalog.firstSegment()?.segment ?? end.tails.first?.segment)?.startState
        else { return GTIDSet() }
        let wanted = filter.included?.intersection(start.executed) ?? start.executed
        if !wanted.isEmpty, filter.since != nil || filter.included != nil {
            lines.append("the selection may start before the archive, which does not contain \(wanted)")
        }
        return wanted
    }
}
