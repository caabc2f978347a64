import BinlogInput
import Common
import Glibc
import Job
import MySQLClient
import MySQLWire
import Terminal

/// `--rewind`: returns a MySQL server to its state before its last transactions, so that it can replicate from a server that never had them.
///
/// It first checks everything that can be checked without a change. Then it takes three steps, and each can be repeated after a crash:
///
/// 1. It rolls back the XA transactions that these transactions have left prepared. Their locks could block the next step.
/// 2. It undoes the committed row changes, as `--whole-rows` does.
/// 3. It prepares the XA transactions again that were prepared earlier, and that these transactions have ended.
final class RewindJob: PlannedJob {
    /// Nothing else writes there. So only a transaction without a session can hold a lock, and waiting for longer rarely helps.
    private static let lockWaitSeconds = 3

    /// The selection as the command line has it.
    private let selection: UndoEngine
    private let inputs: [String]
    private var undo: UndoEngine
    private let target: Target
    private let connect: (_ isLogged: Bool) throws(ToolError) -> Target
    private let logLine: (LogLevel, String) -> Void
    /// The connection of the last statement.
    private var current: Target
    /// Nil after a refusal.
    private var planned: (work: Work, grants: Grants)?
    /// Why the transactions cannot be undone, as the plan or the undoing has found; nil if nothing prevents it.
    private(set) var refusal: RewindRefusal?

    /// Checks the binlog, the tables and the privileges. It changes nothing.
    ///
    /// - Parameter connect: opens a connection to the server.
    /// - Throws: errors after which the same command may succeed.
    init(
        _ undo: UndoEngine, inputs: [String], logLine: @escaping (LogLevel, String) -> Void,
        connect: @escaping (_ isLogged: Bool) throws(ToolError) -> Target
    ) throws(ToolError) {
        (selection, self.undo, self.inputs) = (undo, undo, inputs)
        self.connect = connect
        self.logLine = logLine
        target = try connect(false)
        current = target
        do { planned = try makePlan() } catch { refusal = try refusal(for: error) }
    }

    func propose(in dialogue: Dialogue) throws(ToolError) -> Bool {
        guard let planned else { return false }
        return try dialogue.allows("Rewinds \(target.name): \(planned.work.text)", needsYes: false)
    }

    /// Undoes the transactions, or sets ``refusal``.
    ///
    /// - Throws: errors after which the same command may succeed.
    func perform(in dialogue: Dialogue) throws(ToolError) {
        guard let planned else { return }
        do {
            // The server may have got further transactions while the user read the plan.
            let (work, grants) = dialogue.asks ? try makePlan() : planned
            for xid in work.plan.preparedXA where try target.isPrepared(xid) { try rollBack(xid) }
            try undoRows(work)
            for ended in work.plan.endedXA where try !target.isPrepared(ended.xid) { try prepareAgain(ended, grants) }
            logLine(.notice, "the transactions have been undone on \(target.name)")
        } catch { refusal = try refusal(for: error) }
    }

    private func makePlan() throws -> (work: Work, grants: Grants) {
        try Self.prepareSession(of: target)
        undo = selection
        undo.targetLogin = target.credentials
        undo.schema = try target.schema(of: nil, undo.rewrite) { [logLine] in logLine(.warning, $0) }
        let grants = try target.grants()
        // The plans for earlier XA transactions are of single files, which the server's binlog does not continue.
        var whole = undo
        if undo.mode == .rewind(.lastTransactions) { whole.server = target }
        undo.mode = .rewind(.selectedTransactions)
        let work = try check(whole, inputs, grants)
        for ended in work.plan.endedXA { _ = try changes(of: ended, grants) }
        return (work, grants)
    }

    private static func prepareSession(of target: Target) throws(ToolError) {
        // With READ COMMITTED, statements keep no locks on gaps and on rows that they pass. Prepared transactions would block each other with those.
        try target.query(
            "SET @@SESSION.transaction_read_only=0, @@SESSION.transaction_isolation='READ-COMMITTED', "
                + "@@SESSION.innodb_lock_wait_timeout=\(lockWaitSeconds), @@SESSION.binlog_row_image='FULL'")
    }

