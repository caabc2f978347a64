import Common
import Glibc
import LogFormat
import LogStore
import Logging
import MySQLClient
import NodeBase
import NodeConsensus
import NodeFailover

/// The work of ``RowComparison`` in one term of a leader: it runs the pass and the check of repairs by turns, and lets the servers rest.
/// Whatever goes wrong, it drops both, and continues from the pass's last checkpoint. One thread uses it.
final class ComparisonLoop {
    /// What the running work was made for. It is dropped if any of this changes.
    private struct Setting: Equatable {
        var step: PrimaryStep
        var policy: RowRecord.Policy
        var passNumber: UInt64?
        var members: [String]
        /// The replicas that are read, with ``ComparisonScope/isStrict(_:)``.
        var replicas: [String: Bool]
    }

    /// How often the cursor is committed. A new leader repeats the work since then. Only tests set the variable.
    private static let saveMilliseconds: UInt64 = getenv("KINGBUS_TEST_CURSOR_MS").flatMap { UInt64(String(cString: $0)) } ?? 600_000
    /// From the end of one check of repairs to the next. A pass waits no longer for the check with which it begins.
    private static let repairMilliseconds: UInt64 = 60_000
    /// How often the scope is checked, also during a rest, so that connections close soon after a pause begins.
    private static let scopeMilliseconds: UInt64 = 200
    private static let idleMilliseconds: UInt64 = 1000

    let term: UInt64
    private let node: RowComparison.Parts
    private var schedule = PassSchedule()
    private var detector = StallDetector()
    private var servers: [String: ComparedServer] = [:]
    private var scope: (value: ComparisonScope, until: MonotonicTime)?
    private var setting: Setting?
    private var pass: ComparisonPass?
    private var repairs: RepairCheck?
    private var resting: [RepairCheck.Subject: MonotonicTime] = [:]
    /// The last pass that has waited for the check of repairs, and until when it waits.
    private var waitingPass: (number: UInt64?, until: MonotonicTime) = (nil, .now)
    private var checkpoint: (passNumber: UInt64, value: ComparisonPass.Checkpoint)?
    private var nextSave = MonotonicTime.inMilliseconds(ComparisonLoop.saveMilliseconds)
    private var nextRepairs = MonotonicTime.now
    private var notBefore = MonotonicTime.now
    private var waitMilliseconds: UInt64 = 1

    /// Nil unless a pass is being worked on.
    private(set) var progress: RowComparison.Progress?

    /// See ``StallDetector/stalls(in:)``.
    var stalls: [String: String] { detector.stalls(in: node.consensus.committed.snapshot.state.settings.failover.rows) }

    init(term: UInt64, node: RowComparison.Parts) { (self.term, self.node) = (term, node) }

    /// Takes a step, and returns the time until the next one in milliseconds.
    func advance() -> UInt64 {
        let settings = node.consensus.committed.snapshot.state.settings
        let (record, now) = (settings.failover.rows, UnixTime.now.seconds)
        if record.pass == nil { progress = nil }
        let hasWork =
            record.pass != nil || record.isPassRequested
            || settings.failover.servers.contains {
                record[$0.serverUUID].needsCheck || PassSchedule.isDue($0.serverUUID, in: record, at: now)
            }
        guard hasWork, settings.failover.servers.count > 1 || record.pass != nil else { return pause(for: 60 * Self.idleMilliseconds) }
        if scope.map({ .now >= $0.until || $0.value.view.settings != settings.failover }) ?? true {
            scope = (ComparisonScope(node.failover.view(), level: settings.featureLevel), .inMilliseconds(Self.scopeMilliseconds))
        }
        guard let scope = scope?.value, scope.pause == nil, let step = scope.view.settings.primary,
            let primary = scope.view.settings.openPrimary
        else { return pause(for: Self.idleMilliseconds) }
        let restedAt = servers.values.map(\.restedAt).reduce(notBefore, max)
        if case let now = MonotonicTime.now, now < restedAt {
            return min(Self.scopeMilliseconds, UInt64(restedAt.seconds(since: now) * 1000) + 1)
        }
        guard !node.failover.isThrottling else {
            detector.recordPause()
            return Self.idleMilliseconds
        }
        let writer = FindingWriter(consensus: node.consensus, failover: node.failover, sealer: node.sealer, term: term, step: step)
        do {
            guard let hasWorked = try work(scope, primary: primary, writer) else { return suspend(for: Self.idleMilliseconds) }
            // A replica that has not caught up within a moment may need minutes.
            waitMilliseconds = hasWorked ? 1 : min(2 * waitMilliseconds, Self.scopeMilliseconds)
            return hasWorked ? 0 : waitMilliseconds
        } catch {
            if let (name, reason) = (error as? ComparisonFailure)?.cause {
                if progress?.problem != reason { node.logger.info("the comparison of rows is interrupted: \(reason)") }
                progress?.problem = reason
                if name != primary.name, let server = settings.failover[name] {
                    schedule.recordTrouble(at: server.serverUUID, in: record, at: now)
                }
            }
            // The check of repairs may be what fails, and must not keep the pass from going on.
            if repairs != nil { endRepairs() }
            notBefore = .inMilliseconds(Self.idleMilliseconds)
            return suspend(for: Self.idleMilliseconds)
        }
    }

