import Common

/// What the events of a round show about one table. It gets the events in their order, and has no IO.
struct LogEvidence {
    /// What the log shows about one key.
    enum Trace: Comparable {
        /// No event has changed its row.
        case untouched
        /// Its row may have changed, and a replica may have kept a wrong part of it.
        case touched
        /// A committed event has the whole row. A strict replica stores that row, or its applier stops.
        case rewritten
    }

    /// A key as row events have it. A part of another type than integers and strings is left out, so it matches every value.
    private typealias LoggedKey = [[UInt8]]

    /// Larger events are not read, so that memory stays bounded.
    static let maxEventBytes: Int = 16 << 20

    private let name: TableName
    private let columnCount: Int
    private let matchedColumns: [ComparedColumn]
    /// Whether a ``LoggedKey`` names exactly one row.
    private let isExact: Bool
    private let key: TableKey?
    private let ancestors: [TableName: Set<Int>]
    private var traces: [LoggedKey: Trace] = [:]
    /// Whether something may have changed any row.
    private var isOpaque = false
    /// The XID of the current transaction, if that is an XA transaction; empty if it cannot be read.
    private var xid: [UInt8]?
    /// The keys whose whole rows each XA transaction has. They are in the log before it is known whether it commits.
    private var uncommitted: [[UInt8]: Set<LoggedKey>] = [:]
    /// Nil until the first FORMAT_DESCRIPTION.
    private var decoder: RowDecoder?
    /// The watched tables of the current transaction, by their ids.
    private var watched: [UInt64: TableName] = [:]

    /// Watches only statements: all DDL if the table's name is empty, and otherwise that which may change the table.
    init(statementsAbout name: TableName) {
        (self.name, columnCount, matchedColumns, isExact, key, ancestors) = (name, 0, [], false, nil, [:])
    }

    /// Watches some rows of a table. For `ancestors`, see ``ComparedTable/ancestors(at:)``.
    init(about keys: [RowKey], of table: ComparedTable, ancestors: [TableName: Set<Int>]) {
        (name, columnCount, key, self.ancestors) = (table.name, table.columns.count, table.keys.first, ancestors)
        matchedColumns = key?.parts.map(\.column).filter(Self.isMatched) ?? []
        isExact = matchedColumns.count == key?.parts.count
        for key in keys { traces[logged(key)] = .untouched }
    }

    /// Whether further events cannot change the evidence.
    var isFinal: Bool { isOpaque }

    /// Whether it has had a FORMAT_DESCRIPTION.
    var knowsFormat: Bool { decoder != nil }

    func trace(of key: RowKey) -> Trace { isOpaque ? .touched : traces[logged(key)] ?? .untouched }

    /// Records that something has happened whose effect is not known.
    mutating func addUnknown() { isOpaque = true }

    /// Adds an event. A row event or a statement above ``maxEventBytes`` may lack its end.
    mutating func add(_ event: RawSpan, header: EventHeader, checksum: ChecksumAlgorithm) throws(CodecError) {
        let isWhole = event.byteCount == Int(header.eventLength)
        switch header.type {
        case .formatDescription: decoder = RowDecoder(format: try FormatDescriptionEvent(decoding: event))
        case .gtid, .gtidTagged: (xid, watched) = (nil, [:])
        case .query: if isWhole { add(statement: try QueryEvent(decoding: event, checksum: checksum).query) } else { addUnknown() }
        case .xaPrepare: if let xid, try XAPrepareEvent(decoding: event, checksum: checksum).isOnePhase { commit(xid) }
        case .incident, .executeLoadQuery: addUnknown()
        case .tableMap where !traces.isEmpty:
            guard let map = try decoder?.addTable(event, checksum: checksum) else { return addUnknown() }
            let table = TableName(database: map.database, table: map.table)
            watched[map.tableID] = table == name || ancestors[table] != nil ? table : nil
        case let type where RowsEvent.action(of: type) != nil && !watched.isEmpty:
            guard let table = watched[try RowsEvent(decodingHead: event, checksum: checksum).tableID] else { return }
            guard isWhole, let plan = try decoder?.plan(for: event, checksum: checksum) else { return addUnknown() }
            var rows = try RowReader(event, event: plan.event, plan: plan.plan)
            while !isOpaque, try rows.next() { add(rows, of: table) }
        default: break
        }
    }

