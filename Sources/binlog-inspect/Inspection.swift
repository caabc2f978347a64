import BinlogInput
import BinlogReader
import Common
import LogFormat
import Terminal

/// Reads the inputs in order, chooses the events that are wanted, and gives them to a ``WorkWriter`` to be printed.
struct Inspection: ~Copyable {
    /// The part of a file that is printed.
    private struct Part {
        /// Events that begin before it are not printed.
        var start: UInt64 = 0
        /// Events that begin at or after it are not printed; nil for the end of the file.
        var stop: UInt64?
        /// Whether a server may have written more after ``stop``, which was not searched for definitions.
        var endsSurvey = false
    }

    let options: InspectOptions
    private let output: ResultFile
    private var writer: WorkWriter
    /// Nil without `--verify`.
    private var check: InputCheck?
    private var definitions: DefinitionFeed?
    private let inputs: InputList
    private var limits: InputLimits
    /// Whether the last file was read to its end.
    private var isAtFileEnd: Bool = false
    /// Whether whole transactions are taken without looking at their GTIDs and times.
    private let takesAll: Bool
    /// Whether there is a filter for transactions, or their GTIDs are recorded.
    private let selectsSome: Bool
    /// Whether the open transaction was in an earlier input.
    private var isRepeated = false
    /// Whether the current file is a binlog that its server has closed, and its last event that is not in a plain transaction.
    private var isClosed = false
    private var lastEvent: EventHeader?
    /// The first problem that did not end the reading.
    private var flaw: ToolError?
    private var misfits: Set<String> = []
    private var hasReportedColumns = false
    /// Transactions that are printed and not committed.
    private var uncommittedCount = 0
    private var hasHeading = false
    /// The part of the next file that is printed.
    private var nextPart = Part()
    /// Whether the current event is printed.
    private var isIncluded = false
    /// Whether the open transaction is selected, but all of its events up to now are before the part of the file that is printed.
    private var isCutOff = false
    /// The transaction that was open at the end of the last file, if that was a relay log.
    private var split: FileWalk.SplitTransaction?
    /// Whether it was noted that the current file has events of a transaction whose beginning was not read.
    private var hasNotedRest = false
    private var matches: TransactionMatches

    init(of arguments: [String], _ options: InspectOptions, output: ResultFile) {
        self.options = options
        self.output = output
        inputs = InputList(arguments, options)
        limits = InputLimits(inputs, options)
        writer = WorkWriter(options, output: output)
        check = options.verify ? InputCheck() : nil
        matches = TransactionMatches(options.filter)
        // The files of one server have no gaps but missing files.
        selectsSome =
            options.asks || options.needsCompleteInputs || options.verify || inputs.mayOverlap || !inputs.hasOnlyFiles
            || options.print.schema?.hasGTIDs == true && !inputs.all.allSatisfy(InputKind.isReadableTwice)
        takesAll = !selectsSome && options.print.format != .summary
        if selectsSome { matches.coverage = Coverage(mayOverlap: inputs.mayOverlap) }
        matches.gaps.comparesGTIDs = selectsSome
        if options.startPosition > 0 { matches.gaps.skipToNextFile() }
    }

