import BinlogInput
import Common

/// Reads all changes and writes nothing, to find obstacles that only the rows show.
struct Examination: SharedOutput, ~Copyable {
    private let all: Findings
    /// The findings of the work unit.
    private var findings = Findings()
    private let queue: WorkQueue
    private var number = 0
    private let rules: RowExamination.Rules
    private var serverVersion = ""
    private var reversal = RowsReversal()
    private var tables = PlanCache<RowExamination>()
    /// The plans whose tables this thread has added to ``Findings/keptTables``, in any work unit.
    private var keptPlans: PlanCache<Bool> = PlanCache()
    private var maker = UndoTableMaker(comparesAll: false)
    /// Nil unless the findings need a survey.
    private var surveyor: Surveyor?

    /// - Parameters:
    ///   - findings: Takes what is found, in the order of the queue.
    ///   - surveys: Whether to fill in ``Findings/survey``.
    init(_ findings: Findings, _ queue: WorkQueue, _ rules: RowExamination.Rules, surveys: Bool) {
        all = findings
        surveyor = surveys ? Surveyor() : nil
        self.queue = queue
        self.rules = rules
    }

    mutating func begin(_ number: Int) {
        self.number = number
        findings = Findings()
    }

    mutating func enter(_ format: FileFormat) {
        serverVersion = format.description.serverVersion
        tables.removeAll()
        keptPlans.removeAll()
        surveyor?.enter(format)
    }

    static var takesTables: Bool { false }
    mutating func beginWithoutRollback() { surveyor?.beginWithoutRollback() }
    mutating func beginStatement() {}
    mutating func addTable(_ event: RawSpan, id: UInt64, checksum: ChecksumAlgorithm) {}
    mutating func makeRoom() throws(ToolError) { if let error = queue.error { throw error } }
    mutating func move(to place: EventPlace) { findings.place = place }
    mutating func skipEvent() { findings.noteKeptRows() }

    mutating func keepRows(of plan: RowPlan) {
        findings.noteKeptRows()
        guard keptPlans.find(plan) == nil else { return }
        keptPlans.insert(true, for: plan)
        findings.keptTables.insert("`\(plan.table.database)`.`\(plan.table.table)`")
    }

    mutating func undo(
        _ event: RawSpan, _ header: EventHeader, _ plan: (event: RowsEvent, plan: RowPlan)
    ) throws(CodecError) {
        findings.noteEvent()
        let table = tables.value(for: plan.plan) {
            RowExamination(plan.plan, at: findings.place?.order ?? 0, serverVersion: serverVersion, rules)
        }
        guard try table.examine(event, plan.event, findings, &maker) else { return }
        let hasReadRows = try surveyor?.record(event, header, plan) ?? false
        try reversal.check(event, header, plan, hasReadRows: hasReadRows)
    }

    mutating func endStatement() { surveyor?.endStatement() }

    mutating func endTransaction() {
        findings.endTransaction()
        surveyor?.endTransaction()
    }

    mutating func name(_ event: RawSpan, _ header: EventHeader, checksum: ChecksumAlgorithm) throws(CodecError) {
        findings.endTransaction()
        guard findings.hasUnnamed else { return }
        if header.type == .mariaDBGTID {
            findings.name(try MariaDBGTIDEvent(decoding: event, checksum: checksum).gtid.description)
        } else {
            findings.name(try GTIDEvent(decoding: event, checksum: checksum).gtid?.description)
        }
    }

    mutating func finish() throws(ToolError) {
        findings.endTransaction()
        if let survey = surveyor?.removeSurvey() { findings.survey = survey }
        try queue.awaitTurn(of: number)
        all.append(findings)
    }
}
