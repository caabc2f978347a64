import Common
import LogFormat
import LogStore
import MySQLClient

/// A table whose changes are searched for. The case of ASCII letters does not count, because the upstream may ignore it.
package struct WantedTable: Sendable {
    /// What a transaction does to the table.
    package struct Change: Sendable {
        /// The first keywords of the statement, such as `DROP TABLE`; empty if it removes no data or is unknown, and nil for DML.
        package let keywords: String?
        /// For people. It has no values.
        package let summary: String
    }

    /// The most names in a summary.
    private static let maxNames = 5
    /// The largest event that is decompressed.
    private static let maxInnerEventBytes = 16 << 20
    /// A TABLE_MAP event has the table's id and flags before the names.
    private static let namesOffset = EventHeader.byteCount + 8

    private let database: [UInt8]
    /// Nil for all tables of the database.
    private let table: [UInt8]?

    /// - Parameter table: `*` for all tables of the database.
    package init(database: String, table: String) {
        self.database = database.utf8.map(Self.folded)
        self.table = table == "*" ? nil : table.utf8.map(Self.folded)
    }

    private static func folded(_ byte: UInt8) -> UInt8 { (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains(byte) ? byte | 0x20 : byte }

    private func isWanted(database name: some Sequence<UInt8>) -> Bool { name.lazy.map(Self.folded).elementsEqual(database) }

    private func isWanted(table name: some Sequence<UInt8>) -> Bool { table.map(name.lazy.map(Self.folded).elementsEqual) ?? true }

    /// Moves past the next event of an entry.
    ///
    /// - Returns: what the event does to the table, without values; nil if it does nothing.
    fileprivate func change(in reader: inout SegmentReader, _ header: EventHeader, checksum: ChecksumAlgorithm) throws(LogError)
        -> WantedTable.Change?
    {
        var rest = Int(header.eventLength)
        defer { reader.consumePayload(rest) }
        switch header.type {
        case .query, .executeLoadQuery, .tableMap, .transactionPayload: break
        default: return nil
        }
        let count = min(rest, try reader.fillPayload(atLeast: min(rest, SegmentReader.bufferBytes)))
        guard header.type == .transactionPayload else { return change(in: reader.payload(count), header, checksum: checksum) }
        do {
            var used = 0
            var inner = try Self.reader(ofPayload: reader.payload(count), checksum: checksum, offset: &used)
            while used < rest {
                reader.consumePayload(used)
                rest -= used
                used = min(rest, try reader.fillPayload())
                var input = ByteReader(reader.payload(used))
                piece: while true {
                    switch try inner.next(&input) {
                    case .event(let header): if let change = change(in: inner.event, header, checksum: .none) { return change }
                    case .needsInput: break piece
                    case .end: return nil
                    }
                }
            }
        } catch let error as LogError { throw error } catch {}
        // It may change the table.
        return Change(keywords: nil, summary: "rows of unknown tables")
    }

    /// - Parameter offset: is set to where the compressed bytes begin in the event.
    private static func reader(
        ofPayload event: RawSpan, checksum: ChecksumAlgorithm, offset: inout Int
    ) throws(CodecError) -> TransactionPayloadReader {
        let payload = try TransactionPayloadEvent(decoding: event, checksum: checksum)
        offset = Int(payload.payloadOffset)
        return try TransactionPayloadReader(payload, maxEventBytes: maxInnerEventBytes)
    }

    /// - Parameter event: the whole event, or its beginning.
    private func change(in event: RawSpan, _ header: EventHeader, checksum: ChecksumAlgorithm) -> WantedTable.Change? {
        switch header.type {
        case .tableMap: return rows(in: event)
        case .query:
            guard let query = try? QueryEvent(decoding: event, checksum: checksum) else { return nil }
            guard let statement = TableStatement(query, isMariaDB: false) else { return change(byOther: query) }
            return change(by: statement, query)
        case .executeLoadQuery:
            guard let load = try? ExecuteLoadQueryEvent(decoding: event, checksum: checksum) else { return nil }
            return change(byOther: load.statement)
        default: return nil
        }
    }

    /// What a statement does that changes no column and no name: DML that was logged as a statement, or DDL about an index.
    private func change(byOther query: borrowing QueryEvent) -> WantedTable.Change? {
        let statementClass = StatementClass(StatementWords(query.query))
        guard statementClass.mayChangeTables else { return nil }
        let (changed, current) = (query.changedTables, query.database.string)
        var found: String?
        func compare(_ name: QueryEvent.Name) {
            let database = name.database.isEmpty ? current : name.database
            guard found == nil, !name.table.isEmpty, isWanted(database: database.utf8), isWanted(table: name.table.utf8) else { return }
            // Without a list of changed tables, the word may be a keyword or a value.
            found = "\(database).\(changed == nil && table == nil ? "*" : name.table)"
        }
        // A statement with several tables does not show which of them it changes.
        if let changed { changed.forEach(compare) } else if statementClass == .other { query.forEachName(compare) }
        guard let found else { return nil }
        let summary = "\(StatementHead(query).kind ?? "a statement") \(found)"
        return statementClass == .other
            ? Change(keywords: nil, summary: "\(summary) (logged as a statement)") : Change(keywords: "", summary: summary)
    }

    private func change(by statement: TableStatement, _ query: borrowing QueryEvent) -> WantedTable.Change? {
        let all =
            statement.tables.map { (name: "\($0).\($1)", isWanted: isWanted(database: $0.utf8) && isWanted(table: $1.utf8)) }
            + statement.databases.map { (name: $0, isWanted: isWanted(database: $0.utf8)) }
        guard all.contains(where: \.isWanted) else { return nil }
        let shown = all.count > Self.maxNames ? Array(all.filter(\.isWanted).prefix(Self.maxNames)) : all
        let names = shown.map(\.name) + (shown.count < all.count ? ["…"] : [])
        let keywords = StatementHead(query).kind
        return Change(keywords: keywords ?? "", summary: "\(keywords ?? "a statement") \(names.joined(separator: ", "))")
    }

    /// Reads only the names of a TABLE_MAP event, because nearly every transaction has one. Each has its length before it, and a zero after it.
    private func rows(in event: RawSpan) -> WantedTable.Change? {
        event.withUnsafeBytes { bytes in
            let first = bytes.dropFirst(Self.namesOffset)
            let database = first.dropFirst().prefix(Int(first.first ?? 0))
            let second = first.dropFirst(database.count + 2)
            let table = second.dropFirst().prefix(Int(second.first ?? 0))
            guard isWanted(database: database), isWanted(table: table) else { return nil }
            return Change(
                keywords: nil, summary: "rows of \(String(decoding: database, as: UTF8.self)).\(String(decoding: table, as: UTF8.self))")
        }
    }
}

extension IndexedSegment {
    /// The first thing that each transaction of a mark does to a table. Aborted beginnings count, too. Blocks while it reads.
    ///
    /// - Throws: ``LogError`` if the file cannot be read or is damaged.
    func changes(of table: WantedTable, inMark number: Int) throws(LogError) -> [GTID: WantedTable.Change] {
        let place = index.marks[number].place
        let last = min(index.end(ofMark: number).index - 1, visibleIndex)
        var reader = SegmentReader(segment: segment, at: place.offset, index: place.index)
        var changes: [GTID: WantedTable.Change] = [:]
        /// The transaction that is being read, until it has changed the table.
        var open: GTID?
        while let entry = try reader.nextEntry(through: last) {
            guard entry.kind == .events else { continue }
            while try reader.verifyPayload() > 0 {}
            while reader.payloadRemaining > 0 {
                let header = try reader.nextEventHeader()
                guard let gtid = open, !header.type.opensGroup else {
                    open = try nextEvent(&reader)?.1.gtid
                    continue
                }
                if let change = try table.change(in: &reader, header, checksum: segment.checksum) { (changes[gtid], open) = (change, nil) }
            }
        }
        return changes
    }
}
