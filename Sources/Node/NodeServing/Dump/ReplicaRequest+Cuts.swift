import Common
import NodeBase
import NodeConsensus

extension ReplicaRequest {
    /// The request with what a search knows about the times in its bounds. Blocks while it reads.
    ///
    /// A dump only sees the transactions after its own beginning. Without the search, a reader that begins after the cut at `until` would
    /// get later transactions with earlier times.
    ///
    /// - Parameter snapshot: the one that `search` reads. The dump itself finds a cut that is not in it yet.
    /// - Throws: the errors of the search.
    func withCuts(of search: CutSearch, in snapshot: CommittedLog.Snapshot) throws -> ReplicaRequest {
        var request = self
        if let until = bounds?.until { request.bounds?.untilCut = try search.cut(at: until).transaction?.gtid }
        guard let since = bounds?.since else { return request }
        let cut = try search.cut(at: since)
        if cut.transaction != nil { request.bounds?.since = nil }
        // No transaction is known to be earlier, so purged ones may be later. The reader must have them, as without a bound.
        if cut.executed.isSubset(of: snapshot.purged) { return request }
        request.bounds?.earlier = cut.executed
        let first = cut.transaction?.position ?? snapshot.binlogEnd
        func later(_ place: UpstreamPosition) -> UpstreamPosition { place.file.isEmpty || !place.isAtOrAfter(first) ? first : place }
        switch start {
        case .gtids(let held): (request.start, request.firstPlace) = (.gtids(held.union(cut.executed)), firstPlace.map(later))
        case .position(let place): request.start = .position(later(place))
        }
        return request
    }
}
