import Common
import TestSupport

@testable import Undo

/// A binlog file that is created event by event, with tables `shop`.`<name>` whose columns have one byte.
struct BinlogScript {
    private static let source = SourceID(high: 1, low: 2)

    var bytes = BinlogMagic.plain
    /// The number of the last GTID.
    var number: Int64 = 0
    /// The time of the next events, in seconds since 1970, and their server.
    var time: UInt32 = 100
    var serverID: UInt32 = 1

    /// - Parameter time: When the file was begun, in seconds since 1970.
    init(serverVersion: String = "9.7.4", time: UInt32 = 0) {
        bytes += EventEnvelope(timestamp: time, serverID: 1, position: .startingAt(4), checksum: .crc32).format(
            serverVersion, checksum: .crc32)
    }

    /// One transaction that inserts one row.
    static var oneInsert: BinlogScript {
        var script = BinlogScript()
        script.begin()
        script.table(1, "a")
        script.rows(.writeRows, 1, [[1]])
        script.commit()
        return script
    }

    /// For the next event.
    var envelope: EventEnvelope {
        EventEnvelope(timestamp: time, serverID: serverID, position: .startingAt(UInt64(bytes.count)), checksum: .crc32)
    }

    mutating func add(_ type: EventType, _ body: [UInt8], flags: EventFlags = []) {
        var envelope = envelope
        envelope.flags = flags
        bytes += envelope.event(type, body)
    }

    /// A GTID event of the next number.
    mutating func gtid() {
        number += 1
        bytes += envelope.gtid(UInt64(bitPattern: number), of: Self.source)
    }

    mutating func query(_ text: String, database: String = "shop") { bytes += envelope.query(text, database: database) }

    mutating func begin() {
        gtid()
        query("BEGIN")
    }

    mutating func commit() { add(.xid, [7, 0, 0, 0, 0, 0, 0, 0]) }

    /// Replaces the last events with a payload of zstd. They must have fewer than 65,536 bytes.
    ///
    /// - Parameter start: The offset of the first one.
    mutating func compress(from start: Int) {
        var events: [UInt8] = []
        var offset = start
        while offset < bytes.count {
            let length = Int(bytes[offset + 9]) | Int(bytes[offset + 10]) << 8
            let body = Array(bytes[(offset + EventHeader.byteCount)..<(offset + length - 4)])
            let inner = EventEnvelope(timestamp: time, serverID: serverID, checksum: .none)
            events += inner.event(EventType(rawValue: bytes[offset + 4]), body)
            offset += length
        }
        bytes.removeSubrange(start...)
        let packed = CompressedBytes.zstd(events)
        // A length-encoded integer above 250 has three bytes.
        func field(_ type: UInt8, _ value: Int) -> [UInt8] {
            value > 250 ? [type, 3, 0xfc, UInt8(value & 0xff), UInt8(value >> 8)] : [type, 1, UInt8(value)]
        }
        let fields: [[UInt8]] = [field(2, 0), field(3, events.count), field(1, packed.count), [0], packed]
        add(.transactionPayload, Array(fields.joined()))
    }

    /// - Parameters:
    ///   - type: The type of all columns; one without metadata.
    ///   - names: The names of the columns, as with binlog_row_metadata=FULL.
    ///   - key: The columns of the primary key, from 0.
    mutating func table(
        _ id: UInt8, _ name: String, columns: Int = 1, of type: ColumnType = .tiny, database: String = "shop", names: [String] = [],
        key: [UInt8] = []
    ) {
        var optional: [UInt8] = []
        if !names.isEmpty {
            let list = names.flatMap { [UInt8($0.utf8.count)] + Array($0.utf8) }
            optional += [1, 1, 0, 4, UInt8(list.count)] + list
        }
        if !key.isEmpty { optional += [8, UInt8(key.count)] + key }
        let types = [UInt8](repeating: type.rawValue, count: columns)
        bytes += envelope.table(UInt64(id), database, name, types: types, nullable: [0], optional: optional)
    }

    /// A row event of version 2.
    ///
    /// - Parameters:
    ///   - columns: Bitmaps: one, or two for an update.
    ///   - flags: flags in addition to the one that ends a statement, as in MySQL 9.7.
    ///   - nulls: A bitmap of the NULLs in each image.
    ///   - images: The bytes of the images, without their bitmaps of NULLs.
    mutating func rows(
        _ type: EventType, _ id: UInt8, isLast: Bool = true, columnCount: Int = 1, columns: [UInt8]? = nil, extra: [UInt8] = [],
        flags: UInt16 = RowsEvent.Flags.showsCascades.rawValue, nulls: UInt8 = 0, _ images: [[UInt8]]
    ) {
        var body: [UInt8] = [id, 0, 0, 0, 0, 0]
        body.append(littleEndian: flags | (isLast ? 1 : 0))
        body.append(littleEndian: UInt16(2 + extra.count))
        body += extra + [UInt8(columnCount)]
        let all = UInt8((1 << columnCount) - 1)
        body += columns ?? (type == .updateRows ? [all, all] : [all])
        for image in images { body += [nulls] + image }
        add(type, body)
    }
}

/// The parts of an event that the tests check.
struct ReadEvent {
    var header: EventHeader
    var bytes: [UInt8]

    var body: [UInt8] { Array(bytes[EventHeader.byteCount..<bytes.count - 4]) }
    /// The id of a TABLE_MAP or a row event.
    var tableID: UInt8 { body[0] }
    var rowFlags: UInt16 { UInt16(body[6]) | UInt16(body[7]) << 8 }

    static func all(_ file: [UInt8]) throws -> [ReadEvent] {
        var events: [ReadEvent] = []
        var cursor = EventCursor(file.span.bytes.extracting(4..<file.count))
        while let header = try cursor.next() { events.append(ReadEvent(header: header, bytes: cursor.event.array)) }
        return events
    }

    /// The table and row events, as `map 1`, `write 1`, `delete 1 end`.
    static func shape(_ file: [UInt8]) throws -> [String] {
        try all(file).compactMap { event in
            switch event.header.type {
            case .tableMap: "map \(event.tableID)"
            case .writeRows: "write \(event.tableID)\(event.rowFlags & 1 == 1 ? " end" : "")"
            case .updateRows: "update \(event.tableID)\(event.rowFlags & 1 == 1 ? " end" : "")"
            case .deleteRows: "delete \(event.tableID)\(event.rowFlags & 1 == 1 ? " end" : "")"
            // The header and the checksum depend on the time, and can have any byte.
            case .query: event.bytes.dropFirst(EventHeader.byteCount).dropLast(4).contains(UInt8(ascii: "@")) ? nil : "begin"
            case .xid: "commit"
            default: nil
            }
        }
    }
}

extension TemporaryFolder {
    /// The output that undoes a script.
    ///
    /// - Parameter isPlain: Whether SQL has only the statements for the rows.
    func undo(_ script: BinlogScript, _ undo: UndoEngine = UndoEngine(output: .binlog), isPlain: Bool = true) throws -> [UInt8] {
        var undo = undo
        undo.isPlain = isPlain
        try undo.undo([try write(script.bytes)], to: path("undo"))
        return try bytes("undo")
    }
}
