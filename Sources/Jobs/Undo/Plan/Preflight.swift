import BinlogInput
import BinlogReader
import Common
import Job
import LogFormat
import Terminal

/// The first pass over the inputs: finds the transactions that are wanted, and lets a ``Planner`` judge them, before anything is written.
///
///     var preflight = Preflight(undo, hand: queue.add)
///     for input in inputs { try preflight.read(input, from: 0, to: nil, files) }
///     try preflight.end()
///     preflight.planner.verdict  // what cannot be undone, and warnings
struct Preflight: ~Copyable {
    let options: UndoEngine
    var planner: Planner
    var order = InputOrder()
    var xa = OpenXATransactions()
    /// Nil unless the open transaction has begun in an earlier file.
    var split: SplitState?
    /// Whether the current file has events of a transaction whose beginning was not read, and this was judged.
    var hasTakenRest = false
    /// What the target has executed besides the inputs.
    var later = LaterLog()
    /// Whether the current file is one of ``later``. None of its transactions is selected.
    var isInLater = false
    /// Whether an XA transaction that matters was prepared before the inputs.
    var lacksPrepare = false
    /// Whether a change after the selected transactions was refused: see ``UndoMode/RewindScope/lastTransactions``.
    var hasRefusedLater = false
    private(set) var hasSelected = false
    /// How many transactions `--position` has found.
    private(set) var positionCount = 0
    /// Whether the open transaction is left to ``later``. A node's log has got it after its definitions were read.
    private var isLeftOut = false
    var matches: TransactionMatches
    /// The last input, if it is a file that may have others beside it.
    var lastFile: String?
    /// Whether all files between the last input and the next one were read.
    var reachesNextInput: Bool = false
    /// The index in ``InputGaps/found`` of the first gap that may hide changes after an undone one; nil if none can.
    private(set) var firstUnreadGap: Int?
    /// Counts the bytes that were read.
    var meter: ProgressMeter?
    /// Only transactions that begin at this byte of the current file or after it are undone.
    private(set) var start: UInt64 = 0
    /// Only transactions that begin before this byte of the current file are undone; nil for the end of the file.
    private(set) var stop: UInt64?

    /// - Parameter hand: takes what is to be undone, in work units, as soon as it is known.
    init(_ options: UndoEngine, hand: @escaping (WorkUnit) -> Void) {
        self.options = options
        matches = TransactionMatches(options.transactions)
        planner = Planner(options, hand: hand)
    }

    /// Reads an input.
    ///
    /// - Parameters:
    ///   - start: Only transactions that begin at this byte of its first file or after it are undone.
    ///   - stop: Only transactions that begin before this byte of its first file are undone; nil to undo all.
    mutating func read(_ input: String, from start: UInt64, to stop: UInt64?, _ inputs: SeekableInputs) throws(ToolError) {
        self.start = start
        self.stop = stop
        matches.gaps.begin(input: input)
        if start > 0 { matches.gaps.skipToNextFile() }
        let file = InputKind(of: input) != .directory && FileIdentity(input) != nil ? input : nil
        if let file { takeDefinitions(before: file) }
        lastFile = file
        try inputs.forEachFile(of: input) { (file) throws(ToolError) in
            let goesOn = try read(file)
            self.start = 0
            if stop != nil { self.stop = 0 }
            return goesOn
        }
        try readNeighbours(after: input, inputs)
    }

    /// Judges what can be judged only after the last input.
    mutating func end() throws(ToolError) {
        abandonSplit(before: nil)
        try checkUndecidedXA()
        takeDefinitions(before: nil)
        if later.isComplete, !options.mustBeTail { order.nextFile = nil }
        if let warning = later.warning { planner.verdict.warn(warning) }
        planner.end(order)
        // With --not-in, the filter is not the user's.
        guard !options.mustBeTail else { return }
        for note in matches.notes() { planner.verdict.warn(note) }
    }

    // MARK: - Files

