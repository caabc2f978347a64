import Common

extension ServerTask.Saved {
    /// Copies abandoned transactions from a server's binlog to this node, so that they outlive the server.
    init(_ gtids: GTIDSet, at target: ServerTarget) throws(ServerTaskError) {
        var found = ErrantTransactions(gtids.subtracting(try ServerSession(at: target).gtidSet("gtid_purged")))
        try found.read(at: target)
        self.init(times: found.times, place: try ErrantCopy(of: found.gtids, at: target).place)
    }
}
