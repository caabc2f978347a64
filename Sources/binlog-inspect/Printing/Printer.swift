import BinlogInput
import Common

/// Prints batches of the input on one thread, into ``Printer/sink``.
struct Printer: ~Copyable {
    /// If the output of one batch reaches this size, the thread waits for its turn to write it.
    static let sinkBytes = 2 << 20

    let options: PrintOptions
    var sink = ByteSink(capacity: sinkBytes)
    /// The transaction of the events that are printed.
    var transaction = TransactionState()
    var summary = RowSummary()

    var writer: ValueWriter
    var scratch = ByteSink(capacity: 1 << 10)
    /// Memory for the session state of a statement, to compare it with the current one.
    var comparison = ByteSink(capacity: 1 << 10)
    /// Converts statements to UTF-8.
    var clientText = ClientText()
    var columns = EventText.Columns()
    var times = TimeWriter()
    // These values are read from the options once, and not for every event: all threads share the objects in the options, which makes
    // access slow.
    /// Whether all rows and statements are printed.
    let selectsAll: Bool
    /// Whether text has a line for every event.
    let showsEveryEvent: Bool
    private let selectsKinds: Bool
    private let selectsThreads: Bool
    let selectsChanges: Bool
    /// Whether all changes of each selected database are selected.
    let selectsWholeDatabases: Bool
    private let hasConditions: Bool
    private let renames: Bool
    /// The details of an event's line, if they were written when the event was read; else empty.
    var details = ByteSink(capacity: 1 << 10)
    private var lastBegin = PrintedBegin()
    var matcher = RowMatcher()
    private var derivedValues: DerivedValues = DerivedValues()
    let followsRows: Bool
    let tellsStory: Bool
    var trail = RowTrail()
    /// The batch that is being printed.
    private(set) var batch: (pipeline: Pipeline, number: UInt64)?
    /// The cells of CSV before the name of a column, and after its new value.
    var csvHead: ByteSink = ByteSink(capacity: 1 << 10)
    var csvTail: ByteSink = ByteSink(capacity: 1 << 10)
    /// The number of lines up to now, if there is a limit.
    var lines: UInt64 = 0

    let triggerMarks: TriggerMarks = TriggerMarks()
    /// SQL that the next statement needs, and that is printed with it.
    var pending = ByteSink(capacity: 1 << 10)
    /// The SQL that set the current state of the session; empty for the state in which rows are changed.
    var sessionState = ByteSink(capacity: 1 << 10)
    /// The current settings of the session for keys and backslashes.
    var checks = SessionChecks()
    var zone: SessionZone
    private(set) var isMariaDB = false
    /// See ``ServerVersion/flagsReferences``.
    private(set) var flagsReferences: Bool = false

    /// The name of the file without its folder, as a JSON string.
    private(set) var fileNameInJSON: [UInt8] = []
    private(set) var file = InspectedFile(path: "")
    /// The offset of the first event that is printed. It is also used for earlier events of the same transaction, because tables are not
    /// altered inside a transaction.
    private var contextOffset: UInt64 = 0
    private var layout = EventLayout(FormatDescriptionEvent(serverVersion: "", postHeaderLengths: [], checksum: nil))
    private var decoder = RowDecoder?.none
    /// The printing of the tables that the decoder knows.
    private(set) var tables = TableCache<TablePrinting>(maxCount: RowDecoder.maxTables, maxWeight: RowDecoder.maxColumns)
    /// The last decoder, while the next file has no format yet.
    private var earlierDecoder: RowDecoder?
    private var sharedTexts: [SharedColumns: ColumnTexts] = [:]
    private var decompressor = CompressedEventReader()

    init(_ options: PrintOptions) {
        self.options = options
        selectsAll = options.rows.isEmpty
        showsEveryEvent = options.format == .text && options.rows.isEmpty
        selectsKinds = !options.rows.changes.isEmpty
        selectsThreads = !options.rows.threads.isEmpty
        selectsChanges = options.rows.conditions.contains { $0.isChange || $0.isOutcome }
        hasConditions = !options.rows.conditions.isEmpty
        selectsWholeDatabases =
            options.rows.tables.isEmpty && options.rows.excludedTables.isEmpty && !options.rows.selectsRows && options.rows.threads.isEmpty
        renames = !options.rewrite.isEmpty
        zone = SessionZone(writers: options.writerZone ?? .serverDefault)
        writer = ValueWriter(writesInt64AsString: options.writesInt64AsString)
        (followsRows, tellsStory) = (options.followsRows, options.tellsStory)
        summary.intervals = IntervalSummary(seconds: options.interval)
        clientText.showsWhole = options.showsWholeStatements
        clientText.accountDatabase = Array(options.accountDatabase.utf8)
        clientText.masksValues = options.redaction != nil
    }

