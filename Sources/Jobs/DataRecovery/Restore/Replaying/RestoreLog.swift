import ClusterAPI
import Common
import Job
import MySQLClient
import Terminal

/// A statement of the log that the private server has refused.
struct SkippedStatement: Codable, Hashable {
    let gtid: String
    /// The server's error.
    let reason: String

    /// Lines about the first ones; empty if there are none.
    static func text(of skipped: [SkippedStatement]) -> String {
        let shown = 10
        guard !skipped.isEmpty else { return "" }
        return "These statements failed during the replay, and were skipped. No restored row depends on them:\n"
            + skipped.prefix(shown).map { "- \($0.gtid): \($0.reason.onOneLine)\n" }.joined()
            + (skipped.count > shown ? "- and \(skipped.count - shown) more; --output json lists all\n" : "")
    }
}

/// The log as a restore reads it: its recovery points, its statements, and its replay on the private server.
struct RestoreLog {
    /// A place in the log.
    struct RecoveryPoint {
        let answer: LocateAnswer
        /// All transactions before it.
        let goal: GTIDSet
        /// The first transaction after it; nil at the end of the log.
        let next: GTID?
        /// That transaction, if the command has found it as the accident.
        var accident: Accident?
    }

    let source: LogSource
    private let nodes: PitrNodes
    private let status: StatusAnswer
    private let dialogue: Dialogue
    /// What the log had at the beginning of the command.
    let facts: PitrNodes.Log

    init(_ source: LogSource, dialogue: Dialogue, login: () throws(ToolError) -> LogSource.Login) async throws(ToolError) {
        self.source = source
        self.dialogue = dialogue
        status = try await source.client.call(API.status)
        let login = try source.login(or: login)
        nodes = PitrNodes(
            ports: status.mysqlPorts, clusterUUID: status.serverUUID, clusterName: status.clusterName, user: login.user,
            password: login.password, tls: source.tls(status))
        facts = try nodes.log()
    }

    var ignoresLetterCase: Bool { facts.lowerCaseTableNames != 0 }

    /// The options of mysqld that give it the primary's rules for names, and its default for new databases.
    var serverOptions: [String] {
        let collation = facts.serverCollation.map { ["--character-set-server=\($0.prefix { $0 != "_" })", "--collation-server=\($0)"] }
        return ["--lower-case-table-names=\(ignoresLetterCase ? 1 : 0)"] + (collation ?? [])
    }

    /// The transactions that the log has now.
    func executed() throws(ToolError) -> GTIDSet { try retrying(nodes.log).executed }

    /// - Parameter after: a time is not searched in log files that have only these transactions.
    func recoveryPoint(at target: LocateTarget, after: GTIDSet? = nil) async throws(ToolError) -> RecoveryPoint {
        let answer: LocateAnswer
        do throws(ToolError) { answer = try await source.client.locate(target, after: after).decoded() } catch {
            guard error.has(.archiveUnreadable) else { throw error }
            let hint = "run kingbus-ctl archive verify; a newer backup needs less of the cluster log"
            throw ToolError(.damaged, error.message, hint: source.isCluster ? hint : nil)
        }
        return RecoveryPoint(
            answer: answer, goal: try status.set(answer.gtidSetBefore), next: answer.transaction.flatMap { try? GTID(parsing: $0.gtid) })
    }

    /// The recovery point at a position in the nodes' files.
    func recoveryPoint(at position: BinlogPosition) async throws(ToolError) -> RecoveryPoint {
        while true {
            let end = try await recoveryPoint(at: .end)
            if let next = try nodes.transaction(after: position) { return try await recoveryPoint(at: .gtid(next)) }
            // The position may be that of a transaction which has come meanwhile.
            if try await recoveryPoint(at: .end).goal == end.goal { return end }
        }
    }

    /// The recovery point before the first transaction that is not in a set.
    func recoveryPoint(after held: GTIDSet) async throws(ToolError) -> RecoveryPoint {
        let end = try await recoveryPoint(at: .end)
        // Each source's transactions are in the log in the order of their numbers.
        let firsts = end.goal.subtracting(held).entries.compactMap { entry in
            entry.ranges.first.flatMap { GTID(tsid: entry.tsid, number: $0.lowerBound) }
        }
        var earliest = end
        for gtid in firsts where earliest.goal.contains(gtid) { earliest = try await recoveryPoint(at: .gtid(gtid)) }
        return earliest
    }

    /// Refuses a replay that an archive cannot serve.
    func checkReplay(after held: GTIDSet, to point: RecoveryPoint) throws(ToolError) {
        try source.checkReplay(after: held, to: point.answer)
    }

    /// Reads the transactions that are not in `held`, up to a recovery point or to the end.
    ///
    /// - Throws: also if the node has not sent all that is before the recovery point.
    func scan<Visitor: LogVisitor>(after held: GTIDSet, to point: RecoveryPoint, with visitor: Visitor) throws(ToolError) -> Visitor {
        try scan(point.goal.subtracting(held), with: visitor) { scan, fresh throws(ToolError) in
            try scan.read(after: held, before: point.next, into: &fresh)
        }
    }

