import Common
import LogFormat
import Logging
import MySQLClient

/// A change at one server, or a question that takes long. Each one can be repeated, also after only a part of it was done.
enum ServerTask: Hashable, Sendable {
    /// End the session that holds the ``TaskLock``: that of an earlier leader, or of a task that has failed.
    case endEarlierTask
    /// Accept writes whose commits wait for an ACK.
    case open
    /// Accept writes whose commits do not wait, after a restart during a bypass.
    case openWithoutWaiting
    /// Remove the ``BypassMark``.
    case removeMark
    /// Make the primary's commits wait for an ACK again, without a time limit.
    case restoreWaiting
    /// Make the primary start read-only and without replication.
    case restorePrimary
    /// Make the primary forget where it has last replicated. Tools such as gh-ost would take it for a broken replica.
    case resetChannel
    /// Make a replica start read-only, and not wait for ACKs.
    case restoreReplica
    /// End all writes, within seconds.
    case makeReadOnly
    /// End the sessions whose locks keep the server from becoming the primary.
    case endLocks
    /// Make the server receive from a node. The one that it uses now may be gone or cut off, and MySQL notices that late.
    case receive(from: HostPort)
    /// Give a replica the present password for the nodes.
    case renewLogin
    /// Delete a replica's torn relay log, so that it asks for these transactions again. It has the time of the server's start.
    case refetchRelayLog(inRun: UInt64)
    /// Find out from the binary log whether the server has crashed between a run and the start at this time.
    case findCrash(after: ServerRun, before: UInt64)
    /// Give a trimmed server the GTIDs that were cut from its binary log, so that a write there cannot get one of them.
    case skip(GTIDSet)
    /// Stop replicating, and keep the settings for it. After its next start the server accepts no writes and receives nothing.
    case endReplication
    /// The same, but kill all clients if a backup lock prevents it.
    case endBackupAndReplication
    /// Keep ordinary clients out of a former primary that is read-only already.
    case goOffline
    /// Find out from the binary log which of these transactions change no data.
    case findHarmless(GTIDSet)
    /// Disconnect all clients of a former primary and end their waiting commits without reporting success, and make it read-only. See ``Fence``.
    case fence
    /// Find out from the binary log whether a client can miss these transactions. See ``SurplusExamination``.
    case examine(GTIDSet, unprovedReason: String?)
    /// Save these transactions in a file, and undo their row changes. The set lists the transactions to undo, not those to keep. An earlier leader
    /// may run this task late, when the server has newer transactions of the cluster, which must stay.
    case undo(GTIDSet)
    /// Commit an empty transaction under each of these GTIDs, which another server has. If there are many, it commits some of them.
    case cover(GTIDSet, of: String)
    /// Replicate from the cluster again, first the transactions that the server committed itself and has lost, and let clients connect as soon
    /// as it has ``ServerTarget/required``.
    case replicate(recovering: GTIDSet)
    /// Delete the binary log, and commit empty transactions for those that were undone. See ``BinlogReset``.
    case resetBinlog(from: GTIDSet, keeping: GTIDSet, emptying: GTIDSet)
    /// Enable these scheduled events at the primary, with their definers. If there are many, it enables some of them.
    case enableEvents([ScheduledEvents.Name])

    /// How a task has ended.
    struct Outcome: Hashable, Sendable {
        /// Nil if it was carried out.
        var failure: ServerTaskError?
        /// See ``ServerRecord/Evidence/expendable``. A task that fails may have proved that, too.
        var expendable = GTIDSet()
        /// What ``findCrash(after:before:)`` has found.
        var hasCrashed = false
        /// What ``findHarmless(_:)`` has found.
        var harmless: GTIDSet = GTIDSet()
    }
}

extension ServerTask {
    /// The server for which it is done. A server has one task at a time, and waits after a failure. That must not hold up the primary.
    ///
    /// - Parameter name: the server at which it runs.
    func owner(at name: String) -> String {
        if case .cover(_, let owner) = self { return owner }
        return name
    }

    /// Whether it only sets again what somebody has changed.
    var isRestoring: Bool { [.restoreWaiting, .restorePrimary, .restoreReplica].contains(self) }

    /// Whether it may have no effect, so that other tasks must get their turn before it is repeated.
    var isOptional: Bool {
        if case .refetchRelayLog = self { return true }
        return isRestoring || [.endLocks, .goOffline, .resetChannel, .removeMark, .renewLogin].contains(self)
    }

