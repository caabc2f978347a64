import ClusterAPI
import Common

/// The plan and the result of a recovery, for people and as `--output json` prints them.
struct RecoveryReport: Encodable {
    var server: String
    /// Whether an unfinished recovery is continued.
    var isResumed: Bool
    /// The last transaction before the cut; nil if it is purged.
    @Nullable var previous: LocatedTransaction?
    /// The first transaction after the cut; nil at the end of the log.
    @Nullable var next: LocatedTransaction?
    /// How many transactions are to be applied.
    var transactions: UInt64
    var gtidSet: String
    var skippedGTIDSet: String
    /// The first of the skipped transactions.
    var skipped: [LocatedTransaction]
    /// With … for the password.
    var statements: [String]
    /// The statements that follow when the server is at the cut.
    var finalStatements: [String]
    var serverID: UInt32
    /// The server's transactions afterwards; nil for a plan.
    @Nullable var executedGTIDSet: String? = nil
    /// The XA transactions that are prepared at the cut; nil for a plan.
    @Nullable var preparedXA: [String]? = nil
    var hasDueEvents: Bool = false
    private let skippedCount: UInt64

    init(_ plan: RecoveryPlan, server: String, cut: LocateAnswer, skipped: [LocatedTransaction], statements: [String]) {
        self.server = server
        self.skipped = skipped
        self.statements = statements
        isResumed = plan.server.note != nil
        transactions = plan.missing.count
        gtidSet = plan.missing.compactText
        skippedGTIDSet = plan.skip.compactText
        skippedCount = plan.skip.count
        finalStatements = plan.ending
        serverID = plan.server.newServerID
        _previous = Nullable(wrappedValue: cut.previous)
        _next = Nullable(wrappedValue: cut.transaction)
    }

    enum CodingKeys: String, CodingKey {
        case server, previous, next, transactions, skipped, statements
        case isResumed = "resumed"
        case gtidSet = "gtid_set"
        case skippedGTIDSet = "skipped_gtid_set"
        case finalStatements = "final_statements"
        case serverID = "server_id"
        case executedGTIDSet = "executed_gtid_set"
        case preparedXA = "prepared_xa"
    }

    /// The transactions around the cut, and what is to be applied.
    var cutText: String {
        var table = Table(["", "GTID", "TIME", "CHANGE"])
        func add(_ role: String, _ transaction: LocatedTransaction) {
            table.add([role, transaction.gtid, transaction.time, transaction.summary])
        }
        for transaction in skipped { add("skipped", transaction) }
        if let previous, !skipped.contains(previous) { add(next == nil ? "last in the log" : "last before the cut", previous) }
        if let next { add("first after the cut", next) }
        let skipping = skippedCount == 0 ? "" : ", and skips \(skippedCount)"
        return table.text + "\n\(server) \(isResumed ? "goes on with" : "needs") \(Wording.transactions(transactions))\(skipping): "
            + Wording.briefSet(gtidSet) + "\n"
    }

    /// What `--run` would do.
    var statementText: String {
        func lines(_ statements: [String]) -> String { statements.map { "  \($0.onOneLine);\n" }.joined() }
        let cut = next.map { "--before \($0.gtid) " } ?? ""
        return "\nNothing was changed. With \(cut)--run, these statements are run there:\n" + lines(statements)
            + "  -- when it has applied these transactions:\n" + lines(finalStatements)
    }

    var resultText: String {
        var lines = ["\(server) is at the \(next == nil ? "end of the log" : "cut"), and has the server_id \(serverID)."]
        if let prepared = preparedXA, !prepared.isEmpty {
            lines.append("These XA transactions are prepared, and hold their locks. End each one with XA COMMIT or XA ROLLBACK:")
            lines += prepared.map { "  \($0)" }
        }
        lines.append("It is read-only. To allow writes: SET PERSIST super_read_only = OFF; SET GLOBAL read_only = OFF")
        if hasDueEvents { lines.append("Its scheduled events then run. To prevent that, first: SET GLOBAL event_scheduler = OFF") }
        return lines.map { $0 + "\n" }.joined()
    }
}