    /// Reads the transactions between two recovery points, unless they are too large.
    ///
    /// - Parameter meter: counts the bytes.
    /// - Returns: also the number of bytes; nil if they are more than `maxBytes`.
    func scan<Visitor: LogVisitor>(
        from start: RecoveryPoint, to end: RecoveryPoint, maxBytes: UInt64, meter: ProgressMeter?, with visitor: Visitor
    ) throws(ToolError) -> (visitor: Visitor, byteCount: UInt64)? {
        let wanted = end.goal.subtracting(start.goal)
        var byteCount: UInt64 = 0
        let found = try scan(wanted, with: visitor) { scan, fresh throws(ToolError) in
            byteCount = 0
            let seen = try scan.read(after: start.goal, before: end.next, maxBytes: maxBytes, into: &fresh) { count in
                byteCount += UInt64(count)
                meter?.add(count)
            }
            // Another node would send the same.
            return byteCount > maxBytes ? wanted : seen
        }
        return byteCount > maxBytes ? nil : (found, byteCount)
    }

    /// Tries one node after another, each with a fresh visitor.
    ///
    /// - Parameter read: returns the transactions that it has read.
    private func scan<Visitor>(_ wanted: GTIDSet, with visitor: Visitor, read: (LogScan, inout Visitor) throws(ToolError) -> GTIDSet)
        throws(ToolError) -> Visitor
    {
        guard !wanted.isEmpty else { return visitor }
        var errors: [ToolError] = []
        for node in nodes.ports {
            var fresh = visitor
            do throws(ToolError) {
                let lacking = wanted.subtracting(try read(try nodes.scan(at: node), &fresh))
                if lacking.isEmpty { return fresh }
                errors.append(
                    ToolError(.failure, "nothing was changed: \(node) did not send \(lacking.briefText)", hint: ToolError.goOn))
            } catch { errors.append(error) }
        }
        throw errors.first { $0.code != .unreachable } ?? errors.first
            ?? ToolError(.failure, "the MySQL address of the Kingbus nodes is unknown")
    }

    /// Asks the nodes again for a while if none answers. A restart of a node must not cost a load of hours.
    private func retrying<Value>(_ ask: () throws(ToolError) -> Value) throws(ToolError) -> Value {
        let deadline = Deadline(after: PitrWatch.giveUpTime, pollingEvery: .seconds(1))
        while true {
            do throws(ToolError) { return try ask() } catch {
                guard error.isTemporary, deadline.pauseThread() else { throw error }
            }
        }
    }

    /// Repeats the request as ``retrying(_:)`` does.
    private func waitForRecoveryPoint(before gtid: GTID) async throws(ToolError) -> RecoveryPoint {
        let deadline = ContinuousClock.now + PitrWatch.giveUpTime
        while true {
            do throws(ToolError) { return try await recoveryPoint(at: .gtid(gtid)) } catch {
                guard error.isTemporary, .now < deadline, await Deadline.pause(for: .seconds(1)) else { throw error }
            }
        }
    }

    /// Brings the private server exactly to a recovery point.
    ///
    /// - Returns: the statements that were left out.
    func replay(on target: PrivateServer, to point: RecoveryPoint, for loaded: LoadedBackup, workers: Int) async throws(ToolError)
        -> [SkippedStatement]
    {
        guard point.next == nil, let last = point.answer.previous.flatMap({ try? GTID(parsing: $0.gtid) }),
            try !target.connect().gtids().contains(last)
        else {
            return try await apply(on: target, to: point, for: loaded, workers: workers)
        }
        // At the end of the log, no GTID can end the dump: the next transaction may have another tag, or be from another primary. So the
        // applier must stop by itself. That can be slow, and is used only for the last transaction.
        let skipped = try await apply(on: target, to: try await waitForRecoveryPoint(before: last), for: loaded, workers: workers)
        return skipped + (try await apply(on: target, to: point, for: loaded, workers: workers))
    }

    private func apply(on target: PrivateServer, to point: RecoveryPoint, for loaded: LoadedBackup, workers: Int) async throws(ToolError)
        -> [SkippedStatement]
    {
        let (session, tls) = (try target.connect(), try target.withOwnFiles(nodes.tls))
        let plan = PitrPlan(
            server: try session.read(RestoredServer.init(of:)), before: point.next, goal: point.goal, workers: workers,
            filter: loaded.filter,
            filteredOut: loaded.filteredOut, filteredXA: loaded.filteredXA, tls: tls, stopsApplier: point.next == nil)
        guard !plan.missing.isEmpty else { return [] }
        let node = try retrying { () throws(ToolError) in try nodes.node(for: plan) }
        var skipped: [SkippedStatement] = []
        var run = PitrRun(plan: plan, mysql: session, nodes: nodes, dialogue: dialogue)
        run.leavesOut = { failure in
            guard let gtid = failure.gtid, loaded.dispensable.contains(gtid) || loaded.filteredOut.contains(gtid) else { return false }
            // The rest of the message names the worker.
            let reason = failure.message.firstMatch(of: /(?s)Error '.*/).map { String($0.output) } ?? failure.message
            if loaded.dispensable.contains(gtid) { skipped.append(SkippedStatement(gtid: "\(gtid)", reason: String(reason.prefix(400)))) }
            return true
        }
        do { _ = try await run.run(from: node) } catch {
            throw ToolError(
                error.code, file: error.file, error.reason.replacing(session.endpoint, with: PrivateServer.name),
                hint: error.code == .failure
                    ? "nothing was changed; if a row or table is missing or already exists, the backup does not match its GTID set:"
                        + " use another backup"
                    : "nothing was changed; run the command again")
        }
        return skipped
    }
}
