import NodeConsensus
import NodeStatus

/// The segments that are purged, and the holders that prevent the purge of others.
///
///     let plan = PurgePlan(of: parts, purging: parts.excess(beyondBytes: 10 << 30), holders: holders)
///     if let floor = plan.floor { … }
///
/// The limit of a holder applies to what the holder would keep without the others. So the log grows by no more than the highest limit, even if there
/// are many holders.
struct PurgePlan: Hashable, Sendable {
    /// A holder, and the number of bytes that could be purged without it.
    struct Hold: Hashable, Sendable {
        var holder: LogHolder
        var byteCount: UInt64
    }

    /// The number of segments that are purged.
    private(set) var count: Int
    /// The index of the first segment entry that is left; nil if nothing is purged.
    private(set) var floor: UInt64?
    /// The size of the purged segments.
    private(set) var byteCount: UInt64
    /// The holders for which segments are kept.
    private(set) var holding: [Hold] = []
    /// The holders that exceed their limits. Segments that they need are purged.
    private(set) var exceeded: [Hold] = []
    /// Whether segments are kept only because the time for checking the archive was over.
    var isUnfinished = false

    /// - Parameters:
    ///   - parts: the whole log.
    ///   - wanted: how many of the first segments may be purged. It must be less than the number of segments.
    ///   - limit: the highest ``floor``; nil for any.
    init(of parts: [LogPart], purging wanted: Int, holders: [LogHolder], below limit: UInt64? = nil) {
        precondition(wanted == 0 || wanted < parts.count)
        count = min(wanted, parts.lastIndex { $0.firstIndex <= limit ?? .max } ?? 0)
        for holder in holders where wanted > 0 && holder.neededIndex < parts[wanted].firstIndex {
            // A connected reader can still read purged files, and continue in the files that are left. For a consumer or member, everything before
            // the first segment is lost already. An archive with a gap begins again at the first segment.
            let place = parts[..<wanted].lastIndex { $0.firstIndex <= holder.neededIndex }
            guard let needed = place ?? ([.reader, .archive].contains(holder.kind) ? 0 : nil) else { continue }
            let hold = Hold(holder: holder, byteCount: parts[needed..<wanted].reduce(0) { $0 + $1.byteCount })
            if hold.byteCount <= holder.maxBytes {
                holding.append(hold)
                count = min(count, needed)
            } else {
                exceeded.append(hold)
            }
        }
        // If the segments that a holder needs are kept for others, it loses nothing.
        let kept = count
        exceeded.removeAll { kept == 0 || $0.holder.neededIndex >= parts[kept].firstIndex }
        floor = count == 0 ? nil : parts[count].firstIndex
        byteCount = parts[..<count].reduce(0) { $0 + $1.byteCount }
    }

    /// Takes note that consumers lose nothing if they need this segment or a later one, because it is kept elsewhere: in the archive or in the log.
    mutating func spareConsumers(from index: UInt64) {
        exceeded.removeAll { $0.holder.kind == .consumer && $0.holder.neededIndex >= index }
    }
}

extension [LogPart] {
    /// The fewest first segments that together have this size, or all but the last.
    func count(freeing byteCount: UInt64) -> Int {
        let total = reduce(0) { $0 + $1.byteCount }
        return excess(beyondBytes: total - Swift.min(total, byteCount))
    }
}
