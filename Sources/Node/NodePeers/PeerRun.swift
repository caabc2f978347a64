import LogStore

/// One run of a node's process, and the state of its data directory when it began. With this, other nodes recognise an older copy of the
/// directory.
package struct PeerRun: Sendable, Hashable {
    /// A random number.
    var id: UInt64 = 0
    /// From the hard state; see `StoredHardState.ballot`.
    var ballot: UInt64 = 0
    /// The index of the log's last entry.
    var lastIndex: UInt64 = 0
}

extension PeerRun {
    private static let ownID = UInt64.random(in: 1 ... .max)

    /// The run of this process, with a log that it has opened.
    package init(_ log: Log) {
        self.init(id: Self.ownID, ballot: log.recovered.hardState.ballot, lastIndex: log.recovered.lastIndex)
    }

    /// The run of this process before it has opened its log. Nothing is compared yet.
    package static let unopened = PeerRun(id: ownID, ballot: .max, lastIndex: .max)
}

/// What another node has reported about its data directory. All of it is durable there, so no later run can have less.
struct PeerMemory: Sendable, Hashable {
    /// The last run that was let in.
    var run: UInt64 = 0
    var ballot: UInt64 = 0
    /// An entry that the node has and that is committed. It is never removed from the end of a log.
    var keptIndex: UInt64 = 0

    /// Whether a run has begun with a data directory that is older than these reports.
    func isAhead(of later: PeerRun) -> Bool {
        later.id != run && (later.ballot < ballot || later.lastIndex < keptIndex)
    }

    mutating func begin(_ run: PeerRun) {
        self.run = run.id
        ballot = max(ballot, run.ballot)
    }

    mutating func merge(ballot: UInt64, keptIndex: UInt64) {
        self.ballot = max(self.ballot, ballot)
        self.keptIndex = max(self.keptIndex, keptIndex)
    }
}
