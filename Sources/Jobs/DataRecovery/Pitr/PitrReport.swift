import ClusterAPI
import Common
import Job
import MySQLClient

/// The plan and the result of a recovery, for people and as `--output json` prints them.
struct PitrReport: Encodable {
    /// A DROP or a TRUNCATE that is applied.
    struct Removal: Encodable {
        var gtid: String
        /// RFC 3339, UTC.
        var time: String
        var statement: String
    }

    var server: String
    /// Whether an unfinished recovery is continued.
    var isResumed: Bool
    /// The last transaction before the recovery point; nil if it is purged.
    @Nullable var previous: LocatedTransaction?
    /// The first transaction after the recovery point; nil at the end of the log.
    @Nullable var next: LocatedTransaction?
    /// Whether the end of the log is that of a node without a leader. Other nodes may have transactions after ``previous``.
    var mayLackLatest: Bool = false
    /// How many transactions are to be applied.
    var transactions: UInt64
    var gtidSet: String
    var skippedGTIDSet: String
    /// The first of the skipped transactions.
    var skipped: [LocatedTransaction]
    /// The only databases that are changed; empty for all.
    var databases: [String]
    /// The last of the removals, in the order of the log.
    var removals: [Removal] = []
    var removalCount: Int = 0
    /// Empty if the server has all tables of the primary; nil if only the log was compared. A server that lacks a table is refused.
    @Nullable var missingTables: [String]? = nil
    /// With … for the password.
    var statements: [String] = []
    /// The statements that follow when the server is at the recovery point.
    var finalStatements: [String]
    var serverID: UInt32
    /// The server's transactions afterwards; nil for a plan.
    @Nullable var executedGTIDSet: String? = nil
    /// The XA transactions that are prepared at the recovery point; nil for a plan.
    @Nullable var preparedXA: [String]? = nil
    var events: ScheduledEvents = ScheduledEvents() { didSet { eventStatements = events.enabling } }
    /// The statements that enable the events that the log has left disabled.
    private var eventStatements: [String] = []
    private let skippedCount: UInt64
    private let isAtRecoveryPoint: Bool
    private let dialect: PitrDialect

    init(_ plan: PitrPlan, server: String, point: LocateAnswer, skipped: [LocatedTransaction]) {
        self.server = server
        self.skipped = skipped
        (isAtRecoveryPoint, dialect, databases) = (plan.isAtRecoveryPoint, plan.server.dialect, plan.filter?.databases ?? [])
        isResumed = plan.server.note != nil
        transactions = plan.missing.count
        gtidSet = plan.missing.compactText
        skippedGTIDSet = plan.skip.compactText
        skippedCount = plan.skip.count
        finalStatements = isAtRecoveryPoint ? [] : plan.ending
        serverID = isAtRecoveryPoint ? plan.server.facts.serverID : plan.server.newServerID
        _previous = Nullable(wrappedValue: point.previous)
        _next = Nullable(wrappedValue: point.transaction)
    }

    /// Adds what a run will do.
    mutating func add(_ analysis: LogAnalysis, statements: [String]) {
        self.statements = statements
        removalCount = analysis.removalCount
        removals = analysis.removals.map(\.statement).map {
            let fraction = String(1_000_000 + $0.microseconds % 1_000_000).dropFirst()
            return Removal(
                gtid: "\($0.gtid)", time: "\(Wording.time($0.microseconds / 1_000_000).dropLast()).\(fraction)Z", statement: $0.text)
        }
    }

    enum CodingKeys: String, CodingKey {
        case server, previous, next, transactions, skipped, statements, databases, removals
        case mayLackLatest = "may_lack_latest"
        case removalCount = "removal_count"
        case missingTables = "missing_tables"
        case eventStatements = "event_statements"
        case isResumed = "resumed"
        case gtidSet = "gtid_set"
        case skippedGTIDSet = "skipped_gtid_set"
        case finalStatements = "final_statements"
        case serverID = "server_id"
        case executedGTIDSet = "executed_gtid_set"
        case preparedXA = "prepared_xa"
    }

    /// The transactions around the recovery point, and what is to be applied.
    var recoveryPointText: String {
        var table = Table(["", "GTID", "TIME", "CHANGE"])
        func add(_ role: String, _ transaction: LocatedTransaction) {
            table.add([role, transaction.gtid, transaction.time, transaction.summary])
        }
        for removal in removals { table.add(["applied, removes data", removal.gtid, removal.time, removal.statement]) }
        for transaction in skipped { add("skipped", transaction) }
        if let previous, !skipped.contains(previous) { add(next == nil ? "last in the log" : "last before recovery point", previous) }
        if let next { add("first after recovery point", next) }
        guard !isAtRecoveryPoint else { return table.text + lossText + "\n\(server) is already at the \(place). Nothing was changed.\n" }
        let more = UInt64(clamping: removalCount - removals.count)
        let earlier = more > 0 ? "\(Wording.count(more, "earlier statement also removes", "earlier statements also remove")) data.\n" : ""
        let skipping = skippedCount == 0 ? "" : ", and skips \(skippedCount)"
        return table.text + earlier + lossText
            + "\n\(server) \(isResumed ? "resumes with" : "needs") \(Wording.transactions(transactions))\(skipping): "
            + Wording.briefSet(gtidSet) + "\n"
    }

    private var place: String { next != nil ? "recovery point" : mayLackLatest ? "end of the remaining log" : "end of the cluster log" }

    private var lossText: String {
        guard mayLackLatest, let previous else { return "" }
        return "The cluster has no leader. Any transactions after \(previous.gtid), committed at \(previous.time), are given up.\n"
    }

    /// A truncated dump has the GTIDs of a complete one.
    private var tablesText: String {
        guard missingTables == nil else { return "" }
        return "The server has the tables that the log shows. To compare with all tables of the primary, see pitr.md.\n"
    }

    /// What `--run` would do.
    var statementText: String {
        func lines(_ statements: [String]) -> String { statements.map { "  \($0.onOneLine);\n" }.joined() }
        let option = next.map { "--before \($0.gtid) " } ?? ""
        return tablesText + "\nNothing was changed. With \(option)--run, these statements are run on the server:\n" + lines(statements)
            + "  -- after the transactions are applied:\n" + lines(finalStatements)
    }

    var resultText: String {
        var lines = ["\(server) is at the \(place), and has server_id \(serverID)."]
        if !databases.isEmpty { lines.append("Changes were applied only to \(databases.briefList). Do not use the other databases.") }
        if skippedCount > 0 { lines.append("It has the GTIDs of the skipped transactions, so do not use it as a replica of the cluster.") }
        if let prepared = preparedXA, !prepared.isEmpty {
            lines.append("These XA transactions are prepared, and hold locks. Resolve each with XA COMMIT or XA ROLLBACK:")
            lines += prepared.map { "  \($0)" }
        }
        lines.append("The server is read-only. To allow writes: \(dialect.save) super_read_only = OFF; SET GLOBAL read_only = OFF")
        if events.areDue { lines.append("Scheduled events will then run. To prevent that, first run: SET GLOBAL event_scheduler = OFF") }
        if !eventStatements.isEmpty {
            lines.append(
                "Scheduled events that the recovery created or altered are disabled. If this server becomes the primary, enable"
                    + " the events that were active:")
            lines.append(String(PastedSQL.text(of: eventStatements.map { $0 + ";" }).dropLast()))
        }
        return lines.map { $0 + "\n" }.joined() + lossText + tablesText
    }
}
