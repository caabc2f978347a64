import Common
import FoundationEssentials
import Synchronization

/// A dump that has files for each table, as those of mydumper and MySQL Shell. Only the files of the needed tables are read whole.
struct FolderDump: NameFolding {
    /// A file with statements.
    struct Script {
        let name: String
        let database: String
        /// The table that it is about; nil if it may be about the whole database.
        var table: TableName?
    }

    /// The ``BackupContents/Table/damage`` of a table that the dump lists or has rows of, but does not create.
    static let lostDefinition: String = "is missing its table definition file"

    let path: String
    let ignoresLetterCase: Bool
    /// See ``SQLDumpReader/keepsSpaces``.
    let keepsSpaces: Bool
    /// These come before the rows: databases, and then tables.
    var definitions: [Script] = []
    /// These come after the rows: triggers, routines, events and views.
    var objects: [Script] = []

    func reader(of script: Script) throws(ToolError) -> SQLDumpReader {
        let reader = try SQLDumpReader(try PackedFile.open("\(path)/\(script.name)"), ignoresLetterCase: ignoresLetterCase)
        (reader.database, reader.keepsSpaces) = (script.database, keepsSpaces)
        return reader
    }

    /// Reads a file, and gives `take` each statement until it returns false.
    ///
    /// - Throws: also if it ends inside a statement.
    func read(_ script: Script, _ take: (SQLDumpStatement, SQLDumpReader) -> Bool) throws(ToolError) {
        do throws(ToolError) {
            let reader = try reader(of: script)
            while let piece = try reader.next() { if case .statement(let statement) = piece, !take(statement, reader) { return } }
        } catch { throw error.asRefusal(of: path) }
    }

    /// Adds what a file defines to `contents`.
    ///
    /// - Returns: the last database or table that it creates.
    @discardableResult
    func survey(_ script: Script, into contents: inout BackupContents) throws(ToolError) -> TableName? {
        var created: TableName?
        try read(script) { statement, reader in
            contents.take(statement, of: reader)
            if case .createDatabase(let name) = statement { created = TableName(database: name, table: "") }
            if case .createTable(let name) = statement { created = name }
            return true
        }
        return created
    }

    /// About how much the rows of a file need in a server.
    func byteCount(of name: String) throws(ToolError) -> UInt64 {
        // Packed text is about a fifth.
        try FolderListing.files(at: "\(path)/\(name)").reduce(0) { $0 + $1.bytes * (name.contains(/\.(gz|zst)$/) ? 10 : 2) }
    }

    /// Loads a part. The rows are loaded by one thread for each processor.
    ///
    /// - Parameter loadRows: loads one of `rows`. Several threads call it at once.
    func load<Rows>(
        _ part: BackupPart, into server: PrivateServer, _ tally: LoadTally, rows: [Rows],
        _ loadRows: @escaping (Rows, inout SQLDumpLoad) throws(ToolError) -> Void
    ) throws(ToolError) {
        let databases = part.databases
        var views: [SQLDumpLoad.View] = []
        func run(_ scripts: [Script]) throws(ToolError) {
            for script in scripts where script.table.map(part.tables.contains) ?? databases.contains(script.database) {
                // A file does not take its settings back.
                var load = try SQLDumpLoad(of: part, from: path, into: server, tally)
                try load.run(try reader(of: script))
                views += load.views
            }
        }
        try run(definitions)
        let queue = Queue(count: rows.count) { [path] index throws(ToolError) in
            var load = try SQLDumpLoad(of: part, from: path, into: server, tally)
            try loadRows(rows[index], &load)
        }
        for thread in (0..<ProcessInfo.processInfo.activeProcessorCount).map({ _ in WorkerThread { queue.work() } }) { thread.join() }
        if let failure = queue.state.withLock({ $0.failure }) { throw failure }
        try run(objects)
        try SQLDumpLoad(of: part, from: path, into: server, tally).create(views)
    }

    private final class Queue: @unchecked Sendable {  // Each call of `load` has its own session, and only reads what the calls share.
        let state = Mutex((next: 0, failure: ToolError?.none))
        private let count: Int
        private let load: (Int) throws(ToolError) -> Void

        init(count: Int, load: @escaping (Int) throws(ToolError) -> Void) { (self.count, self.load) = (count, load) }

        func work() {
            while let index = next() {
                do throws(ToolError) { try load(index) } catch { state.withLock { $0.failure = $0.failure ?? error } }
            }
        }

        private func next() -> Int? {
            state.withLock { state in
                defer { state.next += 1 }
                return state.failure == nil && state.next < count ? state.next : nil
            }
        }
    }
}
