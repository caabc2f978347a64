import Common
import LogFormat

/// Writes one line about an event: its offset, time, server, type, size and details.
struct EventText {
    private static let offsetWidth = 12
    private static let timeWidth = 20
    private static let serverWidth = 10
    private static let typeWidth = 20
    private static let sizeWidth = 10

    /// The names of the columns, as a comment line.
    static let heading: StaticString =
        "#     offset  time                  server      type                        size  details\n"

    /// The columns that every event has, before its details.
    struct Columns: ~Copyable {
        /// The name of each type, with spaces around it. All have room in 32 bytes, which are copied without a call.
        private static let types: [(text: SIMD32<UInt8>, count: Int)] = (UInt8.min...UInt8.max).map { number in
            var name = ByteSink(capacity: 64)
            name.append("  ")
            name.append(text: EventType(rawValue: number).description)
            name.pad(from: 0, to: 2 + typeWidth)
            name.append("  ")
            var text = SIMD32<UInt8>()
            withUnsafeMutableBytes(of: &text) { $0.copyMemory(from: name.unsafeBytes) }
            return (text, name.count)
        }

        private let types = Self.types
        /// The time and the server of the last event. Events next to each other often have the same.
        private var origin = ByteSink(capacity: 64)
        private var timestamp: UInt32 = 0
        private var serverID: UInt32 = 0

        /// - Parameter offset: nil for an event in a compressed one, which does not have its own offset in the file.
        mutating func append(_ header: EventHeader, offset: UInt64?, to bytes: inout ByteSink) {
            if let offset {
                bytes.append(decimal: offset, column: offsetWidth)
            } else {
                bytes.pad(from: bytes.count, to: offsetWidth - 1)
                bytes.append("-")
            }
            if origin.count == 0 || header.timestamp != timestamp || header.serverID != serverID { makeOrigin(header) }
            bytes.append(origin)
            let name = types[Int(header.type.rawValue)]
            _ = bytes.append(capacity: name.text.scalarCount) { space in
                space.storeBytes(of: name.text, as: SIMD32<UInt8>.self)
                return name.count
            }
            bytes.append(decimal: UInt64(header.eventLength), column: sizeWidth)
        }

        @inline(never)
        private mutating func makeOrigin(_ header: EventHeader) {
            timestamp = header.timestamp
            serverID = header.serverID
            origin.removeAll()
            origin.append("  ")
            if timestamp == 0 { origin.append("-") } else { origin.append(time: UInt64(timestamp)) }
            origin.pad(from: 0, to: 2 + timeWidth)
            origin.append("  ")
            let start = origin.count
            origin.append(decimal: serverID)
            origin.pad(from: start, to: serverWidth)
        }
    }

    /// Appends the details of an event after two spaces. Some types have none.
    ///
    /// - Parameters:
    ///   - head: the event with its header: at least ``EventReader/headBytes`` of it, or all of it.
    ///   - texts: converts text that clients sent to UTF-8.
    static func appendDetails(
        _ header: EventHeader, head: RawSpan, checksum: ChecksumAlgorithm, with texts: inout ClientText, to bytes: inout ByteSink
    ) throws(CodecError) {
        switch header.type {
        case .query: appendQuery(try QueryEvent(decoding: head, checksum: checksum), with: &texts, to: &bytes)
        case .queryCompressed: try appendCompressedQuery(head, checksum, with: &texts, to: &bytes)
        case .rowsQuery:
            bytes.append("  ")
            texts.append(statement: try RowsQueryEvent(decoding: head, checksum: checksum).text, to: &bytes)
        case .rotate:
            let rotate = try RotateEvent(decoding: head, checksum: checksum)
            bytes.append("  next=")
            bytes.append(excerpt: rotate.fileName, limit: EntryHeader.maxFileNameBytes)
            bytes.append(":")
            bytes.append(decimal: rotate.position)
        case .xid:
            bytes.append("  xid=")
            bytes.append(decimal: try XIDEvent(decoding: head, checksum: checksum).xid)
        case .xaPrepare: try appendXAPrepare(head, checksum, to: &bytes)
        case .transactionPayload: try appendPayload(head, checksum, to: &bytes)
        case .heartbeat, .heartbeatV2:
            let heartbeat = try HeartbeatEvent(decoding: head, checksum: checksum)
            bytes.append("  at=")
            bytes.append(excerpt: heartbeat.fileName, limit: EntryHeader.maxFileNameBytes)
            bytes.append(":")
            bytes.append(decimal: heartbeat.position)
        case .intvar, .rand, .userVar, .load, .newLoad, .createFile, .appendBlock, .beginLoadQuery, .execLoad, .deleteFile,
            .executeLoadQuery:
            try appendStatementPart(header, head, checksum, with: &texts, to: &bytes)
        case .incident, .transactionContext, .viewChange, .largeTransactionHeader:
            try appendNotice(header, head, checksum, to: &bytes)
        case .annotateRows, .binlogCheckpoint, .mariaDBGTID, .gtidList, .startEncryption, .partialRowData:
            try appendMariaDB(header, head, checksum, with: &texts, to: &bytes)
        default: break
        }
    }

