import Common
import MySQLWire
import Testing

/// What a client has received of a dump.
struct ReceivedDump: Equatable {
    var events: [[UInt8]] = []
    var error: ErrorPacket?
    var hasEOF = false

    /// - Parameter isSemiSync: whether two more bytes come before each event.
    init(_ payloads: [ReceivedPayload]?, isSemiSync: Bool = false) throws {
        for bytes in try #require(payloads).map(\.bytes) {
            switch bytes.first {
            case OKPacket.header: events.append(Array(bytes.dropFirst(isSemiSync ? 3 : 1)))
            case ErrorPacket.header: error = try ErrorPacket(decoding: bytes.span.bytes)
            default: hasEOF = true
            }
        }
    }

    var types: [EventType] { events.map { EventType(rawValue: $0[4]) } }

    /// The numbers of the transactions that were begun.
    var numbers: [UInt64] {
        events.filter { $0[4] == EventType.gtid.rawValue }.compactMap {
            try? GTIDEvent(decoding: $0.span.bytes, checksum: .crc32).gtid?.number
        }
    }
}

extension PortClient {
    /// Logs in, and asks for a dump.
    ///
    /// - Parameter statements: what it sends before.
    func dump(_ command: ClientCommand, after statements: [String] = []) throws -> ReceivedDump {
        try #require(logIn())
        _ = ask(RecordedSessions.announcement)
        for statement in statements { _ = ask(.query(Array(statement.utf8))) }
        return try ReceivedDump(ask(command), isSemiSync: statements.contains { $0.contains("semi_sync") })
    }

    /// What has arrived of the dump since the last call.
    func more() throws -> ReceivedDump { try ReceivedDump(payloads(of: output())) }
}
