import BinlogInput
import BinlogReader
import Common

extension Planner {
    /// Takes a statement that is kept, while no change before it is undone. The statement may define a table that is changed later.
    mutating func takeDefinition(_ header: EventHeader, _ walk: inout FileWalk) throws(CodecError) {
        guard !hasAllDefinitions, header.type == .query || header.type == .queryCompressed else { return }
        let (offset, checksum, gtid) = (walk.reader.offset, walk.reader.checksum, transaction.name)
        if header.type == .queryCompressed {
            guard try walk.loadStatement() else { return }
            var expander = CompressedEventReader()
            try expander.decompress(walk.reader.head, checksum: checksum)
            definitions.take(try QueryEvent(decoding: expander.event, checksum: .none), isMariaDB: isMariaDB, at: offset, gtid: gtid)
            return
        }
        // Nearly every statement of a binlog is a BEGIN.
        guard TableStatement.mayConcernTables(try QueryEvent(decoding: walk.reader.head, checksum: checksum).query) else { return }
        _ = try walk.loadStatement()
        definitions.take(try QueryEvent(decoding: walk.reader.head, checksum: checksum), isMariaDB: isMariaDB, at: offset, gtid: gtid)
    }

    /// Takes the event that the reader is at, and reads as much of it as is needed to judge it.
    mutating func take(_ header: EventHeader, _ walk: inout FileWalk, _ input: PlannedInput) throws(CodecError) {
        let checksum = walk.reader.checksum
        switch header.type {
        // The names of its columns may be longer than the head.
        case .tableMap: try walk.loadWhole()
        case .queryCompressed: _ = try walk.loadStatement()
        case .query where !walk.reader.isWhole:
            let definesTables = TableStatement.mayConcernTables(try QueryEvent(decoding: walk.reader.head, checksum: checksum).query)
            if definesTables { _ = try walk.loadStatement() }
        default: break
        }
        try take(header, walk.reader.head, at: walk.reader.offset, input)
    }

    /// Judges the events of a plain transaction, and lists them if it is to be undone.
    ///
    /// - Parameters:
    ///   - cursor: is before the first event. After an error, it is at the event that has caused it.
    ///   - start: the offset of the first event in the file.
    mutating func takePlain(_ cursor: inout EventCursor, at start: UInt64, _ input: PlannedInput) throws(CodecError) {
        let (layout, checksum) = (format.layout, format.checksum)
        var listing = cursor
        var largest = 0
        while let header = try cursor.next() {
            guard !transaction.isKept || !undone.isEmpty else { return }
            largest = max(largest, Int(header.eventLength))
            if selectsThreads { try takeThread(header, cursor.event, checksum) }
            let showsSession = findsScripts && (header.type == .query || header.type == .mariaDBGTID)
            guard header.type == .tableMap || header.type == .xid || header.rowsType != nil || showsSession else { continue }
            let endsStatement = header.endsStatement(cursor.event, layout, checksum)
            try check(header, cursor.event, at: start + UInt64(cursor.start), layout, checksum, endsStatement: endsStatement, input)
        }
        while listsKept, let header = try listing.next() {
            list.keep(header, at: start + UInt64(listing.start), endsStatement: header.endsStatement(listing.event, layout, checksum))
        }
        guard !transaction.isKept, !list.blocks.takeWhole(byteCount: cursor.start, largestEvent: largest, at: start) else { return }
        while let header = try listing.next() {
            list.blocks.take(
                header, at: start + UInt64(listing.start), endsStatement: header.endsStatement(listing.event, layout, checksum))
        }
    }

    /// Judges an event of a file, and lists it if it is to be undone.
    ///
    /// - Parameter head: All of a TABLE_MAP and of a statement, unless it is too long to be read; the beginning of other events.
    mutating func take(_ header: EventHeader, _ head: RawSpan, at offset: UInt64, _ input: PlannedInput) throws(CodecError) {
        let endsStatement = header.endsStatement(head, layout, format.checksum)
        try check(header, head, at: offset, layout, format.checksum, endsStatement: endsStatement, input)
        if listsKept { list.keep(header, at: offset, endsStatement: endsStatement) }
        guard !transaction.isKept else { return }
        list.blocks.take(header, at: offset, endsStatement: endsStatement)
        if CompressedEventReader.ordinaryType(of: header.type) != nil {
            list.blocks.noteExpanded(CompressedEventReader.claimedByteCount(head) ?? 0)
        }
    }

    /// Judges an event of a file or of a payload.
    mutating func check(
        _ header: EventHeader, _ head: RawSpan, at offset: UInt64, _ layout: EventLayout, _ checksum: ChecksumAlgorithm,
        endsStatement: Bool, _ input: PlannedInput
    ) throws(CodecError) {
        if header.type == .queryCompressed {
            guard head.byteCount >= Int(header.eventLength) else {
                takeUnreadable("a compressed statement of \(header.eventLength) bytes, which is too large to read", at: offset, input)
                if endsStatement { endStatement(at: offset, input) }
                return
            }
            var expander = CompressedEventReader()
            try expander.decompress(head, checksum: checksum)
            let plain = try EventHeader(decoding: expander.event)
            return try check(plain, expander.event, at: offset, layout, .none, endsStatement: endsStatement, input)
        }
        if selectsThreads { try takeThread(header, head, checksum) }
        if renames, header.type == .tableMap || header.type == .query,
            let renamed = try options.rewrite.renamed(head, checksum: checksum, tableIDByteCount: layout.tableIDByteCount(.tableMap))
        {
            try checkNamed(header, renamed.span.bytes, original: head, at: offset, layout, checksum, endsStatement: endsStatement, input)
        } else {
            try checkNamed(header, head, original: head, at: offset, layout, checksum, endsStatement: endsStatement, input)
        }
    }

    /// Judges an event whose database has its new name.
    ///
    /// - Parameter original: The event as it was. The text of a statement still has the old names.
    private mutating func checkNamed(
        _ header: EventHeader, _ head: RawSpan, original: RawSpan, at offset: UInt64, _ layout: EventLayout, _ checksum: ChecksumAlgorithm,
        endsStatement: Bool, _ input: PlannedInput
    ) throws(CodecError) {
        switch header.type {
        case .tableMap: try takeTable(head, at: offset, layout, checksum, input)
        case .query:
            let isFollowed = try follow(QueryEvent(decoding: original, checksum: checksum), at: offset)
            try takeStatement(QueryEvent(decoding: head, checksum: checksum), isFollowed: isFollowed, at: offset, input)
        case .mariaDBGTID where findsScripts:
            transaction.isReplayed = try !MariaDBGTIDEvent(decoding: head, checksum: checksum).flags.contains(.allowParallel)
        case .xaPrepare:
            if !transaction.isDecidedXA { block(at: offset, input, "an XA PREPARE without its XA START") }
        case .incident: block(at: offset, input, "an INCIDENT event: changes are missing from the binlog here")
        case .executeLoadQuery: try takeLoad(ExecuteLoadQueryEvent(decoding: head, checksum: checksum).statement, at: offset, input)
        case .load, .newLoad, .execLoad:
            takeUnreadable("a LOAD DATA that was logged as a statement", at: offset, input)
        case .partialRowData: block(at: offset, input, "a fragmented row event (\(header.type))")
        default:
            if header.rowsType != nil {
                try takeRows(header, head, at: offset, layout, checksum, input)
            } else if !header.type.isKnown, !header.flags.contains(.ignorable) {
                block(at: offset, input, "an event of unknown type (\(header.type.rawValue))")
            }
        }
        if endsStatement { endStatement(at: offset, input) }
    }
}
