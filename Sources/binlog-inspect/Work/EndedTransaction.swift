import BinlogInput
import Common

/// The numbers of a transaction for a summary, collected event by event until it ends.
struct EndedTransaction {
    let gtid: GTID?
    let mariaDBGTID: MariaDBGTID?
    /// When it was committed, in microseconds since 1970.
    let time: UInt64
    private(set) var byteCount: UInt64 = 0
    /// The time from its first event to its last.
    private(set) var seconds: UInt32 = 0
    /// The offset of its last event.
    private(set) var lastOffset: UInt64 = 0
    /// Seconds since 1970.
    private var firstTimestamp: UInt32

    init(_ transaction: TransactionHead) {
        gtid = transaction.gtid
        mariaDBGTID = transaction.mariaDBGTID
        time = transaction.commitTime
        firstTimestamp = transaction.header.timestamp
    }

    /// Takes all of its events. The first one begins at `offset`.
    init(_ head: TransactionHead, _ transaction: PlainTransaction, at offset: UInt64) {
        self.init(head)
        byteCount = UInt64(transaction.byteCount)
        seconds = transaction.seconds
        lastOffset = offset + UInt64(transaction.changes.upperBound)
    }

    /// Adds one of its events, which begins at `offset`.
    mutating func take(_ header: EventHeader, at offset: UInt64) {
        byteCount += UInt64(header.eventLength)
        if header.timestamp < firstTimestamp, header.timestamp > 0 { firstTimestamp = header.timestamp }
        seconds = header.timestamp > firstTimestamp ? header.timestamp - firstTimestamp : 0
        lastOffset = offset
    }
}
