import Common
import LogFormat
import MySQLClient
import NodeBase

/// The helpers of ``BypassRules`` and ``BypassedPrimaryRules``. In a bypass, an operator has disabled semi-sync for a limited time, so that
/// the primary commits without the cluster. The command sets a marker (``BypassMark``) at each candidate and at the primary. The leader
/// then keeps that primary writable, and promotes no other server. The bypass ends in three steps: commits wait for an ACK again, the log
/// records the end once it has all earlier commits, and the markers are removed.
extension FailoverDecision {
    /// An expired bypass ends by itself after the cluster has kept up for this long, in seconds.
    package static let steadySeconds: Double = 60

    func endBypasses(_ bypasses: [BypassRecord]) -> Action { .change(.bypasses(bypasses.map { $0.at(.ended) })) }

    /// The action while no server may be promoted because of a bypass. The other servers are still reconciled.
    var waitForBypassed: Action {
        reconcileReplicas() ?? .wait(for: "the server that is in bypass mode, or for kingbus-ctl failover --to NAME --force")
    }

    package func server(of bypass: BypassRecord) -> RegisteredServer? {
        view.settings.servers.first { $0.serverUUID == bypass.primaryUUID }
    }

    /// Whether the server has the marker of a bypass that has not ended.
    func isMarked(_ facts: ObservedServer) -> Bool { view.bypasses.contains { $0.id == facts.bypass?.record.id } }

    /// Whether the server is the primary of a bypass that has not ended.
    func isBypassed(_ facts: ObservedServer) -> Bool { isMarked(facts) && facts.wasBypassed }

    /// The task that removes the marker of a bypass that has ended. It pauses after each attempt, so that other tasks get their turn.
    func removeMark(at name: String, _ facts: ObservedServer) -> Action? {
        facts.bypass == nil || isMarked(facts) || view[name].justRanOptionalTask ? nil : .perform(.removeMark, on: name)
    }

    /// The event for the history; nil unless the primary shows the marker of one of these bypasses.
    func event(forBypasses changed: [BypassRecord]) -> HistoryEvent? {
        for bypass in changed {
            guard let name = server(of: bypass)?.name, let facts = observed(name), facts.bypass?.record.id == bypass.id else { continue }
            guard bypass.step == .ended else {
                return HistoryEvent(.bypass, "\(name) commits without waiting for the cluster \(bypass.summary)", subject: name)
            }
            let last = (try? SourceID(parsing: bypass.primaryUUID)).flatMap { facts.executed.lastNumber(source: $0) } ?? 0
            let range = "\(bypass.primaryUUID):\(bypass.firstNumber)" + (last > bypass.firstNumber ? "-\(last)" : "")
            let gtids = last < bypass.firstNumber ? "none" : range
            let text = "the bypass on \(name) ended; transactions that may have committed without an ACK: \(gtids)"
            return HistoryEvent(.bypass, text, subject: name)
        }
        return nil
    }
}

extension FailoverDecision.View {
    /// Whether the log has all commits of the bypasses, and no more will follow. Only then may a switchover replace this primary.
    package func hasStoredBypassCommits(of primary: ObservedServer) -> Bool {
        // The marker alone is not enough. This server also has it if the bypass is on a former primary, which may still commit.
        let areItsOwn = bypasses.allSatisfy { $0.id == primary.bypass?.record.id && $0.primaryUUID == primary.serverUUID }
        return areItsOwn && primary.isSuperReadOnly && primary.executed.isSubset(of: log)
    }

    /// Merges the log's records with the markers in the servers' last responses. The later step (running, ending, ended) of a bypass wins.
    /// Call this after ``lossRisk`` is set, which it may replace.
    mutating func setBypasses(marks: [BypassMark]) {
        let recorded = settings.bypasses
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

extension FailoverSettings {
    /// The former primary during an unfinished failover or switchover, if it is not fenced yet. If the cluster cannot finish the change, an
    /// operator can start a bypass on this server. Nil if the server has lost transactions (`.loss`) or may be trimmed (`surplus`), as it
    /// would use their GTIDs again. Also nil if it may have confirmed commits that the log lacks (`reason`).
    package var interruptedPrimary: RegisteredServer? {
        guard openPrimary == nil, primary?.cause != .loss, let former = primary.flatMap({ self[$0.former] }) else { return nil }
        return former.standing == .left && former.surplus.isEmpty && former.reason.isEmpty ? former : nil
    }
}
