import Common

/// Gives batches of the input (``EventBatch``) to threads that print them, and writes their output in the order of the input.
///
/// The number of batches in memory is limited, even if the input is large or the output is slow. The output of a thread waits in memory
/// for its turn to be written. If it becomes too large for that, the thread waits for its turn too, and then writes the output while it
/// prints. Then only one thread works. To avoid this, batches can become smaller if their output is much larger than their events.
///
/// Only one thread writes at a time, also to a file: the kernel locks the file, so that two threads would be slower.
final class Pipeline: @unchecked Sendable {
    // Mutable state is used only inside the monitor; `output`, and the properties after `threads`, only by the thread whose turn it is.
    /// The total size of all batches, unless a single one is larger.
    private static let maxBytes = 8 << 20
    /// A batch with more memory is not reused.
    private static let maxKeptBytes = 2 * EventBatch.maxBytes
    /// The number of batches that exist at a time, and are reused: enough that no thread waits for one, and few enough to stay in
    /// the processor's cache.
    private let maxUnits: Int
    private let resizesBatches: Bool

    private let monitor = Monitor()
    private let output: ResultFile
    /// The batches to print, in order.
    private var queue: [EventBatch] = []
    private var spare: [EventBatch] = []
    /// The ``EventBatch/targetBytes`` of the next batch.
    private var targetBytes: Int = EventBatch.wantedBytes
    private var bytesUnderWay = 0
    private var unitsUnderWay = 0
    private var nextNumber: UInt64 = 0
    private var submitted: UInt64 = 0
    /// The number of the batch whose output is written next.
    private var turn: UInt64 = 0
    /// Output that was printed before its turn.
    private var printed: [UInt64: Printed] = [:]
    /// Memory for such output. If there is none, the thread waits for its turn.
    private var sparePrinted: [Printed]
    /// For each batch that ends inside a transaction, the state of that transaction.
    private var counts: [UInt64: TransactionState.Counts] = [:]
    /// The first error, by its place in the input. Nothing after it is written.
    private var failure: (number: UInt64, error: ToolError)?
    private var isEnough = false
    private var isClosed = false
    private var threads: [WorkerThread] = []
    @exclusivity(unchecked) private var rows = RowSummary()
    @exclusivity(unchecked) private var transactions = TransactionSummary()
    private let undecidedXA: RowTrail.Undecided = RowTrail.Undecided()
    private var triggerChecks: TriggerChecks = TriggerChecks()

    /// The result of a batch.
    private final class Printed {
        var sink = ByteSink(capacity: Printer.sinkBytes)
        var counted = Counted()
    }

    /// The counts and marks of a batch, or of its intact part.
    private struct Counted {
        var marks: [TriggerMarks.Mark] = []
        var rows = RowSummary()
        var transactions: [EndedTransaction] = []
    }

    /// - Parameters:
    ///   - resizesBatches: whether the size of a batch follows the output of earlier ones. It then depends on the timing of the threads.
    ///   - makePrinter: creates the printer of a thread.
    init(threadCount: Int, output: ResultFile, resizesBatches: Bool = false, makePrinter: @escaping @Sendable () -> Printer) {
        self.output = output
        self.resizesBatches = resizesBatches
        maxUnits = 2 * threadCount
        sparePrinted = (0..<threadCount).map { _ in Printed() }
        threads = (0..<threadCount).map { _ in WorkerThread { [self] in run(makePrinter()) } }
    }

    // MARK: - For the reader

    /// An empty batch to fill, for ``submit(_:)``.
    func make(in file: InspectedFile, isContinued: Bool) -> EventBatch {
        let work = monitor.locked { spare.popLast() } ?? EventBatch()
        work.begin(nextNumber, in: file, isContinued: isContinued)
        work.targetBytes = monitor.locked { targetBytes }
        nextNumber += 1
        return work
    }

    /// Whether nothing more will be printed, because the limit was reached or an error occurred.
    var isDone: Bool { monitor.locked { isEnough || failure != nil } }

    /// Waits until there is memory for an event of so many bytes.
    func makeRoom(for byteCount: Int) {
        monitor.locked { while bytesUnderWay > 0, bytesUnderWay + byteCount > Self.maxBytes { monitor.wait() } }
    }

    func submit(_ work: EventBatch) {
        makeRoom(for: work.byteCount)
        monitor.locked {
            while unitsUnderWay >= maxUnits { monitor.wait() }
            unitsUnderWay += 1
            bytesUnderWay += work.byteCount
            submitted += 1
            queue.append(work)
            monitor.changed()
        }
    }

    /// Waits until everything that was submitted is written, before the reader waits for more input.
    func drain() {
        monitor.locked { while turn < submitted { monitor.wait() } }
        // The server that executes the script may get a trigger meanwhile.
        triggerChecks.repeatAll()
    }

    /// Waits until everything is written.
    ///
    /// - Returns: the counts up to the first error.
    func finish() -> (rows: RowSummary, transactions: TransactionSummary, failure: ToolError?) {
        monitor.locked {
            isClosed = true
            monitor.changed()
        }
        for thread in threads { thread.join() }
        threads = []
        return (rows, transactions, failure?.error)
    }

