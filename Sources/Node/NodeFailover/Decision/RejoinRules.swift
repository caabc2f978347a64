import Common
import LogFormat
import MySQLClient
import MySQLWire
import NodeBase

/// The rules that turn a former primary into a replica after a failover or switchover. They run while the server responds and has no task.
///
/// The server may have errant transactions: commits that it wrote to its binlog, but that the cluster never acknowledged. The log records
/// each stage as the server's ``RegisteredServer/Standing``, so that the next leader can continue:
/// 1. `left`: the server may still be writable, and its commits block without an ACK.
/// 2. `fenced`: it is made read-only, and its sessions are killed. A server that has restarted can skip this stage.
/// 3. `undoing`: its errant transactions are rolled back, after a proof that no client saw them commit.
/// 4. `undone`: the primary commits empty transactions with the rolled-back GTIDs, and the server starts to replicate.
/// 5. `member`: it is a replica.
///
/// If a stage is not safe, the server is `held` until an operator acts. A replica that was restored from an older copy begins at `fenced`.
struct RejoinRules: ServerRuleList {
    static let rules: [Rule<Self>] = [
        Rule("leave the server of a bypass to its clients", \.leaveBypassed),
        Rule("keep clients out of a former primary that has restarted", \.goOffline),
        Rule("leave a fenced suspect server alone", \.leaveSuspect),
        Rule("reserve the GTIDs of a trimmed binlog", \.reserveTrimmedGTIDs),
        Rule("hold a former primary whose GTIDs were reset", \.holdAfterReset),
        Rule("leave a held server alone") { $0.state == .held ? .idle : nil },
        // Fencing
        Rule("record that the fence begins", \.beginFence),
        Rule("fence a former primary", \.fence),
        Rule("disable a former primary's named channels", \.disableImports),
        // The rollback
        Rule("roll nothing back that may still be needed", \.keepErrant),
        Rule("prove that no client saw the errant commits", \.prove),
        Rule("record that the rollback begins", \.beginRollback),
        Rule("record that a trimmed server needs no rollback", \.endAfterTrim),
        Rule("record that the rollback has ended", \.endRollback),
        Rule("roll back the errant transactions", \.rollBack),
        Rule("start again after writes during the rollback", \.beginAgain),
        // Replication
        Rule("cover the GTIDs that were rolled back", \.cover),
        Rule("hold a former primary that cannot recover its loss", \.holdAfterLoss),
        Rule("wait for a unique server_id", \.waitForServerID),
        Rule("start replication at a former primary", \.replicate),
        Rule("record that a former primary is a replica") { .change(.standing(.member, of: $0.name)) },
    ]

    /// An applier's errors if a database, table, column, index, row or account is not as the transaction expects.
    private static let conflicts: Set<UInt16> = [1007, 1008, 1032, 1050, 1051, 1060, 1061, 1062, 1146, 1396]

    let decision: FailoverDecision
    let server: RegisteredServer
    let facts: ObservedServer
    /// See ``FailoverDecision/rolledBackGTIDs(at:_:)``.
    private let rolledBack: GTIDSet
    /// The transactions that only this server has, without those that are rolled back already.
    private let errant: GTIDSet

    init(_ decision: FailoverDecision, _ server: RegisteredServer, _ facts: ObservedServer) {
        self.decision = decision
        self.server = server
        self.facts = facts
        rolledBack = decision.rolledBackGTIDs(at: server, facts)
        errant = server.errant(in: facts.executed, log: decision.view.log).subtracting(rolledBack)
    }

    private var state: RegisteredServer.Standing { server.standing }
    private var isBeforeRollback: Bool { state == .left || state == .fenced }
    private var needsRollback: Bool { isBeforeRollback && !errant.isEmpty }
    private var lost: GTIDSet { decision.lostTransactions(of: server, facts) }

    private func become(_ standing: RegisteredServer.Standing, reason: String = "") -> Action {
        .change(.standing(standing, of: name, surplus: rolledBack, reason: reason))
    }