    var path: String { file.path }
    var input: String { file.input }

    // MARK: - Batches

    /// Prints a batch.
    ///
    /// - Throws: ``ToolError`` if an event is damaged. Everything before it has been printed.
    mutating func print(_ work: EventBatch, in pipeline: Pipeline) throws(ToolError) {
        let number = work.number
        sink.drain = { [triggerMarks] bytes in
            work.drainedByteCount += bytes.byteCount
            pipeline.write(bytes, triggerMarks.removeAll(), of: number)
        }
        batch = (pipeline, number)
        defer { (sink.drain, batch) = (nil, nil) }
        enter(work.contextFile ?? work.file)
        details.removeAll()
        triggerMarks.beginBatch()
        // The context has the tables that are still needed.
        transaction.begin()
        let wasEnough = isEnough
        let context = work.context.unsafeBytes
        contextOffset = work.firstOffset
        try print(context.bytes, at: nil)
        enter(work.file)
        if work.isContinued || !context.isEmpty { transaction.offset = work.transactionOffset }
        if work.isContinued {
            if dependsOnCounts { transaction.counts = pipeline.counts(before: work.number) }
            // Without a filter, this line was printed before the first event of the transaction, in an earlier batch.
            if showsEveryEvent || transaction.counts.isIntroduced { transaction.heading.removeAll() }
        } else {
            // Nothing of the context was printed.
            transaction.counts = TransactionState.Counts()
        }
        for item in work.items {
            switch item {
            case .comment(let text): printComment(text)
            case .note(let note): printNote(note)
            case .prologue:
                if options.format == .sql { sink.append(utf8: RedoScript.prologue) }
                if options.format == .csv { sink.append(Self.csvHeading) }
            case .unfinished: if options.format == .sql, !wasEnough { abandonSQL() }
            case .epilogue:
                noteUndecidedXA()
                guard options.format == .sql else { continue }
                settleSQL(wasEnough: wasEnough)
                sink.append(utf8: RedoScript.epilogue)
            case .events(let range, let offset, let isUncommitted):
                guard !isEnough else { continue }
                let events = UnsafeRawBufferPointer(rebasing: work.bytes.unsafeBytes[range])
                try print(events.bytes, at: Place(offset: offset, isUncommitted: isUncommitted))
            }
        }
        if options.format == .sql { settleSQL(wasEnough: wasEnough) }
        if isEnough { pipeline.stop() }
    }

    /// Whether the output for a transaction depends on the output in the batch before.
    private var dependsOnCounts: Bool {
        tellsStory || options.format == .json || options.format == .transactions
            || !selectsAll && (options.format == .text || options.format == .sql)
    }

    private mutating func printComment(_ text: String) {
        switch options.format {
        case .text, .sql, .transactions: printLine(String(text.dropLast()))
        case .json, .summary, .history, .csv: break
        }
    }

    private mutating func printNote(_ note: Note) {
        switch options.format {
        case .text, .sql, .history, .transactions: printLine(note.line)
        case .json: printJSON(note)
        case .csv: printCSV(note: note.text, gtid: note.gtid)
        case .summary: summary.add(note)
        }
    }

    /// Prints text that may have any characters, such as the name of a file, on one line.
    private mutating func printLine(_ text: String) {
        sink.append(utf8: text.onOneLine)
        sink.append("\n")
    }

    private mutating func enter(_ next: InspectedFile) {
        guard next !== file else { return }
        file = next
        var name = ByteSink(capacity: 64)
        name.append(jsonString: next.name)
        fileNameInJSON = name.bytes.array
        tables.removeAll()
        earlierDecoder = decoder.take() ?? earlierDecoder
        let version = ServerVersion(parsing: next.description?.serverVersion ?? "")
        (isMariaDB, flagsReferences) = (version.isMariaDB, version.flagsReferences)
        guard let description = next.description else { return }
        layout = EventLayout(description)
        var decoder = RowDecoder(format: description)
        if let earlier = earlierDecoder.take(), !decoder.inheritColumns(from: earlier) { sharedTexts.removeAll() }
        self.decoder = decoder
    }

