import Common
import LogFormat

/// An entry of the log as it is proposed, sent and written: its header, with chain and checksum, and its payload.
///
/// The `Entry` of the consensus core has only a term and a size.
package struct LogEntry: Sendable {
    package let header: EntryHeader
    package let payload: EntryPayload

    /// An entry that came with its header, as from another node.
    ///
    /// The payload must have the length that the header names. The caller is responsible for its checksum.
    package init(header: EntryHeader, payload: EntryPayload) {
        precondition(header.payloadLength == payload.byteCount)
        self.header = header
        self.payload = payload
    }
}

/// The bytes of an entry after its header.
package enum EntryPayload: Sendable {
    /// Only for entries of kind ``EntryKind/noop``.
    case none
    case bytes([UInt8])
    /// An event too large for memory.
    case spool(Spool)

    package var byteCount: UInt64 {
        switch self {
        case .none: 0
        case .bytes(let bytes): UInt64(bytes.count)
        case .spool(let spool): spool.byteCount
        }
    }

    /// CRC-32C of the bytes.
    package var checksum: UInt32 {
        switch self {
        case .none: 0
        case .bytes(let bytes): CRC32C.checksum(of: bytes.span.bytes)
        case .spool(let spool): spool.crc32c
        }
    }
}
