import Archive
import BinlogInput
import ClusterAPI
import Common
import DataRecovery
import Job
import LogFormat
import LogStore
import Terminal

/// The result of `archive verify`, as `--output json` prints it.
struct ArchiveVerification: Encodable {
    private(set) var timeline: String
    /// The number of closed segments.
    private(set) var segments: UInt64
    /// The transactions that can be read; nil if they are not known.
    private(set) var gtidSet: String?
    private(set) var holes: [ArchiveHoleAnswer]
    /// Damage whose transactions are not known, such as that of pieces.
    private(set) var problems: [String] = []
    /// What other timelines have, and this one lacks.
    private(set) var warnings: [String] = []
    /// How many segments the leader has uploaded again during the check; nil if none.
    private(set) var repairedSegments: UInt64?

    enum CodingKeys: String, CodingKey {
        case timeline, segments, holes, problems, warnings
        case gtidSet = "gtid_set"
        case repairedSegments = "repaired_segments"
    }

    /// What the leader has found.
    init(_ answer: ArchiveAnswer) {
        (timeline, segments, holes) = (answer.timeline ?? "", answer.segments, answer.holes ?? [])
        repairedSegments = answer.repairedSegments
        let absent = [answer.purgedGTIDSet, answer.lostGTIDSet].compactMap { try? GTIDSet(parsing: $0 ?? "") }
        gtidSet = answer.archivedGTIDSet.flatMap { try? GTIDSet(parsing: $0) }.map { "\(absent.reduce($0) { $0.subtracting($1) })" }
        // Each hole that is not accepted has an alert, and these come first.
        let alerts = (answer.alerts ?? []).filter { $0.has(.archiveDamaged) }
        problems = alerts.dropFirst(holes.count { !$0.accepted }).map(\.message)
    }

    /// Reads the timeline of the store's URL. It blocks.
    ///
    /// - Parameter makeMeter: gets a way to count the bytes that will be read.
    /// - Throws: if the store fails, or no key was given that fits; not for damage.
    init(_ store: ArchiveStore, isQuick: Bool, meter makeMeter: (() -> UInt64?) -> ProgressMeter?) throws(ToolError) {
        var catalog = ArchiveCatalog(store, timeline: try store.timelineOfURL())
        (timeline, segments, holes) = ("\(catalog.timeline.id)", 0, [])
        var last = try readEnd(of: &catalog)
        do throws(ArchiveError) {
            if last == nil { last = try catalog.walk(from: nil).end }
            // The settings may be from before a gap, or from before this archive.
            let settings = last?.settings.archive.flatMap { settings in
                catalog.lineage.contains { "\($0.id)" == settings.timeline.id } ? settings : nil
            }
            let floor = settings.map { (index: $0.floor, executed: $0.purged) }
            let meter = isQuick ? nil : makeMeter { try? catalog.byteCount(from: floor?.index ?? 0) }
            defer { meter?.end() }
            let walk = try catalog.walk(from: floor, depth: isQuick ? .ends : .allBytes) { meter?.add($0) }
            if last == nil, let cause = walk.holes.first?.cause, cause.code == .noKey { throw cause }
            var accepted = ArchiveFindings()
            for hole in settings?.holes ?? [] where hole.isAccepted { accepted.add(hole) }
            segments = walk.segmentCount
            holes = walk.holes.map { hole in
                ArchiveHoleAnswer(
                    firstIndex: hole.indexes.lowerBound, gtidSet: hole.gtids.map { "\($0)" }, reason: "\(hole.cause)",
                    accepted: accepted.covers(hole.indexes))
            }
            guard let last, let before = floor?.executed ?? (walk.start ?? catalog.following)?.executed else { return }
            gtidSet = "\(walk.holes.compactMap(\.gtids).reduce(last.executed.subtracting(before.union(last.lost))) { $0.subtracting($1) })"
        } catch { throw ToolError(error) }
    }

    /// Reads the pieces, and ends the catalog where they begin, because a cluster may go on writing.
    ///
    /// - Returns: the state after the last entry that can be read; nil if the last closed segment is damaged.
    private mutating func readEnd(of catalog: inout ArchiveCatalog) throws(ToolError) -> LogState? {
        let end: OpenEnd
        do throws(ArchiveError) {
            end = try ArchiveInput.settledEnd(of: catalog, verifies: true).0
            warnings = try end.hiddenTransactions().map {
                "this timeline is missing \($0); to verify the other timeline, add timeline=\($0.timeline) to the URL"
            }
        } catch {
            guard error.isDamage else { throw ToolError(error) }
            // The walk finds a damaged segment again.
            if error.object.contains(catalog.timeline.id.piecesPrefix) { problems.append("\(error)") }
            return nil
        }
        catalog = end.catalog
        catalog.following = end.tails.first?.segment.startState
        if let hole = end.hole { problems.append("\(hole)") }
        var last = end.lastSegment?.end ?? catalog.following
        for tail in end.tails {
            do throws(ToolError) { last = try tail.segment.readChecked { _ in }.end } catch {
                guard error.code == .damaged else { throw error }
                problems.append("\(error)")
                break
            }
        }
        return last
    }

    var text: String {
        var table = Table(["timeline", timeline])
        table.add(["segments", "\(segments)"])
        table.add(["transactions", gtidSet.map(Wording.set) ?? "unknown"])
        if let count = repairedSegments {
            table.add(["repaired", "\(Wording.count(count, "segment was", "segments were")) missing or damaged, and uploaded again"])
        }
        for hole in holes {
            table.add([
                hole.accepted ? "accepted gap" : "gap", "from entry \(hole.firstIndex): \(hole.gtidSet.map(Wording.set) ?? "unknown")",
            ])
            table.add(["", hole.reason])
        }
        for problem in problems { table.add(["damage", problem]) }
        if holes.isEmpty, problems.isEmpty { table.add(["holes", "none"]) }
        for warning in warnings { table.add(["warning", warning]) }
        return table.text
    }
}
