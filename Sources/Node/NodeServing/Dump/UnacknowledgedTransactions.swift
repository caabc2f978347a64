import Common
import MySQLWire
import NodeBase

/// The transactions that a semi-synchronous replica was asked to acknowledge and has not acknowledged yet.
///
///     transactions.append(request)
///     if let request = transactions.take(ack) { … }
struct UnacknowledgedTransactions {
    /// One ACK that was asked for. It covers all earlier transactions, too.
    struct Request: Hashable, Sendable {
        /// Where the transaction ends, by the replica's own count.
        var end: UpstreamPosition
        /// The transaction; nil if the replica began to read inside it.
        var gtid: GTID?
        /// The number of transactions that the replica has been sent, with this one.
        var transactions: UInt64
        /// Index of the first entry of the segment in which the transaction ends.
        var segmentIndex: UInt64
    }

    /// The buffers of two sockets hold this many small transactions easily, and a replica may never send an ACK.
    static let maxCount = 256

    private var requests: [Request] = []

    var isEmpty: Bool { requests.isEmpty }

    /// If there are too many, the newest one is forgotten. An ACK for it then counts for the one before.
    mutating func append(_ request: Request) {
        if requests.count == Self.maxCount { requests.removeLast() }
        requests.append(request)
    }

    /// Takes in an ACK. A replica may send any position: one that was not asked for counts for the last request before it.
    ///
    /// - Returns: the newest request that it covers; nil if it covers none.
    mutating func take(_ ack: SemiSyncACK) -> Request? {
        guard let first = requests.firstIndex(where: { $0.end.file == ack.file }) else { return nil }
        var end = first
        while end < requests.count, requests[end].end.file == ack.file, requests[end].end.offset <= ack.position { end += 1 }
        guard end > first else { return nil }
        defer { requests.removeFirst(end) }
        return requests[end - 1]
    }
}