    // MARK: - Checks

    /// Row changes that can be undone on the server.
    private struct Work {
        var plan: Plan
        var summary: PlanSummary
        var tables: TargetTables

        /// What is done, for the user.
        var text: String {
            var steps = ["undoes \(summary.transactionCount.counting("transaction")) with \(summary.rowCount.counting("row"))"]
            if !plan.preparedXA.isEmpty { steps.append("rolls back \(UInt64(plan.preparedXA.count).counting("XA transaction"))") }
            if !plan.endedXA.isEmpty { steps.append("prepares \(UInt64(plan.endedXA.count).counting("XA transaction")) again") }
            return steps.joined(separator: ", ")
        }
    }

    private func check(_ undo: UndoEngine, _ inputs: [String], _ grants: Grants) throws -> Work {
        let plan = try examine(undo, inputs, grants)
        let summary = try undo.summary(plan)
        // A table that the user cannot see may have a foreign key that has changed rows.
        if summary.mayHideCascades, let statement = grants.statementToSeeAllTables { throw RewindRefusal(.privilege, statement) }
        for name in summary.tables.keys.sorted() {
            let needed = ["SELECT", "INSERT", "UPDATE", "DELETE", "TRIGGER"]
            guard let statement = grants.statement(for: needed, database: name.database, table: name.table) else { continue }
            throw RewindRefusal(.privilege, statement)
        }
        var tables = try TargetTables(summary, on: target, changes: true)
        tables.guardsForeignKeys = plan.keepsLaterRows && !summary.hasUncheckedOrCascadedRows
        if let obstacle = tables.obstacles.first { throw RewindRefusal(.data, obstacle.reason) }
        if tables.hasRowEvents, let statement = grants.statementToApplyRowEvents(on: target) {
            throw RewindRefusal(.privilege, statement)
        }
        try target.query("COMMIT")
        return Work(plan: plan, summary: summary, tables: tables)
    }

    private func examine(_ undo: UndoEngine, _ inputs: [String], _ grants: Grants) throws -> Plan {
        let (plan, verdict) = try undo.examine(inputs)
        for warning in verdict.warnings { logLine(.warning, warning) }
        for line in VerdictText.lines(verdict) { logLine(.error, line) }
        guard let blocker = verdict.mainBlocker else { return plan }
        if blocker.needsSchema, let statement = grants.statementToSeeAllTables { throw RewindRefusal(.privilege, statement) }
        throw RewindRefusal(blocker)
    }

    /// A refusal, unless another attempt may succeed.
    private func refusal(for cause: any Error) throws(ToolError) -> RewindRefusal {
        guard let error = cause as? ToolError else { return cause as? RewindRefusal ?? RewindRefusal(.other, "\(cause)") }
        if current.session.lastRefusal == .lockWaitTimeout, try target.hasOnlyPreparedTransactions() {
            return RewindRefusal(
                .data, "a prepared XA transaction, which also exists on the other servers, locks rows that the rollback must read")
        }
        if let code = current.session.lastRefusal, Self.passingErrors.contains(code) { throw error }
        switch error.code {
        case .unreachable, .timedOut, .interrupted: throw error
        case .conflict, .damaged: return RewindRefusal(.data, error.reason)
        default: return RewindRefusal(.other, error.reason)
        }
    }

    /// The server stops, is busy, or was made read-only again by another node.
    private static let passingErrors: Set<ErrorCode> = [.serverShutdown, .queryInterrupted, .outOfResources, .optionPreventsStatement]

    // MARK: - Rows

    private func undoRows(_ work: Work) throws(ToolError) {
        do { try undoRows(work, locksExactly: false) } catch {
            // A prepared XA transaction may lock the rows beside these. Only then is it worth three round trips for each row.
            guard target.session.lastRefusal == .lockWaitTimeout else { throw error }
            try undoRows(work, locksExactly: true)
        }
    }

