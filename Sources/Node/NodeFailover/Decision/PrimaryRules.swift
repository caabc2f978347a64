import Common
import LogFormat
import MySQLClient

/// The rules for a primary that responds, while no change is under way.
struct PrimaryRules: ServerRuleList {
    static let rules: [Rule<Self>] = [
        Rule("let the primary's last task end") { $0.record.isReady ? nil : .idle },
        Rule("replace a primary whose GTIDs were reset", \.replaceAfterReset),
        Rule("make a suspect primary read-only", \.closeSuspect),
        Rule("replace a suspect primary", \.replaceSuspect),
        Rule("replace a primary that has lost transactions", \.replaceAfterLoss),
        Rule("recover the primary's lost transactions", \.recoverLoss),
        Rule("stop replication at the primary", \.stopReplication),
        Rule("trust the primary again", \.trust),
        Rule("tend the primary of a bypass", \.tendBypassed),
        Rule("make the primary writable", \.open),
        Rule("let a restored setting take effect") { $0.record.wasRestored ? .idle : nil },
        Rule("restore semi-synchronous replication", \.restoreWaiting),
        Rule("restore the primary's saved settings", \.restoreStart),
        Rule("remove the primary's mark of a bypass", \.removeMark),
        Rule("reset the primary's old channel", \.resetChannel),
    ]

    let decision: FailoverDecision
    let server: RegisteredServer
    let facts: ObservedServer

    /// Whether Kingbus has not made it writable yet, or it has restarted.
    private var isClosed: Bool { facts.isYetToBeOpened }
    private var hasLostTransactions: Bool { isClosed && !view.required.isSubset(of: facts.executed) }
    private var isStored: Bool { facts.isStored(in: view.log) }

    /// Somebody has run RESET BINARY LOGS AND GTIDS. The server now gives the GTIDs of old transactions to new ones.
    private var replaceAfterReset: Action? { record.progress.forgotten.isEmpty ? nil : decision.replace(because: .loss) ?? .idle }

    /// The primary has crashed without syncs, so it may lack rows, and a playbook has switched `read_only` off.
    private var closeSuspect: Action? { server.isOpenedUnduly(facts) ? perform(.makeReadOnly) : nil }

    /// The primary has restarted after a run without syncs. It stays read-only until the leader knows whether that run has crashed.
    private var replaceSuspect: Action? {
        guard isClosed, server.mayLackRows(facts) else { return nil }
        guard server.durability == .suspect else { return .idle }
        return decision.replace(because: .loss) ?? decision.reconcileReplicas()
            ?? .wait(for: "an operator to replace or accept \(name), which may be missing rows")
    }

    /// The primary has lost the end of its binlog in a crash, and would use these GTIDs again. Another server that has the transactions can
    /// become the primary at once.
    private var replaceAfterLoss: Action? { hasLostTransactions ? decision.replace(because: .loss) : nil }

    /// The same, but no other server can take its place. So the primary gets the transactions back from the cluster.
    private var recoverLoss: Action? {
        guard hasLostTransactions else { return nil }
        // It would wait for an ACK after the first of them.
        if facts.waitsForACK { return perform(.fence) }
        let lost = decision.lostTransactions(of: server, facts)
        if facts.canGetBack(lost) { return perform(.replicate(recovering: lost)) }
        return decision.reconcileReplicas() ?? .wait(for: "an operator to promote another server: \(name) has lost transactions")
    }

    /// After a restart, the primary may begin as a replica.
    private var stopReplication: Action? { facts.isReplicating ? perform(.endReplication) : nil }

    /// The cluster has refused the primary for lost transactions, and the primary has them again. If it has accepted writes that Kingbus had
    /// not allowed, it may have used the lost GTIDs for other transactions. Then it stays refused.
    private var trust: Action? {
        guard view.isBarred, facts.isReadOnly || facts.waitsForACK else { return nil }
        guard view.required.isSubset(of: facts.executed), facts.executed.isSubset(of: view.log) else { return nil }
        return .change(.trust(serverUUID: facts.serverUUID))
    }

    private var tendBypassed: Action? {
        view.bypasses.isEmpty ? nil : BypassedPrimaryRules(decision: decision, server: server, facts: facts).action ?? .idle
    }

    /// The log names a new primary, or the primary has restarted. Its earlier transactions must be in the log before clients read them.
    private var open: Action? {
        guard isClosed else { return nil }
        guard isStored else { return .wait(for: "the last transactions of \(name)") }
        return decision.closeOthers(besides: name) ?? perform(.open)
    }

    /// Somebody has switched semi-synchronous replication off, or has weakened it. Without a dump, commits would then wait for an ACK that
    /// nobody sends. With a backlog, they would wait until all of it is stored.
    private var restoreWaiting: Action? {
        guard view.isPulling else { return nil }
        let isDue = facts.waitsForACK ? !facts.wrongSemiSyncSettings.isEmpty : isStored
        return isDue ? perform(.restoreWaiting) : nil
    }

    /// Somebody has run RESET PERSIST. After a crash and a failover, the server would start as a second writable primary.
    private var restoreStart: Action? { facts.startsClosed ? nil : perform(.restorePrimary) }

    /// A bypass has ended, commits wait again, and the log has all earlier ones.
    private var removeMark: Action? { facts.waitsWithoutLimit && isStored ? decision.removeMark(at: name, facts) : nil }

    /// The primary was a replica, and still shows its position there. Tools such as gh-ost take it for a broken replica.
    private var resetChannel: Action? {
        facts.channel?.hasPosition == true && facts.grants?.has("RELOAD") == true && !facts.hasLock ? perform(.resetChannel) : nil
    }
}