    /// The position of printed events.
    struct Place {
        var offset: UInt64
        var isUncommitted: Bool
        /// Whether they are from the compressed event at this position.
        var isInner = false
    }

    /// - Parameter place: the position of the first event; nil for events that are only read.
    private mutating func print(_ events: RawSpan, at place: Place?) throws(ToolError) {
        var cursor = EventCursor(events)
        var place = place
        let checksum = file.checksum
        while true {
            do throws(CodecError) {
                guard let header = try cursor.next() else { return }
                try take(header, cursor.event, place, checksum)
            } catch {
                // Under `source`, the session outlives the script, and its next statement could commit half of the transaction.
                if options.format == .sql, error.code == .unsupported { abandonSQL() }
                throw ToolError(
                    error.code == .unsupported ? .failure : .damaged, file: file.path, offset: place?.offset, error.reason)
            }
            do throws(ToolError) {
                if matcher.hasNearMatch { try options.rows.sightings.checkNearMatch(of: options.rows) }
            } catch {
                if options.format == .sql { abandonSQL() }
                throw error
            }
            place?.offset += UInt64(cursor.event.byteCount)
            if isEnough { return }
        }
    }

    /// Whether the output has the GTID and the statement of rows.
    private var namesTransactions: Bool { options.format == .json || tellsStory || options.format == .transactions }

    /// Whether the limit of lines is reached.
    var isEnough: Bool { options.limit.map { lines >= $0 } ?? false }

    /// The printing of the table that an event maps or changes; nil for other events.
    mutating func table(of header: EventHeader, _ event: RawSpan) -> TablePrinting? {
        guard header.type == .tableMap || header.rowsType != nil else { return nil }
        guard let id = layout.tableID(of: event, header.type) else { return nil }
        return tables.find(id)
    }

    // MARK: - Events

    /// Reads an event, and prints it if it has a place.
    private mutating func take(
        _ header: EventHeader, _ event: RawSpan, _ place: Place?, _ checksum: ChecksumAlgorithm
    ) throws(CodecError) {
        guard renames else { return try takeNamed(header, event, place, checksum) }
        if let renamed = try options.rewrite.renamed(event, checksum: checksum, tableIDByteCount: layout.tableIDByteCount(.tableMap)) {
            try takeNamed(header, renamed.span.bytes, place, checksum)
        } else {
            try takeNamed(header, event, place, checksum)
        }
    }

    /// Reads an event whose database has its new name.
    ///
    /// - Parameter header: the header in the input.
    private mutating func takeNamed(
        _ header: EventHeader, _ event: RawSpan, _ place: Place?, _ checksum: ChecksumAlgorithm
    ) throws(CodecError) {
        switch header.type {
        case .gtid, .anonymousGTID, .gtidTagged: try takeGTID(header, event, place, checksum)
        case .mariaDBGTID: try takeMariaDBGTID(event, place, checksum)
        case .query: try takeQuery(event, header, place, checksum, hasLine: place != nil)
        case .rowsQuery, .annotateRows: try takeRowsQuery(header, event, checksum)
        case .tableMap:
            try takeTableMap(event, at: place?.offset ?? contextOffset, checksum)
            if isMariaDB, !selectsAll, table(of: header, event)?.isWanted == true { transaction.selectedMapCount += 1 }
        case .executeLoadQuery where tellsStory:
            let load = try ExecuteLoadQueryEvent(decoding: event, checksum: checksum)
            transaction.charset = load.statement.clientCharset
            if let place { takeInStory(load.statement, header, place) }
        case .executeLoadQuery where options.format == .text && !selectsAll:
            options.rows.takeHidden(try ExecuteLoadQueryEvent(decoding: event, checksum: checksum).statement, options.rewrite)
        case .executeLoadQuery where options.format == .transactions:
            if let place { add(statement: try ExecuteLoadQueryEvent(decoding: event, checksum: checksum).statement, header, place) }
        case .executeLoadQuery where options.format == .json:
            let load = try ExecuteLoadQueryEvent(decoding: event, checksum: checksum)
            transaction.charset = load.statement.clientCharset
            if let place { printStatement(load.statement, header, place) }
        case _ where tellsStory && header.mayHideChanges: if let place { recordLoss(header.type, at: place) }
        default: if options.format == .sql { try takeForSQL(header, event, place, checksum) }
        }
        if transaction.offset == nil { transaction.offset = place?.offset }
        if transaction.time == nil { transaction.time = header.commitTime(recorded: transaction.commitTime) }
        if let place, options.format == .text { try printEvent(header, event, place, checksum) }
        if let place, header.type == .incident || header.type == .partialRowData { try takeLoss(header, event, place, checksum) }
        if RowsEvent.action(of: header.type) != nil {
            try takeRows(header, event, place, checksum)
        } else if CompressedEventReader.ordinaryType(of: header.type) != nil {
            try takeCompressed(event, place, checksum)
        } else if header.type == .transactionPayload {
            try takePayload(event, place, checksum)
        } else if let place, header.type == .xid || header.type == .xaPrepare {
            try printCommit(header, event, place, checksum)
        }
    }

