import LogFormat
import MySQLClient

/// What maintenance takes away from the decision.
///
/// A server in maintenance is not in ``FailoverDecision/facts``, so it is neither changed nor chosen. In maintenance of the cluster, no server is
/// changed, except to finish a change of the primary: one that a person has asked for, or one that had begun before. In both kinds, a former primary
/// that is still open is fenced.
extension FailoverDecision {
    /// For how long after a change during maintenance Kingbus tries to enable scheduled events, in seconds.
    private static let eventSeconds: UInt64 = 60

    var next: Action {
        // This ends only a session of Kingbus, so maintenance does not forbid it.
        if let name = view.unsettled.keys.filter(isEarlierTask).min() {
            return .perform(.endEarlierTask, on: name)
        }
        if let action = trackDurability { return action }
        guard let primary = view.settings.primary, primary.step == .open else { return wanted }
        if view.settings.maintenance.contains(where: { $0.until <= view.now }) { return .change(.endMaintenance) }
        if let hold = holdInMaintenance { return hold }
        guard let maintenance = view.maintenance(of: "") else { return wanted }
        guard maintenance.epoch >= primary.epoch else { return isComplete(primary) ? .change(.resumeMaintenance) : wanted }
        switch wanted {
        case .perform, .change(.standing):
            return fenceFormerPrimary ?? finishChange(to: primary, during: maintenance) ?? .wait(for: "the end of the maintenance")
        case let other: return other
        }
    }

    /// Whether the session with the ``TaskLock`` at a server is to be ended. That of a person's request ends by itself.
    private func isEarlierTask(at name: String) -> Bool {
        view.running[name] == nil && !view.backingOff.contains(name) && !view.requested.contains(name)
    }

    /// Whether Kingbus may bring back a server, or restore its settings.
    func mayTend(_ name: String) -> Bool { view.maintenance(of: "") == nil || name == view.settings.primary?.former }

    /// Whether the new primary is open, and has its settings. This must not depend on steps that can fail for good: until it is true, Kingbus would
    /// open the server again after a restart.
    private func isComplete(_ primary: PrimaryStep) -> Bool {
        // A server that was promoted by hand is open at once, and gets its settings later.
        guard let new = facts[primary.server], view.running[primary.server] == nil else { return false }
        return !new.isYetToBeOpened && new.waitsForACK && new.startsClosed
    }

    /// What is left of a change during the maintenance: the former primary returns, and events are enabled. Nil if there is nothing to do.
    private func finishChange(to primary: PrimaryStep, during maintenance: Maintenance) -> Action? {
        guard maintenance.since <= primary.since else { return nil }
        if let former = view.settings[primary.former], former.standing != .member, let action = reconcileReplicas() { return action }
        return view.now < primary.since + Self.eventSeconds ? reconcileEvents() : nil
    }

    /// Holding changes nothing at a server. Without it, a filter that is removed before the maintenance ends would never be noticed.
    private var holdInMaintenance: Action? {
        for server in view.settings.servers where server.standing == .member && server.name != view.settings.primary?.server {
            guard view.maintenance(of: server.name) ?? view.maintenance(of: "") != nil, let facts = view.facts[server.name],
                server.reasonToLeaveAlone(facts) == nil, let action = keep(server, facts),
                case .change(.standing(.held, _, _, _, _)) = action
            else { continue }
            return action
        }
        return nil
    }
}

extension FailoverDecision.View {
    /// The maintenance of one server, or that of the cluster if `server` is empty; nil if there is none now.
    package func maintenance(of server: String) -> Maintenance? { settings.maintenance(of: server, at: now) }

    /// Whether Kingbus must not change a server, because it is being given back or has a maintenance of its own. A person can still replace a
    /// primary that is in maintenance, which makes it read-only.
    func isLeftAlone(_ name: String) -> Bool {
        settings[name]?.isLeaving == true
            || maintenance(of: name) != nil && !(settings.primary?.step == .leaving && settings.primary?.server == name)
    }

    /// The value of ``Maintenance/epoch`` for a maintenance that begins now.
    package var completeEpoch: UInt64 {
        guard let primary = settings.primary else { return 0 }
        let isUnderWay = settings.openPrimary == nil || facts[primary.server]?.isYetToBeOpened == true
        return isUnderWay ? primary.epoch - 1 : primary.epoch
    }
}

extension FailoverSettings {
    /// The maintenance that keeps Kingbus from replacing the primary: that of the cluster, or its own.
    package func maintenanceOfPrimary(at now: UInt64) -> Maintenance? {
        maintenance(of: "", at: now) ?? primary.flatMap { maintenance(of: $0.server, at: now) }
    }
}
