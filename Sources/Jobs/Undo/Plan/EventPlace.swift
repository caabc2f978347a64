import BinlogInput
import Common

/// The place of an event, or of the compressed event that holds it.
struct EventPlace {
    var unit: WorkUnit
    /// See ``Block/input``.
    var laterInput: PlannedInput?
    var offset: UInt64

    private var input: PlannedInput { laterInput ?? unit.input }
    var path: String { input.path }
    /// The place in the log, for the history of tables.
    var order: UInt64 { input.place.order(at: offset) }

    /// The GTID of the event's transaction as text; nil if it has none.
    func gtid() throws(ToolError) -> String? {
        var bytes = ByteSink(capacity: 1 << 16)
        // An XA transaction is undone at the position of its XA COMMIT. So its blocks can come after those of transactions that are later
        // in the file.
        let blocks = unit.blocks.reversed().drop {
            $0.input !== laterInput || !($0.offset..<$0.offset + UInt64($0.length)).contains(offset)
        }
        for block in blocks {
            bytes.removeAll()
            try (block.input ?? unit.input).file.read(block.offset, block.length, into: &bytes)
            let limit = block.input === laterInput && offset >= block.offset ? offset - block.offset : .max
            do throws(CodecError) {
                if let beginning = try Self.lastBeginning(in: bytes.bytes, upTo: limit, unit.format.checksum) {
                    return beginning.gtid
                }
            } catch { throw ToolError(.damaged, file: path, offset: block.offset, error.reason) }
        }
        return nil
    }

    /// The last event up to `limit` that begins a transaction, or that ends the one before it.
    private static func lastBeginning(
        in bytes: RawSpan, upTo limit: UInt64, _ checksum: ChecksumAlgorithm
    ) throws(CodecError) -> (gtid: String?, Void)? {
        var found: (gtid: String?, Void)?
        var cursor = EventCursor(bytes)
        while let header = try cursor.next(), UInt64(cursor.start) <= limit {
            switch header.type {
            case .gtid, .anonymousGTID, .gtidTagged:
                found = (try GTIDEvent(decoding: cursor.event, checksum: checksum).gtid?.description, ())
            case .mariaDBGTID: found = (try MariaDBGTIDEvent(decoding: cursor.event, checksum: checksum).gtid.description, ())
            default:
                if UInt64(cursor.start) < limit, header.endsTransaction(cursor.event, checksum) { found = (nil, ()) }
            }
        }
        return found
    }
}
