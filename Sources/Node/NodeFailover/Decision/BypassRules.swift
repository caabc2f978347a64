import Common
import LogFormat
import MySQLClient

/// The rules that keep a bypass and a failover from both succeeding, which would give two writable primaries. ``StepRules`` call them first
/// while a bypass has not ended. If none applies, the usual rules decide.
///
/// In a bypass, an operator has disabled semi-sync, so that the primary commits while the cluster is down. The command cannot write to the
/// cluster log then. Instead it sets a marker (``BypassMark``) at each candidate, and last at the primary. A leader learns of the bypass
/// from these markers, possibly in the middle of a failover.
struct BypassRules: RuleList {
    static let rules: [Rule<Self>] = [
        Rule("end an abandoned bypass", \.endAbandoned),
        Rule("record a new bypass", \.recordNew),
        Rule("return to the server of a bypass", \.returnToBypassed),
        Rule("return to the unreachable server of a bypass", \.returnToUnreachable),
        Rule("promote no server during a bypass", \.waitForOperator),
        Rule("end a switchover during a bypass", \.endSwitchover),
    ]

    let decision: FailoverDecision
    let primary: PrimaryStep

    /// Whether the server that the bypass is for has its marker; nil if that server has no current response.
    private func isMarkedAtItsServer(_ bypass: BypassRecord) -> Bool? {
        decision.server(of: bypass).flatMap { decision.observed($0.name) }.map { $0.bypass?.record.id == bypass.id }
    }

    /// The command has marked the replicas, and has died before it marked the primary. Or a later command has replaced the marker.
    private var endAbandoned: Action? {
        let abandoned = view.bypasses.filter { bypass in
            guard let name = decision.server(of: bypass)?.name else { return true }
            return view.bypassProgress.current.contains(name) && isMarkedAtItsServer(bypass) == false
        }
        return abandoned.isEmpty ? nil : decision.endBypasses(abandoned)
    }

    /// The nodes are back, and find the marker at the primary. The log must record it, because the next leader may not reach that server.
    private var recordNew: Action? {
        let new = view.bypasses.filter { !view.recordedBypasses.contains($0.id) && isMarkedAtItsServer($0) == true }
        return new.isEmpty ? nil : .change(.bypasses(new))
    }

    /// A failover had begun, and an operator started a bypass on the former primary before another server became writable. Clients now
    /// commit at the former primary, so the log must name it as the primary again. If the log names a new primary already, Kingbus first
    /// stops acknowledging that server, provided that it has the marker.
    private var returnToBypassed: Action? {
        guard let name = view.settings.servers.first(where: canReturn)?.name, decision.writableServers(besides: [name]).isEmpty
        else { return nil }
        if let current = view.settings.openPrimary?.name {
            return decision.observed(current).map(decision.isMarked) == true ? .change(.stopAcknowledging(.request, target: name)) : nil
        }
        guard view[name].state == .chosen else { return .change(.choose(name)) }
        // A switchover has made the server read-only, and the bypass command has died before its last statement. A read-only primary with
        // semi-sync enabled looks like an operator's decision, and would stay read-only. So the server is made writable first.
        guard let facts = decision.changeable(name), facts.isReadOnly, !facts.isYetToBeMadeWritable else { return .change(.promote(name)) }
        return view[name].isBackingOff ? .wait(for: name) : .perform(.makeWritable, on: name)
    }

    /// Whether this is the server of a bypass, and it can be named as the primary again.
    private func canReturn(_ server: RegisteredServer) -> Bool {
        let record = view[server.name]
        guard record.state != .primary, record.task == nil, let facts = decision.changeable(server.name) else { return false }
        guard decision.isBypassed(facts), !facts.isReplicating, [.member, .left, .fenced].contains(server.standing) else { return false }
        return server.surplus.isEmpty && view.required.isSubset(of: facts.executed) && record.progress.forgotten.isEmpty
    }

    /// A bypass has started on the former primary during a failover, but the nodes cannot reach that server. Only the markers at the other
    /// servers show the bypass. Clients may commit at the former primary, so the proxies must route to it, and the log names it as the
    /// primary again. This is safe, because nothing was fenced or rolled back there. If the bypass has failed, an operator replaces the
    /// server with `--force`, like any primary that may have commits which the log lacks.
    private var returnToUnreachable: Action? {
        guard let name = [primary.target, primary.former].first(where: isUnreachableWithBypass), primary.step != .leaving,
            decision.writableServers(besides: [name]).isEmpty
        else { return nil }
        guard primary.step == .open else { return .change(view[name].state == .chosen ? .promote(name) : .choose(name)) }
        // The log names a new primary already. It is given up only if it has the marker, and Kingbus has not made it writable yet.
        guard let new = decision.observed(primary.server), new.isYetToBeMadeWritable else { return nil }
        return decision.isMarked(new) && !new.wasBypassed ? .change(.stopAcknowledging(.request, target: name)) : nil
    }

