import Common
import NodeBase
import NodeConsensus

extension ReplicaRequest {
    /// The request with what a search knows about the times in its bounds. Blocks while it reads.
    ///
    /// A dump only sees the transactions after its own beginning. Without the search, a reader that begins after the recovery point at
    /// `until` would get later transactions with earlier times.
    ///
    /// - Parameter snapshot: the one that `search` reads. The dump itself finds a recovery point that is not in it yet.
    /// - Throws: the errors of the search.
    func withRecoveryPoints(of search: RecoveryPointSearch, in snapshot: CommittedLog.Snapshot) throws -> ReplicaRequest {
        var request = self
        if let until = bounds?.until { request.bounds?.untilGTID = try search.recoveryPoint(at: until).transaction?.gtid }
        guard let since = bounds?.since else { return request }
        let point = try search.recoveryPoint(at: since)
        if point.transaction != nil { request.bounds?.since = nil }
        // No transaction is known to be earlier, so purged ones may be later. The reader must have them, as without a bound.
        if point.executed.isSubset(of: snapshot.purged) { return request }
        request.bounds?.earlier = point.executed
        let first = point.transaction?.position ?? snapshot.binlogEnd
        func later(_ place: UpstreamPosition) -> UpstreamPosition { place.file.isEmpty || !place.isAtOrAfter(first) ? first : place }
        switch start {
        case .gtids(let held): (request.start, request.firstPlace) = (.gtids(held.union(point.executed)), firstPlace.map(later))
        case .position(let place): request.start = .position(later(place))
        }
        return request
    }
}
