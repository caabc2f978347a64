import Common
import Glibc
import Job
import MySQLClient
import MySQLWire
import Terminal

/// Carries out a ``PitrPlan``.
struct PitrRun {
    private static let pollInterval = Duration.milliseconds(100)
    /// Without a terminal, the progress is logged at this interval.
    private static let reportInterval = Duration.seconds(10)
    /// If no transaction ends for this long, the server is asked why. The first statements wait as long for a lock.
    private static let stallSeconds = 5

    var plan: PitrPlan
    let mysql: MySQLSession
    let nodes: PitrNodes
    let dialogue: Dialogue
    /// Asked ten times a second. If it returns true, or the task is cancelled, the run stops the channel and restores the settings.
    var isInterrupted: () -> Bool = { false }
    /// Asked if the server cannot apply a transaction. If it returns true, the server goes on without it.
    var leavesOut: (ApplierFailure) -> Bool = { _ in false }

    private var dialect: PitrDialect { plan.server.dialect }

    /// - Parameter node: a node that was seen to end its dump at the recovery point.
    /// - Returns: the server's transactions.
    /// - Throws: an error whose message has the facts, and whose hint is for a user of `pitr`.
    mutating func run(from node: HostPort) async throws(ToolError) -> GTIDSet {
        let beginning = plan.beginning(from: node, user: nodes.user, password: nodes.password)
        try mysql.execute(
            recovery: ["SET SESSION lock_wait_timeout = \(Self.stallSeconds)"] + beginning + ["SET SESSION lock_wait_timeout = DEFAULT"])
        do throws(ToolError) { try await waitForRecoveryPoint(from: node) } catch {
            // The first error is the one to report. After a lost connection, the next run restores the settings.
            for statement in plan.pause { try? mysql.execute(recovery: [statement]) }
            throw error
        }
        try mysql.execute(recovery: plan.ending)
        let executed = try sample().executed
        let errant = plan.errant(in: executed)
        guard errant.isEmpty else { throw .errant(errant) }
        return executed
    }

    private mutating func waitForRecoveryPoint(from first: HostPort) async throws(ToolError) {
        var watch = PitrWatch(plan, clusterUUID: nodes.clusterUUID, nodeCount: nodes.ports.count)
        var node = first
        let (start, rate, missing) = (Deadline.now, ProgressRate(), plan.missing)
        let hasTerminal = isatty(STDERR_FILENO) == 1
        var nextReport = Self.reportInterval
        var stall = (done: UInt64(0), since: Duration.zero, text: String?.none)
        defer { TerminalLine.clear() }
        while true {
            guard !isInterrupted(), !Task.isCancelled else { throw interruption() }
            let sample = try sample()
            let now = Deadline.now - start
            switch watch.take(sample, at: now) {
            case .wait: break
            case .finish: return
            case .fail(let error): throw error
            case .reportApplierError: try passApplierError(sample, readingFrom: node)
            case .changeNode(let reason):
                guard let next = try? nodes.node(for: plan, after: node) else { break }
                dialogue.report("the server now replicates from \(next): \(reason)")
                try mysql.execute(recovery: dialect.change(to: next))
                node = next
            }
            let done = missing.intersection(sample.executed).count
            if done != stall.done {
                stall = (done, now, nil)
            } else if now - stall.since >= .seconds(Self.stallSeconds) {
                let cause = ServerSessions(of: mysql.connection).stallText
                if let cause, cause != stall.text { dialogue.warn(cause) }
                stall = (done, now, cause)
            }
            let text = Self.progress(done: done, of: missing.count, rate)
            if hasTerminal {
                TerminalLine.show(text)
            } else if now >= nextReport {
                dialogue.report(text)
                nextReport = now + Self.reportInterval
            }
            // The next round sees a cancellation.
            await Deadline.pause(for: Self.pollInterval)
        }
    }

    /// `[########------------] 8400 of 20000 transactions, 5000/s, 3 s left`
    static func progress(done: UInt64, of total: UInt64, _ rate: ProgressRate) -> String {
        let width = 20
        let filled = total == 0 ? width : Int(Double(done) / Double(total) * Double(width))
        let bar = String(repeating: "#", count: filled) + String(repeating: "-", count: width - filled)
        return "[\(bar)] \(done) of \(Wording.transactions(total)), \(rate.text(done: done, left: total - done, unit: ""))"
    }

    /// Lets the server go on if the filter should have left the failed statement out, or if it is not needed. A channel that
    /// cannot start gets another name.
    private mutating func passApplierError(_ sample: PitrWatch.Sample, readingFrom node: HostPort) throws(ToolError) {
        let failure =
            ApplierFailure(on: mysql.connection, dialect)
            ?? ApplierFailure(gtid: nil, number: 0, message: sample.channel?.applierError ?? "")
        if failure.isBlockedByFile, !dialect.isOld {
            try mysql.execute(recovery: [dialect.stop, dialect.reset])
            plan.server.blockedChannelCount += 1
            return try mysql.execute(recovery: plan.creatingChannel(from: node, user: nodes.user, password: nodes.password))
        }
        if let gtid = failure.gtid, !sample.executed.contains(gtid),
            plan.filter?.excludesStatement(ofError: failure.message) == true || leavesOut(failure)
        {
            var gtids = GTIDSet()
            gtids.insert(gtid)
            return try mysql.execute(recovery: dialect.skipping(gtids) + [plan.start])
        }
        throw ToolError(
            .failure, "\(mysql.endpoint) cannot apply \(failure.gtid?.description ?? "a transaction"): \(failure.message)",
            hint: failure.hint(for: plan))
    }

    private func interruption() -> ToolError {
        dialogue.report("stopping the recovery: waiting for the server to finish the transactions in progress")
        mysql.cancelBlockedAppliers()
        return ToolError(
            .failure, "the recovery was interrupted before \(mysql.endpoint) reached the recovery point",
            hint: "\(ToolError.goOn), or cancel the recovery with --abort")
    }

    private func sample() throws(ToolError) -> PitrWatch.Sample {
        do throws(ClientError) { return try PitrWatch.Sample(of: mysql.connection, dialect) } catch {
            var error = mysql.error(for: error)
            error.hint = ToolError.goOn
            throw error
        }
    }
}

extension MySQLSession {
    /// `STOP REPLICA` waits for the transactions that are being applied.
    private static let recoveryStatementMilliseconds: UInt64 = 86_400_000

    /// Runs statements of a ``PitrPlan``, up to the first one that fails.
    func execute(recovery statements: [String]) throws(ToolError) {
        let usual = connection.answerTimeoutMilliseconds
        connection.answerTimeoutMilliseconds = Self.recoveryStatementMilliseconds
        defer { connection.answerTimeoutMilliseconds = usual }
        for statement in statements {
            do throws(ClientError) { try connection.query(statement) } catch {
                let blockers = error.code == .server(.lockWaitTimeout) ? ServerSessions(of: connection).blockerText : nil
                let place = self.error(for: error)
                throw ToolError(
                    place.code, file: place.file, String(error.failure(of: statement).trimmingPrefix("\(endpoint): ")),
                    hint: (blockers.map { "\($0); then " } ?? "") + ToolError.goOn)
            }
        }
    }

    /// Lets the transactions of replication that wait for a metadata lock fail. `STOP REPLICA` would wait for as long as the lock is held.
    func cancelBlockedAppliers() {
        for id in ServerSessions(of: connection).blockedAppliers { _ = try? query("KILL QUERY \(id)") }
    }
}
