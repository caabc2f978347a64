import Common
import LogFormat
import MySQLClient

/// A change at one MySQL server, or a check there that takes long. The ``FailoverDecision`` selects a task, and ``Failover`` runs it on its
/// own thread. Each task can be repeated, even if it was interrupted, so a new leader can simply run it again.
enum ServerTask: Hashable, Sendable {
    /// Kill the session that holds the ``TaskLock``: that of an earlier leader, or of a task that has failed.
    case killEarlierTask
    /// Make the primary writable, with semi-sync enabled.
    case makeWritable
    /// Make the primary writable with semi-sync disabled, after a restart during a bypass.
    case makeWritableWithoutSemiSync
    /// Remove the ``BypassMark``.
    case removeMark
    /// Make the primary's commits wait for an ACK again, without a time limit.
    case restoreSemiSync
    /// Make the primary start read-only and without replication.
    case restorePrimary
    /// Make the primary forget where it has last replicated. Tools such as gh-ost would mistake it for a broken replica.
    case resetChannel
    /// Stop the named replication channels. See FailoverDecision+Channels.swift.
    case stopImports
    /// Stop the named replication channels, and keep them from importing after a restart.
    case disableImports
    /// Start these named replication channels at the primary again.
    case startImports([String])
    /// Make a replica start read-only, and not wait for ACKs.
    case restoreReplica
    /// Install the semi-sync plugin. The start time keeps a replica from trying again in the same run if it cannot install it.
    case installPlugin(inRun: UInt64)
    /// Stop all writes, within seconds.
    case makeReadOnly
    /// Kill the sessions whose locks keep the server from becoming the primary.
    case killLockHolders
    /// Make the server replicate from this node. Its present source may be down or partitioned, and MySQL notices that late.
    case receive(from: HostPort)
    /// Give a replica the current password for the nodes.
    case renewLogin
    /// Delete a replica's corrupt relay log, so that it fetches these transactions again. The start time limits that to once per run.
    case refetchRelayLog(inRun: UInt64)
    /// Start an applier that a lock has stopped after these transactions. They keep a replica from trying again if that is not safe.
    case restartApplier(after: GTIDSet)
    /// Find out from the binlog whether the server has crashed since a run. `before`, its latest start time, only labels the result.
    case findCrash(after: ServerRun, before: UInt64)
    /// Reserve the GTIDs that `servers trim` has removed from the binlog, so that a write at that server cannot get one of them.
    case skip(GTIDSet)
    /// Stop replicating, and keep the settings for it. After its next start the server accepts no writes and receives nothing.
    case stopReplication
    /// Stop replicating as ``stopReplication`` does, but kill all clients if a backup lock prevents it.
    case killBackupAndStopReplication
    /// Keep ordinary clients out of a former primary that is read-only already.
    case goOffline
    /// Find out from the binlog which of these transactions change no data.
    case findHarmless(GTIDSet)
    /// Kill all client sessions of a former primary without confirming their blocked commits, and make it read-only. See ``Fence``.
    case fence
    /// Prove from the binlog that no client would notice the loss of these transactions. See ``ErrantExamination``.
    case examine(GTIDSet, unprovedReason: String?)
    /// Save these transactions in a file, and roll back their row changes. The set lists the transactions to roll back, and not those to
    /// keep. An earlier leader may run this task late, when the server has newer transactions of the cluster, which must stay.
    case rollBack(GTIDSet)
    /// Commit an empty transaction under each of these GTIDs, which another server has. If there are many, it commits some of them.
    case cover(GTIDSet, of: String)
    /// Make a server replicate from the cluster again. It first recovers these transactions, which it has lost, and would skip.
    /// Clients may connect as soon as it has ``ServerTarget/required``.
    case replicate(recovering: GTIDSet)
    /// Delete the binlog, and commit empty transactions for the rolled-back GTIDs. See ``BinlogReset``.
    case resetBinlog(from: GTIDSet, keeping: GTIDSet, emptying: GTIDSet)
    /// Enable these scheduled events at the primary, with their definers. If there are many, it enables some of them.
    case enableEvents([ScheduledEvents.Name])
    /// Give the server the ``GenerationMark`` of this cluster, which stops the old cluster.
    case markGeneration
    /// Commit the ``Generation/firstTransaction`` at the primary, even if it is read-only.
    case commitFirstTransaction
    /// Save these transactions, which only the old cluster had, in a file.
    case saveAbandoned(GTIDSet)

    /// The result of ``saveAbandoned(_:)``; the names are those of ``AbandonedTransactions``.
    struct Saved: Hashable, Sendable {
        var times: ClosedRange<UInt64>?
        var copy = AbandonedTransactions.Copy()
    }

