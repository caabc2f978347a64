import Common

/// Detects a binlog dump that no longer delivers the server's transactions. The leader creates this value from a probe of the server in
/// use, and restarts the dump if the transactions ``areMissed(by:log:)``.
///
/// After RESET BINARY LOGS AND GTIDS, a dump can stay at the end of the deleted file. It then sends heartbeats, and no error.
struct DueTransactions {
    /// How many heartbeats show that the dump has nothing to send. One is not enough: it may have been sent before the probe.
    private static let idleHeartbeats: UInt64 = 2

    /// The transactions that were in the server's binlog at the probe.
    private let gtids: GTIDSet
    private let start: DumpAssembler.Progress

    /// - Parameter dump: the dump's progress when the probe returned `facts`.
    init(of facts: UpstreamPreparation.Facts, dump: DumpAssembler.Progress) {
        // A commit that waits for its ACK is in the binlog, but its GTID is only in gtid_owned. Ignore gtid_owned if no commit waits: a
        // session that has set gtid_next owns its GTID long before the binlog has it.
        gtids = (facts.executed ?? GTIDSet()).subtracting(facts.purged).union(facts.hasWaitingCommits ? facts.owned : GTIDSet())
        start = dump
    }

    /// Whether the dump has not advanced since the probe, and the cluster log still lacks some of the transactions.
    func areAwaited(from dump: DumpAssembler.Progress, log: GTIDSet) -> Bool { dump.position == start.position && !gtids.isSubset(of: log) }

    /// Whether the dump's heartbeats claim that everything was sent, although the committed GTIDs in `log` still lack some of the
    /// transactions. No batch of the dump may be in flight.
    func areMissed(by dump: DumpAssembler.Progress, log: GTIDSet) -> Bool {
        areAwaited(from: dump, log: log) && dump.assembledBytes == 0 && dump.heartbeats >= start.heartbeats + Self.idleHeartbeats
    }
}
