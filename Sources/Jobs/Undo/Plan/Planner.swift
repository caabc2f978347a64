import BinlogInput
import Common
import Terminal

/// Judges the events of transactions, and lists those that are to be undone.
///
/// Its parts are files of their own: events (`+Events`), statements (`+Statements`), rows (`+Rows`), what a schema says about tables
/// (`+Schema`), and what `--not-in` demands (`+Tail`).
struct Planner: ~Copyable {
    let options: UndoEngine
    /// With `--whole-rows`: the runs that the target knows.
    var runs: BegunRuns?

    var plan = Plan()
    var verdict = Verdict()
    /// The events that are to be undone.
    var list: WorkUnitList
    var keptStatements = KeptStatements()

    /// The format of the events that are judged.
    var format = FileFormat(FormatDescriptionEvent(serverVersion: "", postHeaderLengths: [], checksum: nil), serverID: 0)
    /// The transaction that is judged.
    var transaction = Transaction()

    var tables = MappedTables()
    var undone = UndoneTables()
    /// What the statements up to now did to tables. With a schema, this stays empty.
    var definitions: DefinitionLog
    /// Whether all statements that define tables were read before the first row: for the schema, or into ``definitions``.
    private(set) var hasAllDefinitions: Bool
    /// Why ``definitions`` lack the statements of some files; nil if no such file is known.
    var definitionGap: String?
    /// Whether it was reported that a kept change of unknown effect may have changed undone rows.
    var hasReportedKept = false
    /// The first place after which binlog output may overwrite changes that the inputs do not show.
    private(set) var unknownChange: Verdict.Blocker?
    /// The first undone UPDATE whose cascades are in the binlog.
    var loggedCascade: Verdict.Blocker?
    /// Whether a transaction is undone that no run of flashback has made.
    var undoesOthers = false
    /// The first transaction with selected rows that ``Transaction/isMissed``.
    var firstMissed: String?
    /// For each number of `--thread`: the scope of its first selected rows.
    var threadScopes: [UInt64: ThreadScope] = [:]

    var layout: EventLayout { format.layout }
    var isMariaDB: Bool { format.isMariaDB }
    var schema: SchemaStore? { options.schema }
    /// Whether databases get new names.
    let renames: Bool
    /// Whether there is a `--thread`.
    let selectsThreads: Bool
    /// See ``UndoEngine/writesBinlog``.
    let writesBinlog: Bool
    /// Whether ``Plan/scriptEvents`` are needed.
    let findsScripts: Bool
    /// Whether the output names columns.
    var needsNames: Bool { options.output == .sql }

    /// - Parameter hand: takes each work unit as soon as it is complete.
    init(_ options: UndoEngine, hand: @escaping (WorkUnit) -> Void) {
        self.options = options
        writesBinlog = options.writesBinlog
        findsScripts = options.mode.isOnline
        renames = !options.rewrite.isEmpty
        selectsThreads = !options.rows.threads.isEmpty
        definitions = DefinitionLog(rewrite: options.rewrite, hints: options.hints)
        if options.siftsDefinitions { definitions.sieve = DefinitionSieve(selecting: options.rows) }
        hasAllDefinitions = options.schema != nil
        list = WorkUnitList(blockBytes: options.blockBytes, hand: hand)
    }

    /// Reads all statements that define tables. It must be called before the first file is entered.
    mutating func readDefinitions(in sources: [DefinitionWalk.Source], meter: ProgressMeter?) {
        let read = DefinitionWalk.read(sources, into: definitions, meter: meter)
        (definitions, definitionGap, hasAllDefinitions) = (read.log, read.gap, true)
        plan.naming = definitions.history
    }

    /// Begins a file.
    ///
    /// - Parameter isInside: whether a transaction may continue in it.
    mutating func enter(_ input: PlannedInput, isInside: Bool) {
        plan.inputs.append(input)
        guard !isInside else { return }
        tables.removeAll()
        tables.endStatement()
    }

    // MARK: - Transactions

    /// Begins to judge a transaction.
    mutating func begin(_ transaction: consuming Transaction, of input: PlannedInput, _ format: FileFormat) {
        list.beginTransaction(of: input, format)
        transaction.verdict = verdict.mark
        transaction.list = list.blocks.mark
        transaction.keptList = list.keptBlocks.mark
        self.transaction = consume transaction
        tables.endStatement()
        undone.beginTransaction()
    }

    /// Forgets everything that was found in the transaction.
    mutating func forgetTransaction() {
        unlistTransaction()
        verdict.truncate(to: transaction.verdict)
        undone.remove(transaction.touched)
        transaction.touched = []
    }

    /// Forgets an incomplete transaction. Another transaction or a restart of the server came before its end, so it was never committed.
    mutating func leaveOutUnfinished(_ name: String, _ input: PlannedInput) {
        forgetTransaction()
        tables.removeAll()
        // A table may have been reported only because of this transaction.
        undone.blocked.removeAll()
        verdict.warn("\(name) in \(input.path) is incomplete and is skipped")
    }

