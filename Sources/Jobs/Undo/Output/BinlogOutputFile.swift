import Common
import Glibc
import Terminal

/// The binlog file that is written. Threads append events to it in turn, and it fills in what depends on their positions.
final class BinlogOutputFile: @unchecked Sendable {  // Only the thread whose turn it is uses it.
    /// The time of all events, in seconds since 1970. MySQL 5.7 and MariaDB log the undoing with the time of its events. With the time of
    /// the undone change, `--since` would not find it.
    private static let timestamp = UInt32(clamping: time(nil))

    private var file: OutputFile
    private var format: FormatDescriptionEvent?
    @exclusivity(unchecked) private var xid: UInt64 = 0

    init(_ file: consuming OutputFile) { self.file = file }

    /// The checksum at the end of events. If the format supports checksums, all events get one, even if the source wrote none.
    static func checksum(_ format: FileFormat) -> ChecksumAlgorithm { format.description.checksum == nil ? .none : .crc32 }

    /// Writes a FORMAT_DESCRIPTION event, unless the events before have the same format.
    private func enter(_ next: FileFormat) throws(ToolError) {
        var format = next.description
        format.created = 0
        if format.checksum != nil { format.checksum = .crc32 }
        guard format != self.format else { return }
        self.format = format
        var bytes = file.count == 0 ? BinlogMagic.plain : []
        var envelope: EventEnvelope {
            EventEnvelope(
                serverID: next.serverID, position: .startingAt(file.count + UInt64(bytes.count)), checksum: Self.checksum(next))
        }
        format.encode(in: envelope, into: &bytes)
        if !next.isMariaDB {
            // After a FORMAT_DESCRIPTION, a session of MySQL treats transactions without a GTID as anonymous.
            var query = envelope
            query.flags = .suppressUse
            QueryEvent.encode("/*!50605 SET @@SESSION.GTID_NEXT='AUTOMATIC' */".utf8, database: [], in: query, into: &bytes)
        }
        try file.write(bytes.span.bytes)
    }

    /// Appends whole events, each with space for its checksum.
    func append(_ events: inout ByteSink, of format: FileFormat) throws(ToolError) {
        try enter(format)
        let trailer = Self.checksum(format).byteCount
        let offset = file.count
        events.overwrite(0..<events.count) { bytes in
            var start = 0
            while start < bytes.count {
                let length = bytes.loadUnaligned(fromByteOffset: start + EventHeader.eventLengthOffset, as: UInt32.self)
                let end = start + Int(UInt32(littleEndian: length))
                complete(UnsafeMutableRawBufferPointer(rebasing: bytes[start..<end]), at: offset + UInt64(start), trailer: trailer)
                start = end
            }
        }
        try file.write(events.bytes)
    }

    /// Writes the time, the end position and the checksum of an event, and the number of the transaction that it ends.
    private func complete(_ event: UnsafeMutableRawBufferPointer, at offset: UInt64, trailer: Int) {
        event.storeBytes(of: Self.timestamp.littleEndian, as: UInt32.self)
        let end = UInt32(truncatingIfNeeded: offset + UInt64(event.count))
        event.storeBytes(of: end.littleEndian, toByteOffset: EventHeader.endPositionOffset, as: UInt32.self)
        if event[EventHeader.typeOffset] == EventType.xid.rawValue {
            xid += 1
            event.storeBytes(of: xid.littleEndian, toByteOffset: EventHeader.byteCount, as: UInt64.self)
        }
        guard trailer > 0 else { return }
        let body = UnsafeRawBufferPointer(rebasing: event[..<(event.count - trailer)])
        event.storeBytes(of: CRC32.checksum(of: body.bytes).littleEndian, toByteOffset: body.count, as: UInt32.self)
    }

    /// Ends the file.
    ///
    /// - Parameter format: The format of a file without events, so that tools can still read it.
    func finish(_ format: FileFormat?) throws(ToolError) {
        if self.format == nil, let format { try enter(format) }
        try file.finish()
    }
}
