import Common

extension TemporaryFolder {
    /// Writes the transactions of a binlog as relay logs with one event each, and returns their paths. The files begin and end as those
    /// of `relay-mariadb-10.11` in the corpus do.
    package func relayLogs(of binlog: [UInt8]) throws -> [String] {
        var events: [(type: EventType, bytes: [UInt8])] = []
        var cursor = EventCursor(binlog.span.bytes.extracting(BinlogMagic.byteCount..<binlog.count))
        while let header = try cursor.next() { events.append((header.type, cursor.event.array)) }
        let source = events[0].bytes
        let format = try FormatDescriptionEvent(decoding: source.span.bytes)
        let others: [EventType] = [.formatDescription, .previousGTIDs, .gtidList, .binlogCheckpoint, .rotate, .stop]
        func name(_ number: Int) -> String { "relay.\(100_000 + number)" }
        return try events.filter { !others.contains($0.type) }.enumerated().map { number, event in
            // The replica's own setting for checksums may differ from the source's.
            var own = EventEnvelope(timestamp: UInt32(number), serverID: 99, checksum: .none)
            own.flags = .relayLog
            let head = BinlogMagic.plain + own.format(format.serverVersion, checksum: ChecksumAlgorithm.none)
            own.checksum = format.checksum ?? .none
            return try write(head + source + event.bytes + own.rotate(to: name(number + 1)), name(number))
        }
    }
}

extension Corpus {
    /// The paths of three consecutive relay logs of a real replica.
    package static func relayLogs(_ name: String) -> [String] { (2...4).map { path("\(name).00000\($0)") } }

    /// Relay logs whose first transaction continues in the second file, and whose second transaction continues in the third.
    package static let dividedRelayLogs = ["relay-mariadb-10.11", "relay-mysql-9.7.4"]
    package static let resentRelayLogs = "relay-resent-mysql-9.7.4"
}
