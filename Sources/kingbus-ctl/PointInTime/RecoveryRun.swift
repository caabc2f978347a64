import ClusterAPI
import Common
import Glibc
import MySQLClient
import MySQLWire
import Terminal

/// Carries out a ``RecoveryPlan``.
struct RecoveryRun {
    private static let pollInterval = Duration.milliseconds(100)
    /// Without a terminal, the progress is logged at this interval.
    private static let reportInterval = Duration.seconds(10)
    /// `STOP REPLICA` waits for the transactions that are being applied.
    private static let statementMilliseconds: UInt64 = 86_400_000

    let plan: RecoveryPlan
    let mysql: MySQLConnection
    let nodes: RecoveryNodes
    let logLevel: LogLevel

    /// - Parameter node: a node that was seen to end its dump at the cut.
    /// - Returns: the server's transactions.
    func run(from node: HostPort) async throws(ClusterError) -> GTIDSet {
        try execute(plan.beginning(from: node, user: nodes.user, password: nodes.password))
        do throws(ClusterError) { try await waitForCut(from: node) } catch {
            // The first error is the one to report. After a lost connection, the next run restores the settings.
            for statement in plan.pause { try? execute([statement]) }
            throw error
        }
        try execute(plan.ending)
        let executed = try sample().executed
        let surplus = plan.surplus(in: executed)
        guard surplus.isEmpty else { throw .surplus(surplus) }
        return executed
    }

    /// The XIDs of the XA transactions that are prepared and not ended, as `XA COMMIT` takes them.
    func preparedTransactions() throws(ClusterError) -> [String] {
        let rows: ResultSet
        do throws(ClientError) { rows = try mysql.query("XA RECOVER CONVERT XID") } catch { throw ClusterError(error) }
        return rows.rows.indices.map { row in
            let digits = (rows.text(row: row, column: "data") ?? "").dropFirst("0x".count)
            let split = 2 * Int(rows.text(row: row, column: "gtrid_length").flatMap { UInt8($0) } ?? 0)
            return "X'\(digits.prefix(split))',X'\(digits.dropFirst(split))',\(rows.text(row: row, column: "formatID") ?? "1")"
        }
    }

    private func waitForCut(from first: HostPort) async throws(ClusterError) {
        var watch = RecoveryWatch(plan, clusterUUID: nodes.clusterUUID, nodeCount: nodes.ports.count)
        var node = first
        let (start, rate, missing) = (ContinuousClock.now, ProgressRate(), plan.missing)
        let hasTerminal = isatty(STDERR_FILENO) == 1
        var nextReport = Self.reportInterval
        defer { TerminalLine.clear() }
        while true {
            let sample = try sample()
            let now = ContinuousClock.now - start
            switch watch.take(sample, at: now) {
            case .wait: break
            case .finish: return
            case .fail(let error): throw error
            case .reportApplierError: throw applierError(sample)
            case .changeNode(let reason):
                guard let next = try? nodes.node(for: plan, after: node) else { break }
                LogLevel.notice.logLine("the server now reads from \(next): \(reason)", tool: "kingbus-ctl", threshold: logLevel)
                try execute(RecoveryPlan.change(to: next))
                node = next
            }
            let text = Self.progress(done: missing.intersection(sample.executed).count, of: missing.count, rate)
            if hasTerminal {
                TerminalLine.show(text)
            } else if now >= nextReport {
                LogLevel.notice.logLine(text, tool: "kingbus-ctl", threshold: logLevel)
                nextReport = now + Self.reportInterval
            }
            // Nothing cancels this task.
            try? await Task.sleep(for: Self.pollInterval)
        }
    }

    /// `[########------------] 8400 of 20000 transactions, 5000/s, 3 s left`
    static func progress(done: UInt64, of total: UInt64, _ rate: ProgressRate) -> String {
        let width = 20
        let filled = total == 0 ? width : Int(Double(done) / Double(total) * Double(width))
        let bar = String(repeating: "#", count: filled) + String(repeating: "-", count: width - filled)
        return "[\(bar)] \(done) of \(Wording.transactions(total)), \(rate.text(done: done, left: total - done, unit: ""))"
    }

    private func applierError(_ sample: RecoveryWatch.Sample) -> ClusterError {
        let failure = mysql.workerFailure(on: RecoveryPlan.channel)
        let gtid = failure?.gtid ?? ""
        let skipping = (try? GTIDSet(parsing: gtid)).flatMap { $0.isEmpty ? nil : plan.skip.union($0).compactText }
        return ClusterError(
            .failure,
            "\(mysql.endpoint) cannot apply \(gtid.isEmpty ? "a transaction" : gtid): \(failure?.message ?? sample.channel?.applierError ?? "")",
            hint: (plan.skip.isEmpty ? "the backup may not fit its GTIDs" : "it may depend on a skipped transaction")
                + "; correct the cause and run the command again" + (skipping.map { ", or leave it out with --skip \($0)" } ?? ""))
    }

    private func sample() throws(ClusterError) -> RecoveryWatch.Sample {
        do throws(ClientError) { return try RecoveryWatch.Sample(of: mysql) } catch {
            var error = ClusterError(error)
            error.hint = ClusterError.goOn
            throw error
        }
    }

    private func execute(_ statements: [String]) throws(ClusterError) {
        let usual = mysql.answerTimeoutMilliseconds
        mysql.answerTimeoutMilliseconds = Self.statementMilliseconds
        defer { mysql.answerTimeoutMilliseconds = usual }
        for statement in statements {
            do throws(ClientError) { try mysql.query(statement) } catch {
                throw ClusterError(ClusterError(error).code, error.failure(of: statement), hint: ClusterError.goOn)
            }
        }
    }
}
