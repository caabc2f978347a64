import BinlogInput
import BinlogReader
import Common
import Synchronization

/// ``CreatedTables`` that reads its statements only after a TABLE_MAP has lacked names. With binlog_row_metadata=FULL, none does, and
/// reading DDL takes several times as long as printing it.
final class DeferredTables: Sendable {
    /// The most bytes of events that wait.
    private static let maxBytes: Int = 64 << 20
    /// If more bytes wait, only the places of further events are kept, provided that their file can be read again.
    static let maxKeptBytes: Int = 1 << 20

    /// A QUERY event that was not read yet.
    private struct Statement {
        /// The whole event, or its beginning; nil if it must be read from the file.
        let event: [UInt8]?
        let offset: UInt64
        let byteCount: UInt32
        /// Shows whether the file was replaced.
        let crc: UInt32
    }

    /// Consecutive statements of one file, in one format.
    private struct Series {
        let path: String
        let checksum: ChecksumAlgorithm
        let isMariaDB: Bool
        var statements: [Statement] = []
    }

    private struct State {
        var path: String = ""
        var isReadableTwice: Bool = false
        /// Nil after statements are read at once.
        var waiting: [Series]? = []
        var byteCount: Int = 0
        /// Whether a statement could not be read again. It may have moved any column.
        var hasGap: Bool = false
    }

    private let tables: CreatedTables
    private let state: Mutex<State> = Mutex(State())

    init(rewrite: DatabaseRewrite, hints: TableHints) { tables = CreatedTables(rewrite: rewrite, hints: hints) }

    /// Begins the next file, and returns its place in the log.
    func begin(_ path: String, isReadableTwice: Bool) -> FilePlace {
        state.withLock { state in
            (state.path, state.isReadableTwice) = (path, isReadableTwice)
            return tables.begin(path)
        }
    }

    /// Takes a valid QUERY event that begins at byte `offset` of the current file.
    ///
    /// - Parameter isCompressed: whether the file has the event in a compressed form.
    func take(_ event: RawSpan, checksum: ChecksumAlgorithm, isMariaDB: Bool, isCompressed: Bool, at offset: UInt64) {
        let isKept = isCompressed || state.withLock { !$0.isReadableTwice || $0.waiting == nil || $0.byteCount < Self.maxKeptBytes }
        let statement = Statement(
            event: isKept ? event.array : nil, offset: offset, byteCount: UInt32(event.byteCount),
            crc: isKept ? 0 : CRC32.checksum(of: event))
        state.withLock { state in
            let empty = Series(path: state.path, checksum: checksum, isMariaDB: isMariaDB)
            let wasWaiting = state.waiting != nil
            var waiting = state.waiting.take() ?? []
            if waiting.last.map({ ($0.path, $0.checksum, $0.isMariaDB) == (empty.path, checksum, isMariaDB) }) != true {
                waiting.append(empty)
            }
            waiting[waiting.count - 1].statements.append(statement)
            state.byteCount += (statement.event?.count ?? 0) + MemoryLayout<Statement>.stride
            if wasWaiting, state.byteCount <= Self.maxBytes { state.waiting = waiting } else { read(waiting, &state) }
        }
    }

    /// See ``CreatedTables/complete(_:at:)``.
    func complete(_ map: inout TableMapEvent, at order: UInt64) {
        guard map.columns.contains(where: { $0.name == nil }) else { return }
        let hasGap = state.withLock { state in
            read(state.waiting.take() ?? [], &state)
            return state.hasGap
        }
        if !hasGap { tables.complete(&map, at: order) }
    }

    private func read(_ waiting: [Series], _ state: inout State) {
        for series in waiting where !state.hasGap {
            // Resolving a path takes longer than reading a statement.
            let isEarlier = series.path != state.path
            if isEarlier { _ = tables.begin(series.path) }
            state.hasGap = (try? read(series)) != true
            if isEarlier { _ = tables.begin(state.path) }
        }
    }

    /// - Returns: false if the file has other bytes than before.
    private func read(_ series: Series) throws(ToolError) -> Bool {
        var input: ByteInput?
        var stored = ByteSink(capacity: 1 << 10)
        for statement in series.statements {
            stored.removeAll()
            if let event = statement.event {
                stored.append(contentsOf: event)
            } else {
                if input == nil { input = try ByteInput(path: series.path, expands: true) }
                let distance = statement.offset - (input?.offset ?? 0)
                _ = try input?.skip(distance)
                _ = try input?.move(Int(statement.byteCount), into: &stored)
                guard CRC32.checksum(of: stored.bytes) == statement.crc else { return false }
            }
            guard let query = try? QueryEvent(decoding: stored.bytes, checksum: series.checksum) else { continue }
            tables.take(query, isMariaDB: series.isMariaDB, at: statement.offset)
        }
        return true
    }
}
