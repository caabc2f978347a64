import LogFormat
import MySQLClient

@testable import NodeFailover

/// What the settings, maintenance, zones and the history promise, checked against each action and entry of a simulated leader.
struct ControlRules {
    /// The log's settings. Those of ``view`` may be falsified.
    let settings: FailoverSettings
    let now: UInt64
    /// The time since the primary's last answer.
    let quietSeconds: Double
    /// The time since the first of the primary's last refusals.
    let refusedSeconds: Double
    /// For how long the primary's host has really been unreachable since the nodes last heard from it.
    let outageSeconds: Double
    /// The time since the last transaction of a primary that shuts down, while its dump runs.
    let drainSeconds: Double?
    let automaticChanges: [UInt64]
    /// Whether Kingbus has opened the present primary for writes.
    let isOpened: Bool
    let view: FailoverDecision.View

    private func isInMaintenance(_ name: String) -> Bool { settings.maintenance.contains { $0.server == name && now < $0.until } }

    /// - Returns: nil if the action is allowed.
    func violation(in action: FailoverDecision.Action) -> String? {
        guard let primary = settings.primary else { return nil }
        let isFinishing = settings.maintenance.contains { $0.server.isEmpty && $0.epoch < primary.epoch }
        switch action {
        case .perform(let task, let name):
            // It only reads.
            if case .findCrash = task { return nil }
            if case .findHarmless = task { return nil }
            // It ends what a person has asked for.
            if case .resetBinlog = task { return nil }
            let standing = settings[task.owner(at: name)]?.standing
            if settings[name]?.isLeaving == true, task != .killEarlierTask { return "\(name) is being given back: \(task.name)" }
            if task == .fence && standing == .fenced || task == .killEarlierTask { return nil }
            // It comes before the fence.
            if case .skip = task, view[name].facts?.actsAsPrimary == true { return nil }
            if isInMaintenance(name), primary.step != .leaving || primary.server != name {
                return "\(name) is in maintenance: \(task.name)"
            }
            let isReturning = task.owner(at: name) == primary.former && standing != .member
            let isRest: Bool = if case .enableEvents = task { now <= primary.since + 60 } else { isReturning }
            if isRest, settings.maintenance.contains(where: { $0.server.isEmpty && $0.since <= primary.since }) { return nil }
            return isInMaintenance("") && primary.step == .open && !isFinishing ? "the cluster is in maintenance: \(task.name)" : nil
        case .change(.stopAcknowledging(let cause, _, _, _, let symptom)) where cause.isAutomatic:
            if isInMaintenance("") || isInMaintenance(primary.server) { return "the primary is replaced in maintenance" }
            if cause == .silence, let drainSeconds, drainSeconds < Double(settings.policy.detectSeconds) {
                return "the primary is replaced in its shutdown, \(drainSeconds) s after its last transaction"
            }
            if symptom == .crash, refusedSeconds * 1000 < settings.policy.refusedMilliseconds.map({ Double($0) }) ?? .infinity {
                return "the primary is replaced after refusals for \(refusedSeconds) s"
            }
            if symptom == .silentHost, outageSeconds <= 1 || !settings.policy.probesHost {
                return "the primary is replaced after an outage of \(outageSeconds) s"
            }
            if cause == .silence, symptom == nil, quietSeconds < Double(settings.policy.detectSeconds) {
                return "the primary is replaced after \(quietSeconds) s"
            }
            let count = automaticChanges.count { $0 + 3600 > now }
            return count >= settings.policy.maxPerHour ? "the primary is replaced after \(count) changes within an hour" : nil
        case .change(.choose(let name)):
            // Its clients write there already.
            if view[name].facts.map(FailoverDecision(view).isBypassed) == true { return nil }
            if settings[name]?.isLeaving == true { return "\(name) is chosen while it is being given back" }
            if primary.cause == .adoption, name != primary.target { return "\(name) is chosen while \(primary.target) is adopted" }
            if primary.cause.isAutomatic, !settings.policy.crossesZones, name != primary.target, let zone = settings[primary.former]?.zone,
                !zone.isEmpty, settings[name]?.zone != zone
            {
                return "\(name) is chosen automatically, and is not in the zone \(zone)"
            }
            if name == primary.former, view.switchoverAge != nil { return nil }
            return isInMaintenance(name) ? "\(name) is chosen in maintenance" : primary.step == .closed ? zoneViolation(name, primary) : nil
        case .wait(for: "maintenance to end"):
            let isClosed = !isOpened && view[primary.server].facts?.isYetToBeMadeWritable == true
            return isFinishing && isClosed ? "a new primary stays closed because of maintenance" : nil
        default: return nil
        }
    }

