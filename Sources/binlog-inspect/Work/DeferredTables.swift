import BinlogInput
import Common
import Synchronization

/// ``CreatedTables`` that reads its statements only after a TABLE_MAP has lacked names. With binlog_row_metadata=FULL, none does, and
/// reading DDL takes several times as long as printing it.
final class DeferredTables: Sendable {
    /// The most bytes of events that wait.
    private static let maxBytes: Int = 64 << 20

    /// A QUERY event that was not read yet.
    private struct Statement {
        /// The whole event, or its beginning.
        let event: [UInt8]
        let checksum: ChecksumAlgorithm
        let isMariaDB: Bool
        let path: String
        let offset: UInt64
    }

    private struct State {
        var path: String = ""
        /// Nil after statements are read at once.
        var waiting: [Statement]? = []
        var byteCount: Int = 0
    }

    private let tables: CreatedTables
    private let state: Mutex<State> = Mutex(State())

    init(rewrite: DatabaseRewrite, hints: TableHints) { tables = CreatedTables(rewrite: rewrite, hints: hints) }

    /// Begins the next file, and returns its place in the log.
    func begin(_ path: String) -> FilePlace {
        state.withLock { state in
            state.path = path
            return tables.begin(path)
        }
    }

    /// Takes a valid QUERY event that begins at byte `offset` of the current file.
    func take(_ event: RawSpan, checksum: ChecksumAlgorithm, isMariaDB: Bool, at offset: UInt64) {
        let event = event.array
        state.withLock { state in
            let statement = Statement(event: event, checksum: checksum, isMariaDB: isMariaDB, path: state.path, offset: offset)
            guard state.waiting != nil else { return read(statement) }
            state.waiting?.append(statement)
            state.byteCount += event.count + MemoryLayout<Statement>.stride
            if state.byteCount > Self.maxBytes { readWaiting(&state) }
        }
    }

    /// See ``CreatedTables/complete(_:at:)``.
    func complete(_ map: inout TableMapEvent, at order: UInt64) {
        guard map.columns.contains(where: { $0.name == nil }) else { return }
        state.withLock { readWaiting(&$0) }
        tables.complete(&map, at: order)
    }

    private func readWaiting(_ state: inout State) {
        guard let waiting = state.waiting.take(), !waiting.isEmpty else { return }
        var path: String?
        for statement in waiting {
            if exchange(&path, with: statement.path) != statement.path { _ = tables.begin(statement.path) }
            read(statement)
        }
        _ = tables.begin(state.path)
    }

    private func read(_ statement: Statement) {
        let event = statement.event
        guard let query = try? QueryEvent(decoding: event.span.bytes, checksum: statement.checksum) else { return }
        tables.take(query, isMariaDB: statement.isMariaDB, at: statement.offset)
    }
}
