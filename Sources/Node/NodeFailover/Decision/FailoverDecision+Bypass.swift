import Common
import LogFormat
import MySQLClient
import NodeBase

/// What a leader does while a primary commits without the cluster. ``BypassPlan`` has the other half of the rules.
///
/// It opens no other server, and leaves that primary open. The bypass ends in three steps: commits wait again, the log notes the end when it has all
/// earlier ones, and the marks are removed.
extension FailoverDecision {
    /// A bypass ends by itself after the cluster has kept up for this long, in seconds.
    package static let steadySeconds: Double = 60

    /// The next step that a bypass requires. If it is nil, the usual rules decide.
    func followBypass(_ primary: PrimaryStep) -> Action? {
        guard !view.bypasses.isEmpty else { return nil }
        if case let failed = view.bypasses.filter(isAbandoned), !failed.isEmpty { return end(failed) }
        let new = view.bypasses.filter { bypass in
            !view.recordedBypasses.contains(bypass.id) && server(of: bypass).flatMap { observed($0.name) }?.bypass?.record.id == bypass.id
        }
        if !new.isEmpty { return .change(.bypasses(new)) }
        if let action = returnToBypassed(primary) { return action }
        switch primary.step {
        case .open: return nil
        case .closed, .chosen: return waitForPerson
        case .leaving:
            guard view.bypassProgress.current.contains(primary.server), let old = facts[primary.server] else {
                return .wait(for: primary.server)
            }
            if view.hasBypassedCommits(of: old) { return end(view.bypasses) }
            // Giving up would open it beside the server of the bypass.
            let staysClosed = old.isReadOnly && !old.isYetToBeOpened && view.bypasses.contains { $0.primaryUUID != old.serverUUID }
            return staysClosed ? waitForPerson : giveUp(at: primary.server, old)
        }
    }

    private func end(_ bypasses: [BypassRecord]) -> Action { .change(.bypasses(bypasses.map { $0.at(.ended) })) }

    private var waitForPerson: Action {
        reconcileReplicas() ?? .wait(for: "the server of the bypass, or for kingbus-ctl failover --to NAME --force")
    }

    /// Nil if it is not registered.
    package func server(of bypass: BypassRecord) -> RegisteredServer? {
        view.settings.servers.first { $0.serverUUID == bypass.primaryUUID }
    }

    /// Whether its command has ended before it marked the primary, or a later one has replaced the mark.
    private func isAbandoned(_ bypass: BypassRecord) -> Bool {
        guard let name = server(of: bypass)?.name else { return true }
        return view.bypassProgress.current.contains(name) && observed(name).map { $0.bypass?.record.id != bypass.id } == true
    }

    /// Whether the server has the mark of a bypass that has not ended.
    private func isMarked(_ facts: ObservedServer) -> Bool { view.bypasses.contains { $0.id == facts.bypass?.record.id } }

    /// Whether the server is the primary of a bypass that has not ended.
    func isBypassed(_ facts: ObservedServer) -> Bool { isMarked(facts) && facts.wasBypassed }

    /// The next step back to a former primary whose bypass came before another server was opened; nil if there is none.
    private func returnToBypassed(_ primary: PrimaryStep) -> Action? {
        let open = view.settings.openPrimary?.name
        let bypassed = view.settings.servers.first { server in
            guard server.name != open, let facts = facts[server.name], view.running[server.name] == nil else { return false }
            return isBypassed(facts) && !facts.isReplicating && [.member, .left, .fenced].contains(server.standing)
                && server.surplus.isEmpty
                && view.required.isSubset(of: facts.executed) && view.forgotten(by: server.name).isEmpty
        }
        guard let name = bypassed?.name, writableServers(besides: [name]).isEmpty else { return nil }
        if let open { return observed(open).map(isMarked) == true ? .change(.close(.request, target: name)) : nil }
        guard primary.step == .chosen, primary.server == name else { return .change(.choose(name)) }
        // A planned change has made it read-only, and the bypass has ended before its last statement. At the open primary, that would look like
        // a person's decision.
        guard let facts = facts[name], facts.isReadOnly, !facts.isYetToBeOpened else { return .change(.open(name)) }
        return view.backingOff.contains(name) ? .wait(for: name) : .perform(.open, on: name)
    }