    static func appendDetails(_ event: GTIDEvent, to bytes: inout ByteSink) {
        bytes.append("  ")
        append(event.gtid, to: &bytes)
        if let number = event.lastCommitted {
            bytes.append(" last_committed=")
            bytes.append(signed: number)
        }
        if let number = event.sequenceNumber {
            bytes.append(" sequence_number=")
            bytes.append(signed: number)
        }
    }

    static func appendDetails(_ event: FormatDescriptionEvent, _ header: EventHeader, to bytes: inout ByteSink) {
        bytes.append("  version=4 server_version=")
        bytes.append(text: event.serverVersion.onOneLine)
        bytes.append(" checksum=")
        switch event.checksum {
        case .crc32: bytes.append("CRC32")
        case nil, .some(.none): bytes.append("NONE")
        }
        if event.created != 0 {
            bytes.append(" created=")
            bytes.append(time: UInt64(event.created))
        }
        if header.flags.contains(.binlogInUse) { bytes.append(" in_use") }
        if header.flags.contains(.relayLog) { bytes.append(" relay_log") }
    }

    static func appendDetails(_ entry: EntryHeader, to bytes: inout ByteSink) {
        bytes.append("  entry ")
        bytes.append(decimal: entry.index)
        bytes.append(" term=")
        bytes.append(decimal: entry.term)
        bytes.append(" kind=")
        bytes.append(text: "\(entry.kind)")
        if entry.chunk != .whole {
            bytes.append(" chunk=")
            bytes.append(text: "\(entry.chunk)")
        }
        bytes.append(" commit=")
        bytes.append(decimal: entry.commitIndex)
        bytes.append(" payload=")
        bytes.append(decimal: entry.payloadLength)
        guard !entry.file.isEmpty else { return }
        bytes.append(" epoch=")
        bytes.append(decimal: entry.epoch)
        bytes.append(" upstream=")
        bytes.append(excerpt: entry.file.span.bytes, limit: EntryHeader.maxFileNameBytes)
        bytes.append(":")
        bytes.append(decimal: entry.position)
    }

    static func appendDetails(_ set: GTIDSet, to bytes: inout ByteSink) {
        bytes.append("  ")
        if set.isEmpty { bytes.append("(empty)") } else { bytes.append { set.appendText(to: &$0) } }
    }

    /// A comment line before a transaction.
    static func appendTransaction(_ event: GTIDEvent, with times: inout TimeWriter, to bytes: inout ByteSink) {
        bytes.append("# transaction ")
        append(event.gtid, to: &bytes)
        if let length = event.transactionLength {
            bytes.append(": ")
            bytes.append(decimal: length)
            bytes.append(" bytes")
        }
        if let time = event.originalCommitTimestamp, time > 0 {
            bytes.append(", committed ")
            times.append(microseconds: time, to: &bytes)
        }
        bytes.append("\n")
    }

    /// A comment line before a transaction of MariaDB.
    static func appendTransaction(_ gtid: MariaDBGTID, to bytes: inout ByteSink) {
        bytes.append("# transaction ")
        append(gtid, to: &bytes)
        bytes.append("\n")
    }

    static func append(_ gtid: MariaDBGTID, to bytes: inout ByteSink) {
        bytes.append(decimal: gtid.domain)
        bytes.append("-")
        bytes.append(decimal: gtid.server)
        bytes.append("-")
        bytes.append(decimal: gtid.sequence)
    }