    /// Prints all inputs. If this throws, everything before the error has been printed.
    mutating func run() throws(ToolError) {
        var failure: ToolError?
        if options.needsCompleteInputs, !options.verify, options.filter.included?.count != 1 { try inputs.checkOrder() }
        definitions = DefinitionFeed(inputs, options)
        writer.add(.prologue)
        do throws(ToolError) {
            for (place, input) in inputs.all.enumerated() where !writer.isDone {
                let isLast = place == inputs.all.count - 1
                begin(input)
                nextPart = Part(start: place == 0 ? options.startPosition : 0, stop: isLast ? options.stopPosition : nil)
                do throws(ToolError) { try inspect(input, follows: options.follows && isLast) } catch {
                    guard error.code == .interrupted else { throw error }
                }
            }
            if let split, !writer.isDone {
                writer.abandon()
                note(.unfinished, "the file ends inside \(split.name)", gtid: split.head?.name)
            }
            if uncommittedCount > 0 { note(.uncommitted, "uncommitted transactions: \(uncommittedCount)") }
            for gaps in check?.gaps ?? [] { note(.gtidGap, gaps) }
            if !writer.isDone { try judgeLastGaps() }
        } catch { failure = error }
        failure = failure ?? flaw
        if failure == nil { writer.add(.epilogue) }
        let end = writer.finish()
        options.meter?.end()
        if end.rows.intervals.isFull {
            throw ToolError(
                .usage, file: "--interval", "there are more than \(IntervalSummary.maxCount) intervals with changes",
                hint: "use a longer interval")
        }
        if options.print.format == .summary, end.failure?.code != .outputClosed {
            try output.write(end.transactions.text(end.rows, barWidth: options.barWidth).span.bytes)
        }
        // An error of the printing threads comes first: they print events from before the one that ended the reading.
        if let failure = end.failure ?? failure { throw failure }
        // If --limit ended the printing, not everything was read.
        guard end.isComplete else { return }
        try definitions?.checkEnd(isAtFileEnd ? matches.gaps : nil)
        let hasPeriod = options.filter.since != nil || options.filter.until != nil
        limits.finish(matches.coverage)
        if options.asks || inputs.mayOverlap, options.startPosition == 0, let summary = matches.coverage.flatMap(InputLimits.summary) {
            options.logNotice(summary)
        }
        try reportFilter()
        if let late = matches.coverage?.late, !inputs.hasOnlyFiles {
            let reason = "\(late) fills a gap in an earlier input, so it is out of order, and its tables may show the wrong columns"
            throw ToolError(.failure, reason, hint: "read each input separately")
        }
        if options.verify, hasPeriod, let gap = limits.firstGap {
            throw ToolError(.damaged, file: "--verify", "the binlogs do not cover the requested time range: \(gap)")
        }
    }

    private var hasServer: Bool { inputs.all.contains { InputKind(of: $0) == .server } }

    /// Judges the gaps that were found since the last call.
    private mutating func judgeGaps() throws(ToolError) {
        if options.needsCompleteInputs, matches.coverage?.mayRepeatAnonymous == true {
            throw ToolError(.usage, file: "the inputs", InputLimits.overlap, hint: "specify each binlog file once, in chronological order")
        }
        guard matches.gaps.found.count > limits.judgedCount else { return }
        // With GTIDs, --verify finds out itself whether the file had any transaction.
        for gap in matches.gaps.found.dropFirst(limits.judgedCount) where options.verify && gap.place == .middle && gap.gtids == nil {
            noteFlaw(.missingFile, "\(gap)")
        }
        try limits.judge(matches.gaps.found)
    }

    /// Judges the gaps at the end of the inputs.
    private mutating func judgeLastGaps() throws(ToolError) {
        // A server has the newest transactions, even if it is not the last input.
        let readsToEnd = !options.follows && options.stopPosition == nil && (options.lag != nil || !hasServer)
        matches.gaps.finish(selecting: readsToEnd && (options.asks || options.needsCompleteInputs) ? options.filter : nil, lag: options.lag)
        try judgeGaps()
    }

    /// The tables of the schema under the names that filters see. A name that `--rewrite-db` replaces can never match.
    private var schemaNames: (source: String, hasTable: ((_ database: String, _ table: String) -> Bool) -> Bool)? {
        guard let names = options.print.schema?.tableNames else { return nil }
        let rewrite = options.print.rewrite
        return (names.source, { matches in names.hasTable { matches(rewrite.newName(of: $0) ?? $0, $1) } })
    }