    /// Takes the statements that define tables from the files after the last input, which are not inputs themselves. Without them, values
    /// would be restored to the places that their columns had before an ALTER TABLE.
    ///
    /// - Parameter next: The next input; nil for the end of the log.
    private mutating func takeDefinitions(before next: String?) {
        guard !planner.hasAllDefinitions, let lastFile else { return }
        // There is one line for progress. Between two inputs, it stays that of the inputs.
        if next == nil { meter?.end() }
        let laterMeter: ProgressMeter? = next == nil ? options.definitionMeter(of: nil) : nil
        let read = DefinitionWalk.read(
            after: lastFile, before: next, named: order.nextFile?.name, into: planner.definitions, meter: laterMeter)
        laterMeter?.end()
        planner.definitions = read.log
        // ``InputGaps`` reports files that are missing between two inputs.
        if next == nil { planner.definitionGap = read.gap }
    }

    /// Reads one file.
    ///
    /// - Returns: Whether the log continues in the next file.
    mutating func read(_ file: SeekableInput) throws(ToolError) -> Bool {
        let path = file.path
        if let omission = file.bounds?.omission { planner.verdict.warn(omission) }
        if !isInLater {
            matches.gaps.begin(file: path, segmentStart: file.segmentStart, omission: file.bounds?.omission)
            if !exchange(&reachesNextInput, with: false), !planner.undone.isEmpty, firstUnreadGap == nil {
                firstUnreadGap = matches.gaps.found.count
            }
        }
        var bytes = try file.open()
        defer { file.archived?.closeSource() }
        // The bytes of a copy were counted when it was made.
        bytes.meter = file.isCopy ? nil : meter
        let reader = try EventReader(bytes, verifier: SegmentVerifier(), isSegment: file.bounds != nil)
        var walk = FileWalk(
            reader: reader, bounds: file.bounds, progress: file.progress, timeIndex: file.timeIndex, continuing: split?.transaction)
        let place = options.schema?.place(of: path) ?? planner.definitions.begin(path)
        let input = PlannedInput(path: path, file: file.take(), place: place)
        planner.enter(input, isInside: split != nil)
        hasTakenRest = false
        order.begin(path)
        let goesOn = try readEvents(&walk, input)
        if let omitted = file.part?.omitted, !omitted.isEmpty {
            order.take(new: omitted)
            matches.take(omitted: omitted)
        }
        if !isInLater, walk.reader.offset < start {
            throw ToolError(.usage, file: path, offset: walk.reader.offset, "the file ends before --start-position \(start)")
        }
        if walk.payloadLeft > 0, let entry = walk.entry {
            throw walk.reader.damage("the file ends inside Raft log entry \(entry.header.index)")
        }
        if walk.eventCount == 0 { throw walk.reader.damage("the file ends before its FORMAT_DESCRIPTION event") }
        if let transaction = walk.splitTransaction {
            suspend(transaction, at: walk.reader.offset, of: input)
        } else if walk.isInTransaction, walk.isWanted {
            planner.block(
                at: planner.transaction.begin, input, "the file ends inside the transaction, which may not have been committed")
        }
        if file.bounds == nil, !isInLater || !file.isCopy {
            do throws(CodecError) {
                try order.end(at: walk.reader.offset, goesBack: matches.gaps.goesBack && !isInLater && !options.mode.isRewind)
            } catch { throw ToolError(.failure, file: path, error.reason) }
        }
        if split == nil { planner.list.endUnit() }
        // There may be more files than can be open. Only those with something to undo stay open.
        input.release()
        return goesOn
    }

    private mutating func readEvents(_ walk: inout FileWalk, _ input: PlannedInput) throws(ToolError) -> Bool {
        var isBeforeStart = start > 0 && !isInLater
        while !walk.isAtCommittedEnd {
            if !isBeforeStart {
                try takePlain(&walk, input)
                try walk.skipMarks { takeUnselected($0) }
            }
            guard let header = try walk.reader.next() else { return true }
            if isBeforeStart { isBeforeStart = try !isAtStart(walk, input.path) }
            do throws(CodecError) {
                guard try take(header, &walk, input) else { return false }
            } catch {
                var damage = walk.reader.damage(error.reason)
                if error.code == .unsupported { damage.code = .failure }
                // If the checksum is wrong, this throws that error instead. The bytes are damaged then, so the reason above is only a
                // consequence.
                try walk.reader.finishEntry()
                throw damage
            }
            let offset = walk.reader.offset
            // A rewind also needs the XA PREPARE of a transaction that is kept.
            let takesPayload =
                header.type == .transactionPayload && !isLeftOut
                && (!planner.transaction.isKept || !planner.undone.isEmpty || options.mode.isRewind)
            let head = takesPayload ? walk.reader.head.array : nil
            try walk.reader.finish(verifying: true)
            if takesPayload { try takePayload(header, head: head, at: offset, input) }
            if xa.committed != nil { try checkCommittedXA(input) }
            if split != nil, !walk.isInTransaction { endSplit() }
            if walk.isAtEntryEnd { walk.noteEntryEnd() }
        }
        return false
    }