    /// Forgets the events of the transaction that were listed.
    mutating func unlistTransaction() {
        list.blocks.truncate(to: transaction.list)
        list.keptBlocks.truncate(to: transaction.keptList)
    }

    /// Whether the transaction belongs into ``Plan/keptUnits``. A repair and ``OverwrittenChanges`` need all that are kept, and
    /// `--whole-rows` those that ``HistoryCheck`` reads.
    var listsKept: Bool {
        let isOfKeyless = undone.hasKeylessTable && (options.isGuarded || options.mode == .apply)
        guard writesBinlog || options.mode == .repair || isOfKeyless else { return false }
        // With --thread, it is not known at the first events whether a transaction is kept.
        return (transaction.isKept || selectsThreads && !transaction.hasThread) && !transaction.isOfRun && !undone.isEmpty
    }

    // MARK: - What is found

    /// Adds a reason why the transaction cannot be undone. If the transaction is kept, the reason only matters for undone changes before
    /// it.
    mutating func block(
        at offset: UInt64, _ input: PlannedInput, _ obstacle: Obstacle, keepsData: Bool = false,
        isOfThread: Bool = false
    ) {
        guard !transaction.isKept else {
            noteKeptChange(at: offset, input)
            if options.mustBeTail, !transaction.isLater, !undone.isEmpty {
                return refuseHeld(
                    at: offset, input,
                    "the cluster has this transaction, but it follows one that the cluster does not have: \(obstacle.text)")
            }
            if !undone.isEmpty, options.mode.isOnline { plan.keepsLaterRows = true }
            if options.needsLaterRows {
                // An obstacle about one table is a cascade, and the server checks the foreign keys of restored rows.
                if !undone.isEmpty, obstacle.table == nil {
                    doubtLaterRows(obstacle.reason, in: input.path, at: offset, gtid: transaction.name)
                }
                return
            }
            guard !undone.isEmpty, !hasReportedKept, !options.mode.isOnline, !options.isGuarded else { return }
            hasReportedKept = true
            return verdict.warn(
                "a later change is not undone (\(input.path) at byte \(offset)), and may have affected the same rows (\(obstacle.text)): "
                    + "if so, the undo fails or does not restore the old values")
        }
        verdict.add(
            Verdict.Blocker(
                gtid: transaction.name, file: input.path, position: offset, obstacle: obstacle,
                isOfRows: transaction.hasRows, keepsData: keepsData, isOfThread: isOfThread))
    }

    /// Adds an obstacle that has only a reason.
    mutating func block(at offset: UInt64, _ input: PlannedInput, _ reason: String, keepsData: Bool = false, isOfThread: Bool = false) {
        block(at: offset, input, Obstacle(reason: reason), keepsData: keepsData, isOfThread: isOfThread)
    }

    /// Records why the later changes of undone rows are not all known.
    mutating func doubtLaterRows(_ cause: String, in path: String, at offset: UInt64, gtid: String? = nil) {
        guard unknownChange == nil else { return }
        let obstacle = Obstacle(reason: "binlog output may overwrite later changes that it cannot see: \(cause)", isOfUnknownChange: true)
        unknownChange = Verdict.Blocker(gtid: gtid, file: path, position: offset, obstacle: obstacle)
    }

    /// The place of an event and the GTID of its transaction, as text for messages.
    func place(_ offset: UInt64, _ input: PlannedInput) -> String {
        "\(input.path) at byte \(offset)" + (transaction.name.map { ", \($0)" } ?? "")
    }

    /// Notes a change that the filters select, but that is kept.
    mutating func noteKeptChange(at offset: UInt64, _ input: PlannedInput) {
        guard !transaction.isOfRun else { return }
        if transaction.isLater, plan.laterChange == nil { plan.laterChange = place(offset, input) }
        if let reason = transaction.keptBy {
            transaction.keptBy = nil
            verdict.warn("\(reason), so it is not undone (\(place(offset, input)))")
        }
    }

    /// Adds what is known only after all inputs were read.
    mutating func end(_ order: InputOrder) {
        findRun()
        plan.units = list.units
        plan.keptUnits = list.keptUnits
        runs?.leaveOut(of: &plan, after: verdict.transactionCount)
        plan.notes = notes
        plan.references.end(schema?.history ?? definitions.history)
        for warning in keptStatements.warnings { verdict.warn(warning) }
        if options.mustBeTail { checkTail(order) }
        guard !undone.isEmpty else { return }
        guard !options.needsLaterRows else {
            guard let next = order.nextFile, let path = plan.inputs.last?.path else { return }
            return doubtLaterRows("the binlog continues in \(next.name), which is not among the inputs", in: path, at: next.offset)
        }
        if !options.mustBeTail, !options.isGuarded, let next = order.nextFile {
            verdict.warn(
                "the binlog continues in \(next.name), which is not among the inputs: it is unknown whether the same rows were changed "
                    + "again there")
        }
        if !options.mustBeTail, !options.isGuarded, !writesBinlog, let definitionGap {
            verdict.warn(
                "\(definitionGap): if tables were altered there, values may be written to the wrong columns; add that file or --schema")
        }
    }
}