    /// Reports the parts of the filters that match nothing.
    ///
    /// - Throws: if the output must be complete, and may not be.
    private func reportFilter() throws(ToolError) {
        let rows = options.print.rows
        let tableOption = options.print.followsRows ? "--history" : "--table"
        if options.needsCompleteInputs, !options.follows {
            try matches.checkGTIDs()
            // Without a selected transaction, no name can change the output.
            if matches.coverage?.count != 0 {
                try rows.sightings.checkNames(in: rows, tableOption: tableOption, schema: schemaNames)
            }
        }
        // GTIDs of the other kind of server were reported at once.
        if misfits.isEmpty {
            for note in matches.notes(hasReadAll: options.stopPosition == nil, hasReadExcluded: !hasServer) { options.logLine(note) }
        }
        if let reason = rows.sightings.obstacle(to: rows) { throw ToolError(.usage, file: rows.conditionOptions, reason) }
        for note in rows.sightings.notes(on: rows, tableOption: tableOption) { options.logLine(note) }
        if rows.sightings.hasIncompleteRows {
            throw ToolError(
                .failure,
                "--where could not be evaluated for some rows: their row images are missing a column of the condition (binlog_row_image "
                    + "was not FULL), or the binlog does not record whether a number is unsigned",
                hint: "select the rows by their primary key, or add --schema")
        }
        if rows.sightings.has(.unfollowedName) {
            throw ToolError(
                .failure, file: "--history", "the history lacks the changes that the table had under another name",
                hint: "read files or a server, without a pipe and without --follow")
        }
        if rows.sightings.has(.unsearched) {
            throw ToolError(.failure, file: "--where", "the condition cannot be evaluated for some changes to a selected table")
        }
    }

    // MARK: - Files

    private mutating func begin(_ input: String) {
        if inputs.mayOverlap { matches.coverage?.beginInput() }
        limits.begin(input)
        matches.gaps.begin(input: input)
    }

    private mutating func inspect(_ input: String, follows: Bool) throws(ToolError) {
        // Everything before damage is printed.
        let failure = definitions?.servers[input]?.failure
        if let failure, failure.code != .damaged { throw failure }
        let kind = InputKind(of: input)
        if kind == .directory || kind == .archive { check?.beginLog() }
        try inspectFiles(of: input, follows: follows)
        if let failure { throw failure }
        if kind == .directory, !follows { try check?.endDirectory(input) }
    }

    private mutating func inspectFiles(of input: String, follows: Bool) throws(ToolError) {
        var inputOptions = InputOptions(tool: InspectOptions.tool)
        inputOptions.credentials = inputs.logins[input]
        inputOptions.passwordFile = options.passwordFile
        inputOptions.archives = options.archives
        inputOptions.selection = options.filter
        inputOptions.readsAll = options.verify
        inputOptions.checksFiles = !options.verify
        inputOptions.showsUncommitted = options.showsUncommitted
        inputOptions.follows = follows
        inputOptions.stopper = options.stopper
        inputOptions.logLine = options.logLine
        let files = try InputFiles(of: input, inputOptions)
        if let omission = files.omission { options.logLine("\(omission); --uncommitted prints these events") }
        while !writer.isDone {
            if files.isIdle { flush() }
            guard !writer.isDone, let file = try files.next() else { break }
            if let end = definitions?.servers[input]?.end, end.path == file.path, nextPart.stop == nil {
                (nextPart.stop, nextPart.endsSurvey) = (end.offset, true)
            }
            do throws(ToolError) {
                guard try inspect(file) else { break }
            } catch {
                guard files.isUnfinishedEnd(error, of: file) else { throw error }
                guard options.showsUncommitted else { return }
                return note(.logEnd, "the last Raft log entry is still being written, or was never finished: \(error)")
            }
        }
        if !writer.isDone { try files.finish() }
    }

