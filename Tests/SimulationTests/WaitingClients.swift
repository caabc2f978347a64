@testable import NodeBase

/// Clients of a semi-synchronous MySQL server. A client learns that its transaction is committed when an ACK covers the transaction's end.
///
/// The server never stops waiting for ACKs. The rules are those of `semisync_source.cc`.
struct WaitingClients {
    private struct Commit {
        var gtid: UInt64
        var end: UpstreamPosition
    }

    private let count: Int
    /// Oldest first.
    private var commits: [Commit] = []
    /// Where groups of transactions end that were written at once. The server asks for one ACK for each group.
    private var groupEnds: Set<UpstreamPosition> = []
    private var acknowledged: UpstreamPosition?
    /// The last transaction that was reported to its client as committed.
    private(set) var reported: UInt64 = 0

    init(count: Int) { self.count = count }

    var waitingCount: Int { commits.count }
    /// Clients that can write.
    var freeCount: Int { count - commits.count }

    /// Lets clients wait for a group of transactions that was written.
    mutating func wait(for group: ArraySlice<Source.Item>) {
        for item in group {
            if case .transaction(let gtid) = item.content { commits.append(Commit(gtid: gtid, end: item.end)) }
        }
        if let last = commits.last { groupEnds.insert(last.end) }
        report()
    }

    /// Whether the server asks for an ACK when it sends the event that ends here.
    func needsACK(_ end: UpstreamPosition) -> Bool { groupEnds.contains(end) }

    mutating func receive(ack: UpstreamPosition) {
        guard !isAcknowledged(ack) else { return }
        acknowledged = ack
        report()
    }

    /// The server dies. Nobody learns whether the open transactions are committed.
    mutating func disconnect() {
        commits = []
        groupEnds = []
        acknowledged = nil
    }

    private mutating func report() {
        let waiting = commits.drop { isAcknowledged($0.end) }
        if let last = commits[..<waiting.startIndex].last { reported = last.gtid }
        commits = Array(waiting)
        groupEnds = groupEnds.filter { !isAcknowledged($0) }
    }

    /// A longer file name counts as later. An ACK beyond the end of the log also covers what is written later.
    private func isAcknowledged(_ end: UpstreamPosition) -> Bool {
        guard let acknowledged else { return false }
        if acknowledged.file.count != end.file.count { return acknowledged.file.count > end.file.count }
        if acknowledged.file != end.file { return end.file.lexicographicallyPrecedes(acknowledged.file) }
        return acknowledged.offset >= end.offset
    }
}