    private mutating func takeGTID(
        _ header: EventHeader, _ event: RawSpan, _ place: Place?, _ checksum: ChecksumAlgorithm
    ) throws(CodecError) {
        let group = try GTIDEvent(decoding: event, checksum: checksum)
        transaction.begin()
        transaction.isAnnounced = true
        if namesTransactions { group.gtid?.appendText(to: &transaction.gtid) }
        transaction.commitTime = group.commitTime
        transaction.hasLostThread = TransactionHead(header, group).isReplicated(loggedBy: file.serverID)
        if options.format == .text || options.format == .sql { EventText.appendTransaction(group, with: &times, to: &transaction.heading) }
        if showsEveryEvent, place != nil { EventText.appendDetails(group, to: &details) }
    }

    private mutating func takeMariaDBGTID(_ event: RawSpan, _ place: Place?, _ checksum: ChecksumAlgorithm) throws(CodecError) {
        let group = try MariaDBGTIDEvent(decoding: event, checksum: checksum)
        transaction.begin()
        clientText.isInAccountDatabase = false
        // The event stands for BEGIN, or there is no BEGIN. So the next QUERY event does not begin another transaction.
        transaction.isAnnounced = true
        if namesTransactions { group.gtid.appendText(to: &transaction.gtid) }
        transaction.threadID = group.threadID
        if options.format == .transactions { transaction.isInside = !group.flags.contains(.standalone) }
        if options.format == .text || options.format == .sql { EventText.appendTransaction(group.gtid, to: &transaction.heading) }
        guard options.format == .sql, !group.flags.contains(.standalone) else { return }
        if group.flags.contains(.preparedXA) { group.appendXID(to: &transaction.xid) }
        open(transaction.xid.isEmpty ? RedoScript.begin : Array("XA START ".utf8) + transaction.xid, place)
    }

    /// Keeps the statement for the rows after it. A statement that is too long for the context of later batches is not kept at all, so
    /// that all of its rows have the same output.
    private mutating func takeRowsQuery(
        _ header: EventHeader, _ event: RawSpan, _ checksum: ChecksumAlgorithm
    ) throws(CodecError) {
        transaction.forgetStatement()
        guard namesTransactions, event.byteCount <= TransactionContext.maxStatementBytes else { return }
        if header.type == .rowsQuery {
            keep(query: try RowsQueryEvent(decoding: event, checksum: checksum).text)
        } else {
            keep(query: try AnnotateRowsEvent(decoding: event, checksum: checksum).text)
        }
    }

    private mutating func keep(query: RawSpan) {
        scratch.removeAll()
        let isWhole = clientText.append(converting: query, from: charset, to: &scratch)
        transaction.query.append(contentsOf: scratch.unsafeBytes)
        if !isWhole { transaction.queryBytes.append(query) }
    }

    private static func isBegin(_ statement: RawSpan) -> Bool {
        if statement.spells("BEGIN") { return true }
        // The first letter rules out most DDL.
        switch statement.isEmpty ? " " : Unicode.Scalar(statement.byte(at: 0)) {
        case "A", "C", "D", "a", "c", "d": return false
        default: break
        }
        let words = StatementWords(statement)
        return words.first == "BEGIN" || words.first == "START" || words.first == "XA" && (words[1] == "START" || words[1] == "BEGIN")
    }

    /// The character set of statements whose event does not name one.
    var charset: Charset { transaction.charset == .unknown ? options.statementCharset : transaction.charset }

