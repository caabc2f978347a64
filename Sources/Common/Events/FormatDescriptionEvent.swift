/// FORMAT_DESCRIPTION: the first event of a binlog file, which says how to read the others.
///
///     let description = try FormatDescriptionEvent(decoding: bytes)
///     let checksum = description.checksum ?? .none
///
/// Source: `Format_description_event` in MySQL's `control_events.h` and `.cpp`.
public struct FormatDescriptionEvent: Hashable, Sendable {
    /// The binlog version of MySQL 5.0 and newer. Other versions are refused.
    public static let binlogVersion: UInt16 = 4

    private static let serverVersionByteCount = 50
    private static let serverVersionOffset = EventHeader.byteCount + 2
    private static let createdOffset = serverVersionOffset + serverVersionByteCount

    /// The server's version, as `8.4.3`, `5.7.23-log` or `10.11.6-MariaDB`; at most 49 bytes.
    public var serverVersion: String
    /// Seconds since 1970 if the server created the file when it started, else 0. A replica drops its temporary tables if this is not 0.
    public var created: UInt32
    /// Bytes of every event's header.
    public var headerLength: UInt8
    /// For each event type from 1 on, the bytes of the fixed part of its body.
    public var postHeaderLengths: [UInt8]
    /// The checksum at the end of the file's events. Nil if the server is too old to write this field
    /// (``ServerVersion/writesChecksumAlgorithm``): its events have no checksum.
    ///
    /// If the value is not nil, this event itself always ends with a CRC32, even if the other events have no checksum.
    public var checksum: ChecksumAlgorithm?

    public init(
        serverVersion: String, created: UInt32 = 0, headerLength: UInt8 = UInt8(EventHeader.byteCount), postHeaderLengths: [UInt8],
        checksum: ChecksumAlgorithm?
    ) {
        self.serverVersion = serverVersion
        self.created = created
        self.headerLength = headerLength
        self.postHeaderLengths = postHeaderLengths
        self.checksum = checksum
    }

    /// Reads a whole event.
    ///
    /// - Throws: `unsupported` for an unknown binlog version, header length or checksum algorithm, and for a START_V3 event, which begins
    ///   the files of binlog versions 1 and 3.
    public init(decoding event: RawSpan) throws(CodecError) {
        guard try EventHeader(decoding: event).type != .startV3 else {
            throw CodecError(
                .unsupported, at: EventHeader.typeOffset, "binlogs of MySQL 4.1 or older (\(EventType.startV3)) are not supported")
        }
        var reader = ByteReader(try eventBody(event, is: .formatDescription, checksum: .none))
        let version = try reader.uint16()
        guard version == Self.binlogVersion else {
            throw CodecError(
                .unsupported, at: EventHeader.byteCount, "unsupported binlog version \(version) (expected \(Self.binlogVersion))")
        }
        var name = ByteReader(try reader.bytes(Self.serverVersionByteCount))
        serverVersion = try name.nullTerminated().string
        created = try reader.uint32()
        headerLength = try reader.uint8()
        guard Int(headerLength) == EventHeader.byteCount else {
            throw CodecError(
                .unsupported, at: Self.createdOffset + 4,
                "unsupported event header length \(headerLength) (expected \(EventHeader.byteCount))")
        }
        guard ServerVersion(parsing: serverVersion).writesChecksumAlgorithm else {
            checksum = nil
            postHeaderLengths = reader.rest().array
            return
        }
        let trailer = 1 + ChecksumAlgorithm.crc32.byteCount
        postHeaderLengths = try reader.bytes(reader.remaining - trailer).array
        let number = try reader.uint8()
        guard let algorithm = ChecksumAlgorithm(rawValue: number) else {
            throw CodecError(.unsupported, at: event.byteCount - trailer, "unknown checksum algorithm \(number)")
        }
        checksum = algorithm
    }

