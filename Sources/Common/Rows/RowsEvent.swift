/// The head of a row event: which table, which columns, and where the rows begin.
///
/// These are WRITE, UPDATE and DELETE events of the versions 0, 1 and 2, PARTIAL_UPDATE events, and MariaDB's compressed row events after they
/// have been expanded.
/// Source: `Rows_event` in MySQL's `rows_event.h` and `.cpp`.
public struct RowsEvent: Hashable, Sendable {
    public enum Action: Hashable, Sendable {
        case insert, update, delete
        /// An update whose after image may have a list of changes to a JSON value instead of the whole new value.
        case partialUpdate
    }

    public struct Flags: OptionSet, Hashable, Sendable {
        public var rawValue: UInt16

        @inlinable public init(rawValue: UInt16) { self.rawValue = rawValue }

        /// The last row event of its statement. The statement's table ids are not used after it.
        @inlinable public static var statementEnd: Flags { Flags(rawValue: 1) }
        @inlinable public static var noForeignKeyChecks: Flags { Flags(rawValue: 2) }
        @inlinable public static var relaxedUniqueChecks: Flags { Flags(rawValue: 4) }
        /// The images hold every column.
        @inlinable public static var completeRows: Flags { Flags(rawValue: 8) }
        /// Rows that were changed by a foreign key's cascade have row events of their own. MySQL sets this flag from 9.6 on, unless
        /// innodb_native_foreign_keys is ON.
        @inlinable public static var showsCascades: Flags { Flags(rawValue: 16) }
    }

    public var action: Action
    public var tableID: UInt64
    public var flags: Flags
    /// The partition that the rows are in, for an update the one after it; nil if the table has no partitions.
    public var partition: UInt16?
    /// The partition that the rows were in before an update; nil if the event is not an update of a partitioned table.
    public var sourcePartition: UInt16?
    /// Extra data that NDB Cluster writes: a byte with the length, a byte with the format, then the data. Empty if another storage engine wrote
    /// the rows.
    public var ndbInfo: [UInt8] { lists.ndbInfo }
    public var columnCount = 0
    /// One bit for each column, the first column in the lowest bit: whether the before image has the column. An insert has only an after image,
    /// and these are its columns.
    public var beforeColumns: [UInt8] { lists.beforeColumns }
    /// The same for the after image. It can differ from ``beforeColumns`` only in an update.
    public var afterColumns: [UInt8] { lists.afterColumns }
    private var lists = Lists()
    /// Which bytes of the event are the rows.
    public var rows = 0..<0

    /// One object for all lists, because events are copied often.
    private final class Lists: Hashable, @unchecked Sendable {  // Only the event's initializer changes it.
        var ndbInfo: [UInt8] = []
        var beforeColumns: [UInt8] = []
        var afterColumns: [UInt8] = []

        static func == (left: Lists, right: Lists) -> Bool { left === right || left.all == right.all }

        func hash(into hasher: inout Hasher) { hasher.combine(all) }

        private var all: [[UInt8]] { [ndbInfo, beforeColumns, afterColumns] }
    }

    /// Whether the images of both events hold the same columns.
    public func hasSameColumns(as other: RowsEvent) -> Bool {
        columnCount == other.columnCount
            && (lists === other.lists || beforeColumns == other.beforeColumns && afterColumns == other.afterColumns)
    }

    @inlinable public var hasBefore: Bool { action != .insert }
    @inlinable public var hasAfter: Bool { action != .delete }

    /// What a row event of this type does; nil for every other type.
    @inlinable
    public static func action(of type: EventType) -> Action? {
        switch type {
        case .writeRowsV0, .writeRowsV1, .writeRows: .insert
        case .updateRowsV0, .updateRowsV1, .updateRows: .update
        case .deleteRowsV0, .deleteRowsV1, .deleteRows: .delete
        case .partialUpdateRows: .partialUpdate
        default: nil
        }
    }