    /// Prints one file.
    ///
    /// - Returns: Whether to go on with the next file.
    private mutating func inspect(_ file: InputFile) throws(ToolError) -> Bool {
        var input = try file.open()
        if file.archived?.followsGap == true { matches.gaps.skipToNextFile() }
        matches.gaps.begin(file: file.path, segmentStart: file.segmentStart, omission: file.bounds?.omission)
        input.meter = options.meter
        let reader = try EventReader(input, verifier: check?.verifier, isSegment: file.bounds != nil)
        var walk = FileWalk(reader: reader, bounds: file.bounds, progress: file.progress, timeIndex: file.timeIndex, continuing: split)
        defer { check?.end(walk.reader) }
        if split == nil {
            writer.isOpen = false
            writer.forgetTransaction()
            isCutOff = false
        }
        split = nil
        hasNotedRest = false
        if options.print.format == .text, !hasHeading { writer.addComment("\(EventText.heading)") }
        if options.print.format == .transactions, !hasHeading { writer.addComment(Printer.transactionsHeading) }
        hasHeading = true
        let part = nextPart
        nextPart = Part()
        let place = definitions?.begin(file) ?? .end
        defer { definitions?.end(file) }
        writer.enter(
            InspectedFile(
                path: file.path, name: file.archived?.fileName, input: file.argument, place: place, created: definitions?.created,
                survey: definitions?.survey(of: file)),
            isInside: writer.isOpen)
        if options.filter.wantsOthers || options.verify, options.print.format != .transactions {
            writer.addComment("# \(file.path == "-" ? "stdin" : file.path)\n")
        }
        do throws(ToolError) {
            guard try read(&walk, file, part) else { return false }
            if walk.reader.offset < part.start {
                throw ToolError(
                    .usage, file: file.path, offset: walk.reader.offset, "the file ends before --start-position \(part.start)")
            }
            try end(&walk)
        } catch {
            if error.code == .interrupted, writer.isOpen { noteUnfinished("reading was interrupted inside a transaction", walk) }
            throw error
        }
        if split == nil { writer.isOpen = false }
        return part.stop == nil
    }

    /// Reads the events of a file.
    ///
    /// - Returns: Whether the file was read to its end.
    private mutating func read(_ walk: inout FileWalk, _ file: InputFile, _ part: Part) throws(ToolError) -> Bool {
        let readsWholeTransactions = !file.isFollowed && file.bounds == nil && part.stop == nil && !options.verify
        let skips = !options.filter.wantsOthers && part.stop == nil && !options.verify
        while true {
            if skips, !walk.isInTransaction, walk.reader.offset >= part.start {
                try walk.skipPlainTransactions(notSelectedBy: options.filter, &matches)
                try walk.skipMarks { matches.takeUnselected($0) }
            }
            if file.isFollowed, walk.reader.isIdle {
                flush()
                if writer.isDone { return false }
            }
            if let growth = file.growth, walk.isAtEntryEnd {
                guard try waitForEntry(&walk, file, growth) else { return false }
                if growth.segment(beginningWith: file.progress.last + 1) != nil { return true }
            }
            if readsWholeTransactions, walk.reader.offset >= part.start {
                try takePlain(&walk)
                if writer.isDone { return false }
            }
            guard let header = try walk.reader.next() else { return true }
            let isInside = walk.isInTransaction
            if let stop = part.stop, walk.reader.offset >= stop {
                if isInside {
                    noteUnfinished("\(part.endsSurvey ? "the end of the log" : "--stop-position") is inside a transaction", walk)
                }
                writer.isOpen = false
                return false
            }
            guard try take(header, &walk) else { return false }
            try judgeGaps()
            if header.type == .formatDescription || header.type == .startV3 { enterFormat(header, walk) }
            try finish(header, &walk, part, isInside: isInside)
            writer.isOpen = walk.isInTransaction && walk.isWanted
            if writer.isDone { return false }
        }
    }

    private mutating func enterFormat(_ header: EventHeader, _ walk: borrowing FileWalk) {
        let file = writer.file
        limits.begin(file: file.path, at: header.timestamp)
        isAtFileEnd = false
        if walk.eventCount == 1 {
            isClosed = header.flags.isDisjoint(with: [.binlogInUse, .relayLog]) && InputKind(of: file.path) != .server
        }
        writer.enter(
            InspectedFile(
                path: file.path, name: file.name, input: file.input, place: file.place, created: file.created, survey: file.survey,
                description: walk.description, serverID: header.serverID, checksum: walk.reader.checksum),
            isInside: walk.isInTransaction && walk.isWanted)
        // GTIDs of the other kind of server match nothing. That is reported once.
        let version = ServerVersion(parsing: walk.description?.serverVersion ?? "")
        guard let text = options.filter.misfit(isMariaDB: version.isMariaDB), misfits.insert(text).inserted else { return }
        options.logLine("\(file.path): \(text)")
    }

