import BinlogInput
import BinlogReader
import Common

/// Gathers the wanted events in batches (``EventBatch``), and hands these to the threads that print.
struct WorkWriter: ~Copyable {
    private let pipeline: Pipeline
    /// The batch that is being filled.
    private var work: EventBatch
    /// The events of the open transaction that a batch needs if it begins inside of the transaction.
    private var context: TransactionContext
    private(set) var file = InspectedFile(path: "")
    /// Whether a wanted transaction has begun and not ended.
    var isOpen = false
    /// The file of the open transaction's last event, while the first events of the next relay log are read. These may have another format.
    private var suspendedIn: InspectedFile?
    /// Where the last transaction begins.
    private var transactionOffset: UInt64 = 0
    /// For the summary: the wanted transaction that is open, and whether it ends with the current event.
    private var counted: EndedTransaction?
    private var isCountedEnding = false
    private let isSummary: Bool
    /// Whether the threads only count rows.
    private let countsOnly: Bool
    /// Whether to verify the checksums of printed events, so that damaged bytes are not printed as values.
    let checksValues: Bool
    /// Whether the whole input is read, even after `--limit` has ended the printing.
    private let readsAll: Bool
    /// Whether nothing more is to be printed or checked. It changes when a batch is handed over.
    private(set) var isDone = false

    init(_ options: InspectOptions, output: ResultFile) {
        let print = options.print
        isSummary = print.format == .summary
        countsOnly = isSummary && print.interval == nil && print.rows.threads.isEmpty
        checksValues = !isSummary || options.verify
        readsAll = options.verify
        // To count lines, or to remember keys and names, one thread must print everything.
        let threadCount = print.limit == nil && !print.followsRows && print.redaction == nil ? options.threadCount : 1
        // These formats repeat the transaction in each line, and their output does not show where a batch ends.
        let resizesBatches = threadCount > 1 && (print.format == .csv || print.format == .json)
        pipeline = Pipeline(threadCount: threadCount, output: output, resizesBatches: resizesBatches) { Printer(print) }
        work = pipeline.make(in: file, isContinued: false)
        context = TransactionContext(keepsVariables: print.format == .sql)
    }

    // MARK: - Batches

    /// Begins a file, or the part of a file after another FORMAT_DESCRIPTION event.
    ///
    /// - Parameter isInside: whether a wanted transaction is open, and may continue.
    mutating func enter(_ next: InspectedFile, isInside: Bool) {
        suspendedIn = isInside ? suspendedIn ?? file : nil
        file = next
        handOver(isContinued: isInside)
    }

    /// Ends the first events of a relay log, after which the open transaction continues.
    mutating func resume() {
        guard suspendedIn != nil else { return }
        suspendedIn = nil
        handOver(isContinued: true)
    }

    /// Ends the open transaction, which will never be finished.
    mutating func abandon() {
        work.add(.unfinished)
        suspendedIn = nil
    }

    /// Begins a batch inside of a transaction whose earlier events are not printed.
    mutating func beginInsideTransaction() {
        handOver(isContinued: false)
        context.append(to: &work.context)
    }

    private mutating func handOver(isContinued: Bool) {
        work.isCutShort = isContinued
        pipeline.submit(work)
        isDone = !readsAll && pipeline.isDone
        work = pipeline.make(in: file, isContinued: isContinued)
        work.transactionOffset = transactionOffset
        work.contextFile = suspendedIn
        if isContinued { context.append(to: &work.context) }
    }

    /// Prints everything that was read, before the reader waits for more.
    ///
    /// - Returns: Whether there was something to print.
    mutating func flush() -> Bool {
        guard !work.isEmpty else { return false }
        handOver(isContinued: isOpen)
        pipeline.drain()
        isDone = !readsAll && pipeline.isDone
        return true
    }

    /// Prints the rest, and waits until everything is written.
    ///
    /// - Returns: what was counted, the first error of the threads, and whether everything was printed that was read.
    mutating func finish() -> (rows: RowSummary, transactions: TransactionSummary, failure: ToolError?, isComplete: Bool) {
        pipeline.submit(work)
        let end = pipeline.finish()
        return (end.rows, end.transactions, end.failure, !pipeline.isDone)
    }

    func add(_ item: EventBatch.Item) { work.add(item) }
    func add(_ note: Note) { work.add(note) }
    func addComment(_ text: String) { work.addComment(text) }

    // MARK: - Transactions

    mutating func forgetTransaction() { context.removeAll() }

