import BinlogInput
import BinlogReader
import Common

/// Compressed transactions.
extension Preflight {
    /// Bytes of a payload that are read at a time.
    private static let pieceBytes = 1 << 20

    /// Judges the events in a compressed transaction, which is read again piece by piece.
    ///
    /// - Parameter head: The first bytes of the event, if the caller still has them. A small transaction then needs no read.
    mutating func takePayload(_ header: EventHeader, head: [UInt8]? = nil, at offset: UInt64, _ input: PlannedInput) throws(ToolError) {
        var piece = ByteSink(capacity: min(Int(header.eventLength), Self.pieceBytes))
        if let head {
            piece.append(contentsOf: head)
        } else {
            try input.file.read(offset, min(Int(header.eventLength), EventReader.headBytes), into: &piece)
        }
        var unused: Range<Int>
        var reader: TransactionPayloadReader
        var place = offset + UInt64(piece.count)
        let end: UInt64
        do throws(CodecError) {
            let payload = try TransactionPayloadEvent(decoding: piece.bytes, checksum: planner.format.checksum)
            end = offset + UInt64(payload.payloadOffset) + payload.payloadSize
            unused = min(payload.payloadOffset, piece.count)..<piece.count
            reader = try TransactionPayloadReader(payload)
        } catch { return try refuse(error, at: offset, input) }
        while true {
            var bytes = ByteReader(piece.bytes.extracting(unused))
            do throws(CodecError) {
                if try takeEvents(&reader, &bytes, at: offset, planner.layout, input) {
                    return try endXA(at: offset + UInt64(header.eventLength), input)
                }
                guard place < end else { throw CodecError(.truncated, at: 0, "the transaction payload is truncated") }
            } catch { return try refuse(error, at: offset, input) }
            unused = 0..<Int(min(end - place, UInt64(Self.pieceBytes)))
            piece.removeAll()
            try input.file.read(place, unused.count, into: &piece)
            place += UInt64(unused.count)
        }
    }

    private mutating func refuse(_ error: CodecError, at offset: UInt64, _ input: PlannedInput) throws(ToolError) {
        guard error.code == .unsupported else { throw ToolError(.damaged, file: input.path, offset: offset, error.reason) }
        planner.block(at: offset, input, error.reason)
    }

    /// Judges the events that begin in a piece of a payload.
    ///
    /// - Returns: Whether they were the last ones.
    private mutating func takeEvents(
        _ reader: inout TransactionPayloadReader, _ bytes: inout ByteReader, at offset: UInt64, _ layout: EventLayout,
        _ input: PlannedInput
    ) throws(CodecError) -> Bool {
        while true {
            switch try reader.next(&bytes) {
            case .needsInput: return false
            case .end: return true
            case .event(let inner):
                if !planner.transaction.isDecidedXA, try takeXA(inner, reader.event, at: offset, .none, input) { continue }
                planner.list.blocks.noteExpanded(Int(inner.eventLength))
                let endsStatement = inner.endsStatement(reader.event, layout, .none)
                try planner.check(inner, reader.event, at: offset, layout, .none, endsStatement: endsStatement, input)
            }
        }
    }
}