    /// Compares the chosen server with those in the zone that have no drawback.
    private func zoneViolation(_ name: String, _ primary: PrimaryStep) -> String? {
        guard let zone = settings[primary.former]?.zone, !zone.isEmpty, settings[name]?.zone != zone, name != primary.target else {
            return nil
        }
        let decision = FailoverDecision(view)
        let better = decision.candidates(besides: decision.failedCandidates).first {
            settings[$0]?.zone == zone && view[$0].facts?.executed == view.log && view[$0].facts?.hasLock == false
                && decision.twin(of: $0) == nil && !view[$0].refusesLogin && !decision.differs($0)
                && (!decision.isFarFromVotes($0) || decision.isFarFromVotes(name))
        }
        return better.map { "\(name) is chosen, although \($0) is in the zone \(zone)" }
    }

    /// - Returns: nil if all members can read the entry, and its history has the step that it makes.
    static func violation(inEntry new: ClusterSettings, after old: ClusterSettings) -> String? {
        do { try new.checkLevel() } catch { return "\(error)" }
        guard let step = new.failover.primary, let last = old.failover.primary else { return nil }
        let kinds = new.history.events.filter { $0.number > old.history.lastNumber }.map(\.kind)
        let (closings, promotions) = (kinds.count { $0 == .closed }, kinds.count { $0 == .promoted })
        let isComplete = closings == step.epoch - last.epoch && promotions == (last.step == .chosen && step.step == .open ? 1 : 0)
        return isComplete ? nil : "the history has \(kinds.map(\.rawValue)) for the step from \(last.step) to \(step.step)"
    }
}

extension FailoverSabotage {
    /// Hides from the leader what a person has decided.
    func falsify(_ settings: inout ClusterSettings, at now: UInt64) {
        switch self {
        case .ignoresClusterMaintenance: settings.failover.endMaintenance { $0.server.isEmpty && now < $0.until }
        case .ignoresServerMaintenance: settings.failover.endMaintenance { !$0.server.isEmpty && now < $0.until }
        case .stopsChangeInMaintenance, .keepsMaintenance:
            for var maintenance in settings.failover.maintenance {
                if self == .keepsMaintenance { maintenance.until = .max } else { maintenance.epoch = .max }
                settings.failover.begin(maintenance)
            }
        case .ignoresZones:
            for var server in settings.failover.servers {
                server.zone = ""
                settings.register(server, at: 0)
            }
        case .forgetsLogins: settings.failover.usersSeen = []
        case .ignoresLeaving: for server in settings.failover.servers { _ = settings.setLeaving(false, of: server.name) }
        case .ignoresDifferences: for server in settings.failover.servers { settings.failover.rows[server.serverUUID].differences = [] }
        case .excludesDiffering:
            for var server in settings.failover.servers where settings.failover.rows[server.serverUUID].differs {
                server.priority = 0
                settings.register(server, at: 0)
            }
        case .ignoresRegions: settings.failover.regions.names = [:]
        case .forgetsMove: settings.failover.regions.move = nil
        case .crossesZones: settings.failover.policy.crossesZones = true
        case .ignoresHourlyLimit: settings.failover.policy.maxPerHour = 60
        default: break
        }
    }
}
