/// Finds earlier runs of the same command, if the inputs have grown since, as the binlog of a running server does.
///
/// A digest of its transactions identifies a run. These are the first transactions that the command selects now. So if a known run has N
/// transactions, the digest of the first N selected transactions is compared with that of the run. If the run has finished, its
/// transactions are left out, and also the transactions in which it undid them. If it has not finished, the rest of it is undone first, and
/// later transactions are not selected yet.
struct BegunRuns {
    private let counts: Set<UInt64>
    private let find: (Plan) -> (run: String, isFinished: Bool)?
    /// The numbers of transactions after which a run may end and was not looked for yet. They are counted from the end of the last run that
    /// was found.
    private var untried: Set<UInt64>
    /// Whether an unfinished run was found, so that the transactions that follow came after it.
    private(set) var isAfterUnfinished = false
    /// The digests of the runs that were found.
    private var names: [[UInt8]] = []
    /// The number of transactions that finished runs have undone, and the work units of the last of these runs.
    private var finishedCount: UInt64 = 0
    private var finishedUnits = 0..<0

    /// - Parameters:
    ///   - counts: The number of transactions of each run that the target knows.
    ///   - find: Returns which of these runs has exactly the changes of a plan.
    init(counts: Set<UInt64>, find: @escaping (Plan) -> (run: String, isFinished: Bool)?) {
        self.counts = counts
        self.find = find
        untried = counts
    }

    /// The number of work units, from the first one, that contain only transactions that finished runs have undone.
    var undoneUnitCount: Int { finishedUnits.upperBound }

    /// Whether a known run may end after this number of transactions.
    func isDue(after count: UInt64) -> Bool { !isAfterUnfinished && untried.contains(count &- finishedCount) }

    /// Looks for a run that ends here.
    ///
    /// - Returns: Whether there is one, and it has finished.
    mutating func look(after count: UInt64, _ plan: Plan) -> Bool {
        untried.remove(count &- finishedCount)
        var part = plan
        part.units.removeFirst(finishedUnits.upperBound)
        guard let found = find(part) else { return false }
        names.append(Array(found.run.utf8))
        isAfterUnfinished = !found.isFinished
        guard found.isFinished else { return false }
        finishedCount = count
        finishedUnits = finishedUnits.upperBound..<plan.units.count
        untried = counts
        return true
    }

    /// Whether a change in the table of ``RunProgress`` contains the digest of a run that was found.
    func isNamed(in change: RawSpan) -> Bool { RunProgress.isNamed(names, in: change) }

    /// Removes the transactions of finished runs from a plan. If the plan has no other transactions, it keeps those of the last run, so
    /// that this run can be reported.
    func leaveOut(of plan: inout Plan, after count: UInt64) {
        guard !finishedUnits.isEmpty else { return }
        if count > finishedCount {
            plan.undoneCount = finishedCount
            plan.units.removeFirst(finishedUnits.upperBound)
        } else {
            plan.units = Array(plan.units[finishedUnits])
        }
    }
}