    /// The next step at the open primary; nil if there is nothing to do.
    func keepBypassed(_ name: String, _ facts: ObservedServer) -> Action? {
        let progress = view.bypassProgress
        if facts.isYetToBeOpened {
            guard isBypassed(facts) else { return waitForPerson }
            // Otherwise a person has made it read-only.
            if facts.hasSavedSwitch { return closeOthers(besides: name) ?? .perform(.openWithoutWaiting, on: name) }
        }
        if progress.isComplete {
            // The command may still be at work at a server that does not answer.
            let over = view.bypasses.filter { $0.step == .ending || server(of: $0).map { progress.current.contains($0.name) } == true }
                // While this primary is read-only, the server of another bypass may have the clients.
                .filter { $0.primaryUUID == facts.serverUUID || !facts.isReadOnly }
            return over.isEmpty ? nil : end(over)
        }
        let isDue = view.bypasses.allSatisfy {
            $0.step == .ending || facts.time ?? view.now >= $0.until && progress.steadySeconds >= Self.steadySeconds
        }
        let isWanted = !facts.waitsWithoutLimit && progress.hasCaughtUp && (isDue || facts.waitsForACK)
        return isWanted && !view.restored.contains(name) ? .perform(.restoreWaiting, on: name) : nil
    }

    /// The task that removes the mark of a bypass that has ended; nil if there is none.
    func removeMark(at name: String, _ facts: ObservedServer) -> Action? {
        facts.bypass == nil || isMarked(facts) || view.restored.contains(name) ? nil : .perform(.removeMark, on: name)
    }

    /// The event for the history; nil unless the primary shows the mark of one of these bypasses.
    func event(forBypasses changed: [BypassRecord]) -> HistoryEvent? {
        for bypass in changed {
            guard let name = server(of: bypass)?.name, let facts = observed(name), facts.bypass?.record.id == bypass.id else { continue }
            guard bypass.step == .ended else {
                return HistoryEvent(.bypass, "the commits of \(name) do not wait for the cluster \(bypass.summary)", subject: name)
            }
            let last = (try? SourceID(parsing: bypass.primaryUUID)).flatMap { facts.executed.lastNumber(source: $0) } ?? 0
            let gtids =
                last < bypass.firstNumber
                ? "none" : "\(bypass.primaryUUID):\(bypass.firstNumber)" + (last > bypass.firstNumber ? "-\(last)" : "")
            return HistoryEvent(
                .bypass, "the bypass of \(name) has ended; the transactions that may not have waited: \(gtids)", subject: name)
        }
        return nil
    }
}

extension FailoverDecision.View {
    /// Whether the log has all commits of the bypasses, and there will be no more. Only then may a planned change leave this primary.
    package func hasBypassedCommits(of primary: ObservedServer) -> Bool {
        // It also has the mark if the bypass is that of a former primary, which may still commit.
        let areItsOwn = bypasses.allSatisfy { $0.id == primary.bypass?.record.id && $0.primaryUUID == primary.serverUUID }
        return areItsOwn && primary.isSuperReadOnly && primary.executed.isSubset(of: log)
    }

    /// Sets ``bypasses``. Call it after ``lossRisk`` is set.
    ///
    /// - Parameters:
    ///   - marks: from the last answer of each server, however old.
    ///   - remembered: what this node has recorded. Below feature level 7, the log does not have that.
    mutating func take(marks: [BypassMark], remembered: [BypassRecord] = []) {
        let recorded = settings.bypasses + remembered
        var all = Dictionary(marks.map { ($0.record.id, $0.record) }) { first, _ in first }
        for record in recorded where record.step.rawValue >= all[record.id]?.step.rawValue ?? 0 { all[record.id] = record }
        bypasses = all.values.filter { $0.step != .ended }.sorted { ($0.since, $0.until, $0.id) < ($1.since, $1.until, $1.id) }
        recordedBypasses = Set(recorded.map(\.id))
        if !bypasses.isEmpty { lossRisk = ObservedServer.bypassRisk }
    }
}

extension BypassRecord {
    /// "since 2026-01-31T10:20:30Z: two nodes are down; by ann@pc7".
    package var summary: String {
        "since \(UnixTime.text(since))" + (reason.isEmpty ? "" : ": \(reason)") + (author.isEmpty ? "" : "; by \(author)")
    }
}
