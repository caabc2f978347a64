import Common

extension GTIDSet {
    /// Of these transactions, those that a replica would skip without an error, because their events carry its own `server_id`.
    ///
    /// That happens to the successor of a dead server, which has a new `server_uuid` and the same my.cnf. The first and the last transaction of
    /// each source are looked up.
    ///
    /// - Parameter locate: finds a transaction in the log; nil if the log does not have it.
    package func skipped<Failure>(
        byServerID serverID: UInt32, locate: (GTID) async throws(Failure) -> LocatedTransaction?
    ) async throws(Failure) -> GTIDSet {
        var skipped = GTIDSet()
        for entry in entries {
            guard let first = entry.ranges.first?.first, let last = entry.ranges.last?.last else { continue }
            for number in Set([first, last]) {
                guard let gtid = GTID(tsid: entry.tsid, number: number), try await locate(gtid)?.serverID == serverID else { continue }
                for range in entry.ranges { skipped.insert(source: entry.source, tag: entry.tag, range: range) }
                break
            }
        }
        return skipped
    }
}
