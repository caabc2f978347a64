import BinlogInput
import BinlogReader
import Common

/// Compressed transactions.
extension Preflight {
    /// Bytes of a payload that are read at a time.
    private static let pieceBytes = 1 << 20

    /// Judges the events in a compressed transaction, which is read again piece by piece.
    mutating func takePayload(_ header: EventHeader, at offset: UInt64, _ input: PlannedInput) throws(ToolError) {
        var piece = ByteSink(capacity: Self.pieceBytes)
        try input.file.read(offset, min(Int(header.eventLength), EventReader.headBytes), into: &piece)
        var reader: TransactionPayloadReader
        var place = offset
        let end: UInt64
        do throws(CodecError) {
            let payload = try TransactionPayloadEvent(decoding: piece.bytes, checksum: planner.format.checksum)
            place += UInt64(payload.payloadOffset)
            end = place + payload.payloadSize
            reader = try TransactionPayloadReader(payload)
        } catch { return try refuse(error, at: offset, input) }
        var isAtEnd = false
        while !isAtEnd {
            let count = Int(min(end - place, UInt64(Self.pieceBytes)))
            piece.removeAll()
            try input.file.read(place, count, into: &piece)
            place += UInt64(count)
            var bytes = ByteReader(piece.bytes)
            do throws(CodecError) {
                isAtEnd = try takeEvents(&reader, &bytes, at: offset, planner.layout, input)
                guard isAtEnd || count > 0 else { throw CodecError(.truncated, at: 0, "the transaction payload is truncated") }
                if isAtEnd { try endXA(at: offset + UInt64(header.eventLength), input) }
            } catch { return try refuse(error, at: offset, input) }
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