    /// - Parameter hasLine: Whether the line of the event is still to be printed.
    private mutating func takeQuery(
        _ event: RawSpan, _ header: EventHeader, _ place: Place?, _ checksum: ChecksumAlgorithm, hasLine: Bool = false
    ) throws(CodecError) {
        if hasLine, showsEveryEvent, transaction.isAnnounced, let thread = lastBegin.appendDetails(of: event, checksum, to: &details) {
            transaction.isAnnounced = false
            transaction.threadID = thread
            transaction.charset = lastBegin.charset
            clientText.isInAccountDatabase = false
            return
        }
        let query = try QueryEvent(decoding: event, checksum: checksum)
        let thread = hasLine && showsEveryEvent ? EventText.appendQuery(query, with: &clientText, to: &details) : nil
        // Old servers do not write a GTID event before BEGIN, or before a statement that is a transaction of its own.
        if !transaction.isAnnounced, Self.isBegin(query.query) || options.format == .transactions && !transaction.isInside {
            transaction.begin()
        }
        if transaction.hasLostThread, transaction.isAnnounced { transaction.hasLostThread = query.query.spells("BEGIN") }
        transaction.isAnnounced = false
        transaction.threadID = UInt64(query.threadID)
        clientText.enter(database: query.database)
        if options.format != .sql, options.format != .summary { transaction.charset = clientText.charset(of: query) }
        if options.format == .sql { return try printSQLStatement(query, header, place) }
        if options.format == .transactions {
            if Self.isBegin(query.query) { transaction.isInside = true } else if let place { add(statement: query, header, place) }
        }
        if tellsStory, let place { return takeInStory(query, header, place) }
        guard let place, options.format == .json || options.format == .text else { return }
        if let thread, query.query.spells("BEGIN"), !clientText.isInAccountDatabase {
            lastBegin.take(event, query, checksum, details: details, thread: thread, transaction.charset)
        }
        if renames, let kind = ChangeKind(StatementWords(query.query)), isWanted(query, kind) {
            options.rewrite.look(at: query)
        }
        if options.format == .json { printStatement(query, header, place) }
    }

    /// Reads an event that only SQL output needs.
    private mutating func takeForSQL(
        _ header: EventHeader, _ event: RawSpan, _ place: Place?, _ checksum: ChecksumAlgorithm
    ) throws(CodecError) {
        switch header.type {
        case .intvar: takePending(try IntvarEvent(decoding: event, checksum: checksum))
        case .rand: takePending(try RandEvent(decoding: event, checksum: checksum))
        case .userVar: try takePending(UserVariableEvent(decoding: event, checksum: checksum))
        case .xid: if place != nil { endSQL(RedoScript.commit) }
        case .xaPrepare: if place != nil { try endXA(event, checksum) }
        case .executeLoadQuery:
            let load = try ExecuteLoadQueryEvent(decoding: event, checksum: checksum)
            guard options.rows.wants(thread: UInt64(load.statement.threadID)) else { return }
            try refuseLoad(database: load.statement.database, "\(header.type)")
            if place != nil { try checkOmitted(load.statement, .statement) }
        case .load, .newLoad, .createFile:
            try refuseLoad(database: LoadEvent(decoding: event, checksum: checksum).database, "\(header.type)")
        case .incident: throw CodecError(.unsupported, at: 0, "incident event: the server lost events here, and SQL cannot replace them")
        case .partialRowData:
            throw CodecError(
                .unsupported, at: 0,
                "a fragmented row event cannot be written as SQL; exclude its transaction, or apply it with mysqlbinlog")
        case _ where header.mayHideChanges:
            throw CodecError(
                .unsupported, at: 0,
                "an event of unknown type (\(header.type.rawValue)) cannot be written as SQL; exclude its transaction, or apply it with mysqlbinlog"
            )
        default: break
        }
    }

    /// Prints or counts an event that reports lost changes, or that has changes which cannot be printed as rows.
    private mutating func takeLoss(
        _ header: EventHeader, _ event: RawSpan, _ place: Place, _ checksum: ChecksumAlgorithm
    ) throws(CodecError) {
        if tellsStory { recordLoss(header.type, at: place) }
        switch options.format {
        case .text, .sql: break
        case .json: try printLossInJSON(header, event, place, checksum)
        case .summary: summary.add(lossOf: header.type)
        case .csv: printCSV(note: "\(header.type) at \(place.offset): changes were lost or cannot be shown", gtid: nil)
        case .history, .transactions:
            sink.append("# note: ")
            sink.append(text: "\(header.type) at \(place.offset):")
            try EventText.appendDetails(header, head: event, checksum: checksum, with: &clientText, to: &sink)
            sink.append("\n")
        }
    }

