import Common

/// Events with bodies that tests choose.
extension EventEnvelope {
    /// For events in an entry of a log, which have no positions of their own.
    package static let sample = EventEnvelope(timestamp: 1_700_000_000, serverID: 1, checksum: .crc32)

    package func event(_ type: EventType, _ body: [UInt8] = []) -> [UInt8] {
        var bytes: [UInt8] = []
        encode(type, into: &bytes) { $0 += body }
        return bytes
    }

    /// - Parameter checksum: whether the next events have checksums; nil as before MySQL 5.6.
    package func format(_ serverVersion: String, checksum: ChecksumAlgorithm?) -> [UInt8] {
        var bytes: [UInt8] = []
        FormatDescriptionEvent(
            serverVersion: serverVersion, postHeaderLengths: FormatDescriptionEvent.currentPostHeaderLengths, checksum: checksum
        ).encode(in: self, into: &bytes)
        return bytes
    }

    /// - Parameter rest: what follows the number, such as the logical clock.
    package func gtid(_ number: UInt64, of source: SourceID = .sample, _ rest: [UInt8] = []) -> [UInt8] {
        var body = [0] + source.bytes
        body.append(littleEndian: number)
        return event(.gtid, body + rest)
    }

    package func query(_ text: String, database: String = "") -> [UInt8] {
        var bytes: [UInt8] = []
        QueryEvent.encode(text.utf8, database: database.utf8, in: self, into: &bytes)
        return bytes
    }

    /// Maps a table for the row events after it.
    ///
    /// - Parameters:
    ///   - types: the codes of the columns' types.
    ///   - metadata: what the types have beside their codes, for all columns.
    ///   - nullable: a bitmap of the columns that accept NULL; nil for all.
    ///   - optional: the fields of `binlog_row_metadata`.
    package func table(
        _ id: UInt64, _ database: String, _ name: String, types: [UInt8], metadata: [UInt8] = [], nullable: [UInt8]? = nil,
        optional: [UInt8] = []
    ) -> [UInt8] {
        var body: [UInt8] = []
        body.append(id, byteCount: 6)
        body += [1, 0]
        for name in [database, name] { body += [UInt8(name.utf8.count)] + Array(name.utf8) + [0] }
        body.append(lengthEncoded: UInt64(types.count))
        body += types
        body.append(lengthEncoded: metadata)
        body += nullable ?? [UInt8](repeating: 0xff, count: (types.count + 7) / 8)
        return event(.tableMap, body + optional)
    }

    package func rotate(to file: String, position: UInt64 = 4) -> [UInt8] {
        var bytes: [UInt8] = []
        RotateEvent.encode(fileName: file.utf8, position: position, in: self, into: &bytes)
        return bytes
    }

    package var commit: [UInt8] { event(.xid, [1, 0, 0, 0, 0, 0, 0, 0]) }
}

extension SourceID {
    /// The server that writes the events of the tests.
    package static let sample = SourceID(high: 0x3e11_fa47_71ca_11e1, low: 0x9e33_c80a_a942_9562)
}