    struct Outcome: Hashable, Sendable {
        /// Nil if it was carried out.
        var failure: ServerTaskError?
        /// Transactions that were never confirmed to a client, or change no data. A task that fails may have proved that, too.
        var expendable = GTIDSet()
        /// What ``findCrash(after:before:)`` has found.
        var hasCrashed = false
        /// What ``findHarmless(_:)`` has found.
        var harmless: GTIDSet = GTIDSet()
        var saved: Saved = Saved()
    }
}

extension ServerTask {
    /// The server whose record tracks this task, which runs at `name`. A server has one task at a time, and pauses after a failure. A
    /// ``cover(_:of:)`` belongs to the server with the errant GTIDs, so that it never delays the primary's own tasks.
    func owner(at name: String) -> String { if case .cover(_, let owner) = self { owner } else { name } }

    /// Whether the task only restores settings that somebody has changed.
    var isRestoring: Bool { [.restoreSemiSync, .restorePrimary, .restoreReplica].contains(self) }

    /// Whether a primary that has started read-only cannot be used before this task has succeeded.
    var opensPrimary: Bool { if case .installPlugin = self { true } else { self == .stopReplication || self == .makeWritable } }

    /// Whether the task may have no effect, so that other tasks must get their turn before it is repeated.
    var isOptional: Bool {
        if case .refetchRelayLog = self { return true }
        if case .restartApplier = self { return true }
        if case .startImports = self { return true }
        return isRestoring || [.killLockHolders, .goOffline, .resetChannel, .removeMark, .renewLogin, .markGeneration].contains(self)
    }

    /// The task's name in the node's log messages.
    var name: String {
        switch self {
        case .killEarlierTask: "end earlier task"
        case .killLockHolders: "end locks"
        case .resetChannel: "reset channel"
        case .stopImports: "stop imports"
        case .disableImports: "disable imports"
        case .startImports: "start imports"
        case .makeWritable, .makeWritableWithoutSemiSync: "open"
        case .removeMark: "remove mark"
        case .restoreSemiSync, .restorePrimary, .restoreReplica: "restore"
        case .installPlugin: "install plugin"
        case .makeReadOnly: "make read-only"
        case .receive: "receive"
        case .renewLogin: "renew login"
        case .refetchRelayLog: "refetch relay log"
        case .restartApplier: "restart applier"
        case .findCrash: "find crash"
        case .skip: "skip"
        case .stopReplication: "end replication"
        case .killBackupAndStopReplication: "end backup and replication"
        case .goOffline: "go offline"
        case .findHarmless: "find harmless"
        case .fence: "fence"
        case .examine: "examine"
        case .rollBack: "undo"
        case .cover: "cover"
        case .resetBinlog: "reset binlog"
        case .replicate: "replicate"
        case .enableEvents: "enable events"
        case .markGeneration: "mark generation"
        case .commitFirstTransaction: "commit first transaction"
        case .saveAbandoned: "save abandoned"
        }
    }

    /// Completes "waiting for db1 to …".
    var goal: String {
        switch self {
        case .killEarlierTask: "kill the session of an earlier task"
        case .killLockHolders: "kill the sessions that hold blocking locks"
        case .resetChannel: "reset its former replication source"
        case .stopImports, .disableImports: "stop its named replication channels"
        case .startImports: "start its named replication channels"
        case .makeWritable, .makeWritableWithoutSemiSync: "become writable"
        case .removeMark: "remove the bypass marker"
        case .restoreSemiSync: "restore its semi-sync settings"
        case .restorePrimary, .restoreReplica: "persist its startup settings"
        case .installPlugin: "install the semi-sync plugin"
        case .makeReadOnly: "become read-only"
        case .receive: "receive transactions"
        case .renewLogin: "switch to the current replication password"
        case .refetchRelayLog: "fetch its relay log again"
        case .restartApplier: "restart its applier"
        case .findCrash: "be checked for a crash"
        case .skip: "reserve the GTIDs that were trimmed from its binlog"
        case .stopReplication, .killBackupAndStopReplication: "stop replicating"
        case .goOffline: "enter offline mode"
        case .findHarmless: "be checked for transactions that were rolled back on another server"
        case .fence: "be fenced"
        case .examine(let errant, _): "send \(errant.errantCount) for inspection"
        case .rollBack(let errant): "roll back \(errant.errantCount)"
        case .cover: "inject empty transactions for errant GTIDs"
        case .resetBinlog: "reset its binlog"
        case .replicate: "start replicating"
        case .enableEvents: "enable scheduled events"
        case .markGeneration: "store the cluster's generation"
        case .commitFirstTransaction: "commit the generation's first transaction"
        case .saveAbandoned: "send its abandoned transactions"
        }
    }

    /// Blocks the thread until the task has ended, or ``ServerTools/stopper`` ends it.
    func perform(at target: ServerTarget) -> Outcome {
        var outcome = Outcome()
        do throws(ServerTaskError) { try perform(at: target, &outcome) } catch { outcome.failure = error }
        return outcome
    }

