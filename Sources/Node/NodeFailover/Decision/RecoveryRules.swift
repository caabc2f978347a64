import Common
import LogFormat
import MySQLClient

/// The first list of the ``FailoverDecision``: which cluster may change the servers, and how a recovered cluster takes them over.
///
/// A recovered log may be older than the servers, and the old cluster may still run. So the leader goes through these stages:
/// 1. It changes nothing until it claims its generation for one server; see ``FailoverDecision/claim(for:)``.
/// 2. It marks each server, which stops the old cluster, and fences every other primary.
/// 3. The log reads the named server's later transactions. Only then does that server become writable.
/// 4. It compares each other server with what the log has inherited; see ``ComparisonRules``.
///
/// These rules also apply during maintenance, because they keep two clusters from confirming commits.
struct RecoveryRules: RuleList {
    static let rules: [Rule<Self>] = [
        Rule("decide nothing in a replaced cluster") { $0.view.isReplaced ? .wait(for: "nothing, because the cluster was replaced") : nil },
        Rule("leave a cluster alone that was never recovered") { $0.view.settings.recovery == nil ? .idle : nil },
        Rule("record that the old cluster runs", \.recordSignOfLife),
        Rule("claim the generation", \.claim),
        Rule("mark a server", \.mark),
        Rule("end a bypass of the old cluster", \.endBypass),
        Rule("inherit the primary's transactions", \.inherit),
        Rule("compare a server", \.compare),
        Rule("record the transactions of a replaced node", \.recordReport),
    ]

    let decision: FailoverDecision

    /// The servers that respond and can take a task, with their facts.
    private var ready: [(server: RegisteredServer, facts: ObservedServer)] {
        view.settings.servers.filter { !$0.isLeaving && view[$0.name].isReady }
            .compactMap { server in decision.observed(server.name).map { (server, $0) } }
    }

    private var recordSignOfLife: Action? {
        guard view.settings.awaitsClaim, view.settings.recovery?.signOfLife == "" else { return nil }
        return view.signsOfLife.first.map { .change(.signOfLife($0)) }
    }

    private var claim: Action? {
        guard view.settings.awaitsClaim else { return nil }
        guard let name = decision.bestHeir, decision.obstaclesToClaim(for: name).isEmpty else {
            return .wait(for: "an operator to continue the recovery")
        }
        guard view.watchSeconds >= FailoverDecision.watchSeconds else {
            return .wait(for: "a sign of the cluster from before the recovery")
        }
        return .change(decision.claim(for: name))
    }

    /// The old cluster stops when it finds the mark at any server. A server that was down or is re-cloned gets it later.
    private var mark: Action? {
        ready.first { $0.facts.needsMark(of: view.settings.generation) && !view[$0.server.name].justRanOptionalTask }
            .map { .perform(.markGeneration, on: $0.server.name) }
    }

    /// A primary of the old cluster commits in a bypass, and this cluster has named another one. ``BypassRules`` would return to it.
    private var endBypass: Action? {
        let abandoned = view.bypasses.filter { bypass in
            view.settings.isUncompared(bypass.primaryUUID) && decision.server(of: bypass).map { !decision.isFirstPrimary($0) } == true
        }
        return abandoned.isEmpty ? nil : decision.endBypasses(abandoned)
    }

    /// The first transaction comes before all new commits and covers, so that a reader's GTID set shows which cluster it has followed.
    private var inherit: Action? {
        guard view.settings.isInheriting, view.isReadingBinlog, let (server, facts) = ready.first(where: { isPrimary($0.server) }),
            !facts.isReplicating, facts.isStored(in: view.log)
        else { return nil }
        // The log can always be ahead of the last response of a busy primary. If it had lost its own transactions, it would refuse the dump.
        let later = facts.isReadOnly ? GTIDSet() : view.required.committed(at: server.serverUUID)
        guard view.required.subtracting(later).isSubset(of: facts.expected) else { return nil }
        let first = view.settings.generation.firstTransaction
        if first.isSubset(of: view.log) { return .change(.inherit(view.log, isPrimaryWritable: !facts.isYetToBeMadeWritable)) }
        return first.isSubset(of: facts.expected) ? nil : .perform(.commitFirstTransaction, on: server.name)
    }

    private func isPrimary(_ server: RegisteredServer) -> Bool { view[server.name].state == .primary }

    private var compare: Action? {
        for (server, facts) in ready where decision.awaitsComparison(server, facts) {
            if let action = ComparisonRules(decision, server, facts).action { return action }
        }
        return nil
    }

    /// The servers that had these transactions may be lost. A reader may have them nevertheless, and their GTIDs must not be used again.
    private var recordReport: Action? {
        guard let recovery = view.settings.recovery, recovery.inherited != nil, let primary = view.settings.openPrimary else { return nil }
        for var report in view.reports {
            report.gtids = recovery.unshared(among: report.gtids, log: view.log, primaryUUID: primary.serverUUID)
            let recorded = recovery.abandoned.first { ($0.generation, $0.holder) == (report.generation, report.holder) }
            guard !report.gtids.isSubset(of: recorded?.gtids ?? GTIDSet()) else { continue }
            return .change(.abandon(report, emptied: decision.emptied(among: report.gtids), hold: nil))
        }
        return nil
    }
}

extension FailoverDecision {
    /// Whether a server is the primary, or is named as the first one after a recovery.
    func isFirstPrimary(_ server: RegisteredServer) -> Bool { server.name == view.settings.openPrimary?.name ?? adopted }

    /// The task that commits empty transactions for abandoned GTIDs, so that a server which becomes the primary again reuses none of them.
    var coverAbandoned: Action? {
        guard let unused = view.settings.recovery?.abandonedGTIDs.subtracting(view.log), !unused.isEmpty, view.clusterMaintenance == nil,
            view.settings.primary?.step == .open, let primary = view.settings.openPrimary, view[primary.name].isReady,
            let facts = changeable(primary.name), facts.isStored(in: view.log), case let due = unused.subtracting(facts.expected),
            !due.isEmpty
        else { return nil }
        return cover(due, of: primary)
    }
}

extension FailoverDecision.View {
    /// Whether this cluster may change servers and run hooks.
    package var hasAuthority: Bool { !isReplaced && !settings.awaitsClaim }
}

extension ObservedServer {
    /// The transactions in the relay log that the running applier has yet to execute.
    var unapplied: GTIDSet { channel.flatMap { $0.isApplying ? $0.retrieved : nil }?.subtracting(executed) ?? GTIDSet() }

    /// The transactions that the server has executed, or will execute without receiving more. A replica's applier can own a GTID whose
    /// transaction never arrives completely, so `owned` counts only at a primary.
    var expected: GTIDSet { executed.union(unapplied).union(actsAsPrimary ? owned : GTIDSet()) }

    /// ``expected``, and what a stopped applier has left in the relay log.
    var received: GTIDSet { expected.union(channel?.retrieved ?? GTIDSet()) }

    /// Whether the server was a primary when Kingbus last changed it. A rejoin removes the persisted `skip_replica_start`.
    var wasPrimary: Bool { !isReplicating && (persisted.map { $0["skip_replica_start"] == "ON" } ?? true) }
}
