import BinlogInput
import Common

/// The decompressed events of a transaction: in memory, or in a temporary file if they are too large.
struct ExpandedPayload: ~Copyable {
    private(set) var list: BlockList
    /// The bytes that are not in the file.
    private var bytes = ByteSink(capacity: keptBytes)
    private static let keptBytes = 1 << 20
    private var file: SeekableFile?
    /// The number of bytes in the file.
    private var spilledCount: UInt64 = 0

    /// - Parameters:
    ///   - event: A whole TRANSACTION_PAYLOAD event.
    ///   - maxMemory: The limit for events in memory.
    ///   - temporaryFolder: The folder for a file with the rest.
    /// - Throws: `damaged` without a place if bytes cannot be decompressed.
    init(
        _ event: RawSpan, checksum: ChecksumAlgorithm, layout: EventLayout, maxMemory: Int, temporaryFolder: String,
        blockBytes: Int
    ) throws(ToolError) {
        list = BlockList(blockBytes: blockBytes)
        var reader: TransactionPayloadReader
        var input: ByteReader
        do throws(CodecError) {
            let payload = try TransactionPayloadEvent(decoding: event, checksum: checksum)
            reader = try TransactionPayloadReader(payload)
            input = ByteReader(payload.payload)
        } catch { throw Self.damage(error) }
        while let header = try Self.next(&reader, &input) {
            list.take(header, at: spilledCount + UInt64(bytes.count), endsStatement: header.endsStatement(reader.event, layout, .none))
            guard bytes.count + reader.event.byteCount > maxMemory else {
                bytes.append(reader.event)
                continue
            }
            if file == nil { file = try SeekableFile(temporaryIn: temporaryFolder) }
            try spill()
            try file?.append(reader.event)
            spilledCount += UInt64(reader.event.byteCount)
        }
        guard file != nil else { return }
        try spill()
        bytes.removeAll(keeping: 0)
    }

    /// Moves the bytes in memory to the file.
    private mutating func spill() throws(ToolError) {
        try file?.append(bytes.bytes)
        spilledCount += UInt64(bytes.count)
        bytes.removeAll(keeping: Self.keptBytes)
    }

    private static func next(
        _ reader: inout TransactionPayloadReader, _ input: inout ByteReader
    ) throws(ToolError) -> EventHeader? {
        do throws(CodecError) {
            switch try reader.next(&input) {
            case .event(let header): return header
            case .end: return nil
            case .needsInput: throw CodecError(.truncated, at: 0, "the transaction payload is truncated")
            }
        } catch { throw damage(error) }
    }

    private static func damage(_ error: CodecError) -> ToolError { ToolError(.damaged, file: "", error.reason) }

    /// Appends the bytes from `offset` on to `sink`.
    func read(_ offset: UInt64, _ count: Int, into sink: inout ByteSink) throws(ToolError) {
        if file == nil { return sink.append(bytes.bytes.extracting(Int(offset)..<Int(offset) + count)) }
        try file?.read(offset, count, into: &sink)
    }
}