    /// Takes the transactions of an ordinary mark without reading them, if they are kept and nothing depends on them.
    ///
    /// - Returns: false if they must be read.
    private mutating func takeUnselected(_ mark: SegmentIndex.Mark) -> Bool {
        // After the first change that is undone, each later one may be a conflict. A rewind looks into compressed transactions that are kept.
        // Entries without transactions are read, because a block of the plan may continue after them.
        guard planner.undone.isEmpty, !options.mode.isRewind, !options.mustBeTail, mark.times != nil,
            later.copy?.gtids.intersection(mark.gtids).isEmpty != false, order.seen.intersection(mark.gtids).isEmpty,
            matches.takeUnselected(mark)
        else { return false }
        order.take(new: mark.gtids)
        return true
    }

    /// Whether the reader is at or after `--start-position`.
    ///
    /// - Throws: ``ToolError`` if the position is inside an event or a transaction.
    private func isAtStart(_ walk: borrowing FileWalk, _ path: String) throws(ToolError) -> Bool {
        let offset = walk.reader.offset
        guard offset >= start else { return false }
        guard walk.eventCount > 0 else { return true }
        guard offset == start else {
            throw ToolError(
                .usage, file: path, offset: offset, "--start-position \(start) is inside the event that ends here",
                hint: "use the start position of a transaction")
        }
        guard !walk.isInTransaction else {
            let begin = planner.transaction.begin
            throw ToolError(
                .usage, file: path, offset: begin, "--start-position \(start) is inside the transaction that starts here",
                hint: "use \(begin) to undo it, or the start position of the next transaction")
        }
        return true
    }

    // MARK: - Events

    /// Takes the event that the reader is at.
    ///
    /// - Returns: Whether to read on in the file.
    private mutating func take(_ header: EventHeader, _ walk: inout FileWalk, _ input: PlannedInput) throws(CodecError) -> Bool {
        if try walk.place(header) == .entry {
            guard let entry = try walk.entryEvent() else { return false }
            walk.enter(entry)
            planner.list.blocks.pass(header, at: walk.reader.offset)
            return true
        }
        if header.type == .formatDescription { enterFormat(header, walk, input) }
        // A ROTATE names the next file only if it is the last event. In the log of a node, it names a file of another server.
        order.nextFile = nil
        if header.type == .rotate, !header.flags.contains(.artificial), walk.bounds == nil {
            let rotate = try RotateEvent(decoding: walk.reader.head, checksum: walk.reader.checksum)
            order.nextFile = (rotate.fileName.string, walk.reader.offset)
        }
        let action = try walk.advance(header)
        let isEnd = action == .ends || action == .whole
        let begun = try walk.begunTransaction(header, action)
        if walk.hasNews {
            if let unfinished = walk.takeUnfinished() {
                if split != nil { abandonSplit(before: begun) } else if walk.isWanted { planner.leaveOutUnfinished(unfinished, input) }
            }
            _ = walk.takeUnknownType()
            if walk.resumes { resume(at: walk.reader.offset, of: input) }
            if walk.lacksBeginning { takeRest(header, &walk, input) }
        }
        if let begun { begin(begun, &walk, input) }
        if isEnd {
            walk.endTransaction()
            if !isLeftOut { try order.take(walk.transaction?.gtid) }
        }
        if order.isOpening, walk.bounds == nil { try order.open(header, walk.reader.head, endsTransaction: isEnd) }
        if header.type == .previousGTIDs, action == .outside { try takePrevious(&walk) }
        if action == .outside, !isInLater { try matches.gaps.take(header, &walk) }
        guard action != .outside, !isLeftOut else { return true }
        if options.mode == .rewind(.lastTransactions), try Self.changesTables(header, walk) { refuseLater(input) }
        if try takeXA(header, walk.reader.head, at: walk.reader.offset, walk.reader.checksum, input) {
            if isEnd { try endXA(at: walk.reader.offset + UInt64(header.eventLength), input) }
        } else if planner.transaction.isKept, planner.undone.isEmpty {
            try planner.takeDefinition(header, &walk)
        } else {
            try planner.take(header, &walk, input)
        }
        return true
    }

