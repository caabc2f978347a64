import Common
import LogFormat
import MySQLClient
import MySQLWire
import NodeBase
import NodeUpstream

/// The rules that make a former primary a replica: left → fenced → undoing → undone → replica.
struct RejoinRules: ServerRuleList {
    static let rules: [Rule<Self>] = [
        Rule("leave the server of a bypass to its clients", \.leaveBypassed),
        Rule("keep clients out of a former primary that has restarted", \.goOffline),
        Rule("leave a fenced suspect server alone", \.leaveSuspect),
        Rule("reserve the GTIDs of a trimmed binlog", \.reserveCutGTIDs),
        Rule("hold a former primary whose GTIDs were reset", \.holdAfterReset),
        Rule("leave a held server alone") { $0.state == .held ? .idle : nil },
        // Fencing
        Rule("note that the fence begins", \.beginFence),
        Rule("fence a former primary", \.fence),
        // The rollback
        Rule("roll nothing back at a server that may return", \.keepSurplus),
        Rule("prove that no client saw the errant commits", \.prove),
        Rule("note that the rollback begins", \.beginUndoing),
        Rule("note that a trimmed server needs no rollback", \.endAfterTrim),
        Rule("note that the rollback has ended", \.endUndoing),
        Rule("roll back the errant transactions", \.undo),
        Rule("start again after writes during the rollback", \.beginAgain),
        // Replication
        Rule("cover the GTIDs that were rolled back", \.cover),
        Rule("hold a former primary that cannot recover its loss", \.holdAfterLoss),
        Rule("wait for a unique server_id", \.waitForServerID),
        Rule("start replication at a former primary", \.replicate),
        Rule("note that a former primary is a replica") { .change(.standing(.member, of: $0.name)) },
    ]

    /// An applier's errors if a database, table, column, index, row or account is not as the transaction expects.
    private static let conflicts: Set<UInt16> = [1007, 1008, 1032, 1050, 1051, 1060, 1061, 1062, 1146, 1396]

    let decision: FailoverDecision
    let server: RegisteredServer
    let facts: ObservedServer
    private let state: RegisteredServer.Standing
    /// See ``FailoverDecision/undone(at:_:)``.
    private let undone: GTIDSet
    /// The transactions that only this server has, without those that are undone already.
    private let surplus: GTIDSet

    init(_ decision: FailoverDecision, _ server: RegisteredServer, _ facts: ObservedServer) {
        self.decision = decision
        self.server = server
        self.facts = facts
        state = server.standing
        undone = decision.undone(at: server, facts)
        surplus = server.errant(in: facts.executed, log: decision.view.log).subtracting(undone)
    }

    private var isBeforeUndoing: Bool { state == .left || state == .fenced }
    private var needsUndoing: Bool { isBeforeUndoing && !surplus.isEmpty }
    private var lost: GTIDSet { decision.lostTransactions(of: server, facts) }

    private func become(_ standing: RegisteredServer.Standing, reason: String = "") -> Action {
        .change(.standing(standing, of: name, surplus: undone, reason: reason))
    }

    /// A bypass has come after the failover began. The server keeps its clients unless another primary is writable.
    private var leaveBypassed: Action? {
        let isReplaced = view.settings.openPrimary.flatMap { decision.observed($0.name) }?.isReadOnly == false
        return decision.isBypassed(facts) && !isReplaced ? .idle : nil
    }

    /// A restart ends the offline mode of the fence, and commits what had waited for an ACK. Clients would read these rows. A held replica
    /// keeps its clients: only a primary has `skip_replica_start` saved.
    private var goOffline: Action? {
        guard !facts.isOffline, !facts.isOpen, !record.wasRestored, facts.channel?.isReceiving != true || !surplus.isEmpty else {
            return nil
        }
        return state != .held || facts.persisted?["skip_replica_start"] == "ON" && !facts.isReplicating ? perform(.goOffline) : nil
    }

    /// The server has crashed without syncs. It may lack the rows that would be rolled back.
    private var leaveSuspect: Action? { !facts.isOpen && server.mayLackRows(facts) ? .idle : nil }

    /// `servers trim` has cut transactions from the binlog, so a write there would get one of their GTIDs. In each later state, that write
    /// would count as rolled back.
    private var reserveCutGTIDs: Action? {
        let cut = undone.subtracting(facts.executed)
        return state == .left && !cut.isEmpty ? perform(.skip(cut)) : nil
    }