    private mutating func add(statement: RawSpan) {
        guard !statement.spells("BEGIN") else { return }
        let words = StatementWords(statement)
        switch StatementClass(words) {
        case .boundary, .savepoint, .maintenance, .privileges: break
        case .xa: add(step: XAStatement(statement))
        case .account: if name.table.isEmpty { addUnknown() }
        case .definition:
            let text = String(decoding: statement.array, as: UTF8.self).lowercased()
            // Other characters can be written in several ways, by the client's character set and its quotes.
            func mayMention(_ table: String) -> Bool {
                table.isEmpty || !table.allSatisfy { $0.isASCII && !"`\"".contains($0) } || text.utf8.contains(table.lowercased().utf8)
            }
            if ["DATABASE", "SCHEMA"].contains(words[1]) || ([name] + ancestors.keys).contains(where: { mayMention($0.table) }) {
                addUnknown()
            }
        // A statement can change any table through a trigger or a function.
        case .rollback, .other: addUnknown()
        }
    }

    private mutating func add(step: XAStatement?) {
        switch step {
        case .start(let name)?: (xid, uncommitted[name]) = (name, nil)
        case .commit(let name)?: commit(name)
        case .rollback(let name)?: uncommitted[name] = nil
        case nil: if xid == nil { (xid, uncommitted[[]]) = ([], nil) }
        }
    }

    private mutating func commit(_ name: [UInt8]) {
        for key in uncommitted.removeValue(forKey: name) ?? [] { traces[key] = .rewritten }
    }

    private mutating func add(_ row: borrowing RowReader, of table: TableName) {
        let event = row.event
        if event.hasBefore, event.hasAfter {
            for place in ancestors[table] ?? [] where row.afterIndex(of: place) != nil {
                if row.beforeIndex(of: place) == nil
                    || Self.bytes(at: place, in: row, isAfter: false) != Self.bytes(at: place, in: row, isAfter: true)
                {
                    return addUnknown()
                }
            }
        }
        guard table == name else { return }
        guard event.columnCount == columnCount else { return addUnknown() }
        let isFull = (event.hasAfter ? row.afterCount : row.beforeCount) == columnCount && event.action != .partialUpdate
        let trace: Trace = isFull && isExact && xid == nil ? .rewritten : .touched
        var (old, new) = (LoggedKey(), LoggedKey())
        for column in matchedColumns {
            let before = Self.bytes(at: column.place, in: row, isAfter: false)
            let after = Self.bytes(at: column.place, in: row, isAfter: true)
            // An update with a minimal image has the old key, and only the parts of the new one that have changed.
            guard let first = event.hasBefore ? before : after else { return addUnknown() }
            old.append(Self.normalized(first, of: column))
            new.append(Self.normalized(after ?? first, of: column))
        }
        for key in [old, new] {
            guard let known = traces[key] else { continue }
            traces[key] = max(known, trace)
            if isFull, isExact, let xid { uncommitted[xid, default: []].insert(key) }
        }
    }

    /// Nil if the image lacks the column.
    private static func bytes(at place: Int, in row: borrowing RowReader, isAfter: Bool) -> [UInt8]? {
        guard let index = isAfter ? row.afterIndex(of: place) : row.beforeIndex(of: place) else { return nil }
        return isAfter ? row.after(index).bytes.array : row.before(index).bytes.array
    }

    /// The log need not have the value of a generated column.
    private static func isMatched(_ column: ComparedColumn) -> Bool {
        guard !column.isGenerated else { return false }
        return if case .integer = column.kind { true } else { column.kind == .string }
    }

    /// Row events have CHAR and BINARY without their padding.
    private static func normalized(_ bytes: [UInt8], of column: ComparedColumn) -> [UInt8] {
        guard column.type == "char" || column.type == "binary" else { return bytes }
        let padding: [UInt8] = column.type == "binary" ? [0] : [0, UInt8(ascii: " ")]
        return Array(bytes.prefix((bytes.lastIndex { !padding.contains($0) } ?? -1) + 1))
    }

    private func logged(_ values: RowKey) -> LoggedKey {
        zip(key?.parts.map(\.column) ?? [], values).filter { Self.isMatched($0.0) }.map { column, value in
            guard case .integer(let byteCount) = column.kind else { return Self.normalized([UInt8](hexadecimal: value), of: column) }
            var bytes: [UInt8] = []
            bytes.append(littleEndian: UInt64(value) ?? UInt64(bitPattern: Int64(value) ?? 0))
            return Array(bytes.prefix(byteCount))
        }
    }
}
