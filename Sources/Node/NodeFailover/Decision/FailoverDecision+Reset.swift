import Common
import LogFormat
import MySQLClient

/// The last resort if the only remaining server is a former primary that has rolled back transactions, and the new primary was lost before
/// it could commit empty transactions with their GTIDs.
///
/// The server's binlog still has the original transactions with their rows, so the cluster must not read it. An operator can name the
/// server with `failover --force --to`. The server then catches up, its binlog is reset, and it commits empty transactions with these
/// GTIDs, which the cluster reads. So each GTID has the same content everywhere. If the lost primary returns, it has the same empty
/// transactions, or some of them.
extension FailoverDecision {
    /// Whether a server can be promoted only after a reset of its binlog: the log lacks its rolled-back GTIDs, no primary can cover them,
    /// and the server has no other errant transactions.
    package func needsReset(_ server: RegisteredServer) -> Bool {
        guard [.fenced, .undone].contains(server.standing), !server.surplus.isSubset(of: view.log),
            let facts = changeable(server.name), !facts.actsAsPrimary, !canCover
        else { return false }
        return facts.executed.subtracting(view.log).isSubset(of: server.surplus)
    }

    /// The best server that an operator could name for a reset; nil if there is none, or another server can become the primary.
    package var candidateAfterReset: String? {
        guard candidates(besides: Set([view.settings.openPrimary?.name].compactMap(\.self))).isEmpty else { return nil }
        return ordered(view.settings.servers.filter { needsReset($0) && reasonNotToChoose($0, isNamed: true) == nil }).first
    }

    /// The next step of a reset that has begun; nil if there is none now. It precedes that server's rejoin, even in cluster
    /// maintenance. GTIDs are missing in the middle of a reset, and other rules would mistake them for lost transactions.
    var continueReset: Action? {
        for server in view.settings.servers where view[server.name].isReady {
            if let kept = server.keptInReset, let facts = changeable(server.name) { return continueReset(at: server, facts, keeping: kept) }
        }
        return nil
    }

    private func continueReset(at server: RegisteredServer, _ facts: ObservedServer, keeping kept: GTIDSet) -> Action {
        let evidence = view[server.name].evidence
        if evidence.isReset { return .change(.endReset(of: server.name)) }
        let reset = Action.perform(.resetBinlog(from: facts.executed, keeping: kept, emptying: server.surplus), on: server.name)
        let others = facts.executed.subtracting(server.surplus)
        // The server has all GTIDs that it must keep, so the reset has either not begun or has finished. If it has gained another
        // transaction, such as a FLUSH, the reset is called off, because that transaction needs a proof first.
        if kept.isSubset(of: others) {
            return others == kept ? reset : .change(.standing(.undone, of: server.name, surplus: server.surplus))
        }
        // GTIDs are missing. If `gtid_purged` is empty, the reset was interrupted before it could set that variable, and a FLUSH may have
        // reused the first GTID since. Otherwise somebody has restored an older copy of the data.
        if facts.purged.isEmpty, evidence.reasonToHold == nil {
            return proveExpendable(others, at: server, unprovedReason: Self.writtenToReplica) ?? reset
        }
        return holdForReclone(server, facts, "its data changed while its binlog was being reset; before the reset it had \(kept)")
    }
}

extension RegisteredServer {
    /// Whether an operator has allowed the reset of this server's binlog. Each change of its standing revokes that.
    var isResetAllowed: Bool { standing == .undone && reason == Self.resetMark }

    /// The GTIDs that the server must have again after the reset of its binlog; nil unless a reset is under way. The log stores them as
    /// text in ``reason``, because the server itself lacks them for a moment.
    var keptInReset: GTIDSet? {
        guard standing == .undone, reason.hasPrefix(Self.resetMark + ":") else { return nil }
        return try? GTIDSet(parsing: String(reason.dropFirst(Self.resetMark.count + 1)))
    }

    fileprivate static let resetMark = "reset"
}

extension ClusterSettings {
    /// Records `--force` for a server that ``FailoverDecision/needsReset(_:)``, unless its registration has changed since that check.
    package mutating func allowReset(of server: RegisteredServer) {
        guard failover[server.name] == server else { return }
        _ = setStanding(.undone, of: server.name, surplus: server.surplus, reason: RegisteredServer.resetMark)
    }

    mutating func beginReset(of name: String, keeping kept: GTIDSet) -> Bool {
        guard let server = failover[name], server.isResetAllowed, failover.state(of: server) == .chosen else { return false }
        return setStanding(.undone, of: name, surplus: server.surplus, reason: "\(RegisteredServer.resetMark):\(kept)")
    }

    /// Records the end of a reset. The server is a fenced former primary again, whose errant transactions are now empty. It passes through
    /// the standing `member`, because that step adds their GTIDs to ``FailoverSettings/undone``.
    mutating func endReset(of name: String) -> Bool {
        guard let server = failover[name], server.keptInReset != nil else { return false }
        addEvent(HistoryEvent(.server, "the binlog of \(name) was reset, with empty transactions for \(server.surplus)", subject: name))
        return setStanding(.member, of: name) && setStanding(.fenced, of: name)
    }
}