    /// Suspends the work because nothing can or must be compared now. That time does not count as a stall.
    private func pause(for milliseconds: UInt64) -> UInt64 {
        detector.recordPause()
        return suspend(for: milliseconds)
    }

    /// Drops the work, and closes the connections.
    private func suspend(for milliseconds: UInt64) -> UInt64 {
        (setting, pass, repairs) = (nil, nil, nil)
        for server in servers.values { server.disconnect() }
        return milliseconds
    }

    /// - Returns: whether a step was taken; nil if there is nothing to do or to wait for.
    private func work(_ scope: ComparisonScope, primary: RegisteredServer, _ writer: FindingWriter) throws -> Bool? {
        let (record, replicas) = (scope.view.settings.rows, scope.replicas)
        let action = schedule.decide(record, primary: primary.serverUUID, replicas: replicas.map(\.serverUUID), at: scope.view.now)
        var members: [String] = []
        switch action {
        case .idle: detector.recordPause()
        case .run(let running):
            members = running
            let number = record.lastPassNumber
            let reached = checkpoint.flatMap { $0.passNumber == number ? $0.value.cursor : nil }
            detector.recordWork(inPass: number, at: reached ?? ComparisonPass.Cursor(), now: .now)
        case .begin, .drop, .abandon:
            try perform(action, on: record, writer)
            guard case .drop(let dropped) = action else { return true }
            // The other dropped servers have a reason that `verify --rows` shows.
            for replica in replicas where dropped.contains(replica.serverUUID) {
                detector.recordFailure(of: replica.serverUUID, in: record, now: .now)
            }
            return true
        }
        let read = replicas.filter {
            members.contains($0.serverUUID) || record[$0.serverUUID].needsCheck || record[primary.serverUUID].differs
        }
        let strictness = Dictionary(read.map { ($0.serverUUID, scope.isStrict($0)) }) { first, _ in first }
        let wanted = Setting(
            step: writer.step, policy: record.policy, passNumber: record.pass?.number, members: members, replicas: strictness)
        if wanted != setting {
            _ = suspend(for: 0)
            servers = servers.filter { uuid, server in scope.view.settings[server.name]?.serverUUID == uuid }
            setting = wanted
        }
        func parties(of replica: RegisteredServer) -> Round.Parties {
            Round.Parties(
                primary: server(primary, record.policy), replica: server(replica, record.policy), isStrict: scope.isStrict(replica),
                log: ClusterLog(committed: node.consensus.committed, catalog: node.consensus.log.catalog))
        }
        if pass == nil, let stored = record.pass, !members.isEmpty {
            pass = ComparisonPass(
                number: stored.number, from: startingPoint(of: stored), primary: server(primary, record.policy),
                replicas: replicas.filter { members.contains($0.serverUUID) }.map(parties), writer: writer)
        }
        // A pass begins with that check, which makes room in the lists, and finds the tables that are gone.
        if pass?.checkpoint == ComparisonPass.Checkpoint(), waitingPass.number != record.pass?.number {
            waitingPass = (record.pass?.number, .inMilliseconds(Self.repairMilliseconds))
        }
        let precedesPass = pass != nil && waitingPass.number == record.pass?.number && .now < waitingPass.until
        if let repairs, repairs.precedesPass != precedesPass { self.repairs = nil }
        if repairs == nil, precedesPass || .now >= nextRepairs {
            var all: [String: Round.Parties?] = [:]
            for other in scope.view.settings.servers where other.name != primary.name {
                all[other.serverUUID] = .some(replicas.contains(other) ? parties(of: other) : nil)
            }
            repairs = RepairCheck(
                primary: server(primary, record.policy), replicas: all, resting: resting, precedesPass: precedesPass, writer: writer)
        }
        guard pass != nil || repairs != nil else { return nil }
        if let pass, progress == nil { show(pass) }
        let hasRepaired = try advanceRepairs()
        guard !precedesPass else { return hasRepaired }
        return try advancePass(record.pass?.number, primary: primary.serverUUID, writer) || hasRepaired
    }