    /// Takes transactions in one piece, as long as they have the usual form: see ``FileWalk/plainTransaction(maxBytes:)``.
    private mutating func takePlain(_ walk: inout FileWalk, _ input: PlannedInput) throws(ToolError) {
        // The first events of a file are read one by one to compare it with the other files.
        guard !order.isOpening || walk.bounds != nil else { return }
        while let plain = walk.plainTransaction(maxBytes: planner.list.blockBytes), walk.isIntact(plain), let head = walk.head(of: plain) {
            if order.nextFile != nil { order.nextFile = nil }
            begin(head, &walk, input)
            let start = walk.reader.offset
            var cursor = EventCursor(walk.reader.ahead.extracting(0..<plain.byteCount))
            do throws(CodecError) {
                if !isLeftOut {
                    if options.mode == .rewind(.lastTransactions) { refuseLater(input) }
                    try order.take(head.gtid)
                    try planner.takePlain(&cursor, at: start, input)
                }
            } catch {
                var damage = walk.reader.damage(error.reason, at: start + UInt64(cursor.start))
                if error.code == .unsupported { damage.code = .failure }
                throw damage
            }
            try walk.finish(plain)
        }
    }

    private mutating func enterFormat(_ header: EventHeader, _ walk: borrowing FileWalk, _ input: PlannedInput) {
        guard let description = walk.description else { return }
        if input.format == nil { order.note(time: header.timestamp) }
        var starts = planner.format.starts
        starts.take(description, of: header.serverID, isInSegment: walk.bounds != nil, isFirst: input.format == nil)
        let format = FileFormat(description, serverID: header.serverID, starts: starts)
        planner.format = format
        input.format = format
        guard !options.mustBeTail, let misfit = options.transactions.misfit(isMariaDB: format.isMariaDB) else { return }
        planner.verdict.warn("\(input.path) was \(misfit)")
    }

    /// Begins a transaction, and decides whether it is wanted.
    mutating func begin(_ head: TransactionHead, _ walk: inout FileWalk, _ input: PlannedInput) {
        let offset = walk.reader.offset
        isLeftOut = !isInLater && !options.mustBeTail && head.gtid.map { later.copy?.gtids.contains($0) == true } == true
        let isOfInputs = !isInLater && !isLeftOut
        let isAtPosition = isOfInputs && options.positions?.contains(offset, in: input.path) != false
        if isAtPosition { positionCount += 1 }
        let isInPart = isAtPosition && offset >= start && offset < stop ?? .max && options.transactions.wantsOrigin(of: head)
        let isWanted = isInPart && options.transactions.wants(head.gtid, mariaDB: head.mariaDBGTID)
        if isOfInputs { matches.take(head, isSelected: isWanted) } else if isLeftOut { matches.gaps.take(head) }
        if isWanted { hasSelected = true }
        planner.findRun()
        let isLater = planner.runs?.isAfterUnfinished == true
        var next = Transaction(
            gtid: head.gtid, mariaDBGTID: head.mariaDBGTID, isInPart: isInPart, isKept: !isWanted || isLater, begin: offset)
        next.isLater = isWanted && isLater
        next.isReplicated = head.isReplicated(loggedBy: planner.format.serverID)
        next.isMissed = !isOfInputs && options.mode.hasTarget && stop == nil && options.positions == nil && options.transactions.wants(head)
        walk.beginTransaction(head, isWanted: !next.isKept)
        planner.begin(consume next, of: input, planner.format)
        if options.mustBeTail, head.gtid == nil, !planner.transaction.isKept {
            planner.block(
                at: offset, input, "the transaction has no MySQL GTID, so it is unknown whether the cluster has it")
        }
    }

    /// Compares the GTIDs that were executed before a file with those in the inputs before it.
    private mutating func takePrevious(_ walk: inout FileWalk) throws(CodecError) {
        try walk.loadWhole()
        let set = try PreviousGTIDsEvent(decoding: walk.reader.head, checksum: walk.reader.checksum).gtidSet()
        try order.take(previous: set, isRelayLog: walk.reader.header?.flags.contains(.relayLog) == true)
    }
}
