import Common
import Synchronization

/// The columns of the tables that a log itself creates, for a reader without a schema. One thread adds the statements in the order of the
/// log, and others ask for tables at earlier places.
///
/// It must get all statements from its first file on. After a missing ALTER TABLE, columns would have wrong names.
package final class CreatedTables: Sendable {
    private let log: Mutex<DefinitionLog>
    private let isEmpty = Atomic<Bool>(true)

    package init(rewrite: DatabaseRewrite, hints: TableHints) { log = Mutex(DefinitionLog(rewrite: rewrite, hints: hints)) }

    /// Begins the next file, and returns its place in the log.
    package func begin(_ path: String) -> FilePlace { log.withLock { $0.begin(path) } }

    /// Takes a statement that begins at byte `offset` of the current file.
    package func take(_ query: borrowing QueryEvent, isMariaDB: Bool, at offset: UInt64) {
        guard let statement = TableStatement(query, isMariaDB: isMariaDB) else { return }
        log.withLock { $0.take($0.renamed(statement), at: offset, gtid: nil) }
        isEmpty.store(false, ordering: .releasing)
    }

    /// Adds the names and types of columns that are not in the event, if the statements show them.
    ///
    /// - Parameter order: the place of the event in the log, see ``DefinitionLog``.
    package func complete(_ map: inout TableMapEvent, at order: UInt64) {
        guard !isEmpty.load(ordering: .acquiring), map.columns.contains(where: { $0.name == nil }) else { return }
        log.withLock { try? $0.history.complete(&map, at: order) }
    }
}