    private func server(_ registered: RegisteredServer, _ policy: RowRecord.Policy) -> ComparedServer {
        let (name, node) = (registered.name, node)
        let server =
            servers[registered.serverUUID]
            ?? ComparedServer(name: name, serverUUID: registered.serverUUID, percent: policy.percent, stopper: node.stopper) {
                options throws(ClientError) in
                // Its password may have changed since.
                try node.failover.connect(
                    to: node.consensus.committed.snapshot.state.settings.failover[name] ?? registered, options: options)
            }
        server.percent = policy.percent
        servers[registered.serverUUID] = server
        return server
    }

    private func perform(_ action: PassSchedule.Action, on seen: RowRecord, _ writer: FindingWriter) throws(FindingWriter.Refused) {
        try writer.commit { record in
            guard record.pass?.number == seen.pass?.number, record.results == seen.results else { return false }
            action.apply(to: &record)
            return true
        }
    }

    /// This leader's own checkpoint is newer than the committed one. If the committed one cannot be opened, the pass reads all again.
    private func startingPoint(of stored: RowRecord.Pass) -> ComparisonPass.Checkpoint {
        if let checkpoint, checkpoint.passNumber == stored.number { return checkpoint.value }
        nextSave = .inMilliseconds(Self.saveMilliseconds)
        guard let cursor: ComparisonPass.Cursor = node.sealer.openRowKeys(stored.sealedCursor) else { return ComparisonPass.Checkpoint() }
        return ComparisonPass.Checkpoint(cursor: cursor, tallies: stored.servers)
    }

    private func advanceRepairs() throws -> Bool {
        guard let repairs else { return false }
        guard repairs.isDone else { return try repairs.advance() }
        endRepairs()
        return true
    }

    private func endRepairs() {
        if repairs?.precedesPass == true { waitingPass.until = .now }
        (resting, nextRepairs, repairs) = (repairs?.resting ?? [:], .inMilliseconds(Self.repairMilliseconds), nil)
    }

    private func show(_ pass: ComparisonPass) {
        let (percent, table, rows) = pass.progress
        progress = RowComparison.Progress(percent: percent, table: table, rows: rows)
    }

    private func advancePass(_ number: UInt64?, primary: String, _ writer: FindingWriter) throws -> Bool {
        guard let pass, let number else { return false }
        let hasWorked = try pass.advance()
        let (reached, problem) = (pass.checkpoint, progress?.problem)
        show(pass)
        if reached == checkpoint?.value { progress?.problem = problem } else { schedule.recordProgress() }
        if pass.isDone {
            let (now, gone) = (UnixTime.now.seconds, RepairCheck.goneTables(beforePass: number, writer))
            try writer.commit { record in
                guard record.pass?.number == number else { return false }
                for subject in gone where subject.server != primary && record.pass?.servers[subject.server] != nil {
                    record.clear(subject.table, at: subject.server)
                }
                record.endPass(with: reached.tallies, primary: primary, at: now)
                return true
            }
            node.logger.info("the comparison of rows has read all tables", metadata: ["rows": "\(reached.cursor.rowCount)"])
            return true
        }
        checkpoint = (number, reached)
        guard .now >= nextSave else { return hasWorked }
        let (cursor, percent) = (node.sealer.sealRowKeys(reached.cursor), pass.progress.percent)
        try writer.commit { record in
            guard let stored = record.pass, stored.number == number else { return false }
            for server in stored.servers.keys { record.pass?.servers[server] = reached.tallies[server] ?? RowRecord.Tally() }
            record.pass?.sealedCursor = cursor
            record.pass?.percent = percent
            return true
        }
        nextSave = .inMilliseconds(Self.saveMilliseconds)
        return true
    }
}

extension RowRecord.Result {
    /// Whether a ``RepairCheck`` has work at the server.
    fileprivate var needsCheck: Bool { differs || !tally.retries.isEmpty }
}
