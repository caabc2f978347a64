import Common
import LogFormat
import LogStore

/// The state of the log before a segment, from the first entry of the segment.
struct SegmentBase {
    private let state: LogState

    /// Nil if the beginning of the file is not that of a segment, or is damaged.
    init?(of path: String) {
        guard let state = StoredLog.startState(ofSegment: path) else { return nil }
        self.state = state
    }

    init(_ state: LogState) { self.state = state }

    var clusterID: SourceID { state.clusterID }
    /// The index of the first entry of the segment before; 0 if the log begins here.
    var previousIndex: UInt64 { state.segment.firstIndex }
    /// The index of the first entry of the log after all purges up to here.
    var purgeFloor: UInt64 { state.purgeFloor }
    /// Every transaction that is complete in the segments before, or was executed before the log began.
    var executed: GTIDSet { state.executed }

    /// Whether the segment has none of the wanted transactions. `next` is the segment after it.
    func passes(_ wanted: GTIDSet, before next: SegmentBase) -> Bool {
        // If a transaction was aborted at the end of the segment, the segment has a part of it, but the transaction is not in the executed
        // set.
        next.state.abortedRunIndex == 0 && wanted.intersection(next.executed).isSubset(of: executed)
    }

    /// Whether a filter may select transactions from before the segment.
    ///
    /// - Parameter earlier: an earlier segment; transactions from before it do not count. Nil to count all.
    func follows(selectedBy filter: TransactionFilter, since earlier: SegmentBase?) -> Bool {
        guard let included = filter.included else { return true }
        return !included.intersection(executed).isSubset(of: earlier?.executed ?? state.lost)
    }
}
