import Common
import MySQLWire

@testable import NodeBase

/// What the source sends on one connection, as a semi-synchronous MySQL server does.
///
/// There is one difference: it begins in the file in which the log ends. MySQL may begin in a later one and leave out a ROTATE event, and
/// ``SegmentFollower`` expects all of them.
struct SourceDump {
    private let source: Source
    private let starts: Int
    /// The last transaction that the dump was asked to leave out.
    private let lastHeld: UInt64
    /// The next item, and the next of its events.
    private var next: (item: Int, event: Int)
    /// The file that was announced last.
    private var file: [UInt8] = []
    /// Where the transactions end that were left out since the last event.
    private var gapEnd: UpstreamPosition?
    private var sequence: UInt8 = 1
    /// The calls of ``packets(atMost:)`` since the last event.
    private var idleTurns = 0
    private static let turnsPerHeartbeat = 8

    init(_ source: Source, from file: [UInt8], without held: GTIDSet) {
        self.source = source
        starts = source.starts
        lastHeld = held.lastNumber(source: Source.id) ?? 0
        next = (source.items.firstIndex { $0.start.file == file } ?? 0, 0)
    }

    /// Whether the server still runs that sends the dump.
    var isOpen: Bool { starts == source.starts }

    /// Whether everything was sent a while ago.
    var isIdle: Bool { idleTurns >= Self.turnsPerHeartbeat }

    /// The next packets. If everything was sent, that is nothing or a heartbeat.
    mutating func packets(atMost limit: Int) -> [UInt8] {
        var bytes: [UInt8] = []
        idleTurns += 1
        for turn in 0..<limit {
            let stored = nextEvent()
            if stored != nil { idleTurns = 0 }
            let isDue = turn == 0 && idleTurns.isMultiple(of: Self.turnsPerHeartbeat)
            guard let (event, needsACK) = stored ?? (isDue ? Self.heartbeat(at: source.items[next.item - 1].end) : nil) else { break }
            var payload: [UInt8] = [0]
            SemiSyncEventPrefix(needsACK: needsACK).encode(into: &payload)
            var writer = PacketWriter(sequence: sequence)
            writer.append(payload + event)
            bytes += writer.bytes
            sequence = needsACK ? SemiSyncEventPrefix.sequenceAfterRequest : writer.sequence
        }
        return bytes
    }

    private static func heartbeat(at end: UpstreamPosition) -> (bytes: [UInt8], needsACK: Bool) {
        var bytes: [UInt8] = []
        HeartbeatEvent.encodeV2(fileName: end.file, position: end.offset, serverID: 1, checksum: .crc32, into: &bytes)
        return (bytes, false)
    }

    private mutating func nextEvent() -> (bytes: [UInt8], needsACK: Bool)? {
        while next.event == 0, next.item < source.items.count, case .transaction(let number) = source.items[next.item].content,
            number <= lastHeld
        {
            gapEnd = source.items[next.item].end
            next.item += 1
        }
        if let end = gapEnd.take() { return Self.heartbeat(at: end) }
        guard next.item < source.items.count else { return nil }
        let item = source.items[next.item]
        guard item.start.file == file else {
            file = item.start.file
            var bytes: [UInt8] = []
            RotateEvent.encode(
                fileName: file, position: item.start.offset, in: .artificial(serverID: 1, checksum: .crc32), into: &bytes)
            return (bytes, false)
        }
        let event = item.events[next.event]
        next.event += 1
        guard next.event == item.events.count else { return (event, false) }
        next = (next.item + 1, 0)
        return (event, source.clients.needsACK(item.end))
    }
}
