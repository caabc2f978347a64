import Archive
import Common
import Glibc
import LogFormat
import LogStore
import Synchronization

/// An archive as an input. Its end is fixed when it is opened, so each pass of a tool reads the same entries.
///
///     let input = try ArchiveInput("s3://logs/shop", store, selecting: filter, logLine: logLine)
///     var series = ArchiveSeries(of: input, readsToEnd: true)
///     while let part = try series.next() { read(part.file) }
///
/// An archive may have the segments of years. So those that are far from the selected transactions are left out by their names.
package final class ArchiveInput: Sendable {
    /// So many segments before and after the selected transactions are still opened. Earlier ones may have the definition of a table, or an XA
    /// PREPARE.
    package static let defaultMargin = 100
    /// A leader may store pieces of a segment while it still uploads the segment before. The tools wait so long for that hole to close.
    private static let holeTimeout: Duration = .seconds(20)
    /// A hole stays if the last object is older than this, in seconds.
    private static let maxHoleAge: UInt64 = 120

    /// The URL as the user has typed it.
    let argument: String
    let end: OpenEnd
    /// The first index of the first closed segment to read; nil if there is none.
    let firstIndex: UInt64?
    /// When the first transaction of the closed segments was committed, in seconds since 1970; nil if they have none.
    let firstSecond: UInt64?
    /// Closed segments from this first index on have no selected transaction.
    let unselectedIndex: UInt64
    /// About how many bytes the segments from ``firstIndex`` on have without compression.
    let estimatedBytes: UInt64
    /// The missing first segments, if they are an error. It is thrown after the other segments were read.
    let missingBeginning: ArchiveError?
    /// An error of the search for definitions. The next pass may not meet it, and would then use wrong definitions.
    let earlierFailure = Mutex<ToolError?>(nil)

    /// Chooses the timeline, and finds its end.
    ///
    /// - Parameters:
    ///   - margin: see ``defaultMargin``.
    ///   - verifies: whether it is an error, and not only a warning, if the first segments are missing.
    ///   - logLine: gets a line if the timeline lacks transactions that the filter may select.
    /// - Throws: `usage` if the URL must name a timeline.
    package init(
        _ argument: String, _ store: ArchiveStore, selecting filter: TransactionFilter, margin: Int = defaultMargin,
        verifies: Bool = false, logLine: (String) -> Void
    ) throws(ToolError) {
        let catalog = ArchiveCatalog(store, timeline: try store.timelineOfURL())
        let end: OpenEnd
        var objects: [ListedObject<SegmentName>] = []
        var first = 0
        do throws(ArchiveError) {
            (end, missingBeginning) = try Self.settledEnd(of: catalog, verifies: verifies)
            try end.catalog.forEach { object in
                objects.append(object)
                return true
            }
            if objects.count > margin { first = max(0, try Self.firstSelected(of: objects, in: end.catalog, filter) - margin) }
            let lacks = try ArchiveLacks(of: end, objects, selecting: filter, looksForFloor: !verifies)
            for line in lacks.lines { logLine("\(argument): \(line)") }
        } catch { throw ToolError(error) }
        if first > 0, margin > 0 { logLine("\(argument): skipping the first \(first) segments, which are much older than the selection") }
        let until = filter.until ?? .max
        let last =
            filter.until == nil ? objects.count : objects.lastIndex { ($0.name.seconds?.lowerBound).map { $0 * 1_000_000 < until } == true }
        let stored = objects.dropFirst(first).reduce(0) { $0 + Double($1.byteCount) }
        let ratio = end.lastSegment.map { Double($0.file.size()) / Double(max(1, $0.file.storedByteCount)) } ?? 0
        self.argument = argument
        self.end = end
        firstSecond = objects.lazy.compactMap(\.name.seconds?.lowerBound).first
        firstIndex = objects.dropFirst(first).first?.name.firstIndex
        // A segment without transactions does not show that the pieces after it are too late.
        unselectedIndex = objects.dropFirst((last ?? -1) + 1 + margin).first { $0.name.seconds != nil }?.name.firstIndex ?? .max
        estimatedBytes = UInt64(min(stored * ratio, 1e18)) + end.tails.reduce(0) { $0 + $1.file.size() }
    }

    /// Reads the end. While a cluster writes, a hole there or at the beginning can close by itself, so this waits some seconds for that.
    ///
    /// - Parameter verifies: whether to look for missing segments at the beginning, too.
    package static func settledEnd(
        of catalog: ArchiveCatalog, verifies: Bool
    ) throws(ArchiveError) -> (OpenEnd, missingBeginning: ArchiveError?) {
        let start = ContinuousClock.now
        while true {
            let end = try catalog.openEnd()
            var missing: ArchiveError?
            // The reader meets other damage itself, after it has printed what is before that.
            do { if verifies { missing = try end.missingBeginning() } } catch { if !error.isDamage { throw error } }
            // A purge is archived with the next piece.
            let interval = Duration.milliseconds(end.knownState?.settings.archive?.intervalMilliseconds ?? 0)
            var mayClose = missing != nil && .now < start + min(interval * 2 + .seconds(2), holeTimeout)
            if end.hole != nil, .now < start + holeTimeout, let written = try catalog.archive.lastWrittenAt(catalog.timeline.id) {
                mayClose = mayClose || written > UInt64(clamping: time(nil)) &- maxHoleAge
            }
            guard mayClose else { return (end, missing) }
            sleep(1)
        }
    }

    /// Whether a segment that begins with this state is of another history than the input.
    package func contradicts(_ start: LogState) throws(ToolError) -> Bool {
        if let tail = end.tails.first(where: { $0.segment.firstIndex == start.index + 1 }) { return !tail.segment.continues(start) }
        let before = start.segment.firstIndex
        guard start.index < end.knownState?.index ?? 0 else { return start.chain != end.knownState?.chain }
        do {
            let names = try end.catalog.list(before..<before + 1).map(\.name)
            return !names.isEmpty && !names.contains { $0.chain == ShortChain(start.chain) }
        } catch { throw ToolError(error) }
    }

    /// The place of the first object that may have selected transactions; the number of objects if none has any.
    private static func firstSelected(
        of objects: [ListedObject<SegmentName>], in catalog: ArchiveCatalog, _ filter: TransactionFilter
    ) throws(ArchiveError) -> Int {
        var first = 0
        if let since = filter.since {
            first = objects.firstIndex { ($0.name.seconds?.upperBound).map { $0 * 1_000_000 >= since } == true } ?? objects.count
            // A missing segment has no name. The chain from the last earlier transaction on shows whether there is a gap.
            let earlier = objects[(objects[..<first].lastIndex { $0.name.seconds != nil } ?? 0)..<first]
            for object in earlier {
                let segment = try catalog.segment(beginningWith: object.name.firstIndex)
                if object == earlier.first {
                    try catalog.checkSegments(before: segment.segment.startState, arrivedSince: since, from: objects[0].name.firstIndex)
                }
                _ = try catalog.segment(after: segment.end)
            }
        }
        if let wanted = filter.included, let segment = try catalog.lastSegment(whereStart: { wanted.intersection($0.executed).isEmpty }) {
            first = max(first, objects.firstIndex { $0.name.firstIndex == segment.name.firstIndex } ?? 0)
        }
        return first
    }
}

extension ArchiveStore {
    /// As ``chooseTimeline()``.
    ///
    /// - Throws: `usage` with the list of the timelines, if the URL must name one; `failure` if there is no archive.
    package func timelineOfURL() throws(ToolError) -> Timeline {
        do { return try chooseTimeline() } catch {
            var failure = ToolError(error)
            if error.code == .ambiguous { failure.code = .usage }
            if error.object == location(of: ""), error.code == .missing { failure.code = .failure }
            throw failure
        }
    }
}
