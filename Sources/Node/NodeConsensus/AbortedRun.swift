import Common
import LogFormat
import LogStore

/// Creates the events that end an incomplete transaction, for standard tools such as mysqlbinlog that read the segment file. A *run* is
/// the series of entries into which a large transaction is split. The leader aborts a run if the dump ends inside it.
///
/// If the last row event of a statement is missing, mysqlbinlog keeps the rows of the statement, and applies them in the next file. An
/// event that ends the statement without rows prevents this. At the next FORMAT_DESCRIPTION, mysqlbinlog rolls the transaction back. Inside
/// an XA transaction, ROLLBACK is an error (1399). So an XA transaction is ended and rolled back by XA END and XA ROLLBACK.
enum AbortedRun {
    static func endingEvents(
        of run: LogState.OpenRun, in catalog: SegmentCatalog, through index: UInt64, serverID: UInt32, checksum: ChecksumAlgorithm
    ) throws -> [UInt8] {
        let boundary = try boundary(of: run, in: catalog, through: index, checksum: checksum)
        var events: [UInt8] = []
        let envelope = EventEnvelope(serverID: serverID, checksum: checksum)
        StatementEndEvent.encode(in: envelope, into: &events)
        for statement in boundary.xaRun?.rollbackStatements ?? [] {
            QueryEvent.encode(statement, database: [], in: envelope, into: &events)
        }
        return events
    }

    /// Finds out whether the transaction is an XA transaction, and whether XA END was received. This skips everything between the first
    /// and the last entry, because XA END can only be the last event. That part may be gigabytes long, and consensus waits meanwhile.
    private static func boundary(
        of run: LogState.OpenRun, in catalog: SegmentCatalog, through index: UInt64, checksum: ChecksumAlgorithm
    ) throws -> TransactionBoundary {
        var boundary = TransactionBoundary()
        guard let segment = catalog.segment(holding: run.index) else { return boundary }
        var reader = SegmentReader(segment: segment, at: run.offset, index: run.index)
        while let entry = try reader.nextEntry(through: index) {
            guard entry.kind == .events else { continue }
            while reader.payloadRemaining > 0 {
                let count = try reader.fillPayload(atLeast: TransactionBoundary.headByteCount)
                let header = try EventHeader(decoding: reader.payload(count))
                guard UInt64(header.eventLength) <= reader.payloadRemaining else {
                    throw LogError(.corruption, file: segment.path, offset: reader.offset, "an event extends past the end of its entry")
                }
                _ = try boundary.consume(header, head: reader.payload(min(count, Int(header.eventLength))), checksum: checksum)
                reader.consumePayload(Int(header.eventLength))
                // XA START can only be the first statement of a transaction.
                if boundary.isInside, boundary.xaRun == nil { return boundary }
            }
            if boundary.xaRun != nil, entry.index < run.lastIndex {
                reader = SegmentReader(segment: segment, at: run.lastOffset, index: run.lastIndex)
            }
        }
        return boundary
    }
}