    mutating func begin(_ transaction: TransactionHead, at offset: UInt64, isWanted: Bool) {
        transactionOffset = offset
        context.removeAll()
        if isSummary { counted = isWanted ? EndedTransaction(transaction) : nil }
    }

    /// Counts an event of the open transaction in the summary.
    mutating func count(_ header: EventHeader, at offset: UInt64, isEnd: Bool) {
        counted?.take(header, at: offset)
        if isEnd { isCountedEnding = counted != nil }
    }

    private mutating func endCounted() {
        guard isCountedEnding else { return }
        if let counted { work.transactions.append(counted) }
        counted = nil
        isCountedEnding = false
    }

    // MARK: - Events

    /// Ends the batch if it is long enough, and waits until there is room for the next event.
    ///
    /// - Parameter isOpen: Whether the event is inside of a transaction.
    mutating func makeRoom(for header: EventHeader, isOpen: Bool) {
        let count = work.bytes.count
        let isLarge = Int(header.eventLength) > EventBatch.maxBytes
        let isLong =
            count >= (isOpen ? EventBatch.maxBytes : work.targetBytes)
            || !isOpen && work.transactions.count >= EventBatch.maxTransactions
        if isLong || count > 0 && isLarge { handOver(isContinued: isOpen) }
        if isLarge { pipeline.makeRoom(for: Int(header.eventLength)) }
    }

    /// Adds the event that the reader is at, and moves the reader to its end.
    mutating func append(_ header: EventHeader, _ walk: inout FileWalk) throws(ToolError) {
        guard isNeeded(header) else {
            try walk.reader.finish(verifying: checksValues)
            return endCounted()
        }
        let offset = walk.reader.offset
        let start = work.bytes.count
        do throws(ToolError) { try walk.reader.finish(verifying: checksValues, into: &work.bytes) } catch {
            work.bytes.truncate(to: start)
            throw error
        }
        work.addEvent(start..<work.bytes.count, offset: offset, isUncommitted: walk.isUncommitted)
        endCounted()
        let event = UnsafeRawBufferPointer(rebasing: work.bytes.unsafeBytes[start...])
        try keep(header, event.bytes, at: offset, isOpen: walk.isInTransaction)
    }

    /// Adds a whole transaction, and moves the reader to its end.
    ///
    /// - Parameter head: what its first event says; needed only for a summary.
    mutating func append(_ transaction: PlainTransaction, _ head: TransactionHead?, _ walk: inout FileWalk) throws(ToolError) {
        if work.bytes.count >= work.targetBytes || work.transactions.count >= EventBatch.maxTransactions {
            handOver(isContinued: false)
        }
        let offset = walk.reader.offset
        let start = work.bytes.count
        let kept = countsOnly ? transaction.changes : 0..<transaction.byteCount
        try walk.finish(transaction, keeping: kept, into: &work.bytes)
        work.addEvent(start..<work.bytes.count, offset: offset + UInt64(kept.lowerBound), isUncommitted: false)
        if isSummary, let head { work.transactions.append(EndedTransaction(head, transaction, at: offset)) }
    }

    /// Leaves out an event of a selected transaction, but keeps the information that later events of the transaction need.
    mutating func leaveOut(_ header: EventHeader, _ walk: inout FileWalk) throws(ToolError) {
        // The heads of row events and of compressed statements are enough.
        if header.rowsType == nil, header.type != .queryCompressed { try walk.reader.loadWhole() }
        try keep(header, walk.reader.head, at: walk.reader.offset, isOpen: true)
    }

    /// Removes the open transaction from the summary, if its last event is not printed.
    mutating func leaveOutEnd() {
        if isCountedEnding { counted = nil }
        isCountedEnding = false
    }

    private mutating func keep(_ header: EventHeader, _ event: RawSpan, at offset: UInt64, isOpen: Bool) throws(ToolError) {
        do throws(CodecError) { try context.take(header, event, isOpen: isOpen) } catch {
            throw ToolError(.failure, file: file.path, offset: offset, error.reason)
        }
    }

    /// Whether the threads need an event. For a summary, transactions are counted here, and the threads count rows and losses.
    private func isNeeded(_ header: EventHeader) -> Bool {
        guard countsOnly else { return true }
        return switch header.type {
        case .tableMap, .transactionPayload, .incident, .partialRowData: true
        default: header.rowsType != nil || CompressedEventReader.ordinaryType(of: header.type) != nil
        }
    }
}
