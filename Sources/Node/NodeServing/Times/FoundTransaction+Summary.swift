import Common
import LogStore
import MySQLClient

extension FoundTransaction {
    /// The kinds of the transaction's statements and the tables that it changes, as far as its first entry shows them. It has no values,
    /// so a client that may only read can see it. Blocks while it reads.
    ///
    /// - Throws: ``LogError`` if the file cannot be read or is damaged.
    package func summary() throws(LogError) -> String {
        var reader = SegmentReader(segment: segment, at: entryOffset, index: entryIndex)
        var summary = TransactionSummary()
        guard try reader.nextEntry(through: entryIndex) != nil else { return summary.text }
        reader.consumePayload(Int(payloadOffset))
        let first = try reader.nextEventHeader()
        reader.consumePayload(Int(first.eventLength))
        while reader.payloadRemaining > 0, case let header = try reader.nextEventHeader(), !header.type.opensGroup {
            let length = Int(header.eventLength)
            if header.type == .query || header.type == .tableMap || header.type == .transactionPayload {
                let count = min(length, try reader.fillPayload(atLeast: min(length, SegmentReader.bufferBytes)))
                // The summary is only a help for people. An event that cannot be decoded must not hide the transaction.
                try? summary.take(header, reader.payload(count), checksum: segment.checksum)
            }
            reader.consumePayload(length)
        }
        return summary.text
    }
}

private struct TransactionSummary {
    private static let maxParts = 5

    private var parts: [String] = []
    private var hasMore = false

    var text: String { parts.isEmpty ? "no changes" : parts.joined(separator: "; ") + (hasMore ? "; …" : "") }

    /// - Parameter event: the whole event, or its beginning.
    mutating func take(_ header: EventHeader, _ event: RawSpan, checksum: ChecksumAlgorithm) throws(CodecError) {
        switch header.type {
        case .query:
            let query = try QueryEvent(decoding: event, checksum: checksum)
            guard let kind = StatementHead(query).kind else { return }
            let statement = TableStatement(query, isMariaDB: false)
            let tables = statement?.tables.map { "\($0.database).\($0.table)" } ?? []
            let names = (tables.isEmpty ? Array(statement?.databases ?? []) : tables).prefix(Self.maxParts)
            add(names.isEmpty ? kind : "\(kind) \(names.joined(separator: ", "))")
        case .tableMap:
            guard let table = try? TableMapEvent(decoding: event, checksum: checksum) else { return add("rows") }
            add("rows of \(table.database).\(table.table)")
        case .transactionPayload:
            let count = parts.count
            defer { if parts.count == count { add("compressed changes") } }
            let payload = try TransactionPayloadEvent(decoding: event, checksum: checksum)
            var reader = try TransactionPayloadReader(payload, maxEventBytes: SegmentReader.bufferBytes)
            var input = ByteReader(event.extracting(min(Int(payload.payloadOffset), event.byteCount)..<event.byteCount))
            // Only up to the first rows: a few bytes may expand to gigabytes.
            while case .event(let inner) = try reader.next(&input), inner.rowsType == nil, inner.type != .transactionPayload, !hasMore {
                try take(inner, reader.event, checksum: .none)
            }
        default: break
        }
    }

    private mutating func add(_ part: String) {
        guard !parts.contains(part) else { return }
        if parts.count < Self.maxParts { parts.append(part) } else { hasMore = true }
    }
}