    /// An operator has started a bypass on this server during the failover. It keeps its clients, unless a new primary is writable already.
    private var leaveBypassed: Action? {
        let isReplaced = view.settings.openPrimary.flatMap { decision.observed($0.name) }?.isReadOnly == false
        return decision.isBypassed(facts) && !isReplaced ? .idle : nil
    }

    /// A restart switches `offline_mode` off, and crash recovery commits the transactions that had waited for an ACK. Clients would read
    /// these rows, so the mode is set again. The exception is a server that replicates and has no errant transactions.
    private var goOffline: Action? {
        guard !facts.isOffline, !facts.actsAsPrimary, !record.justRanOptionalTask else { return nil }
        guard facts.channel?.isReceiving != true || !errant.isEmpty else { return nil }
        // A held server that was only ever a replica keeps its clients. Only a former primary has `skip_replica_start` persisted.
        return state != .held || facts.persisted?["skip_replica_start"] == "ON" && !facts.isReplicating ? perform(.goOffline) : nil
    }

    /// After a crash with non-durable settings, the server may lack the rows that a rollback would change. So it is only fenced.
    private var leaveSuspect: Action? { !facts.actsAsPrimary && server.mayLackRows(facts) ? .idle : nil }

    /// `servers trim` has removed transactions from the binlog, so the next write on the server would get one of their GTIDs. In each later
    /// stage, that write would count as rolled back. So the server gets these GTIDs first.
    private var reserveTrimmedGTIDs: Action? {
        let trimmed = rolledBack.subtracting(facts.executed)
        return state == .left && !trimmed.isEmpty ? perform(.skip(trimmed)) : nil
    }

    /// The server was replaced because somebody had run RESET BINARY LOGS AND GTIDS there. It would apply transactions a second time.
    /// A copy from before its registration starts writable, and looks the same. It is held only if it has used one of these GTIDs again.
    private var holdAfterReset: Action? {
        let forgotten = record.progress.forgotten
        guard isBeforeRollback, !facts.actsAsPrimary, !forgotten.isEmpty else { return nil }
        if facts.lacksSavedRole, forgotten.intersection(facts.executed).isEmpty { return nil }
        return holdForReclone("its GTIDs were reset, so gtid_executed no longer reflects its data: \(forgotten.brief)")
    }

    /// The former primary was only partitioned, and its commits are still blocked. Killing their sessions makes their rows visible in its
    /// tables, so the log records the new stage before the fence begins.
    private var beginFence: Action? { state == .left && facts.actsAsPrimary ? become(.fenced) : nil }

    /// Once the rollback has begun, a writable server needs no fence, because the rollback itself makes it writable. It needs one only if
    /// semi-sync is still enabled, which a task that died during its ``ExclusiveWrites`` leaves behind.
    private var fence: Action? {
        let needsFence = isBeforeRollback ? facts.actsAsPrimary : facts.waitsForACK
        return needsFence ? perform(.fence) : nil
    }

    /// There is no new primary yet, and the chosen server may fail, too. This server would then have to become the primary again with all
    /// its transactions, so they are not rolled back yet. That is impossible once the log has transactions of a later primary.
    /// Imported transactions are kept, too; see ``FailoverDecision/importedErrant(at:_:)``.
    private var keepErrant: Action? {
        needsRollback && (decision.mayReturn(server, facts) || !decision.importedErrant(at: server, facts).isEmpty) ? .idle : nil
    }

    /// A commit that still waited for its ACK at the crash or the fence was never confirmed to its client, so it may be rolled back. If
    /// that cannot be proved, the server is held, and an operator decides. A fenced server with a ``RegisteredServer/reason`` needs no
    /// proof: an operator has accepted the rollback with `servers rejoin`.
    private var prove: Action? {
        guard needsRollback else { return nil }
        guard state == .fenced else { return decision.proveExpendable(errant, at: server, unprovedReason: reasonToDoubtCrash) }
        guard server.reason.isEmpty else { return nil }
        return decision.proveExpendable(errant, at: server, unprovedReason: "Kingbus did not see these commits waiting for an ACK")
    }

