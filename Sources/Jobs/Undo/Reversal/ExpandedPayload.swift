import BinlogInput
import Common

/// The decompressed events of a transaction: in memory, or in a temporary file if they are too large. Its memory is kept for the next
/// transaction.
final class ExpandedPayload {
    private static let keptBytes = 1 << 20

    private let maxMemory: Int
    private let temporaryFolder: String
    private let blockBytes: Int
    /// The bytes that are not in the file, or the block that was read from it.
    @exclusivity(unchecked) private var bytes = ByteSink(capacity: 1 << 10)
    /// The ``Block/tables`` of the block that was read.
    @exclusivity(unchecked) private var tables = ByteSink(capacity: 1 << 10)
    @exclusivity(unchecked) private var file: SeekableFile?
    /// The number of bytes in the file.
    @exclusivity(unchecked) private var spilledCount: UInt64 = 0

    /// - Parameters:
    ///   - maxMemory: The limit for events in memory.
    ///   - temporaryFolder: The folder for a file with the rest.
    init(maxMemory: Int, temporaryFolder: String, blockBytes: Int) {
        self.maxMemory = maxMemory
        self.temporaryFolder = temporaryFolder
        self.blockBytes = blockBytes
    }

    /// Forgets the transaction.
    func removeAll() {
        bytes.removeAll(keeping: Self.keptBytes)
        file = nil
        spilledCount = 0
    }

    /// Decompresses a whole TRANSACTION_PAYLOAD event, and returns its blocks.
    ///
    /// - Precondition: It holds no other transaction.
    /// - Throws: `damaged` without a place if bytes cannot be decompressed.
    func expand(_ event: RawSpan, checksum: ChecksumAlgorithm, layout: EventLayout) throws(ToolError) -> [Block] {
        var list = BlockList(blockBytes: blockBytes)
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
        if file != nil { try spill() }
        return list.blocks
    }

    /// Moves the bytes in memory to the file.
    private func spill() throws(ToolError) {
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

    /// The events of a block and its ``Block/tables``. They are valid until the next call.
    func read(_ block: Block) throws(ToolError) -> (events: UnsafeRawBufferPointer, tables: UnsafeRawBufferPointer) {
        tables.removeAll()
        guard file != nil else {
            for table in block.tables { tables.append(inMemory(table.offset, table.length).bytes) }
            return (inMemory(block.offset, block.length), tables.unsafeBytes)
        }
        for table in block.tables { try file?.read(table.offset, table.length, into: &tables) }
        bytes.removeAll(keeping: Self.keptBytes)
        try file?.read(block.offset, block.length, into: &bytes)
        return (bytes.unsafeBytes, tables.unsafeBytes)
    }

    private func inMemory(_ offset: UInt64, _ count: Int) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: bytes.unsafeBytes[Int(offset)..<Int(offset) + count])
    }
}
