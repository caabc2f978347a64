import BinlogInput
import Common

/// A batch is a part of the input that one thread prints. It has whole selected events in order, and the earlier events that are needed
/// to read them.
///
/// Only one thread has it at a time: first the one that fills it, then the one that prints it. The compiler does not check this, because
/// its properties are used for every event.
final class EventBatch: @unchecked Sendable {
    /// An item of the batch.
    enum Item {
        /// Consecutive events in ``EventBatch/bytes``. The first one begins at `offset` in its file.
        case events(Range<Int>, offset: UInt64, isUncommitted: Bool)
        /// A line about the file, for formats with comments.
        case comment(String)
        /// Information about the file or its transactions, for every format.
        case note(Note)
        /// The beginning of SQL output.
        case prologue
        /// The open transaction was never finished.
        case unfinished
        /// The end of SQL output.
        case epilogue
    }

    /// The usual and highest ``targetBytes``.
    static let wantedBytes = 256 << 10
    /// The lowest ``targetBytes``. With smaller batches, the threads would mostly wake each other.
    private static let minTargetBytes: Int = 16 << 10
    /// If a batch has at least this many bytes, it ends after the current event, even inside a transaction.
    static let maxBytes = 1 << 20
    /// If a batch has at least this many transactions for the summary, it ends after the current one, even if it has few bytes.
    static let maxTransactions = 4096

    /// The number of the batch, from 0.
    private(set) var number: UInt64 = 0
    private(set) var file = InspectedFile(path: "")
    /// If it has at least this many bytes, it ends after the current transaction.
    @exclusivity(unchecked) var targetBytes: Int = EventBatch.wantedBytes
    /// The bytes of its output that were written while it was printed.
    var drainedByteCount: Int = 0
    /// Whether it begins inside a transaction.
    private(set) var isContinued = false
    /// The offset in the file of the transaction inside which it begins.
    var transactionOffset: UInt64 = 0
    /// Whether it ends inside a transaction, which continues in the next batch.
    var isCutShort = false
    /// Events of the open transaction from before the batch, which are not printed again.
    var context = ByteSink(capacity: 1 << 10)
    /// The file whose format these events have, if that is not ``file``.
    var contextFile: InspectedFile?
    @exclusivity(unchecked) var bytes = ByteSink(capacity: maxBytes)
    /// All items except the last events.
    @exclusivity(unchecked) private var closedItems: [Item] = []
    /// The last events, to which the next one may be added; empty if there is another item after them.
    @exclusivity(unchecked) private var open = (events: 0..<0, offset: UInt64(0), isUncommitted: false)
    var items: [Item] {
        close()
        return closedItems
    }
    private var commentByteCount = 0
    /// Counts of the transactions that end in the batch.
    @exclusivity(unchecked) var transactions: [EndedTransaction] = []

    var isEmpty: Bool { closedItems.isEmpty && open.events.isEmpty && transactions.isEmpty }
    /// The offset in the file of the first event that is printed; 0 for none.
    var firstOffset: UInt64 {
        for case .events(_, let offset, _) in items { return offset }
        return 0
    }
    /// The number of bytes in it.
    var byteCount: Int { bytes.count + context.count + commentByteCount }

    /// The size of a batch of similar events whose output has a wanted size; nil if this batch has no events.
    ///
    /// - Parameter undrainedByteCount: the bytes of its output that are still in the printer's memory.
    func fittingBytes(forOutput wantedByteCount: Int, undrainedByteCount: Int) -> Int? {
        guard bytes.count > 0 else { return nil }
        let fitting = bytes.count * wantedByteCount / max(1, drainedByteCount + undrainedByteCount)
        return min(max(fitting, Self.minTargetBytes), Self.wantedBytes)
    }

    /// Makes it empty.
    func begin(_ number: UInt64, in file: InspectedFile, isContinued: Bool) {
        self.number = number
        self.file = file
        self.isContinued = isContinued
        isCutShort = false
        drainedByteCount = 0
        context.removeAll()
        contextFile = nil
        bytes.removeAll()
        closedItems.removeAll(keepingCapacity: true)
        open.events = 0..<0
        commentByteCount = 0
        transactions.removeAll(keepingCapacity: true)
    }

    /// Adds the event in `range`, which is at `offset` of the file.
    func addEvent(_ range: Range<Int>, offset: UInt64, isUncommitted: Bool) {
        if open.offset + UInt64(open.events.count) == offset, open.events.upperBound == range.lowerBound,
            open.isUncommitted == isUncommitted,
            !open.events.isEmpty
        {
            open.events = open.events.lowerBound..<range.upperBound
        } else {
            close()
            open = (range, offset, isUncommitted)
        }
    }

    private func close() {
        guard !open.events.isEmpty else { return }
        closedItems.append(.events(open.events, offset: open.offset, isUncommitted: open.isUncommitted))
        open.events = 0..<0
    }

    func add(_ item: Item) {
        close()
        closedItems.append(item)
    }

    func add(_ note: Note) {
        add(.note(note))
        commentByteCount += note.text.utf8.count
    }

    func addComment(_ text: String) {
        add(.comment(text))
        commentByteCount += text.utf8.count
    }
}

/// What all events of a batch have in common.
final class InspectedFile: Sendable {
    /// The path on the command line; `-` for stdin. The URL of a server has no user here.
    let path: String
    /// Its name without the folder, for JSON.
    let name: String
    /// The argument with which another command can read the file. It has no password.
    let input: String
    /// The place of the file in the log.
    let place: FilePlace
    /// The tables that the log has created; nil with a schema.
    let created: DeferredTables?
    /// The statements of the whole log, with the file's place among them; nil if they were not searched beforehand.
    let survey: (log: DefinitionLog, place: FilePlace)?
    /// The content of the last FORMAT_DESCRIPTION; nil before the first.
    let description: FormatDescriptionEvent?
    /// The server that wrote that FORMAT_DESCRIPTION.
    let serverID: UInt32
    let checksum: ChecksumAlgorithm

    init(
        path: String, name: String? = nil, input: String? = nil, place: FilePlace = .end, created: DeferredTables? = nil,
        survey: (log: DefinitionLog, place: FilePlace)? = nil,
        description: FormatDescriptionEvent? = nil, serverID: UInt32 = 0, checksum: ChecksumAlgorithm = .none
    ) {
        self.path = path
        self.name = name ?? String(path.split(separator: "/").last ?? "-")
        self.input = input ?? path
        self.place = place
        self.created = created
        self.survey = survey
        self.description = description
        self.serverID = serverID
        self.checksum = checksum
    }
}
