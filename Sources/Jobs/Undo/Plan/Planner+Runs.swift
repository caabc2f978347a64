import BinlogInput
import Common

/// Earlier runs of the same `--whole-rows`.
extension Planner {
    /// Looks for an earlier run that ends with the last transaction.
    mutating func findRun() {
        guard runs?.isDue(after: verdict.transactionCount) == true else { return }
        list.endUnit()
        plan.units = list.units
        if runs?.look(after: verdict.transactionCount, plan) == true { forgetUndone() }
    }

    /// Forgets what prevents the undoing of changes that are undone already.
    private mutating func forgetUndone() {
        verdict.forgetRowBlockers()
        undone = UndoneTables()
        tables.removeAll()
        keptStatements = KeptStatements()
        hasReportedKept = false
        plan.keepsLaterRows = false
    }

    /// Takes a row event of the table of runs.
    mutating func takeRun(_ header: EventHeader, _ head: RawSpan, _ checksum: ChecksumAlgorithm) {
        guard runs != nil || options.mode.isOnline, CompressedEventReader.ordinaryType(of: header.type) != nil else {
            return takeRun(head)
        }
        var expander = CompressedEventReader()
        // The events of a run fit into the head: see ``RunProgress/maxInputsCharacters``.
        if (try? expander.decompress(head, checksum: checksum)) != nil { takeRun(expander.event) }
    }

    /// Leaves out the transaction if a run has made it, unless the user wants to take that run back.
    ///
    /// - Parameter change: Its first change, which is in the table of runs.
    mutating func takeRun(_ change: RawSpan) {
        transaction.hasProgress = true
        // Undoing both a change and its undoing would bring the change back, because ``UndoMemory`` has it. Only --gtid takes a repair back.
        let isRepair = options.mode == .repair && (transaction.isKept || options.transactions.includes(nil, mariaDB: nil))
        guard isRepair || undoesOthers && RunProgress.isNamed(options.rememberedRuns, in: change) || runs?.isNamed(in: change) == true
        else { return }
        transaction.isOfRun = true
        transaction.isKept = true
        unlistTransaction()
    }
}

extension RunProgress {
    /// Whether an event maps a table of runs, and its changes are not undone.
    ///
    /// - Parameter undone: See ``UndoEngine/undoneOwnTables``.
    static func isTable(_ map: TableMapEvent, undone: [String]) -> Bool {
        map.database == database && [tableName, memoryTableName].contains(map.table) && !undone.contains(map.table)
    }

    /// Whether a change in the table of runs contains one of these names of runs.
    static func isNamed(_ names: [[UInt8]], in change: RawSpan) -> Bool {
        !names.isEmpty && change.withUnsafeBytes { bytes in names.contains { bytes.firstRange(of: $0) != nil } }
    }

    /// Whether a statement changes only the table of runs and its database. Such statements are never undone, even if a user executed them.
    static func isOwn(_ query: borrowing QueryEvent, isMariaDB: Bool) -> Bool {
        let text = query.query
        func begins(with words: StaticString) -> Bool {
            text.extracting(0..<min(text.byteCount, words.utf8CodeUnitCount)).spells(words)
        }
        if text.spells("CREATE DATABASE IF NOT EXISTS kingbus_flashback") { return true }
        // Servers with binlog_format=MIXED log these as statements.
        if begins(with: "INSERT INTO kingbus_flashback.progress VALUES (") { return true }
        if begins(with: "UPDATE kingbus_flashback.progress SET undone=") { return true }
        // Parsing takes long, and most statements do not name the database.
        let name = Array(database.utf8)
        var isNamed = query.database.string == database
        for start in 0..<text.byteCount where text.byte(at: start) == name[0] && text.extracting(droppingFirst: start).begins(with: name) {
            isNamed = true
        }
        guard isNamed, let statement = TableStatement(query, isMariaDB: isMariaDB) else { return false }
        let tables = statement.tables
        return !(tables.isEmpty && statement.databases.isEmpty) && statement.databases.allSatisfy { $0 == database }
            && tables.allSatisfy { $0.database == database && [tableName, memoryTableName].contains($0.table) }
    }
}
