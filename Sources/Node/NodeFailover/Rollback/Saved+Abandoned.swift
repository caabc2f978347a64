import Common

extension ServerTask.Saved {
    /// Copies abandoned transactions from a server's binlog to this node, so that they outlive the server.
    init(_ gtids: GTIDSet, at target: ServerTarget) throws(ServerTaskError) {
        var found = ErrantTransactions(gtids.subtracting(try ServerSession(at: target).gtidSet("gtid_purged")))
        try found.read(at: target)
        // The binlog may have none of them: they are purged, or only in the relay log.
        let stored = found.gtids.subtracting(found.unread)
        self.init(times: found.times, place: stored.isEmpty ? "" : try ErrantCopy(of: stored, at: target).place)
    }
}