    /// Reads the head of a whole event.
    ///
    /// - Parameter postHeaderLength: The post-header length that the file's FORMAT_DESCRIPTION gives for the event's type. Nil means the length
    ///   that today's servers write.
    /// - Throws: ``CodecError`` if the bytes are not a row event.
    public init(decoding event: RawSpan, checksum: ChecksumAlgorithm, postHeaderLength: UInt8? = nil) throws(CodecError) {
        let header = try EventHeader(decoding: event)
        let body = try eventBody(event, header: header, checksum: checksum)
        try self.init(header.type, body: body, bodyByteCount: body.byteCount, postHeaderLength: postHeaderLength)
    }

    /// Reads the head of a row event. The bytes after the head may be missing. If MariaDB compressed the event, ``rows`` are the compressed
    /// bytes.
    public init(decodingHead event: RawSpan, checksum: ChecksumAlgorithm, postHeaderLength: UInt8? = nil) throws(CodecError) {
        let head = try EventHead(decoding: event, checksum: checksum)
        let type = CompressedEventReader.ordinaryType(of: head.header.type) ?? head.header.type
        try self.init(type, body: head.body, bodyByteCount: head.bodyByteCount, postHeaderLength: postHeaderLength)
    }

    private init(_ type: EventType, body: RawSpan, bodyByteCount: Int, postHeaderLength: UInt8?) throws(CodecError) {
        guard let action = Self.action(of: type) else {
            throw CodecError(.invalid, at: EventHeader.typeOffset, "expected a row event, found \(type)")
        }
        var reader = ByteReader(body)
        self.action = action
        tableID = try reader.integer(byteCount: postHeaderLength == 6 ? 4 : 6)
        flags = Flags(rawValue: try reader.uint16())
        if Self.hasExtraData(type) { try decodeExtraData(&reader) }
        let count = try reader.lengthEncodedInteger()
        guard count > 0, count <= UInt64(TableMapEvent.maxColumns) else {
            throw CodecError(.invalid, at: EventHeader.byteCount + reader.offset, "invalid column count \(count) in a row event")
        }
        columnCount = Int(count)
        let bitmapLength = (Int(count) + 7) / 8
        lists.beforeColumns = try reader.bytes(bitmapLength).array
        if action == .update || action == .partialUpdate {
            lists.afterColumns = try reader.bytes(bitmapLength).array
        } else {
            lists.afterColumns = beforeColumns
        }
        let start = EventHeader.byteCount + reader.offset
        rows = start..<EventHeader.byteCount + bodyByteCount
    }

    private static func hasExtraData(_ type: EventType) -> Bool {
        type.rawValue >= EventType.writeRows.rawValue
    }

    /// Reads the variable part of a version 2 header. Its length includes the two bytes of the length itself.
    private mutating func decodeExtraData(_ reader: inout ByteReader) throws(CodecError) {
        let length = Int(try reader.uint16())
        guard length >= 2 else {
            throw CodecError(.invalid, at: EventHeader.byteCount + reader.offset, "invalid extra data length \(length) in a row event")
        }
        var extra = ByteReader(try reader.bytes(length - 2))
        while !extra.isAtEnd {
            switch try extra.uint8() {
            case 0:
                // The length includes the length byte and the format byte.
                let total = Int(try extra.uint8())
                let format = try extra.uint8()
                guard total >= 2 else {
                    throw CodecError(.invalid, at: EventHeader.byteCount + reader.offset, "invalid NDB info length \(total)")
                }
                lists.ndbInfo = [UInt8(total), format] + (try extra.bytes(total - 2).array)
            case 1:
                partition = try extra.uint16()
                if action == .update || action == .partialUpdate { sourcePartition = try extra.uint16() }
            // The length of an unknown kind is not known either, so the rest cannot be read.
            default: extra = ByteReader(extra.rest().extracting(last: 0))
            }
        }
    }
}

extension EventHeader {
    /// The type of a row event, or for a compressed row event, its type after decompression; nil for other events.
    @inlinable public var rowsType: EventType? {
        let ordinary = CompressedEventReader.ordinaryType(of: type) ?? type
        return RowsEvent.action(of: ordinary) == nil ? nil : ordinary
    }
}
