import Common

/// The bytes that a segment file begins with, so that stock tools read it as a binlog file: the magic number, a FORMAT_DESCRIPTION and
/// a PREVIOUS_GTIDS event. The segment entry follows.
///
/// They depend only on the state in the segment entry. If a file begins with other bytes, it is damaged.
extension LogState {
    /// The server version that a file names before an upstream is known.
    public static let syntheticServerVersion = "8.4.0-kingbus"

    /// - Throws: ``CodecError`` if ``formatDescription`` is neither empty nor a FORMAT_DESCRIPTION event.
    public func fileHeader() throws(CodecError) -> [UInt8] {
        var description = formatDescription
        if description.isEmpty {
            FormatDescriptionEvent(
                serverVersion: Self.syntheticServerVersion, postHeaderLengths: FormatDescriptionEvent.currentPostHeaderLengths,
                checksum: .crc32
            ).encode(in: EventEnvelope(serverID: serverID, checksum: .crc32), into: &description)
        }
        let timestamp = try EventHeader(decoding: description.span.bytes).timestamp
        // With `created` set, mysqlbinlog prints ROLLBACK: it ends a transaction that the file before has left open.
        var created = try FormatDescriptionEvent(decoding: description.span.bytes).created
        if created == 0 { created = max(timestamp, 1) }
        description.store(littleEndian: EventFlags().rawValue, at: EventHeader.flagsOffset)

        var bytes = BinlogMagic.plain
        let end = bytes.count + description.count
        try FormatDescriptionEvent.encode(rewriting: description.span.bytes, created: created, endPosition: UInt32(end), into: &bytes)
        let envelope = EventEnvelope(
            timestamp: timestamp, serverID: serverID, position: .startingAt(UInt64(bytes.count)), checksum: checksum)
        PreviousGTIDsEvent.encode(encodedSet: executed.encoded(), in: envelope, into: &bytes)
        return bytes
    }
}