    /// Waits until the next entry of a log is committed.
    ///
    /// - Returns: Whether anything more is to be printed.
    private mutating func waitForEntry(_ walk: inout FileWalk, _ file: InputFile, _ growth: LogGrowth) throws(ToolError) -> Bool {
        guard file.progress.last == growth.bounds.visible else { return true }
        flush()
        if writer.isDone { return false }
        try growth.wait(for: file.progress.last + 1)
        walk.bounds = growth.bounds
        walk.reader.forgetReadAhead()
        return true
    }

    /// Prints everything that was read, before more is waited for.
    private mutating func flush() {
        guard writer.flush() else { return }
        // With --follow, the name may never match, and the user would wait for rows without knowing why.
        if options.follows, let refusal = output.refusal { options.print.notices.logLine(about: "--redact", "so far, \(refusal)") }
        guard !hasReportedColumns else { return }
        let rows = options.print.rows
        // With --follow, the reading may never end, so this is reported now.
        guard let reason = rows.sightings.obstacle(to: rows) else { return }
        hasReportedColumns = true
        options.logLine("\(rows.conditionOptions) has matched nothing so far: \(reason)")
    }

    private mutating func end(_ walk: inout FileWalk) throws(ToolError) {
        if walk.payloadLeft > 0, let entry = walk.entry {
            throw walk.reader.damage("the file ends inside Raft log entry \(entry.header.index)")
        }
        if walk.eventCount == 0 { throw walk.reader.damage("the file ends before its FORMAT_DESCRIPTION event") }
        isAtFileEnd = true
        split = walk.splitTransaction
        if split == nil, let unfinished = walk.openTransaction { noteUnfinished("the file ends inside \(unfinished)", walk) }
        if isClosed, walk.entry == nil, let lastEvent {
            limits.end(closed: writer.file.path, at: lastEvent.timestamp)
            if options.verify, lastEvent.type != .rotate, lastEvent.type != .stop {
                options.logLine(
                    "\(writer.file.path) does not end with Rotate or Stop: it is truncated, was copied while in use, or the server crashed"
                )
            }
        }
        guard options.verify else { return }
        note(
            .verified,
            "verified: \(walk.eventCount) events, \(walk.transactionCount) transactions, \(walk.reader.offset) bytes, checksum "
                + (walk.reader.checksum == .crc32 ? "CRC32" : "NONE"))
    }

    // MARK: - Events

    /// Takes whole transactions at once, until there is one that does not have the usual form: see ``PlainTransaction``.
    private mutating func takePlain(_ walk: inout FileWalk) throws(ToolError) {
        while !writer.isDone, let plain = walk.plainTransaction(maxBytes: EventBatch.wantedBytes) {
            var head: TransactionHead?
            if !takesAll {
                head = walk.head(of: plain)
                if head == nil { return }
            }
            // Reading event by event finds the damaged one.
            if writer.checksValues, !selectsSome || head.map(options.filter.wants) == true, !walk.isIntact(plain) { return }
            if selectsSome, let head, !select(head) {
                try walk.finish(plain)
                continue
            }
            if selectsSome { try judgeGaps() }
            try writer.append(plain, head, &walk)
        }
    }

    /// Takes the event that the reader is at.
    ///
    /// - Returns: Whether to read on in the file.
    private mutating func take(_ header: EventHeader, _ walk: inout FileWalk) throws(ToolError) -> Bool {
        isIncluded = false
        do throws(CodecError) {
            switch try walk.place(header) {
            case .entry: return try takeEntry(&walk)
            case .event: return try takeEvent(header, &walk)
            }
        } catch {
            var damage = walk.reader.damage(error.reason)
            if error.code == .unsupported { damage.code = .failure }
            // If the checksum is wrong, this throws that error instead: the damaged bytes have caused the other one.
            if writer.checksValues { try walk.reader.finishEntry() }
            throw damage
        }
    }

    private mutating func takeEntry(_ walk: inout FileWalk) throws(CodecError) -> Bool {
        guard let entry = try walk.entryEvent() else { return false }
        walk.enter(entry)
        isIncluded = options.filter.wantsOthers
        return true
    }

