import Common
import LogFormat
import LogStore
import NodeConsensus

/// Collects the upstream's binlog events into batches, each of which the leader proposes as an entry of the cluster log. A batch has whole
/// transactions, or a chunk of a transaction that is too large for one batch.
///
/// The owner appends events in the order of the dump, and fetches batches with ``next(eager:)``. If no proposal is in flight, it fetches
/// everything that is complete. Otherwise it fetches only batches that have reached ``targetBytes``. This is a group commit: transactions
/// that arrive during a disk write share the next one.
struct BatchBuilder {
    /// A batch of this many bytes is proposed even if others are in flight.
    static let targetBytes = 1 << 20
    private let targetBytes: Int

    enum Role {
        /// An event between transactions.
        case outside
        /// The first event of a transaction that has more.
        case begins
        case continues
        /// The last event of a transaction.
        case ends
    }

    /// The binlog file and the position at which `bytes` begin.
    private var file: [UInt8] = []
    private var position: UInt64 = 0
    private var bytes: [UInt8] = []
    /// The offset in `bytes` at which the incomplete transaction begins; nil if there is none, or if earlier batches have its beginning.
    private var openAt: Int?
    /// Whether earlier batches have chunks of the incomplete transaction. The chunks of one transaction are called a *run*.
    private var isInRun = false
    private var ready: [Batch] = []
    private var readyHead = 0
    private(set) var readyBytes = 0
    /// Bytes of batches in spool files that were not fetched yet.
    private(set) var spooledBytes: UInt64 = 0

    /// Bytes that were appended and not fetched yet.
    var byteCount: Int { readyBytes + bytes.count }
    var isInTransaction: Bool { openAt != nil || isInRun }

    init(targetBytes: Int = Self.targetBytes) { self.targetBytes = targetBytes }

    /// Appends one event, which begins at `position` in the upstream's `file`.
    mutating func append(_ event: RawSpan, role: Role, file: [UInt8], position: UInt64) {
        prepare(role: role, file: file, position: position)
        bytes.append(event)
        finish(role: role)
    }

    /// Appends one event that is too large for memory. It becomes an entry of its own. It is never the first event of a transaction,
    /// because that is a GTID event.
    mutating func append(_ spool: Spool, role: Role, file: [UInt8], position: UInt64) {
        precondition(role == .continues || role == .ends)
        prepare(role: role, file: file, position: position)
        emitChunk(isLast: false)
        emit(Batch(chunk: role == .ends ? .end : .middle, file: file, position: position, payload: .spool(spool)))
        spooledBytes += spool.byteCount
        if role == .ends { isInRun = false }
        self.position = position + UInt64(spool.byteCount)
    }

    /// Appends a FORMAT_DESCRIPTION with another format, which begins a new segment. It must not be inside a transaction.
    mutating func append(newFormat event: RawSpan, file: [UInt8], position: UInt64, beginsEpoch: Bool = false) {
        emitWhole(upTo: bytes.count)
        let copy = event.array
        emit(Batch(chunk: .whole, file: file, position: position, payload: .bytes(copy), newFormat: copy, beginsEpoch: beginsEpoch))
        self.file = file
        self.position = position + UInt64(copy.count)
    }

    /// The next batch, or nil. With `eager`, complete transactions are returned even if they have not reached the target size.
    mutating func next(eager: Bool) -> Batch? {
        if readyHead == ready.count {
            ready.removeAll(keepingCapacity: true)
            readyHead = 0
            if eager { emitWhole(upTo: openAt ?? (isInRun ? 0 : bytes.count)) }
        }
        guard readyHead < ready.count else { return nil }
        let batch = ready[readyHead]
        ready[readyHead].payload = .none
        readyHead += 1
        readyBytes -= batch.byteCount
        if case .spool(let spool) = batch.payload { spooledBytes -= spool.byteCount }
        return batch
    }

    /// Ends the current batch if the next event does not directly follow it in the binlog. A batch is one contiguous range of one file.
    private mutating func prepare(role: Role, file: [UInt8], position: UInt64) {
        if file != self.file || position != self.position + UInt64(bytes.count) {
            precondition(!isInTransaction || role == .begins, "a transaction's events stand one behind the other")
            emitWhole(upTo: bytes.count)
            self.file = file
            self.position = position
        }
        if role == .begins { openAt = bytes.count }
    }

    /// Emits a batch after an event if the target size is reached, or if the event ends a transaction that is sent in chunks.
    private mutating func finish(role: Role) {
        if role == .ends {
            openAt = nil
            if isInRun { return emitChunk(isLast: true) }
        }
        guard bytes.count >= targetBytes else { return }
        if isInRun {
            emitChunk(isLast: false)
        } else if let start = openAt {
            if start > 0 { emitWhole(upTo: start) }
            if bytes.count >= targetBytes { emitChunk(isLast: false) }
        } else {
            emitWhole(upTo: bytes.count)
        }
    }

    /// Moves the first `count` bytes, which hold whole transactions, into a batch.
    private mutating func emitWhole(upTo count: Int) {
        guard count > 0 else { return }
        precondition(!isInRun)
        let isAll = count == bytes.count
        emit(Batch(chunk: .whole, file: file, position: position, payload: .bytes(isAll ? bytes : Array(bytes[..<count]))))
        if isAll { bytes = [] } else { bytes.removeSubrange(..<count) }
        position += UInt64(count)
        if let start = openAt { openAt = start - count }
    }

    /// Moves all bytes, which belong to one transaction, into a chunk.
    private mutating func emitChunk(isLast: Bool) {
        if !isInRun, let start = openAt, start > 0 { emitWhole(upTo: start) }
        guard !bytes.isEmpty else { return }
        let chunk: Chunk = isInRun ? (isLast ? .end : .middle) : .begin
        emit(Batch(chunk: chunk, file: file, position: position, payload: .bytes(bytes)))
        position += UInt64(bytes.count)
        bytes = []
        isInRun = !isLast
        openAt = nil
    }

    private mutating func emit(_ batch: Batch) {
        precondition(batch.byteCount > 0)
        ready.append(batch)
        readyBytes += batch.byteCount
    }
}
