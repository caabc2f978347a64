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
    /// Holds a replica that has the transactions which were rolled back at it, but not those of the rollback. A snapshot of a former primary
    /// starts without replication. Afterwards it would get the missing GTIDs as empty transactions, and nothing would show its rows.
    private var holdSnapshot: Action? {
        for server in view.settings.servers where view[server.name].state == .replica && view[server.name].task == nil {
            guard let facts = observed(server.name), !facts.isReplicating else { continue }
            let covered = view.settings.covered(besides: "").subtracting(view.settings.covered(besides: server.serverUUID))
            let rollback = covered.committed(at: "\(SurplusUndoing.ownSource)")
            let originals = covered.subtracting(rollback)
            guard !originals.isEmpty, originals.isSubset(of: facts.executed), !rollback.isSubset(of: facts.executed) else { continue }
            return holdForCopy(
                server, facts, "it was restored to a time before its errant transactions were rolled back: \(originals.brief)")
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