    private mutating func takeTableMap(_ event: RawSpan, at offset: UInt64, _ checksum: ChecksumAlgorithm) throws(CodecError) {
        if let known = try decoder?.knownTable(event, checksum: checksum), tables.find(known) != nil { return }
        let table = try decoder?.addTable(event, checksum: checksum) { [options, file] map in
            guard options.schema != nil || file.created != nil || options.writerZone != nil,
                Self.selectedName(of: map, at: offset, in: file, options) != nil
            else { return }
            if !options.isForScripts { file.created?.complete(&map, at: file.place.order(at: offset)) }
            options.schema?.complete(&map, at: file.place.order(at: offset))
            if options.format == .sql, options.schema?.markUses(in: &map) != true, options.writerZone != nil { map.markAllTimestamps() }
        }
        guard let table else { return }
        let counts = options.format == .summary ? summary.counts(of: table) : nil
        let shared = decoder?.sharedColumns(of: table.tableID)
        let texts = shared.flatMap { sharedTexts[$0] } ?? ColumnTexts(table.columns)
        if let shared { sharedTexts[shared] = texts }
        let printing = printing(of: table, texts, at: offset, counts: counts)
        tables.insert(printing, for: table.tableID, weight: shared == nil || printing.sql != nil ? table.columns.count : 1)
    }

    private mutating func takeCompressed(_ event: RawSpan, _ place: Place?, _ checksum: ChecksumAlgorithm) throws(CodecError) {
        // The decompressor is moved out of the printer, so that its event can be borrowed while the printer changes.
        var decompressor = CompressedEventReader()
        swap(&decompressor, &self.decompressor)
        defer { swap(&decompressor, &self.decompressor) }
        try decompressor.decompress(event, checksum: checksum)
        let header = try EventHeader(decoding: decompressor.event)
        if header.type == .query {
            if place != nil { try printPendingLine(ofStatement: decompressor.event) }
            try takeQuery(decompressor.event, header, place, .none)
        } else {
            try takeRows(header, decompressor.event, place, .none)
        }
    }

    private mutating func takePayload(_ event: RawSpan, _ place: Place?, _ checksum: ChecksumAlgorithm) throws(CodecError) {
        let payload = try TransactionPayloadEvent(decoding: event, checksum: checksum)
        var place = place
        place?.isInner = true
        var reader = try TransactionPayloadReader(payload)
        var input = ByteReader(payload.payload)
        while !isEnough, case .event(let header) = try reader.next(&input) {
            try take(header, reader.event, place, .none)
        }
    }

    private mutating func takeRows(
        _ header: EventHeader, _ event: RawSpan, _ place: Place?, _ checksum: ChecksumAlgorithm
    ) throws(CodecError) {
        guard let place else { return }
        guard let head = try decoder?.head(of: event, checksum: checksum) else { return }
        let id = head.event.tableID
        guard let table = tables.find(id) else { throw CodecError(.invalid, at: 0, "missing TABLE_MAP for rows of table id \(id)") }
        let action = head.event.action
        var isWanted = table.isWanted && (!selectsKinds || options.rows.wants(action.kind))
        if selectsThreads, isWanted || table.lacksNames {
            guard let thread = transaction.clientThread else {
                throw CodecError(.unsupported, at: 0, transaction.hasLostThread ? RowFilter.replicatedThread : RowFilter.unknownThread)
            }
            isWanted = options.rows.wants(thread: thread) && isWanted
        }
        if selectsChanges, action.kind == .update, transaction.clientThread.map(options.rows.wants(thread:)) != false {
            try checkChanges(head.decoded(event, checksum: checksum), table)
        }
        let cascade =
            mayCascade(from: table, header) ? try cascade(in: event, head.decoded(event, checksum: checksum), head.plan, table) : nil
        if let cascade { try handle(cascade, of: table) }
        if isWanted, table.awaitsRedaction {
            options.redaction?.recordRows()
            table.awaitsRedaction = false
        }
        if followsRows, table.isWanted, !isWanted {
            // A change that is left out may give the row a new key.
            var rows = try RowReader(event, event: head.decoded(event, checksum: checksum), plan: head.plan)
            while try rows.next() { _ = isMatch(rows, table) }
        }
        if options.format == .summary, !hasConditions, head.hasOneRow(event, checksum: checksum) {
            if isWanted { count(1, action, table, byteCount: event.byteCount) }
        } else {
            var rows = try RowReader(event, event: head.decoded(event, checksum: checksum), plan: head.plan)
            switch options.format {
            case .text: if isWanted { try printText(&rows, table) }
            case .json: try printJSON(&rows, table, header, place, isWanted: isWanted)
            case .sql where isWanted && table.misspeltRule != nil: throw Self.stop(atRule: table.misspeltRule ?? "", table.name.database)
            case .sql: if isWanted { try printSQL(&rows, table, cascades: cascade != nil) }
            case .summary: if isWanted { count(try matchCount(&rows, table), action, table, byteCount: event.byteCount) }
            case .transactions: if isWanted { try add(&rows, table) }
            case .csv: if isWanted { try printCSV(&rows, table, header, place) }
            case .history: if isWanted { try printHistory(&rows, table, header, place) }
            }
        }
        guard head.event.flags.contains(.statementEnd) else { return }
        transaction.forgetStatement()
    }