    /// Checks the CRC32 of a whole event, if the event says that its file has checksums.
    ///
    /// A server changes this event when it sends it, and computes the CRC32 again only if the file has checksums (`send_format_description_event`
    /// in sql/rpl_binlog_sender.cc). So in a dump, a relay log or a copy of a file without checksums, a wrong one is not damage.
    ///
    /// - Throws: `checksumMismatch`, and the errors of ``init(decoding:)``.
    package static func verify(_ event: RawSpan) throws(CodecError) {
        guard let checksum = try FormatDescriptionEvent(decoding: event).checksum else { return }
        if checksum == .none {
            // The byte that names the algorithm may be the damaged one.
            var original = event.array
            original[original.count - ChecksumAlgorithm.crc32.byteCount - 1] = ChecksumAlgorithm.crc32.rawValue
            guard (try? verifyChecksum(event: original.span.bytes)) != nil else { return }
        }
        try verifyChecksum(event: event)
    }

    /// Bytes of the fixed part of the body of `type` events; nil if the server did not know the type.
    public func postHeaderLength(of type: EventType) -> UInt8? {
        let index = Int(type.rawValue) - 1
        return postHeaderLengths.indices.contains(index) ? postHeaderLengths[index] : nil
    }

    /// Whether both events describe the same format of the events after them. Fields without an effect on the format may differ.
    public func hasSameFormat(as other: FormatDescriptionEvent) -> Bool {
        serverVersion == other.serverVersion && headerLength == other.headerLength && postHeaderLengths == other.postHeaderLengths
            && checksum == other.checksum
    }
}

extension FormatDescriptionEvent {
    /// The post-header lengths of MySQL 8.0 to 9.7 for types 1 to 42. They include row events of version 1, which 8.4 no longer knows.
    public static let currentPostHeaderLengths: [UInt8] = [
        0, 13, 0, 8, 0, 0, 0, 0, 4, 0, 4, 0, 0, 0, 99, 0, 4, 26, 8, 0, 0, 0, 8, 8, 8, 2, 0, 0, 0, 10, 10, 10, 42, 42, 0, 18, 52, 0, 10, 40,
        0, 0,
    ]

    /// Appends the event, for a new file or for a connection.
    ///
    /// ``checksum`` decides whether the event has a checksum. `envelope.checksum` is ignored.
    public func encode(in envelope: EventEnvelope, into bytes: inout [UInt8]) {
        var envelope = envelope
        envelope.checksum = checksum == nil ? .none : .crc32
        envelope.encode(.formatDescription, into: &bytes) { body in
            body.append(littleEndian: Self.binlogVersion)
            let name = serverVersion.utf8.prefix(Self.serverVersionByteCount - 1)
            body.append(contentsOf: name)
            body.append(contentsOf: repeatElement(0, count: Self.serverVersionByteCount - name.count))
            body.append(littleEndian: created)
            body.append(headerLength)
            body.append(contentsOf: postHeaderLengths)
            if let checksum { body.append(checksum.rawValue) }
        }
    }

    /// Appends a copy of an event with the changes that a server makes before it sends one: it clears the in-use flag, sets the fields
    /// below, and computes the checksum again if the event has one.
    ///
    /// - Parameters:
    ///   - event: A whole event that ``init(decoding:)`` reads.
    ///   - created: If this is not 0, consumers drop their temporary tables and open transactions.
    ///   - endPosition: 0 if a dump begins in the middle of the file.
    ///   - serverID: The id of the server that sends the event; nil keeps the id in the event.
    public static func encode(
        rewriting event: RawSpan, created: UInt32, endPosition: UInt32, serverID: UInt32? = nil, into bytes: inout [UInt8]
    ) throws(CodecError) {
        let description = try FormatDescriptionEvent(decoding: event)
        var header = try EventHeader(decoding: event)
        header.flags.remove(.binlogInUse)
        header.endPosition = endPosition
        header.serverID = serverID ?? header.serverID
        let start = bytes.count
        header.encode(into: &bytes)
        bytes.append(event.extracting(EventHeader.byteCount..<event.byteCount))
        bytes.store(littleEndian: created, at: start + createdOffset)
        guard description.checksum != nil else { return }
        let end = bytes.count - ChecksumAlgorithm.crc32.byteCount
        bytes.store(littleEndian: eventChecksum(of: bytes.span.bytes.extracting(start..<end)), at: end)
    }
}