    private func perform(at target: ServerTarget, _ outcome: inout Outcome) throws(ServerTaskError) {
        switch self {
        case .examine(let errant, let unprovedReason):
            try ErrantExamination.run(errant, unprovedReason: unprovedReason, at: target)
            outcome.expendable = errant
        case .findCrash(let last, _): outcome.hasCrashed = try ServerSession(at: target).hasCrashed(since: last)
        case .findHarmless(let gtids): outcome.harmless = try ErrantTransactions.harmless(among: gtids, at: target)
        case .saveAbandoned(let gtids): outcome.saved = try Saved(gtids, at: target)
        case .rollBack(let errant): try ErrantRollback(wanted: errant, target: target).run()
        case .fence: try Fence.run(at: target, unconfirmed: &outcome.expendable)
        case .resetBinlog(let seen, let kept, let rolledBack):
            try BinlogReset.run(at: target, from: seen, keeping: kept, emptying: rolledBack)
        case .cover(let gtids, _):
            let session = try ServerSession(at: target)
            try session.confirm()
            try session.cover(gtids)
        default: try ServerSession.change(target) { (session) throws(ServerTaskError) in try perform(in: session) }
        }
    }

    private func perform(in session: ServerSession) throws(ServerTaskError) {
        let target = session.target
        switch self {
        // Acquiring the task lock for this session has killed the earlier task already. The other tasks open their own sessions.
        case .killEarlierTask, .examine, .findCrash, .findHarmless, .saveAbandoned, .rollBack, .fence, .cover, .resetBinlog: break
        case .markGeneration: try session.markGeneration()
        case .commitFirstTransaction: try session.commitFirstTransaction()
        case .makeWritable: try session.makeWritable()
        case .makeWritableWithoutSemiSync: try session.makeWritableWithoutWaiting()
        case .removeMark: for statement in try session.statements(changingMarks: { $0.bypass = nil }) { try session.run(statement) }
        case .restoreSemiSync: try session.restoreWaiting()
        case .restorePrimary: try session.restorePrimary()
        case .resetChannel: try session.run(DefaultChannel.reset)
        case .stopImports: try session.stopImports()
        case .disableImports: try session.disableImports()
        case .startImports(let names): try session.startImports(named: names)
        case .restoreReplica: try session.restoreReplica()
        case .installPlugin: try session.installSemiSyncPlugin()
        case .makeReadOnly: try session.makeReadOnly()
        case .killLockHolders: try session.killLockHolders()
        case .goOffline: try session.run("SET GLOBAL offline_mode = ON")
        case .receive(let address):
            let channel = try session.defaultChannel()
            // The I/O thread ran when the task was decided, and an operator has stopped it since.
            if target.isReceiving, !channel.isReceiving, channel.error.isEmpty {
                throw ServerTaskError(reason: "its replication I/O thread was stopped manually", isOutdated: true)
            }
            try session.createChannel(target.login)
            try session.receive(from: address, target.login)
            // The I/O thread may give up again at once. Only a failure makes the leader pause before the next attempt.
            if channel.hasGivenUp { try session.waitUntilConnected() }
        case .renewLogin: try session.renew(target.login)
        case .refetchRelayLog: try session.refetchRelayLog()
        case .restartApplier: try session.restartApplier()
        case .skip(let gtids): try session.skip(gtids)
        case .stopReplication: try session.stopReplication()
        case .killBackupAndStopReplication: try session.killBackupAndStopReplication()
        case .replicate(let lost):
            let isNew = try session.createChannel(target.login)
            if !isNew { try session.updateUnconnectedChannel(target.login) }
            // These options must not keep the server from replicating.
            try? session.adoptApplierOptions()
            try session.replicate(until: target.required, recovering: lost, trying: isNew ? target.login?.caFile : nil)
        case .enableEvents(let events): try session.enable(events)
        }
    }
}

extension GTIDSet {
    /// `1 errant transaction`, `2 errant transactions`.
    var errantCount: String { "\(count) errant transaction\(count == 1 ? "" : "s")" }
}

extension ServerTask.Saved {
    /// Copies abandoned transactions from a server's binlog to this node, so that they outlive the server.
    fileprivate init(_ gtids: GTIDSet, at target: ServerTarget) throws(ServerTaskError) {
        var found = ErrantTransactions(gtids.subtracting(try ServerSession(at: target).gtidSet("gtid_purged")))
        try found.read(at: target)
        // The binlog may have none of them: they are purged, or only in the relay log.
        let stored = found.gtids.subtracting(found.unread)
        self.init(times: found.times)
        if !stored.isEmpty {
            copy = AbandonedTransactions.Copy(node: target.tools.node, inputs: try ErrantCopy(of: stored, at: target).inputs)
        }
    }
}
