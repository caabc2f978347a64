import Common

/// A file of a server's binary log, with the positions and checksums that a server writes.
///
///     var file = ServerBinlogFile(earlier: GTIDSet(), flags: .binlogInUse)
///     file.appendTransaction(gtid)
///     try folder.write(file.bytes, "binlog.000002")
package struct ServerBinlogFile {
    package private(set) var bytes = BinlogMagic.plain

    /// - Parameters:
    ///   - earlier: the transactions in the files before this one.
    ///   - flags: those of the first event.
    package init(earlier: GTIDSet, flags: EventFlags = []) {
        var envelope = EventEnvelope(timestamp: 1_700_000_000, serverID: 1, flags: flags, position: .startingAt(4), checksum: .crc32)
        FormatDescriptionEvent(
            serverVersion: "9.7.4", postHeaderLengths: FormatDescriptionEvent.currentPostHeaderLengths, checksum: .crc32
        ).encode(in: envelope, into: &bytes)
        envelope.flags = []
        envelope.position = .startingAt(UInt64(bytes.count))
        PreviousGTIDsEvent.encode(encodedSet: earlier.encoded(), in: envelope, into: &bytes)
    }

    /// Appends GTID, BEGIN and XID.
    ///
    /// - Parameter threadID: nil for a connection of its own.
    package mutating func appendTransaction(_ gtid: GTID, threadID: UInt32? = nil) {
        var body: [UInt8] = [0]
        gtid.source.encode(into: &body)
        body.append(littleEndian: gtid.number)
        append(.gtid, body)
        QueryEvent.encode(
            Array("BEGIN".utf8), database: [], threadID: threadID ?? UInt32(truncatingIfNeeded: gtid.number),
            in: EventEnvelope(serverID: 1, position: .startingAt(UInt64(bytes.count)), checksum: .crc32), into: &bytes)
        append(.xid, [UInt8](repeating: 1, count: 8))
    }

    private mutating func append(_ type: EventType, _ body: [UInt8]) {
        let start = bytes.count
        let length = EventHeader.byteCount + body.count + ChecksumAlgorithm.crc32.byteCount
        EventHeader(type: type, serverID: 1, eventLength: UInt32(length), endPosition: UInt32(start + length)).encode(into: &bytes)
        bytes += body
        let crc = CRC32.checksum(of: bytes.span.bytes.extracting(start..<bytes.count))
        bytes.append(littleEndian: crc)
    }
}
