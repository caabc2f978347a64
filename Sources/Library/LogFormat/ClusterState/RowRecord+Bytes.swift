import Common

/// The encoding of a ``RowRecord`` as tagged fields. Servers are in the order of their UUIDs, so that equal records have equal bytes.
extension RowRecord {
    private enum Tag {
        static let percent: UInt16 = 1, skip: UInt16 = 2, result: UInt16 = 3, pass: UInt16 = 4, lastPassNumber: UInt16 = 5
        static let requested: UInt16 = 6
    }

    func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        writer.field(Tag.percent, policy.percent)
        for pattern in policy.skip { writer.field(Tag.skip, pattern) }
        for (uuid, result) in results.sorted(by: { $0.key < $1.key }) { writer.field(Tag.result, result.encoded(of: uuid)) }
        if let pass { writer.field(Tag.pass, pass.encoded()) }
        writer.field(Tag.lastPassNumber, lastPassNumber)
        if isPassRequested { writer.field(Tag.requested, true) }
        return writer.bytes
    }

    init(decoding bytes: RawSpan) throws(CodecError) {
        self.init()
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.percent: policy.percent = try fields.integer(value)
            case Tag.skip: policy.skip.append(value.string)
            case Tag.result:
                let (uuid, result) = try Result.decode(value)
                results[uuid] = result
            case Tag.pass: pass = try Pass(decoding: value)
            case Tag.lastPassNumber: lastPassNumber = try fields.integer(value)
            case Tag.requested: isPassRequested = try fields.integer(value) != 0
            default: throw fields.unknownField()
            }
        }
    }
}

extension RowRecord.Result {
    private enum Tag {
        static let serverUUID: UInt16 = 1, comparedAt: UInt16 = 2, difference: UInt16 = 3, hasUnlisted: UInt16 = 4, accepted: UInt16 = 5
        static let hadFilter: UInt16 = 6, unlisted: UInt16 = 7, unproven: UInt16 = 8, missingObjects: UInt16 = 9, retry: UInt16 = 10
    }

    fileprivate func encoded(of serverUUID: String) -> [UInt8] {
        var writer = TaggedFieldWriter()
        writer.field(Tag.serverUUID, serverUUID)
        writer.field(Tag.comparedAt, comparedAt)
        for difference in differences { writer.field(Tag.difference, difference.encoded()) }
        if hasUnlisted { writer.field(Tag.hasUnlisted, true) }
        for difference in accepted { writer.field(Tag.accepted, difference.encoded()) }
        if hadFilter { writer.field(Tag.hadFilter, true) }
        if tally.unlisted > 0 { writer.field(Tag.unlisted, tally.unlisted) }
        if tally.unproven.count > 0 { writer.field(Tag.unproven, tally.unproven.encoded()) }
        if tally.missingObjects.count > 0 { writer.field(Tag.missingObjects, tally.missingObjects.encoded()) }
        for table in tally.retries { writer.field(Tag.retry, table.encoded()) }
        return writer.bytes
    }

    fileprivate static func decode(_ bytes: RawSpan) throws(CodecError) -> (serverUUID: String, result: Self) {
        var (serverUUID, result) = ("", Self())
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.serverUUID: serverUUID = value.string
            case Tag.comparedAt: result.comparedAt = try fields.integer(value)
            case Tag.difference: result.differences.append(try RowRecord.Difference(decoding: value))
            case Tag.hasUnlisted: result.hasUnlisted = try fields.integer(value) != 0
            case Tag.accepted: result.accepted.append(try RowRecord.Difference(decoding: value))
            case Tag.hadFilter: result.hadFilter = try fields.integer(value) != 0
            case Tag.unlisted: result.tally.unlisted = try fields.integer(value)
            case Tag.unproven: result.tally.unproven = try RowRecord.Remarks(decoding: value)
            case Tag.retry: result.tally.retries.append(try TableName(decoding: value))
            case Tag.missingObjects: result.tally.missingObjects = try RowRecord.Remarks(decoding: value)
            default: throw fields.unknownField()
            }
        }
        return (serverUUID, result)
    }
}

extension RowRecord.Pass {
    private enum Tag { static let number: UInt16 = 1, startedAt: UInt16 = 2, server: UInt16 = 3, cursor: UInt16 = 4, percent: UInt16 = 5 }

    fileprivate func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        writer.field(Tag.number, number)
        writer.field(Tag.startedAt, startedAt)
        for (uuid, tally) in servers.sorted(by: { $0.key < $1.key }) {
            // A server's tally is stored as a result that has nothing else.
            var result = RowRecord.Result()
            result.tally = tally
            writer.field(Tag.server, result.encoded(of: uuid))
        }
        writer.field(Tag.cursor, sealedCursor)
        writer.field(Tag.percent, percent)
        return writer.bytes
    }

    fileprivate init(decoding bytes: RawSpan) throws(CodecError) {
        self.init(number: 0, startedAt: 0)
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.number: number = try fields.integer(value)
            case Tag.startedAt: startedAt = try fields.integer(value)
            case Tag.server:
                let (uuid, result) = try RowRecord.Result.decode(value)
                servers[uuid] = result.tally
            case Tag.cursor: sealedCursor = value.array
            case Tag.percent: percent = try fields.integer(value)
            default: throw fields.unknownField()
            }
        }
    }
}

extension RowRecord.Difference {
    private enum Tag { static let table: UInt16 = 1, summary: UInt16 = 2, rowCount: UInt16 = 3, fingerprint: UInt16 = 4, keys: UInt16 = 5 }

    fileprivate func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        writer.field(Tag.table, table.encoded())
        writer.field(Tag.summary, summary)
        writer.field(Tag.rowCount, rowCount)
        writer.field(Tag.fingerprint, fingerprint)
        writer.field(Tag.keys, sealedKeys)
        return writer.bytes
    }

    fileprivate init(decoding bytes: RawSpan) throws(CodecError) {
        self.init(table: TableName(database: "", table: ""), summary: "")
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.table: table = try TableName(decoding: value)
            case Tag.summary: summary = value.string
            case Tag.rowCount: rowCount = try fields.integer(value)
            case Tag.fingerprint: fingerprint = try fields.integer(value)
            case Tag.keys: sealedKeys = value.array
            default: throw fields.unknownField()
            }
        }
    }
}

extension RowRecord.Remarks {
    private enum Tag { static let line: UInt16 = 1, count: UInt16 = 2 }

    fileprivate func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        for line in lines { writer.field(Tag.line, line) }
        writer.field(Tag.count, count)
        return writer.bytes
    }

    fileprivate init(decoding bytes: RawSpan) throws(CodecError) {
        self.init()
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.line: lines.append(value.string)
            case Tag.count: count = try fields.integer(value)
            default: throw fields.unknownField()
            }
        }
    }
}

extension TableName {
    private enum Tag { static let database: UInt16 = 1, table: UInt16 = 2 }

    fileprivate func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        writer.field(Tag.database, database)
        writer.field(Tag.table, table)
        return writer.bytes
    }

    fileprivate init(decoding bytes: RawSpan) throws(CodecError) {
        self.init(database: "", table: "")
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.database: database = value.string
            case Tag.table: table = value.string
            default: throw fields.unknownField()
            }
        }
    }
}
