extension SessionList {
    /// A node polls each server every second.
    private static let maxIdleSeconds: UInt64 = 2

    /// The host of a living leader that reads this server's binlog; nil if there is none. The querying node must have no binlog dump.
    ///
    /// A dump alone proves nothing: if its host has lost power, the server keeps the session for a quarter of an hour. So the same host
    /// must also be polling the server. This node may run on that host. It has opened the querying connection before its other ones, so a
    /// session is not its own if it is older than that connection, or older than the dump.
    var otherLeaderHost: String? {
        guard let own = all.first(where: { $0.id == ownID }) else { return nil }
        let others = clients.filter { $0.user == own.user }
        return others.first { dump in
            dump.isDump
                && others.contains {
                    !$0.isDump && $0.host == dump.host && $0.seconds <= Self.maxIdleSeconds && $0.id < max(ownID, dump.id)
                }
        }?.host
    }
}