    /// For the log.
    var name: String {
        switch self {
        case .endEarlierTask: "end earlier task"
        case .endLocks: "end locks"
        case .resetChannel: "reset channel"
        case .open, .openWithoutWaiting: "open"
        case .removeMark: "remove mark"
        case .restoreWaiting, .restorePrimary, .restoreReplica: "restore"
        case .makeReadOnly: "make read-only"
        case .receive: "receive"
        case .renewLogin: "renew login"
        case .refetchRelayLog: "refetch relay log"
        case .findCrash: "find crash"
        case .skip: "skip"
        case .endReplication: "end replication"
        case .endBackupAndReplication: "end backup and replication"
        case .goOffline: "go offline"
        case .findHarmless: "find harmless"
        case .fence: "fence"
        case .examine: "examine"
        case .undo: "undo"
        case .cover: "cover"
        case .resetBinlog: "reset binlog"
        case .replicate: "replicate"
        case .enableEvents: "enable events"
        }
    }

    /// Completes "waiting for db1 to …".
    var goal: String {
        switch self {
        case .endEarlierTask: "kill the session of an earlier task"
        case .endLocks: "kill the sessions that hold blocking locks"
        case .resetChannel: "reset its former replication source"
        case .open, .openWithoutWaiting: "become writable"
        case .removeMark: "remove the bypass marker"
        case .restoreWaiting: "restore its semi-sync settings"
        case .restorePrimary, .restoreReplica: "persist its startup settings"
        case .makeReadOnly: "become read-only"
        case .receive: "receive transactions"
        case .renewLogin: "switch to the current replication password"
        case .refetchRelayLog: "fetch its relay log again"
        case .findCrash: "be checked for a crash"
        case .skip: "reserve the GTIDs that were trimmed from its binlog"
        case .endReplication, .endBackupAndReplication: "stop replicating"
        case .goOffline: "enter offline mode"
        case .findHarmless: "be checked for transactions that were rolled back on another server"
        case .fence: "be fenced"
        case .examine(let surplus, _): "send \(surplus.errantCount) for inspection"
        case .undo(let surplus): "roll back \(surplus.errantCount)"
        case .cover: "inject empty transactions for errant GTIDs"
        case .resetBinlog: "reset its binlog"
        case .replicate: "start replicating"
        case .enableEvents: "enable scheduled events"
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
        case .examine(let surplus, let unprovedReason):
            try SurplusExamination.run(surplus, unprovedReason: unprovedReason, at: target)
            outcome.expendable = surplus
        case .findCrash(let last, _): outcome.hasCrashed = try ServerSession(at: target).hasCrashed(since: last)
        case .findHarmless(let gtids): outcome.harmless = try ErrantTransactions.harmless(among: gtids, at: target)
        case .undo(let surplus): try SurplusUndoing(surplus, at: target).run()
        case .fence: try Fence.run(at: target, unreported: &outcome.expendable)
        case .resetBinlog(let seen, let kept, let undone): try BinlogReset.run(at: target, from: seen, keeping: kept, emptying: undone)
        case .cover(let gtids, _):
            let session = try ServerSession(at: target)
            try target.confirm()
            try session.cover(gtids)
        default: try ServerSession.change(target) { (session) throws(ServerTaskError) in try perform(in: session) }
        }
    }

    private func perform(in session: ServerSession) throws(ServerTaskError) {
        let target = session.target
        switch self {
        case .endEarlierTask, .examine, .findCrash, .findHarmless, .undo, .fence, .cover, .resetBinlog: break
        case .open: try session.open()
        case .openWithoutWaiting: try session.openWithoutWaiting()
        case .removeMark: for statement in try session.bypassMark()?.removal ?? [] { try session.run(statement) }
        case .restoreWaiting: try session.restoreWaiting()
        case .restorePrimary: try session.restorePrimary()
        case .resetChannel: try session.run("RESET REPLICA")
        case .restoreReplica: try session.restoreReplica()
        case .makeReadOnly: try session.makeReadOnly()
        case .endLocks: try session.endLocks()
        case .goOffline: try session.run("SET GLOBAL offline_mode = ON")
        case .receive(let address):
            let channel = try session.defaultChannel()
            if target.isReceiving, !channel.isReceiving, channel.error.isEmpty {
                throw ServerTaskError(reason: "its replication I/O thread was stopped manually", isOutdated: true)
            }
            try session.createChannel(target.login)
            try session.receive(from: address, target.login)
            // It may give up again at once. Only a failure makes the leader pause before the next attempt.
            if channel.hasGivenUp { try session.waitUntilConnected() }
        case .renewLogin: try session.renew(target.login)
        case .refetchRelayLog: try session.refetchRelayLog()
        case .skip(let gtids): try session.skip(gtids)
        case .endReplication: try session.endReplication()
        case .endBackupAndReplication: try session.endBackupAndReplication()
        case .replicate(let lost):
            let isNew = try session.createChannel(target.login)
            if !isNew { try session.updateUnconnectedChannel(target.login) }
            try session.replicate(until: target.required, recovering: lost, trying: isNew ? target.login?.authority : nil)
        case .enableEvents(let events): try session.enable(events)
        }
    }
}

extension GTIDSet {
    /// `1 errant transaction`, `2 errant transactions`.
    var errantCount: String { "\(count) errant transaction\(count == 1 ? "" : "s")" }
}
