import Common
import LogFormat
import MySQLClient

/// The rules that a bypass adds to a change of the primary. If none applies, the usual rules decide.
struct BypassRules: RuleList {
    static let rules: [Rule<Self>] = [
        Rule("end an abandoned bypass", \.endAbandoned),
        Rule("record a new bypass", \.recordNew),
        Rule("return to the server of a bypass", \.returnToBypassed),
        Rule("return to the unreachable server of a bypass", \.returnToUnreachable),
        Rule("promote no server during a bypass", \.waitForPerson),
        Rule("end a switchover during a bypass", \.endSwitchover),
    ]

    let decision: FailoverDecision
    let primary: PrimaryStep

    private func isMarkedAtPrimary(_ bypass: BypassRecord) -> Bool? {
        decision.server(of: bypass).flatMap { decision.observed($0.name) }.map { $0.bypass?.record.id == bypass.id }
    }

    /// The command has marked the replicas, and has died before it marked the primary. Or a later command has replaced the mark.
    private var endAbandoned: Action? {
        let abandoned = view.bypasses.filter { bypass in
            guard let name = decision.server(of: bypass)?.name else { return true }
            return view.bypassProgress.current.contains(name) && isMarkedAtPrimary(bypass) == false
        }
        return abandoned.isEmpty ? nil : decision.end(abandoned)
    }

    /// The nodes are back, and find the mark at the primary. The log must have the bypass, because the next leader may not reach that server.
    private var recordNew: Action? {
        let new = view.bypasses.filter { !view.recordedBypasses.contains($0.id) && isMarkedAtPrimary($0) == true }
        return new.isEmpty ? nil : .change(.bypasses(new))
    }

    /// A failover has closed the primary, and a bypass has come before another server became writable. The clients commit at the former
    /// primary, so the log must name it again.
    private var returnToBypassed: Action? {
        guard let name = view.settings.servers.first(where: canReturn)?.name, decision.writableServers(besides: [name]).isEmpty
        else { return nil }
        if let open = view.settings.openPrimary?.name {
            return decision.observed(open).map(decision.isMarked) == true ? .change(.close(.request, target: name)) : nil
        }
        guard view[name].state == .chosen else { return .change(.choose(name)) }
        // A switchover has made it read-only, and the bypass has ended before its last statement. At the open primary, that would look like
        // an operator's decision.
        guard let facts = decision.changeable(name), facts.isReadOnly, !facts.isYetToBeOpened else { return .change(.open(name)) }
        return view[name].isBackingOff ? .wait(for: name) : .perform(.open, on: name)
    }

    private func canReturn(_ server: RegisteredServer) -> Bool {
        let record = view[server.name]
        guard record.state != .primary, record.task == nil, let facts = decision.changeable(server.name) else { return false }
        guard decision.isBypassed(facts), !facts.isReplicating, [.member, .left, .fenced].contains(server.standing) else { return false }
        return server.surplus.isEmpty && view.required.isSubset(of: facts.executed) && record.progress.forgotten.isEmpty
    }

    /// The same, but the former primary is cut off from the nodes, and only the marks at the other servers show the bypass. Its clients may
    /// commit, and the proxies must lead to it. Nothing was fenced or rolled back there, so it is as if it had never been closed. If the
    /// bypass has failed, an operator replaces it with `--force`, as any primary that may have unstored commits.
    private var returnToUnreachable: Action? {
        guard let name = [primary.target, primary.former].first(where: isUnreachableWithBypass), primary.step != .leaving,
            decision.writableServers(besides: [name]).isEmpty
        else { return nil }
        guard primary.step == .open else { return .change(view[name].state == .chosen ? .open(name) : .choose(name)) }
        guard let new = decision.observed(primary.server), new.isYetToBeOpened, decision.isMarked(new), !new.wasBypassed else { return nil }
        return .change(.close(.request, target: name))
    }

    private func isUnreachableWithBypass(_ name: String) -> Bool {
        // It would use the GTIDs of the lost transactions again.
        guard primary.cause != .loss else { return false }
        guard let server = view.settings[name], server.standing == .left, server.surplus.isEmpty, view[name].task == nil,
            case .none = view[name].answer
        else { return false }
        return view.bypasses.allSatisfy { $0.primaryUUID == server.serverUUID }
    }

    /// The server of the bypass is out of reach, and may confirm commits to its clients. A second primary would split the data.
    private var waitForPerson: Action? { [.closed, .chosen].contains(primary.step) ? decision.waitForBypassed : nil }

    /// A switchover can go on if the primary is read-only, and the log has all its commits. That ends the bypass. Otherwise it is given up.
    private var endSwitchover: Action? {
        guard primary.step == .leaving else { return nil }
        guard view.bypassProgress.current.contains(primary.server), let old = decision.changeable(primary.server) else {
            return .wait(for: primary.server)
        }
        if view.hasBypassedCommits(of: old) { return decision.end(view.bypasses) }
        // Giving up would make it writable beside the server of the bypass.
        let staysClosed = old.isReadOnly && !old.isYetToBeOpened && view.bypasses.contains { $0.primaryUUID != old.serverUUID }
        return staysClosed ? decision.waitForBypassed : decision.giveUp(at: primary.server, old)
    }
}

/// The rules for the primary while a bypass has not ended.
struct BypassedPrimaryRules: ServerRuleList {
    static let rules: [Rule<Self>] = [
        Rule("keep a new primary read-only during a bypass", \.keepClosed),
        Rule("continue a bypass after a restart", \.reopen),
        Rule("end a bypass whose commits are stored", \.end),
        Rule("make commits wait again after a bypass", \.restoreWaiting),
    ]

    let decision: FailoverDecision
    let server: RegisteredServer
    let facts: ObservedServer

    private var progress: BypassProgress { view.bypassProgress }

    /// The log has named this server just before a former primary got its bypass.
    private var keepClosed: Action? { facts.isYetToBeOpened && !decision.isBypassed(facts) ? decision.waitForBypassed : nil }

    /// The primary has restarted during its bypass, and is read-only. Without the saved switch, an operator has made it read-only.
    private var reopen: Action? {
        guard facts.isYetToBeOpened, facts.hasSavedSwitch else { return nil }
        return decision.closeOthers(besides: name) ?? perform(.openWithoutWaiting)
    }

    /// Commits wait again, and the log has all earlier ones.
    private var end: Action? {
        guard progress.isComplete else { return nil }
        let over = view.bypasses.filter { bypass in
            // The command may still be at work at a server that does not respond.
            let isSeen = decision.server(of: bypass).map { progress.current.contains($0.name) } == true
            // While this primary is read-only, the server of another bypass may have the clients.
            let hasClients = bypass.primaryUUID == facts.serverUUID || !facts.isReadOnly
            return hasClients && (isSeen || bypass.step == .ending)
        }
        return over.isEmpty ? .idle : decision.end(over)
    }

    /// An operator ends the bypass, or its time is over and the cluster has kept up for a while.
    private var restoreWaiting: Action? {
        guard !facts.waitsWithoutLimit, progress.hasCaughtUp, !record.wasRestored else { return nil }
        let isSteady = progress.steadySeconds >= FailoverDecision.steadySeconds
        let isDue = view.bypasses.allSatisfy { $0.step == .ending || isSteady && facts.time ?? view.now >= $0.until }
        return isDue || facts.waitsForACK ? perform(.restoreWaiting) : nil
    }
}