    private mutating func takeEvent(_ header: EventHeader, _ walk: inout FileWalk) throws(CodecError) -> Bool {
        if check != nil { try walk.checkPosition(header) }
        lastEvent = header
        try definitions?.recordTime(header, walk)
        let action = try walk.advance(header)
        if walk.hasNews {
            if let unfinished = walk.takeUnfinished() { noteUnfinished("\(unfinished) was never finished", walk) }
            if let type = walk.takeUnknownType() { note(.unknownEvent, "skipping unknown event type \(type)") }
            if walk.resumes { writer.resume() }
            if walk.lacksBeginning {
                noteRest()
                return true
            }
        }
        if let transaction = try walk.begunTransaction(header, action) { begin(transaction, &walk) }
        if action == .outside { try matches.gaps.take(header, &walk) }
        switch header.type {
        case .previousGTIDs, .gtidList: guard try takePrevious(header, &walk) else { return false }
        case .executeLoadQuery where options.print.format == .summary && walk.isWanted:
            noteUncounted(try ExecuteLoadQueryEvent(decoding: walk.reader.head, checksum: walk.reader.checksum).statement)
        case .query, .queryCompressed:
            if options.print.format == .summary, header.type == .query, walk.isWanted {
                noteUncounted(try QueryEvent(decoding: walk.reader.head, checksum: walk.reader.checksum))
            }
            if options.needsCompleteInputs, header.type == .query {
                let query = try QueryEvent(decoding: walk.reader.head, checksum: walk.reader.checksum)
                options.print.rows.takeNames(definedBy: query, options.print.rewrite)
            }
            let transaction = walk.transaction
            for line in try definitions?.take(header, &walk, gtid: transaction?.name) ?? [] { noteMisread(line) }
        default: break
        }
        guard action != .outside else {
            isIncluded = options.filter.wantsOthers
            return true
        }
        isIncluded = walk.isWanted
        let isEnd = action == .ends || action == .whole
        writer.count(header, at: walk.reader.offset, isEnd: isEnd)
        if isEnd { endTransaction(&walk) }
        return true
    }

    /// Takes the set of transactions that were executed before the file.
    ///
    /// - Returns: Whether the file may have wanted transactions.
    private mutating func takePrevious(_ header: EventHeader, _ walk: inout FileWalk) throws(CodecError) -> Bool {
        guard check != nil || header.type == .previousGTIDs && options.filter.included != nil else { return true }
        try walk.loadWhole()
        if check != nil {
            if let missing = try check?.begin(after: header, walk.reader) {
                noteFlaw(.gtidGap, "executed before this file, but not found in any earlier file: \(missing)")
            }
            return true
        }
        if walk.isInTransaction { return true }
        return !options.filter.isSatisfied(
            before: try PreviousGTIDsEvent(decoding: walk.reader.head, checksum: walk.reader.checksum).gtidSet())
    }

    /// Notes a statement whose changes the summary does not count as they are.
    private func noteUncounted(_ query: borrowing QueryEvent) {
        guard !query.query.spells("BEGIN") else { return }
        let rows = options.print.rows
        let words = StatementWords(query.query)
        if words.first == "XA", words[1] == "ROLLBACK" {
            rows.sightings.take(.xa, "the counts include rows of XA transactions that were rolled back")
        }
        guard let kind = ChangeKind(words), rows.wants(thread: UInt64(query.threadID)) else { return }
        _ = rows.wants(kind)
        guard !rows.isEmpty || kind == .statement else { return }
        if kind == .ddl { rows.takeHidden(definition: query, options.print.rewrite) } else { rows.takeHidden(query, options.print.rewrite) }
    }

    /// Whether a transaction is printed.
    private mutating func select(_ transaction: TransactionHead) -> Bool {
        let isWanted = options.filter.wants(transaction)
        isRepeated = inputs.mayOverlap && isWanted && matches.coverage?.takeRepeated(transaction) == true
        if isRepeated { matches.gaps.take(transaction) } else { matches.take(transaction, isSelected: isWanted) }
        return isWanted && !isRepeated
    }

