import Common
import LogFormat
import MySQLClient

/// The way out if the only server that is left has rolled back transactions, and no primary can cover their GTIDs.
///
/// Its binlog still has these transactions with their rows, so the cluster must not pull from it. An operator can name it with `--force`. It
/// then catches up, its binlog is reset, and it commits empty transactions with these GTIDs, which the cluster pulls. So each GTID has one meaning.
/// If the lost primary returns, it has the same empty transactions, or some of them.
extension FailoverDecision {
    /// Whether a server can become the primary only after a reset of its binlog.
    package func needsReset(_ server: RegisteredServer) -> Bool {
        guard [.fenced, .undone].contains(server.standing), !server.surplus.isSubset(of: view.log),
            let facts = changeable(server.name), !facts.isOpen, !canCover
        else { return false }
        return facts.executed.subtracting(view.log).isSubset(of: server.surplus)
    }

    /// The best server that an operator could name for that; nil if there is none, or another server can become the primary.
    package var candidateAfterReset: String? {
        guard candidates(besides: Set([view.settings.openPrimary?.name].compactMap(\.self))).isEmpty else { return nil }
        return ordered(view.settings.servers.filter { needsReset($0) && reasonNotToChoose($0, isNamed: true) == nil }).first
    }

    /// The next step of a reset that has begun; nil if there is none to take now. It comes before all other tasks at that server,
    /// also during maintenance, because they would take the missing GTIDs for lost transactions.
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
        // It has not begun, or has ended. Any other transaction, as of a FLUSH, needs a proof first.
        if kept.isSubset(of: others) {
            return others == kept ? reset : .change(.standing(.undone, of: server.name, surplus: server.surplus))
        }
        // It was interrupted, so a FLUSH has got the first GTID again. Or the server has an older copy of the data by now.
        if facts.purged.isEmpty, evidence.reasonToHold == nil {
            return prove(others, at: server, unprovedReason: Self.writtenToReplica) ?? reset
        }
        return holdForCopy(server, facts, "its data changed while its binlog was being reset; before the reset it had \(kept)")
    }
}

extension RegisteredServer {
    /// Whether an operator has allowed the reset of its binlog. Each change of its standing takes that back.
    var isResetAllowed: Bool { standing == .undone && reason == Self.resetMark }

    /// While its binlog is reset: the GTIDs of the transactions whose rows it has. Otherwise nil. They are stored as text in ``reason``, because
    /// the server itself lacks them for a moment.
    var keptInReset: GTIDSet? {
        guard standing == .undone, reason.hasPrefix(Self.resetMark + ":") else { return nil }
        return try? GTIDSet(parsing: String(reason.dropFirst(Self.resetMark.count + 1)))
    }

    fileprivate static let resetMark = "reset"
}

extension ClusterSettings {
    /// Notes that an operator has named a server with `--force` that ``FailoverDecision/needsReset(_:)``.
    ///
    /// - Parameter server: as it was at that check. If it has changed since, nothing is noted.
    package mutating func allowReset(of server: RegisteredServer) {
        guard failover[server.name] == server else { return }
        _ = setStanding(.undone, of: server.name, surplus: server.surplus, reason: RegisteredServer.resetMark)
    }

    mutating func beginReset(of name: String, keeping kept: GTIDSet) -> Bool {
        guard let server = failover[name], server.isResetAllowed, failover.state(of: server) == .chosen else { return false }
        return setStanding(.undone, of: name, surplus: server.surplus, reason: "\(RegisteredServer.resetMark):\(kept)")
    }

    /// The server now has transactions of its own that change no data, as after a FLUSH. The step through `member` notes their GTIDs in
    /// ``FailoverSettings/undone``.
    mutating func endReset(of name: String) -> Bool {
        guard let server = failover[name], server.keptInReset != nil else { return false }
        note(HistoryEvent(.server, "the binlog of \(name) was reset, with empty transactions for \(server.surplus)", subject: name))
        return setStanding(.member, of: name) && setStanding(.fenced, of: name)
    }
}
