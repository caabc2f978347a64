/// The time zones of servers and sessions in random tests.
enum RandomZone {
    static let utc = "+00:00"
    /// Its clocks go back by an hour shortly before ``now``, so the local times of that hour have two meanings.
    static let seasonal = "Test/Seasons"
    static let all = [utc, "+08:00", "-09:30", seasonal]

    /// The time at which the changes of altered tables begin, in seconds since 1970.
    static let now = 1_790_000_000

    private static let change = now - 800
    /// The first instants of the local times that have two meanings. No case writes them. But if MySQL copies a table in that zone, it moves
    /// the second instants here.
    static let movedInstants = change - 3600..<change

    /// Makes the named zone known to a server.
    static let installation = """
        SET sql_log_bin=0;
        INSERT INTO mysql.time_zone VALUES (1, 'N');
        INSERT INTO mysql.time_zone_name VALUES ('\(seasonal)', 1);
        INSERT INTO mysql.time_zone_transition_type VALUES (1, 0, 36000, 0, 'WT'), (1, 1, 39600, 1, 'ST');
        INSERT INTO mysql.time_zone_transition VALUES (1, \(now - 100 * 86400), 1), (1, \(change), 0);
        """
}