    private mutating func begin(_ transaction: TransactionHead, _ walk: inout FileWalk) {
        let isWanted = select(transaction)
        walk.beginTransaction(transaction, isWanted: isWanted)
        writer.begin(transaction, at: walk.reader.offset, isWanted: isWanted)
        if isWanted, walk.isUncommitted { uncommittedCount += 1 }
    }

    private mutating func endTransaction(_ walk: inout FileWalk) {
        walk.endTransaction()
        guard check != nil, let transaction = walk.transaction, check?.end(transaction) == false, let name = transaction.name,
            !isRepeated, walk.isWanted || !inputs.mayOverlap
        else {
            return
        }
        noteFlaw(.gtidTwice, "\(name) appears twice", gtid: name)
    }

    /// Moves the reader to the end of the event, and prints the event if it is included.
    ///
    /// - Parameter isInside: Whether a transaction was open before the event.
    private mutating func finish(_ header: EventHeader, _ walk: inout FileWalk, _ part: Part, isInside: Bool) throws(ToolError) {
        let offset = walk.reader.offset
        if offset < part.start { try cutOff(header, &walk, before: part.start) }
        if isIncluded {
            if isCutOff { writer.beginInsideTransaction() }
            isCutOff = false
            writer.makeRoom(for: header, isOpen: isInside)
            try writer.append(header, &walk)
        } else {
            try walk.reader.finish(verifying: options.verify)
        }
        if walk.isAtEntryEnd { walk.noteEntryEnd() }
    }

    /// Leaves out an event before the part of the file that is printed.
    private mutating func cutOff(_ header: EventHeader, _ walk: inout FileWalk, before start: UInt64) throws(ToolError) {
        let end = walk.reader.offset + UInt64(header.eventLength)
        guard end <= start else {
            throw ToolError(
                .usage, file: writer.file.path, offset: walk.reader.offset,
                "--start-position \(start) is inside a \(header.type) event, which ends at \(end)",
                hint: "use the start position of an event")
        }
        isCutOff = isIncluded && walk.isInTransaction
        if isCutOff { try writer.leaveOut(header, &walk) }
        isIncluded = false
        writer.leaveOutEnd()
    }

    // MARK: - Notes

    /// Notes that a transaction has begun and will never end.
    private mutating func noteUnfinished(_ text: String, _ walk: borrowing FileWalk) {
        writer.abandon()
        if walk.isWanted, let transaction = walk.transaction { matches.coverage?.forget(transaction) }
        note(.unfinished, text, gtid: walk.transaction?.name)
    }

    /// Notes that an event is left out because the beginning of its transaction was not read.
    private mutating func noteRest() {
        guard !hasNotedRest else { return }
        hasNotedRest = true
        note(.noBeginning, "the relay log starts inside a transaction, which is skipped; also specify the previous relay log")
    }

    /// Notes that transactions are missing or repeated. The command continues, and fails with this error after everything is read.
    private mutating func noteFlaw(_ kind: Note.Kind, _ text: String, gtid: String? = nil) {
        if flaw == nil { flaw = ToolError(.damaged, file: writer.file.path, "transactions are missing or duplicated; see the notes") }
        note(kind, text, gtid: gtid)
    }

    /// Notes that rows of a table were printed with wrong columns. The command continues, and fails with this error after everything is
    /// read.
    private mutating func noteMisread(_ text: String) {
        if flaw == nil {
            flaw = ToolError(
                .failure, file: writer.file.path,
                "rows were printed with the wrong columns, because their tables were altered later; see the notes")
        }
        note(.misread, text)
    }

    /// Prints something about the file between its events. It also goes to stderr if a program reads the output.
    private mutating func note(_ kind: Note.Kind, _ text: String, gtid: String? = nil) {
        writer.add(Note(kind: kind, text: text, gtid: gtid))
        guard kind.isWarning, !options.isForTerminal || [.json, .sql, .csv].contains(options.print.format) else { return }
        options.logLine("\(writer.file.path): \(text)")
    }
}
