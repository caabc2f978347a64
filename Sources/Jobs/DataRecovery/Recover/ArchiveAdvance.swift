import Archive
import BinlogInput
import Common
import LogFormat
import LogStore
import NodeConsensus

/// An archive that is newer than a node's log, and the way in which the node gets its end.
struct ArchiveAdvance: Sendable {
    enum Transfer: Sendable {
        /// The node keeps its earlier segments. `keepsEnd` is set if its log ends with entries that the archive does not have.
        case extend([Segment], keepsEnd: Bool)
        /// The node gets a new log, with only the archive's last segments.
        case restore
    }

    /// A node that is further behind gets only the end, as an empty one does. A week of segments would delay the recovery for hours.
    private static let maxAppendedSegments: Int = 8

    let cluster: LostCluster
    let transfer: Transfer

    /// Reads the end of the archive for a directory without a usable log.
    init(restoring timeline: Timeline, in store: ArchiveStore, isAfterHole: Bool) throws(ToolError) {
        (cluster, transfer) = (try LostCluster(in: store, timeline: timeline, isAfterHole: isAfterHole), .restore)
    }

    /// Compares the archive with a node's log. The archive has only committed entries, so it wins over the node's uncommitted ones. If two
    /// recoveries have parted the histories, the higher generation wins, and then the history that has all transactions of the other.
    ///
    /// - Returns: nil if the node's log is at least as new.
    /// - Throws: ``ToolError`` if the archive cannot be read; `conflict` if each has transactions that the other lacks.
    init?(of timeline: Timeline, in store: ArchiveStore, over node: RemainingNode, for request: RecoverRequest) throws(ToolError) {
        guard try !Self.node(node, hasEndOf: timeline, in: store) else { return nil }
        cluster = try LostCluster(in: store, timeline: timeline, isAfterHole: request.isAfterHole)
        let (archived, own) = (cluster.state, node.committed)
        let hasEnd = try node.header(of: archived.index)?.chain == archived.chain
        // The pieces after the gap are newer than the node, too.
        if let hole = cluster.hole, request.source == nil, hasEnd || !request.isForced { throw ToolError(hole) }
        guard !hasEnd else { return nil }
        let (generation, ownGeneration) = (
            max(timeline.generation, archived.settings.failover.generation), own.settings.failover.generation
        )
        guard generation >= ownGeneration else { return nil }

        let segments = try Self.segments(continuing: node, to: cluster, in: ArchiveCatalog(store, timeline: timeline))
        func isArchived(_ index: UInt64) throws(ToolError) -> Bool {
            guard let first = segments?.first else { return false }
            guard let segment = segments?.last(where: { $0.firstIndex <= index }) else { return index < first.firstIndex }
            guard let chain = try node.header(of: index)?.chain else { return false }
            do { return try segment.header(of: index)?.chain == chain } catch { throw ToolError(ArchiveError(reading: error)) }
        }
        // A generation may have been claimed by mistake, so `--force` can keep the node's own transactions.
        if generation == ownGeneration || request.isForced, try !isArchived(node.recovered.commitIndex) {
            let onlyArchived = archived.stored.subtracting(own.executed)
            let onlyOwn = own.stored.subtracting(archived.executed)
            // A detached copy has dropped the upstream and the servers, which the archive still has.
            let replacesCopy = request.source != nil && !request.isDetached && own.settings.archive?.isDetached == true
            guard !onlyArchived.isEmpty || (replacesCopy || generation > ownGeneration) && onlyOwn.isEmpty else { return nil }
            guard onlyOwn.isEmpty else {
                throw ToolError(
                    .conflict,
                    "the node and the archive have different histories: only the node has \(onlyOwn), and only the archive has \(onlyArchived)",
                    hint: "add --force to use the node's log, or restore the archive into an empty directory with --from-archive")
            }
        }
        guard let segments else {
            transfer = .restore
            return
        }
        transfer = .extend(segments, keepsEnd: try !isArchived(node.state.index))
    }

    /// Whether the node has the entry that the archive's last name stands for. This usual case needs no download of a segment.
    private static func node(_ node: RemainingNode, hasEndOf timeline: Timeline, in store: ArchiveStore) throws(ToolError) -> Bool {
        var last: [(firstIndex: UInt64, chain: ShortChain)]
        do throws(ArchiveError) {
            // Pieces are deleted after their segment is stored. In this order, one listing or the other has the entries.
            let piece = try store.list(PieceName.self, in: timeline.id).map(\.name).max {
                ($0.firstIndex, $0.bytes.upperBound) < ($1.firstIndex, $1.bytes.upperBound)
            }
            last = piece.map { [($0.firstIndex, $0.chain)] } ?? []
            if let closed = try ArchiveCatalog(store, timeline: timeline).lastName(), closed.firstIndex >= piece?.firstIndex ?? 0 {
                last = [(closed.firstIndex, closed.chain)]
            }
        } catch { throw ToolError(error) }
        guard let name = last.first else { return true }
        return try node.header(inSegmentHolding: name.firstIndex) { ShortChain($0.chain) == name.chain } != nil
    }

    /// The archive's segments from the last one that begins as one of the node's does; nil if there is none among the last ones.
    private static func segments(continuing node: RemainingNode, to cluster: LostCluster, in catalog: ArchiveCatalog) throws(ToolError)
        -> [Segment]?
    {
        var segments = cluster.segments
        if let shared = segments.lastIndex(where: node.hasBeginning(of:)) { return Array(segments[shared...]) }
        while let first = segments.first, !node.hasBeginning(of: first) {
            guard segments.count < maxAppendedSegments, first.firstIndex > node.recovered.firstIndex else { return nil }
            do throws(ArchiveError) {
                let earlier = try catalog.segment(beginningWith: first.startState.segment.firstIndex)
                guard first.continues(earlier.end) else { return nil }
                segments.insert(earlier.segment, at: 0)
            } catch {
                guard error.isDamage else { throw ToolError(error) }
                return nil
            }
        }
        return segments
    }
}

extension LogState {
    /// The transactions that the log has, or had before it was purged.
    var stored: GTIDSet { executed.subtracting(lost) }
}
