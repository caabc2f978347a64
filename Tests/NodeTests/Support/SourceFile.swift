import Common
import MySQLWire
import TestSupport

/// An event of a source's binlog, and its position.
struct SourceEvent {
    var bytes: [UInt8]
    var file: [UInt8]
    var position: UInt64
}

/// Writes the events of a source's binlog file one after the other.
struct SourceFile {
    static let source = SourceID.sample
    static let serverVersion = "8.4.3"

    var name: [UInt8]
    var checksum = ChecksumAlgorithm.crc32
    var serverVersion = SourceFile.serverVersion
    var position: UInt64 = 4
    /// When its events were written.
    var time: UInt32 = 1_700_000_000
    let serverID: UInt32 = 1

    init(_ name: String) { self.name = Array(name.utf8) }

    mutating func event(_ type: EventType, _ body: [UInt8] = [], flags: EventFlags = [], timestamp: UInt32? = nil) -> SourceEvent {
        var envelope = envelope
        envelope.flags = flags
        envelope.timestamp = timestamp ?? time
        return place(envelope.event(type, body))
    }

    mutating func place(_ bytes: [UInt8]) -> SourceEvent {
        defer { position += UInt64(bytes.count) }
        return SourceEvent(bytes: bytes, file: name, position: position)
    }

    private var envelope: EventEnvelope {
        EventEnvelope(timestamp: time, serverID: serverID, position: .startingAt(position), checksum: checksum)
    }

    mutating func format() -> SourceEvent { place(envelope.format(serverVersion, checksum: checksum)) }

    mutating func previousGTIDs(_ set: GTIDSet) -> SourceEvent {
        var bytes: [UInt8] = []
        PreviousGTIDsEvent.encode(encodedSet: set.encoded(), in: envelope, into: &bytes)
        return place(bytes)
    }

    mutating func rotate(to next: String) -> SourceEvent { place(envelope.rotate(to: next)) }

    mutating func query(_ text: String) -> SourceEvent { place(envelope.query(text, database: "shop")) }

    mutating func gtid(_ number: UInt64, type: EventType = .gtid) -> SourceEvent {
        guard type != .gtid else { return place(envelope.gtid(number)) }
        return event(type, [UInt8](repeating: 0, count: 25))
    }

    /// A GTID event of MySQL 8, with the time of the first commit in microseconds.
    mutating func gtid(_ number: UInt64, at time: UInt64, length: UInt8? = nil) -> SourceEvent {
        var body = [0] + SourceFile.source.bytes
        body.append(littleEndian: number)
        body += [2] + [UInt8](repeating: 0, count: 16)
        body.append(time, byteCount: 7)
        if let length { body.append(length) }
        return event(.gtid, body)
    }

    /// GTID, BEGIN, an event of rows for each count of bytes in its body, XID.
    mutating func transaction(_ number: UInt64, rowBytes: [Int] = [100]) -> [SourceEvent] {
        var events = [gtid(number), query("BEGIN")]
        for (index, count) in rowBytes.enumerated() {
            let fill = UInt8(truncatingIfNeeded: number &+ UInt64(index))
            events.append(event(.writeRows, [UInt8](repeating: fill, count: count)))
        }
        events.append(event(.xid, [UInt8](repeating: 9, count: 8)))
        return events
    }

    /// A transaction as MySQL writes it in compressed form, but with the algorithm that changes nothing.
    mutating func compressedTransaction(_ number: UInt64, rowBytes: [Int]) -> [SourceEvent] {
        var inner = SourceFile("")
        inner.checksum = .none
        return compressedTransaction(number, of: inner.transaction(number, rowBytes: rowBytes).dropFirst().flatMap(\.bytes))
    }

    /// - Parameter payload: events without checksums.
    mutating func compressedTransaction(_ number: UInt64, of payload: [UInt8]) -> [SourceEvent] {
        var body: [UInt8] = []
        for (field, value) in [(2 as UInt64, 255 as UInt64), (1, UInt64(payload.count))] {
            var encoded: [UInt8] = []
            encoded.append(lengthEncoded: value)
            body.append(lengthEncoded: field)
            body.append(lengthEncoded: encoded)
        }
        body.append(0)
        return [gtid(number), event(.transactionPayload, body + payload)]
    }

    static func gtid(_ number: UInt64) -> GTID { GTID(source: source, tag: .none, number: number)! }

    static func set(_ ranges: String) -> GTIDSet {
        guard !ranges.isEmpty else { return GTIDSet() }
        return try! GTIDSet(parsing: "\(source):\(ranges)")
    }
}

/// The packets of a dump, as a source sends them.
enum SourceStream {
    static func artificialRotate(_ file: String, position: UInt64 = 4, checksum: ChecksumAlgorithm = .crc32) -> [UInt8] {
        EventEnvelope.artificial(serverID: 1, checksum: checksum).rotate(to: file, position: position)
    }

    static func heartbeat(_ file: String, position: UInt64) -> [UInt8] {
        var bytes: [UInt8] = []
        HeartbeatEvent.encodeV2(fileName: file.utf8, position: position, serverID: 1, checksum: .crc32, into: &bytes)
        return bytes
    }

    static func packets(_ events: [[UInt8]], sequence: UInt8 = 1) -> [UInt8] {
        var writer = PacketWriter(sequence: sequence)
        for event in events { writer.append([0] + event) }
        return writer.bytes
    }
}

/// A payload with the sequence number of its first packet.
struct ReceivedPayload: Hashable {
    var sequence: UInt8
    var bytes: [UInt8]
}

/// Cuts bytes into payloads; nil if they are not whole packets.
func payloads(of bytes: [UInt8]) -> [ReceivedPayload]? {
    var result: [ReceivedPayload] = []
    var offset = 0
    var open: ReceivedPayload?
    while offset < bytes.count {
        guard bytes.count - offset >= 4 else { return nil }
        let length = Int(bytes[offset]) | Int(bytes[offset + 1]) << 8 | Int(bytes[offset + 2]) << 16
        var payload = open ?? ReceivedPayload(sequence: bytes[offset + 3], bytes: [])
        guard bytes.count - offset - 4 >= length else { return nil }
        payload.bytes += bytes[offset + 4..<offset + 4 + length]
        offset += 4 + length
        open = payload
        if length < PacketFraming.maxPacketPayloadBytes {
            result.append(payload)
            open = nil
        }
    }
    return open == nil ? result : nil
}
