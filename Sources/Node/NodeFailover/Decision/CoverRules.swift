import Common
import LogFormat
import MySQLClient
import NodeBase

/// The rules for a server that may have transactions which were rolled back at another one; see ``RegisteredServer/unchecked``.
///
/// The nodes refuse its dump while it has one of these GTIDs, so it applies nothing on top of them. The rules change nothing at the server,
/// and therefore also apply during maintenance.
struct CoverRules: ServerRuleList {
    static let rules: [Rule<Self>] = [
        Rule("record that a server lacks the rolled-back changes", \.recordCheck),
        Rule("let a former primary be fenced before its check") { $0.server.standing != .member && $0.facts.isOpen ? .idle : nil },
        Rule("look for rolled-back transactions in a binlog", \.inspect),
        Rule("hold a server with transactions that were rolled back elsewhere", \.hold),
    ]

    let decision: FailoverDecision
    let server: RegisteredServer
    let facts: ObservedServer

    private var applied: GTIDSet { server.unchecked.intersection(facts.executed) }

    /// The usual case: the server never got the transactions, so it will get the empty ones. Or it has got those already.
    private var recordCheck: Action? {
        let received = facts.executed.union(facts.owned).union(facts.channel?.retrieved ?? GTIDSet())
        let clean = server.unchecked.subtracting(received.subtracting(record.evidence.harmless))
        return clean.isEmpty ? nil : .change(.checked(clean, of: name))
    }

    /// The server was away, or the leader could not poll it. Only its binlog shows which transactions it has under these GTIDs.
    private var inspect: Action? {
        guard record.state != .undoing, case let unknown = applied.subtracting(record.evidence.inspected), !unknown.isEmpty else {
            return nil
        }
        return record.isBackingOff ? .idle : perform(.findHarmless(unknown))
    }

    /// A client may have seen these commits, so an operator decides. `servers rejoin` gives a fenced server the reason that says so.
    private var hold: Action? {
        let isAccepted = server.standing == .fenced && !server.reason.isEmpty
        guard !applied.isEmpty, !isAccepted, record.state != .primary, ![.held, .undoing].contains(server.standing) else { return nil }
        let problem = "transactions whose GTIDs the other servers have as empty ones"
        guard applied.intersection(facts.purged).isEmpty else {
            return holdForCopy("it may have \(problem), and its binlog no longer shows that: \(applied.brief)")
        }
        return decision.hold(server, facts, "it has the rows of \(problem): \(applied.brief)", cause: .ownTransactions)
    }
}

extension FailoverDecision {
    /// Holds a replica that has the saved settings of a primary and no replication position, and whose last own transactions were rolled back at it. The
    /// rollback is not in the binlog, but the rejoin after it changes both. So this is a snapshot from before the rollback.
    private var holdSnapshot: Action? {
        func end(of gtids: GTIDSet) -> UInt64? { gtids.entries.flatMap(\.ranges).map { UInt64($0.upperBound) }.max() }
        for server in view.settings.servers where view[server.name].state == .replica && view[server.name].task == nil {
            guard let facts = observed(server.name), !facts.isReplicating, facts.channel?.hasPosition != true,
                facts.persisted?["skip_replica_start"] == "ON"
            else { continue }
            // A new copy of the data has these GTIDs without their binlog.
            let own = facts.executed.committed(at: facts.serverUUID)
            let undone = own.intersection(view.settings.undone).subtracting(facts.purged)
            guard !undone.isEmpty, end(of: undone) == end(of: own) else { continue }
            return holdForCopy(server, facts, "it was restored to a time before its errant transactions were rolled back: \(undone.brief)")
        }
        return nil
    }

    /// The next step of the ``CoverRules`` for any server; nil if there is none.
    var checkCovers: Action? {
        for server in view.settings.servers where !server.unchecked.isEmpty && !server.isLeaving && view[server.name].task == nil {
            guard let facts = observed(server.name), let action = CoverRules(decision: self, server: server, facts: facts).action else {
                continue
            }
            return action
        }
        return holdSnapshot
    }
}

extension RegisteredServer {
    /// Why it must neither serve clients nor be promoted, as a clause; nil if it has none of the ``unchecked`` GTIDs.
    package func reasonToCheck(_ facts: ObservedServer) -> String? {
        let applied = unchecked.intersection(facts.executed)
        return applied.isEmpty ? nil : "it may have the rows of transactions that are empty on the other servers: \(applied.brief)"
    }
}