    // MARK: - For the threads

    private func run(_ printer: consuming Printer) {
        while let work = take() {
            var failure: ToolError?
            if !isPointless(work.number) {
                do throws(ToolError) { try printer.print(work, in: self) } catch { failure = error }
            }
            if work.isCutShort { report(printer.transaction.counts, endOf: work.number) }
            let marks = printer.triggerMarks.removeAll()
            complete(
                work, &printer.sink, Counted(marks: marks, rows: printer.summary.takeChanges(), transactions: work.transactions), failure)
        }
    }

    private func take() -> EventBatch? {
        monitor.locked {
            while queue.isEmpty, !isClosed { monitor.wait() }
            return queue.isEmpty ? nil : queue.removeFirst()
        }
    }

    /// Whether the output of batch `number` will not be written, because of an error in an earlier batch.
    private func isPointless(_ number: UInt64) -> Bool { monitor.locked { failure.map { $0.number < number } ?? false } }

    /// Waits for the turn of batch `number`, and writes its output up to now. This is for batches whose output is too large to wait in
    /// memory.
    func write(_ bytes: RawSpan, _ marks: [TriggerMarks.Mark], of number: UInt64) {
        awaitTurn(of: number)
        pass(bytes, marks, of: number)
    }

    /// Waits until all batches before batch `number` are written.
    func awaitTurn(of number: UInt64) { monitor.locked { while turn != number { monitor.wait() } } }

    /// Waits for the turn of batch `number`, and returns the XA transactions that are not decided. The batch may change them.
    func undecided(before number: UInt64) -> RowTrail.Undecided {
        awaitTurn(of: number)
        return undecidedXA
    }

    /// Passes on the state of a transaction at the end of batch `number`. The next batch continues the transaction.
    private func report(_ count: TransactionState.Counts, endOf number: UInt64) {
        monitor.locked {
            counts[number] = count
            monitor.changed()
        }
    }

    /// Waits until the batch before has been printed, and returns the state of the transaction at its end.
    func counts(before number: UInt64) -> TransactionState.Counts {
        monitor.locked {
            while true {
                if let count = counts[number - 1] { return count }
                monitor.wait()
            }
        }
    }

    /// Lets the reader know that no more events are printed.
    func stop() { monitor.locked { isEnough = true } }

    private func complete(_ work: EventBatch, _ sink: inout ByteSink, _ counted: Counted, _ error: ToolError?) {
        var counted = counted
        if let error {
            note(error, at: work.number)
            counted.transactions.removeAll { $0.lastOffset >= error.offset ?? 0 }
        }
        if resizesBatches, let fitting = work.fittingBytes(forOutput: Printer.sinkBytes / 2, undrainedByteCount: sink.count) {
            monitor.locked { targetBytes = fitting }
        }
        let isTurn = monitor.locked {
            while turn != work.number, sparePrinted.isEmpty { monitor.wait() }
            if turn == work.number { return true }
            let ahead = sparePrinted.removeLast()
            swap(&ahead.sink, &sink)
            ahead.counted = counted
            printed[work.number] = ahead
            return false
        }
        if isTurn { passOn(sink.bytes, counted, of: work.number) }
        sink.removeAll(keeping: Printer.sinkBytes)
        monitor.locked {
            bytesUnderWay -= work.byteCount
            unitsUnderWay -= 1
            if work.byteCount <= Self.maxKeptBytes, spare.count <= maxUnits { spare.append(work) }
            monitor.changed()
        }
    }

    /// Writes the output of the batch whose turn it is, and of finished ones after it, and adds their counts.
    private func passOn(_ bytes: RawSpan, _ counted: Counted, of number: UInt64) {
        pass(bytes, counted.marks, of: number)
        count(counted, of: number)
        var number = number
        while let next = advance() {
            number += 1
            pass(next.sink.bytes, next.counted.marks, of: number)
            count(next.counted, of: number)
            next.sink.removeAll(keeping: Printer.sinkBytes)
            next.counted = Counted()
            monitor.locked {
                sparePrinted.append(next)
                monitor.changed()
            }
        }
    }

    private func count(_ counted: Counted, of number: UInt64) {
        guard !isPointless(number) else { return }
        rows.merge(counted.rows)
        for transaction in counted.transactions {
            transactions.add(transaction)
            rows.intervals.add(transaction)
        }
    }

    /// Gives the turn to the next batch. Returns the result of that batch if it was printed already.
    private func advance() -> Printed? {
        monitor.locked {
            turn += 1
            // Only the batch that was just written could need this state.
            if turn > 1 { counts[turn - 2] = nil }
            monitor.changed()
            return printed.removeValue(forKey: turn)
        }
    }

    private func pass(_ bytes: RawSpan, _ marks: [TriggerMarks.Mark], of number: UInt64) {
        guard !isPointless(number) else { return }
        do throws(ToolError) { try triggerChecks.write(bytes, marks, to: output) } catch { note(error, at: number) }
    }

    private func note(_ error: ToolError, at number: UInt64) {
        monitor.locked {
            if failure.map({ number < $0.number }) ?? true { failure = (number, error) }
            monitor.changed()
        }
    }
}
