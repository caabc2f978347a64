import Common
import MySQLWire

/// Dumps that end the waiting commits of a semi-synchronous server. The connection cannot be used after one of them.
extension MySQLConnection {
    /// The end of the binlog. The connection can still be used after this.
    ///
    /// - Throws: ``ClientError`` if the server does not report it.
    package func binlogEnd() throws(ClientError) -> BinlogPosition {
        let status = try query(ReplicationWords(of: ServerVersion(parsing: serverVersion)).showBinlogStatus)
        guard !status.rows.isEmpty, let file = status.text(row: 0, column: 0),
            let offset = status.text(row: 0, column: 1).flatMap({ UInt64($0) })
        else { throw ClientError(.malformed, at: endpoint, "the server does not report its current binlog position") }
        return BinlogPosition(file: file, offset: offset)
    }

    /// Lets the server report all commits up to a position. MySQL counts the start of a semi-synchronous dump that names a file as an ACK.
    ///
    /// - Throws: ``ClientError`` if the dump does not begin.
    package func acknowledge(_ end: BinlogPosition) throws(ClientError) {
        try query(
            "SET @rpl_semi_sync_replica = 1, @rpl_semi_sync_slave = 1, @master_binlog_checksum = @@GLOBAL.binlog_checksum, "
                + "@source_binlog_checksum = @@GLOBAL.binlog_checksum")
        // Only this command has 64 bits for the position.
        let command = BinlogDumpGTIDCommand(
            flags: .throughGTID, serverID: DumpRequest.randomServerID, file: Array(end.file.utf8), position: end.offset,
            encodedGTIDSet: GTIDSet().encoded())
        send(.binlogDumpGTID(command))
        let first = try nextPayload(until: .inMilliseconds(answerTimeoutMilliseconds))
        if let refusal = try? ErrorPacket(decoding: first.span.bytes) { throw ClientError(refusal, at: endpoint) }
    }

    /// The position after the last transaction of the binlog that is not in a set.
    ///
    /// - Throws: ``ClientError`` if the server refuses or ends the dump.
    package func endOfDump(lacking gtids: GTIDSet) throws(ClientError) -> BinlogPosition {
        let stream = try DumpStream(DumpRequest(.gtids(lacking: gtids), follows: false), on: self)
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: 64 << 10, alignment: 16)
        defer { buffer.deallocate() }
        while try stream.nextFile() != nil { while try stream.read(into: buffer) > 0 {} }
        guard let file = stream.progress.file else { throw ClientError(.malformed, at: endpoint, "the binlog dump has no file name") }
        return BinlogPosition(file: file, offset: stream.progress.settled)
    }
}
