import Common

/// Transactions in a server's binlog that its dump has yet to bring.
///
/// After RESET BINARY LOGS AND GTIDS, a dump can stay at the end of the deleted file. It then sends heartbeats, and no error.
struct DueTransactions {
    /// The first one may have been on its way when the server was asked.
    private static let idleHeartbeats: UInt64 = 2

    private let gtids: GTIDSet
    private let start: DumpAssembler.Progress

    /// - Parameter dump: as it is when the server has given these answers.
    init(of facts: UpstreamPreparation.Facts, dump: DumpAssembler.Progress) {
        // A session that has set gtid_next owns its GTID long before the binlog has it.
        gtids = (facts.executed ?? GTIDSet()).subtracting(facts.purged).union(facts.hasWaitingCommits ? facts.owned : GTIDSet())
        start = dump
    }

    /// Whether the dump has brought nothing since, and the log still lacks some of them.
    func areAwaited(from dump: DumpAssembler.Progress, log: GTIDSet) -> Bool { dump.position == start.position && !gtids.isSubset(of: log) }

    /// Whether the dump claims to have sent everything, although the log still lacks some of them.
    ///
    /// - Parameter log: it must have all that was taken from the dump.
    func areMissed(by dump: DumpAssembler.Progress, log: GTIDSet) -> Bool {
        areAwaited(from: dump, log: log) && dump.assembledBytes == 0 && dump.heartbeats >= start.heartbeats + Self.idleHeartbeats
    }
}
