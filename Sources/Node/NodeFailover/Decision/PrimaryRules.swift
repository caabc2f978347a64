import Common
import LogFormat
import MySQLClient

/// The rules for the current primary while it responds and no failover or switchover is under way. ``StepRules`` call them.
///
/// A primary is read-only after its promotion and after each restart (`isYetToBeMadeWritable`). These rules replace or repair it if it has
/// lost data or cannot work as a primary, and otherwise make it writable. Afterwards they restore changed settings, but not a `read_only`
/// that an operator has set.
struct PrimaryRules: ServerRuleList {
    static let rules: [Rule<Self>] = [
        Rule("let the primary's last task end") { $0.record.isReady ? nil : .idle },
        Rule("stop commits that cannot wait for an ACK", \.stopUnprotectedCommits),
        Rule("replace a primary whose GTIDs were reset", \.replaceAfterReset),
        Rule("make a suspect primary read-only", \.makeSuspectReadOnly),
        Rule("replace a suspect primary", \.replaceSuspect),
        Rule("replace a primary that has lost transactions", \.replaceAfterLoss),
        Rule("recover the primary's lost transactions", \.recoverLoss),
        Rule("replace an unusable primary", \.replaceUnusable),
        Rule("stop replication at the primary", \.stopReplication),
        Rule("install the primary's semi-sync plugin", \.installPlugin),
        Rule("unbar the primary", \.unbar),
        Rule("reconcile the primary of a bypass", \.reconcileBypassed),
        Rule("make the primary writable", \.makeWritable),
        Rule("let a restored setting take effect") { $0.record.justRanOptionalTask ? .idle : nil },
        Rule("restore semi-sync", \.restoreSemiSync),
        Rule("restore the primary's saved settings", \.restoreStartupSettings),
        Rule("remove the primary's bypass marker", \.removeMark),
        Rule("reset the primary's old channel", \.resetChannel),
        Rule("start the primary's named channels again", \.resumeImports),
    ]

    /// A primary that cannot be made writable in so many attempts is replaced.
    private static let maxFailedOpenings: Int = 3

    let decision: FailoverDecision
    let server: RegisteredServer
    let facts: ObservedServer

    private var hasLostTransactions: Bool { facts.isYetToBeMadeWritable && !view.required.isSubset(of: facts.executed) }
    /// Whether the cluster log has all committed transactions of the server's binlog.
    private var isStored: Bool { facts.isStored(in: view.log) }

    /// The primary has started writable, as a copy from before its registration does, and Kingbus cannot make its commits wait: it writes
    /// no binlog, cannot install the plugin, or has lost transactions, so that the cluster refuses to read from it.
    private var stopUnprotectedCommits: Action? {
        guard !facts.isReadOnly, view.bypasses.isEmpty else { return nil }
        let isOldCopy = view.isBarred && facts.lacksSavedRole && !facts.waitsForACK
        return isOldCopy || facts["log_bin"] == "OFF" || facts.lacksPlugin && record.failedOpenings > 0 ? perform(.makeReadOnly) : nil
    }

    /// Somebody has run RESET BINARY LOGS AND GTIDS. The server now gives the GTIDs of old transactions to new ones.
    private var replaceAfterReset: Action? { record.progress.forgotten.isEmpty ? nil : decision.replacePrimary(because: .loss) ?? .idle }

    /// The primary may lack rows after a crash with non-durable settings. A playbook has switched `read_only` off nevertheless.
    private var makeSuspectReadOnly: Action? { server.isWritableWhileSuspect(facts) ? perform(.makeReadOnly) : nil }

    /// The primary has restarted after running with non-durable settings. It stays read-only until the leader knows whether it had crashed.
    /// If it had, it is suspect, and another server takes over if possible.
    private var replaceSuspect: Action? {
        guard facts.isYetToBeMadeWritable, server.mayLackRows(facts) else { return nil }
        guard server.durability == .suspect else { return .idle }
        return decision.replacePrimary(because: .loss) ?? decision.reconcileReplicas()
            ?? .wait(for: "an operator to replace or accept \(name), which may be missing rows")
    }