    /// The server was replaced because somebody had run RESET BINARY LOGS AND GTIDS there. It would apply transactions a second time.
    private var holdAfterReset: Action? {
        let forgotten = record.progress.forgotten
        guard isBeforeUndoing, !facts.isOpen, !forgotten.isEmpty else { return nil }
        return holdForCopy("its GTIDs were reset, so gtid_executed no longer reflects its data: \(forgotten.brief)")
    }

    /// The former primary was only cut off, and its commits still wait. The fence lets them reach its tables, so the log notes that first.
    private var beginFence: Action? { state == .left && facts.isOpen ? become(.fenced) : nil }

    /// After the first fence, the server waits for ACKs again only if a task has died during its ``ExclusiveWrites``.
    private var fence: Action? {
        let isOpen = isBeforeUndoing ? facts.isOpen : facts.waitsForACK
        return isOpen ? perform(.fence) : nil
    }

    /// The chosen server may fail, too. Then this one has to become the primary again, with all that it has. It cannot if the log has
    /// transactions of a later primary.
    private var keepSurplus: Action? { needsUndoing && decision.mayReturn(server, facts) ? .idle : nil }

    /// Commits that still waited for their ACK at the crash or the fence were never confirmed. For all others, an operator has to decide;
    /// `servers rejoin` gives a fenced server the reason that says so.
    private var prove: Action? {
        guard needsUndoing else { return nil }
        guard state == .fenced else { return decision.prove(surplus, at: server, unprovedReason: reasonToDoubtCrash) }
        guard server.reason.isEmpty else { return nil }
        return decision.prove(surplus, at: server, unprovedReason: "Kingbus did not see these commits waiting for an ACK")
    }

    /// Why the last commits before a restart may have been confirmed; nil if only the binlog can show that.
    private var reasonToDoubtCrash: String? {
        if !server.reason.isEmpty { return server.reason }
        if facts.wasBypassed { return ObservedServer.bypassRisk }
        return facts.hasReportedWithoutACK
            ? "it was shut down while commits waited for an ACK, or it confirmed commits without waiting for an ACK" : nil
    }

    /// The proof is only in this leader's memory. The log gets the set that may be rolled back.
    private var beginUndoing: Action? { needsUndoing ? become(.undoing, reason: "\(surplus)") : nil }

    /// `servers trim` has removed the errant transactions before the server started.
    private var endAfterTrim: Action? { state == .left && !undone.isEmpty ? become(.undone) : nil }

    private var endUndoing: Action? {
        guard state == .undoing, let done = record.evidence.undone else { return nil }
        return .change(.standing(.undone, of: name, surplus: undone.union(done)))
    }

    /// Only the set in the log is rolled back. Whatever was written since then needs its own proof.
    private var undo: Action? { state == .undoing ? perform(.undo(server.undoing.map(surplus.intersection) ?? surplus)) : nil }

    /// An administrator has committed something while the server was writable for the rollback.
    private var beginAgain: Action? { state == .undone && !surplus.isEmpty ? become(.fenced) : nil }

    /// The server keeps these GTIDs, and its source must have them, too. Otherwise they would be errant forever.
    private var cover: Action? {
        let unused = server.surplus.subtracting(view.log)
        return unused.isEmpty ? nil : decision.cover(unused, of: server) ?? .idle
    }

    /// A crash has taken transactions from the middle of its history, or an operator has accepted their loss. Or its GTIDs were reset
    /// before a restart of all nodes: it still has the rows, and its applier fails at the first of them.
    private var holdAfterLoss: Action? {
        if !lost.isEmpty, let channel = facts.channel, Self.conflicts.contains(channel.applierErrorCode?.rawValue ?? 0) {
            return holdForCopy("it failed to reapply its own earlier transactions, so its GTIDs may have been reset: \(channel.error)")
        }
        guard !lost.isEmpty, !facts.canGetBack(lost) || !lost.isSubset(of: view.required) else { return nil }
        return holdForCopy("it has lost transactions that it committed itself, and may have later ones: \(lost.brief)")
    }

    /// With the `server_id` of another server, it would skip the transactions of that one, and apply later ones.
    private var waitForServerID: Action? { decision.twin(of: name) != nil && !facts.isReplicating ? .idle : nil }

    /// If the cluster has refused the server for its errant transactions, its applier still runs, but its receiver does not.
    private var replicate: Action? {
        let isReplica = facts.channel?.isReceiving == true && !facts.isOffline && server.surplus.isSubset(of: facts.executed)
        return isReplica && lost.isEmpty ? nil : perform(.replicate(recovering: lost))
    }
}
