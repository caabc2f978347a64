/// EXECUTE_LOAD_QUERY: the LOAD DATA statement that reads the file whose blocks came before it.
///
/// Source: `Execute_load_query_event` in MySQL's `load_data_events.h`.
public struct ExecuteLoadQueryEvent: ~Escapable {
    /// What LOAD DATA does with a row whose key already exists.
    public enum Duplicates: UInt8, Hashable, Sendable {
        case fail = 0
        case ignore = 1
        case replace = 2
    }

    static let byteCount = 13

    /// The number that identifies the file in the binlog.
    public let fileID: UInt32
    /// The part of the statement's text that names the file: all of `LOCAL INFILE '…' REPLACE INTO`. A server or tool that runs the
    /// statement replaces this part, to name its own copy of the file. In bytes from the text's beginning.
    public let fileNameRange: Range<Int>
    public let duplicates: Duplicates
    /// The statement, with the same fields as in a QUERY event.
    public let statement: QueryEvent

    /// Reads an event, or only its beginning.
    ///
    /// - Throws: `invalid` if the file's name is not within the text.
    @_lifetime(copy event)
    public init(decoding event: RawSpan, checksum: ChecksumAlgorithm) throws(CodecError) {
        let head = try EventHead(decoding: event, is: .executeLoadQuery, checksum: checksum)
        statement = try QueryEvent(head: head, extraByteCount: Self.byteCount)
        var reader = ByteReader(head.body)
        try reader.skip(QueryEvent.postHeaderByteCount)
        fileID = try reader.uint32()
        let start = Int(try reader.uint32())
        let end = Int(try reader.uint32())
        let number = try reader.uint8()
        guard start <= end, end <= statement.queryByteCount else {
            throw CodecError(
                .invalid, at: EventHeader.byteCount + QueryEvent.postHeaderByteCount,
                "invalid file name position \(start) to \(end) in a statement of \(statement.queryByteCount) bytes")
        }
        guard let duplicates = Duplicates(rawValue: number) else {
            throw CodecError(.invalid, at: EventHeader.byteCount + reader.offset - 1, "invalid duplicate handling mode \(number)")
        }
        fileNameRange = start..<end
        self.duplicates = duplicates
    }
}