    /// The primary has lost the end of its binlog in a crash, and would use these GTIDs again. A server that has them can take over.
    private var replaceAfterLoss: Action? { hasLostTransactions ? decision.replacePrimary(because: .loss) : nil }

    /// The primary has lost transactions in a crash, and no failover is possible. So it replicates them back from the cluster.
    private var recoverLoss: Action? {
        guard hasLostTransactions || facts.isYetToBeMadeWritable && facts.hasBorrowedServerID else { return nil }
        // With semi-sync enabled, the applier would wait for an ACK at the first of these transactions. The fence disables semi-sync.
        if facts.waitsForACK { return perform(.fence) }
        let lost = decision.lostTransactions(of: server, facts)
        if facts.canRecover(lost, isOrderChecked: view.isOrderChecked) { return perform(.replicate(recovering: lost)) }
        return decision.reconcileReplicas() ?? .wait(for: "an operator to promote another server: \(name) has lost transactions")
    }

    /// The primary has restarted with settings that Kingbus cannot change, or it keeps refusing what makes it writable.
    private var replaceUnusable: Action? {
        guard facts.isYetToBeMadeWritable, view.bypasses.isEmpty else { return nil }
        let isUnusable = facts.lacksUsableBinlog || facts.rejectsWrites || record.failedOpenings >= Self.maxFailedOpenings
        return isUnusable ? decision.replacePrimary(because: .stuck) : nil
    }

    /// An upgrade of MySQL has removed the plugin.
    private var installPlugin: Action? { facts.lacksPlugin ? perform(.installPlugin(inRun: facts.startedAt ?? 0)) : nil }

    /// After a restart, the primary may have started its old replication channel.
    private var stopReplication: Action? { facts.isReplicating ? perform(.stopReplication) : nil }

    /// The cluster has barred the primary as its upstream because it had lost transactions, and the primary has them again. It stays barred
    /// if it is writable without semi-sync: clients may then have committed other transactions under the lost GTIDs.
    private var unbar: Action? {
        guard view.isBarred, facts.isReadOnly || facts.waitsForACK else { return nil }
        guard view.required.isSubset(of: facts.executed), facts.executed.isSubset(of: view.log) else { return nil }
        return .change(.unbar(serverUUID: facts.serverUUID))
    }

    private var reconcileBypassed: Action? {
        view.bypasses.isEmpty ? nil : BypassedPrimaryRules(decision: decision, server: server, facts: facts).action ?? .idle
    }

    /// The server has just been promoted, or has restarted. The log must have all its earlier transactions before clients read them.
    private var makeWritable: Action? {
        guard facts.isYetToBeMadeWritable else { return nil }
        guard !facts.lacksUsableBinlog else {
            return decision.reconcileReplicas() ?? .wait(for: "\(name) to write a binlog with GTIDs")
        }
        guard isStored, !view.settings.isInheriting else { return .wait(for: "the last transactions of \(name)") }
        return decision.makeOthersReadOnly(besides: name) ?? perform(.makeWritable)
    }

    /// Somebody has disabled or weakened semi-sync. Kingbus restores it only while it reads the binlog, or commits would wait for an ACK
    /// that nobody sends. It enables semi-sync only after the log has caught up, or commits would block until the backlog is stored.
    private var restoreSemiSync: Action? {
        guard view.isReadingBinlog else { return nil }
        let isDue = facts.waitsForACK ? !facts.wrongSemiSyncSettings.isEmpty : isStored
        return isDue ? perform(.restoreSemiSync) : nil
    }

    /// Somebody has run RESET PERSIST. After a crash and a failover, the server would start as a second writable primary.
    private var restoreStartupSettings: Action? { facts.startsSafely ? nil : perform(.restorePrimary) }

    /// A bypass has ended. Its marker is removed once commits wait for an ACK again, and the log has all earlier commits.
    private var removeMark: Action? { facts.waitsWithoutLimit && isStored ? decision.removeMark(at: name, facts) : nil }

    /// The primary was a replica, and still shows its position there. Tools such as gh-ost mistake it for a broken replica.
    private var resetChannel: Action? {
        facts.channel?.hasPosition == true && facts.grants?.has("RELOAD") == true && !facts.hasLock ? perform(.resetChannel) : nil
    }
}