    /// - Throws: `unsupported` if it is not known which rows of an update `--changed` selects.
    private func checkChanges(_ event: RowsEvent, _ table: TablePrinting) throws(CodecError) {
        let nameless = "has no column names, which --changed requires; add --schema, use a column number such as @1, or use --table"
        guard let reason = table.lacksNames ? nameless : table.condition?.obstacleToChanges(in: event) else { return }
        throw CodecError(.unsupported, at: 0, "a change to \(String(decoding: table.textName, as: UTF8.self)) \(reason)")
    }

    /// Whether a statement that is logged as text is selected.
    ///
    /// - Parameter isShownAnyway: whether only `--thread` and the excluding filters can leave it out.
    func isWanted(_ query: borrowing QueryEvent, _ kind: ChangeKind, isShownAnyway: Bool = false) -> Bool {
        if selectsThreads, !options.rows.wants(thread: UInt64(query.threadID)) { return false }
        // A script for the rows of a table must not drop or alter tables.
        let isShown = kind == .ddl && options.format != .sql && options.rows.shows(definition: query, options.rewrite)
        guard options.rows.wants(statement: kind, database: query.database) || isShown || isShownAnyway else {
            if kind == .ddl {
                options.rows.takeHidden(definition: query, options.rewrite)
            } else {
                options.rows.takeHidden(query, options.rewrite)
            }
            return false
        }
        return options.rows.exclusion(of: query, options.rewrite) != .everything
    }

    /// Whether `--where` selects the row. Each format asks this before it prints a row, so the row's masks are set here.
    mutating func isMatch(_ rows: borrowing RowReader, _ table: TablePrinting) -> Bool {
        if !table.redacted.isEmpty { table.hidden = derivedValues.hiddenColumns(in: rows, of: table) }
        guard hasConditions else { return table.isWanted }
        guard let condition = table.condition else { return false }
        return followsRows && !condition.comparedColumns.isEmpty ? follows(rows, table, condition) : matcher.matches(rows, condition)
    }

    /// The number of rows of an event that `--where` selects.
    private mutating func matchCount(_ rows: inout RowReader, _ table: TablePrinting) throws(CodecError) -> UInt64 {
        var count: UInt64 = 0
        if hasConditions {
            while try rows.next() { if isMatch(rows, table) { count += 1 } }
        } else {
            while try rows.nextRanges() { count += 1 }
        }
        return count
    }

    /// Adds the selected rows of an event to the summary.
    private mutating func count(_ count: UInt64, _ action: RowsEvent.Action, _ table: TablePrinting, byteCount: Int) {
        guard count > 0 else { return }
        if let counts = table.counts { summary.add(count, action, byteCount: UInt64(byteCount), to: counts) }
        summary.intervals.add(rows: count, action, at: transaction.time ?? 0)
    }
}

extension RowsEvent.Action {
    var kind: ChangeKind {
        switch self {
        case .insert: .insert
        case .update, .partialUpdate: .update
        case .delete: .delete
        }
    }
}

extension EventHeader {
    /// Whether no known release writes its type, and the server has not marked it as one that a replica may ignore.
    fileprivate var mayHideChanges: Bool { !type.isKnown && !flags.contains(.ignorable) }
}