    /// Why the last commits before a restart may have been confirmed; nil if only the binlog can show that.
    private var reasonToDoubtCrash: String? {
        if !server.reason.isEmpty { return server.reason }
        if facts.wasBypassed { return ObservedServer.bypassRisk }
        return facts.hasReportedWithoutACK
            ? "it was shut down while commits waited for an ACK, or it confirmed commits without waiting for an ACK" : nil
    }

    /// The proof is only in this leader's memory. So the log records the set of transactions that may be rolled back.
    private var beginRollback: Action? { needsRollback ? become(.undoing, reason: "\(errant)") : nil }

    /// `servers trim` has removed the errant transactions before the server started.
    private var endAfterTrim: Action? { state == .left && !rolledBack.isEmpty ? become(.undone) : nil }

    private var endRollback: Action? {
        guard state == .undoing, let done = record.evidence.rolledBack else { return nil }
        return .change(.standing(.undone, of: name, surplus: rolledBack.union(done)))
    }

    /// Only the set in the log is rolled back. A transaction that was committed later needs its own proof.
    private var rollBack: Action? { state == .undoing ? perform(.rollBack(server.undoing.map(errant.intersection) ?? errant)) : nil }

    /// An administrator has committed something while the server was writable for the rollback.
    private var beginAgain: Action? { state == .undone && !errant.isEmpty ? become(.fenced) : nil }

    /// A rollback reverts the rows, but the GTIDs would stay errant forever. So the primary commits empty transactions with them.
    private var cover: Action? {
        let unused = server.surplus.subtracting(view.log)
        return unused.isEmpty ? nil : decision.cover(unused, of: server) ?? .idle
    }

    /// The server lacks transactions that it committed itself, and cannot replicate them back safely. There are three cases:
    /// - Its GTIDs were reset, and no node remembers that, because all nodes have restarted. The server still has the rows, so its applier
    ///   fails with a conflict.
    /// - It also has later transactions, whose rows the lost ones would overwrite.
    /// - An operator has accepted the loss of these transactions.
    private var holdAfterLoss: Action? {
        if !lost.isEmpty, let channel = facts.channel, Self.conflicts.contains(channel.applierErrorCode?.rawValue ?? 0) {
            return holdForReclone("it failed to reapply its own earlier transactions, so its GTIDs may have been reset: \(channel.error)")
        }
        let canRecover = facts.canRecover(lost, isOrderChecked: view.isOrderChecked) && lost.isSubset(of: view.required)
        guard !lost.isEmpty, !canRecover else { return nil }
        return holdForReclone("it has lost transactions that it committed itself, and may have later ones: \(lost.brief)")
    }

    /// The server has the `server_id` of another server. As a replica, it would skip the transactions of that server, and apply later ones.
    private var waitForServerID: Action? { decision.twin(of: name) != nil && facts.channel?.isReceiving != true ? .idle : nil }

    /// A replica's I/O thread must run. If a node has refused the server for its errant transactions, only its SQL thread runs.
    private var replicate: Action? {
        let isReplica = facts.channel?.isReceiving == true && !facts.isOffline && server.surplus.isSubset(of: facts.executed)
        // A server that was chosen in between replicates already, but would not after its next start.
        let startsStopped = facts.persisted?["skip_replica_start"] == "ON"
        guard !isReplica || startsStopped || !lost.isEmpty || facts.hasBorrowedServerID else { return nil }
        // The empty transactions that it has injected as the primary carry its server_id, but not its GTIDs.
        let hasOnlyForeignGTIDs = lost.isEmpty && record.progress.wouldSkipNext
        return perform(.replicate(recovering: hasOnlyForeignGTIDs ? view.required.subtracting(facts.executed) : lost))
    }
}