    /// Continues after the last transaction that is undone.
    private func undoRows(_ work: Work, locksExactly: Bool) throws(ToolError) {
        let summary = work.summary
        let known = try RunProgress.undone(summary.run, on: target)
        guard known ?? 0 < summary.transactionCount else { return }
        let inputs = work.plan.inputs.map(\.path)
        let progress = try RunProgress.begin(summary.run, transactions: summary.transactionCount, inputs: inputs, on: target)
        try work.tables.announceRowEvents(of: work.plan, on: target)
        let schedule = WholeTransactions(target, work.tables, summary, .commit(progress), undoneBefore: known ?? 0)
        schedule.undoer.locksExactly = locksExactly
        try undo.walk(work.plan, ApplyOutput(schedule, work.tables, summary))
    }

    // MARK: - XA transactions

    /// Gives the next transaction of a session that is logged a GTID of ``SourceID/rewind``.
    private static func assignGTID(to session: Target) throws {
        let executed = try GTIDSet(parsing: try session.query("SELECT @@GLOBAL.gtid_executed").text(row: 0, column: 0) ?? "")
        try session.query("COMMIT")
        try session.query("SET @@SESSION.gtid_next='\(SourceID.rewind):\((executed.lastNumber(source: .rewind) ?? 0) + 1)'")
    }

    /// The rollback is written to the binary log. If an XID is prepared twice in one file and not ended in between, MySQL does not start after a crash.
    private func rollBack(_ xid: String) throws {
        let session = try connect(true)
        current = session
        try Self.prepareSession(of: session)
        // MySQL ends another session's transaction only with autocommit.
        try session.query("SET @@SESSION.autocommit=1")
        try Self.assignGTID(to: session)
        try session.rollBack(xid)
        current = target
        // MySQL also calls an XID unknown while another session has it.
        guard try target.isPrepared(xid) else { return }
        throw ToolError(.timedOut, file: target.session.endpoint, "the XA transaction \(xid) is still attached to another session")
    }

    /// A plan that repeats the changes of an XA transaction. It undoes the binlog that would undo them.
    private func changes(of ended: Plan.EndedXA, _ grants: Grants) throws -> Work {
        var backward = undo
        backward.output = .binlog
        backward.mode = .rewind(.preparedXA)
        backward.transactions.included = GTIDSet()
        backward.transactions.included?.insert(ended.gtid)
        var plan = try examine(backward, [ServerInput.argument(forFile: ended.path, of: inputs)], grants)
        // All later changes are undone before this plan is used.
        plan.keepsLaterRows = false
        let path = "\(undo.temporaryFolder)/flashback-xa-\(getpid()).binlog"
        try backward.write(plan, to: path)
        defer { unlink(path) }
        var forward = undo
        forward.transactions = TransactionFilter()
        return try check(forward, [path], grants)
    }

    /// The transaction is written to the binary log. Otherwise MySQL would not log its XA COMMIT either, even as a primary. And after a crash, it
    /// would repeat the XA COMMIT or XA ROLLBACK that its binary log still has.
    private func prepareAgain(_ ended: Plan.EndedXA, _ grants: Grants) throws {
        let work = try changes(of: ended, grants)
        // A session may keep the transaction that it has prepared until it ends. So each transaction has its own.
        let session = try connect(true)
        current = session
        try Self.prepareSession(of: session)
        try work.tables.announceRowEvents(of: work.plan, on: session)
        try Self.assignGTID(to: session)
        try session.query("XA START \(ended.xid)")
        let schedule = WholeTransactions(session, work.tables, work.summary, .leaveOpen)
        schedule.undoer.locksExactly = true
        try undo.walk(work.plan, ApplyOutput(schedule, work.tables, work.summary))
        try session.query("XA END \(ended.xid)")
        try session.query("XA PREPARE \(ended.xid)")
        current = target
    }
}

extension Verdict {
    /// The blocker that is most likely the cause of the others; nil if there is none. After DDL, earlier rows do not fit their tables either.
    var mainBlocker: Blocker? {
        blockers.first { !$0.isOfRows && !$0.needsSchema } ?? blockers.first { !$0.needsSchema } ?? blockers.first
    }
}

extension RewindRefusal {
    init(_ blocker: Verdict.Blocker) {
        self.init(.transaction, (blocker.gtid.map { "\($0): " } ?? "") + blocker.obstacle.reason)
    }
}