    private static func append(_ gtid: GTID?, to bytes: inout ByteSink) {
        if let gtid { bytes.append(gtid) } else { bytes.append("anonymous") }
    }

    // MARK: - Bodies

    /// Appends the statement if the event is complete; otherwise, only a note that it is long.
    private static func appendCompressedQuery(
        _ head: RawSpan, _ checksum: ChecksumAlgorithm, with texts: inout ClientText, to bytes: inout ByteSink
    ) throws(CodecError) {
        guard head.byteCount == Int(try EventHeader(decoding: head).eventLength) else { return bytes.append("  (long)") }
        var reader = CompressedEventReader()
        try reader.decompress(head, checksum: checksum)
        appendQuery(try QueryEvent(decoding: reader.event, checksum: .none), with: &texts, to: &bytes)
    }

    /// - Returns: Which of the bytes are the number of the thread, if the sink has no drain.
    @discardableResult
    static func appendQuery(
        _ query: borrowing QueryEvent, behind separator: StaticString = "  ", with texts: inout ClientText, to bytes: inout ByteSink
    ) -> Range<Int> {
        bytes.append(separator)
        if query.database.byteCount > 0 {
            bytes.append("db=")
            bytes.append(excerpt: query.database)
            bytes.append(" ")
        }
        bytes.append("thread=")
        let start = bytes.count
        bytes.append(decimal: query.threadID)
        let thread = start..<max(start, bytes.count)
        if query.errorCode != 0 {
            bytes.append(" error=")
            bytes.append(decimal: query.errorCode)
        }
        if query.query.changesPrivileges, let invoker = query.invoker { bytes.append(utf8: " invoker=\(invoker.onOneLine)") }
        bytes.append(" ")
        texts.enter(database: query.database)
        texts.append(statement: query.query, in: texts.charset(of: query), to: &bytes)
        return thread
    }

    private static func appendXAPrepare(_ head: RawSpan, _ checksum: ChecksumAlgorithm, to bytes: inout ByteSink) throws(CodecError) {
        let event = try XAPrepareEvent(decoding: head, checksum: checksum)
        bytes.append("  xid=")
        appendXID(of: event, to: &bytes)
        if event.isOnePhase { bytes.append(" one_phase") }
    }

    /// The XID in the form of statements: `X'6b',X'62',7`.
    static func appendXID(of event: borrowing XAPrepareEvent, to bytes: inout ByteSink) {
        bytes.append("X'")
        bytes.append(hexadecimal: event.globalID)
        bytes.append("',X'")
        bytes.append(hexadecimal: event.branchQualifier)
        bytes.append("',")
        bytes.append(decimal: event.formatID)
    }

    private static func appendPayload(_ head: RawSpan, _ checksum: ChecksumAlgorithm, to bytes: inout ByteSink) throws(CodecError) {
        let event = try TransactionPayloadEvent(decoding: head, checksum: checksum)
        bytes.append("  payload=")
        bytes.append(decimal: event.payloadSize)
        bytes.append(" compression=")
        switch event.compression {
        case .zstd: bytes.append("ZSTD")
        case .none: bytes.append("NONE")
        default: bytes.append(decimal: event.compression.rawValue)
        }
        if let size = event.uncompressedSize {
            bytes.append(" uncompressed=")
            bytes.append(decimal: size)
        }
    }
}

extension EventText {
    /// Appends the details of an event that is complete.
    static func appendAllDetails(
        _ header: EventHeader, _ event: RawSpan, checksum: ChecksumAlgorithm, with texts: inout ClientText, to bytes: inout ByteSink
    ) throws(CodecError) {
        switch header.type {
        case .gtid, .anonymousGTID, .gtidTagged: appendDetails(try GTIDEvent(decoding: event, checksum: checksum), to: &bytes)
        case .previousGTIDs: appendDetails(try PreviousGTIDsEvent(decoding: event, checksum: checksum).gtidSet(), to: &bytes)
        case .formatDescription, .startV3: appendDetails(try FormatDescriptionEvent(decoding: event), header, to: &bytes)
        case .ignorable where StoredHeader.matches(header, head: event):
            appendDetails(try StoredHeader(decoding: event, serverID: nil, checksum: checksum).header, to: &bytes)
        default: try appendDetails(header, head: event, checksum: checksum, with: &texts, to: &bytes)
        }
    }
}