    private func isUnreachableWithBypass(_ name: String) -> Bool {
        // A primary that was replaced for lost transactions would use their GTIDs again.
        guard primary.cause != .loss else { return false }
        // A server in maintenance is never chosen, whether it responds or not. The bypass keeps the others from being promoted meanwhile.
        guard !view.isLeftAlone(name) else { return false }
        guard let server = view.settings[name], server.standing == .left, server.surplus.isEmpty, view[name].task == nil,
            case .none = view[name].response
        else { return false }
        return view.bypasses.allSatisfy { $0.primaryUUID == server.serverUUID }
    }

    /// The server of the bypass is unreachable, and may confirm commits to its clients. A second primary would cause a split brain.
    private var waitForOperator: Action? { [.closed, .chosen].contains(primary.step) ? decision.waitForBypassed : nil }

    /// A bypass is active during a switchover. If the primary is read-only and the log has all its commits, the bypass ends, and the
    /// switchover continues. Otherwise the switchover is aborted.
    private var endSwitchover: Action? {
        guard primary.step == .leaving else { return nil }
        guard view.bypassProgress.current.contains(primary.server), let old = decision.changeable(primary.server) else {
            // If the primary is gone, an operator must force another server, which may first need a check of its errant transactions.
            return (view.isPrimaryUnreachable ? decision.reconcileReplicas() : nil) ?? .wait(for: primary.server)
        }
        if view.hasStoredBypassCommits(of: old) { return decision.endBypasses(view.bypasses) }
        // If the bypass is on another server, aborting would make this primary writable next to that server.
        let staysReadOnly = old.isReadOnly && !old.isYetToBeMadeWritable && view.bypasses.contains { $0.primaryUUID != old.serverUUID }
        return staysReadOnly ? decision.waitForBypassed : decision.abortSwitchover(at: primary.server, old)
    }
}

/// The rules for the current primary while a bypass has not ended. They replace the later ``PrimaryRules``, which would enable semi-sync at
/// once. The bypass ends in this order: semi-sync is enabled, the log catches up, and the log records the end.
struct BypassedPrimaryRules: ServerRuleList {
    static let rules: [Rule<Self>] = [
        Rule("keep a new primary read-only during a bypass", \.keepReadOnly),
        Rule("continue a bypass after a restart", \.continueAfterRestart),
        Rule("end a bypass whose commits are stored", \.end),
        Rule("restore semi-sync after a bypass", \.restoreSemiSync),
    ]

    let decision: FailoverDecision
    let server: RegisteredServer
    let facts: ObservedServer

    /// The log named this server as the primary just before a bypass started on a former primary. Only one of them may be writable.
    private var keepReadOnly: Action? { facts.isYetToBeMadeWritable && !decision.isBypassed(facts) ? decision.waitForBypassed : nil }

    /// The primary has restarted during its bypass, and is read-only. If somebody has set the semi-sync switch since the server started,
    /// the cause is not a restart: an operator has made the server read-only, and it stays so.
    private var continueAfterRestart: Action? {
        guard facts.isYetToBeMadeWritable, facts.hasSavedSwitch, !view.settings.isInheriting else { return nil }
        return decision.makeOthersReadOnly(besides: name) ?? perform(.makeWritableWithoutSemiSync)
    }

    /// Commits wait for an ACK again, and the log has all earlier commits.
    private var end: Action? {
        guard view.bypassProgress.isComplete else { return nil }
        let over = view.bypasses.filter { bypass in
            // The bypass command may still be working at a server that does not respond. Only an operator can end such a bypass.
            let isSeen = decision.server(of: bypass).map { view.bypassProgress.current.contains($0.name) } == true
            // While this primary is read-only, the server of another bypass may have the clients.
            let hasClients = bypass.primaryUUID == facts.serverUUID || !facts.isReadOnly
            return hasClients && (isSeen || bypass.step == .ending)
        }
        return over.isEmpty ? .idle : decision.endBypasses(over)
    }

    /// An operator ends the bypass, or its time has expired and the cluster has kept up with the primary for a while. If semi-sync is
    /// enabled already, but with weakened settings, they are restored at once.
    private var restoreSemiSync: Action? {
        guard !facts.waitsWithoutLimit, view.bypassProgress.hasCaughtUp, !record.justRanOptionalTask else { return nil }
        let isSteady = view.bypassProgress.steadySeconds >= FailoverDecision.steadySeconds
        let isDue = view.bypasses.allSatisfy { $0.step == .ending || isSteady && facts.time ?? view.now >= $0.until }
        return isDue || facts.waitsForACK ? perform(.restoreSemiSync) : nil
    }
}
