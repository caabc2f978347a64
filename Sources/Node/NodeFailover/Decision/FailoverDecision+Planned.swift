import Common
import LogFormat
import MySQLClient

/// A planned change: the primary works, so it is closed only if another server can be opened at once, and comes back if that fails nevertheless.
extension FailoverDecision {
    /// How long a planned change waits for the log and the next primary to have everything, and after that for the opening, in seconds.
    static let leavingTimeout = 5.0
    /// After this time, in seconds, a `SET GLOBAL super_read_only = ON` has ended: it waits for up to four locks, three seconds each.
    static let lockTimeout = 13.0
    /// For how long after the closing a planned change can go back, in seconds; the time of the hook `closed` counts. Later, a person may have
    /// promoted a server because there was no primary.
    static let returnTimeout = 20.0

    /// Why a planned change must not go to a server, as a clause; nil if it may. The command, its dry run and the leader all ask this.
    package func reasonNotToSwitch(to server: RegisteredServer) -> String? {
        if let reason = reasonNotToChoose(server) ?? obstacleToOpening(server.name) { return reason }
        guard let facts = facts[server.name] else { return nil }
        // The server would never get the missing transactions, and writers would wait for it.
        if let channel = facts.channel, !channel.isReceiving {
            return "it does not receive transactions" + (channel.error.isEmpty ? "" : ": \(channel.error)")
        }
        return view.refusing.contains(server.name) ? "it does not let Kingbus log in" : facts.lock.map { "it has \($0)" }
    }

    func leave(_ primary: PrimaryStep) -> Action {
        let name = primary.server
        guard let old = facts[name] else {
            // The hook has not allowed the change, so only the rules of an automatic one can.
            if view.waitsForHook { return (view.isPrimaryOverdue ? replace(because: .silence) : nil) ?? .wait(for: name) }
            // Only a person who adds --force accepts a loss.
            return (view.isPrimarySilent && view.lossRisk == nil ? replace(because: .request) : nil) ?? .wait(for: name)
        }
        if let wait = waitForTask(of: name) { return wait }
        // Give up a change that another leader began: it may be old. The person who requested the change can request it again.
        guard view.isOwnStep, view.stepAge < Self.leavingTimeout, !view.backingOff.contains(name) else { return giveUp(at: name, old) }
        if view.waitsForHook { return .wait(for: "the hook before-change") }
        // If the person named a server, only that one can be the next primary.
        let wanted = view.settings.servers.filter { $0.name != name && (primary.target.isEmpty || $0.name == primary.target) }
        let candidates = ordered(wanted.filter { reasonNotToSwitch(to: $0) == nil })
        guard !candidates.isEmpty else {
            let reason = wanted.count == 1 ? reasonNotToSwitch(to: wanted[0]) : obstacleToOpening(nil)
            let subject = primary.target.isEmpty ? Self.anyCandidate : "\(primary.target), which cannot become the primary now"
            return .wait(for: subject + (reason.map { " (\($0))" } ?? ""))
        }
        guard old.isSuperReadOnly else { return .perform(.makeReadOnly, on: name) }
        guard old.executed.isSubset(of: view.log) else { return .wait(for: "the last transactions of \(name)") }
        guard !candidates.contains(where: hasEverything) else {
            return rememberEvents() ?? .change(.close(.request, answeredAt: view.answeredAt))
        }
        return .wait(for: "\(candidates.joined(separator: " or ")) to have everything")
    }

    func giveUp(at name: String, _ old: ObservedServer) -> Action {
        // It may have restarted in the meantime, and lost transactions.
        if old.isYetToBeOpened { return .change(.keep) }
        if old.isReadOnly { return .perform(.open, on: name) }
        // A leader of release 0.5.0 holds no `TaskLock`. Its statement may still wait there, and make the server read-only later.
        let isSettled = view.isOwnStep || view.featureLevel >= .six || view.stepAge >= Self.lockTimeout
        return isSettled ? .change(.keep) : .wait(for: "an earlier change to end")
    }

    /// The former primary, if a planned change has closed it and is overdue.
    var wayBack: String? {
        view.plannedAge.flatMap { (Self.leavingTimeout..<Self.returnTimeout).contains($0) ? view.settings.primary?.former : nil }
    }

    /// The next step on the way back, if the change would only wait; otherwise `action`.
    func goBack(insteadOf action: Action) -> Action {
        guard case .wait = action, !view.waitsForHook, let primary = view.settings.primary, let name = wayBack,
            let former = view.settings[name], !view.failed.contains(name), serversWithClients.isEmpty
        else { return action }
        // A chosen server that accepts writes may have clients.
        if primary.step == .chosen, primary.server == name || isPromotedByHand(primary.server) { return action }
        return reasonNotToChoose(former) == nil ? .change(.choose(name)) : fenceFormerPrimary ?? action
    }
}
