import LogStore
import NIOCore

/// The segment that a dump reads, and those whose events may still be on their way to the reader.
package struct ReaderHold: Sendable {
    /// More than the buffers of two sockets hold.
    private static let maxUnreadBytes: UInt64 = 64 << 20
    /// After this time, a reader that accepts data at all has received the content of those buffers.
    private static let unreadTime = TimeAmount.seconds(10)

    /// A segment that the dump has left.
    private struct Departure {
        var firstIndex: UInt64
        var sentBytes: UInt64
        var time: NIODeadline
    }

    package private(set) var segment: Segment
    /// Whether the reader reports what it has received. If not, this is estimated from the time and the number of bytes.
    private let isAcknowledged: Bool
    private var departures: [Departure] = []
    private var sentBytes: UInt64 = 0
    /// Whether something of the segment was sent, and not only skipped.
    private var hasSent = false

    init(segment: Segment, isAcknowledged: Bool = false) {
        self.segment = segment
        self.isAcknowledged = isAcknowledged
    }

    /// - Parameters:
    ///   - segment: the one that is read now.
    ///   - sentBytes: the total number of bytes that the connection was sent.
    mutating func move(to segment: Segment, sentBytes: UInt64, at now: NIODeadline) {
        let isSending = sentBytes > self.sentBytes
        self.sentBytes = sentBytes
        hasSent = hasSent || isSending
        guard segment !== self.segment else { return }
        departures = departures.filter { !hasArrived($0, at: now) }
        if hasSent { departures.append(Departure(firstIndex: self.segment.firstIndex, sentBytes: sentBytes, time: now)) }
        self.segment = segment
        hasSent = isSending
    }

    /// Takes note that the reader has everything up to a transaction.
    ///
    /// - Parameters:
    ///   - firstIndex: of the segment in which the transaction ends.
    ///   - isLast: whether nothing was sent after it.
    mutating func acknowledge(segment firstIndex: UInt64, isLast: Bool) {
        departures.removeAll { isLast || $0.firstIndex < firstIndex }
    }

    /// The first index of the oldest segment that the reader needs if the connection breaks now. The reader may not have received everything that was
    /// written to the socket.
    package func neededIndex(at now: NIODeadline) -> UInt64 {
        departures.first { !hasArrived($0, at: now) }?.firstIndex ?? segment.firstIndex
    }

    private func hasArrived(_ departure: Departure, at now: NIODeadline) -> Bool {
        guard !isAcknowledged else { return false }
        return sentBytes - departure.sentBytes >= Self.maxUnreadBytes || now - departure.time >= Self.unreadTime
    }

    /// Bytes of purged files that stay on the disk for this reader.
    var purgedBytes: UInt64 {
        var bytes: UInt64 = 0
        var next = segment
        while let successor = next.successor {
            bytes += next.byteCount
            next = successor
        }
        return bytes
    }
}
