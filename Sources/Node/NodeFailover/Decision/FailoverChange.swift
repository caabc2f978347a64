import Common
import LogFormat
import NodeUpstream

extension FailoverDecision {
    /// A step for the log.
    package enum Change: Hashable, Sendable {
        case keep
        /// Remove each maintenance whose time is over.
        case endMaintenance
        /// A change of the primary during maintenance of the cluster is complete.
        case resumeMaintenance
        /// Pull from the primary again, because it has got back its lost transactions.
        case trust(serverUUID: String)
        /// ``View/lossRisk`` and ``View/answeredAt`` are stored with the primary, and ``PrimaryStep/hasCrashed`` with the step.
        case close(PrimaryStep.Cause, target: String = "", lossRisk: String? = nil, answeredAt: UInt64? = nil, hasCrashed: Bool = false)
        case choose(String)
        case open(String)
        case events(ScheduledEvents)
        /// Bypasses have begun or ended.
        case bypasses([BypassRecord])
        case durability(of: String, from: Durability, to: Durability)
        /// A ``BinlogReset`` begins or has ended.
        case beginReset(of: String, keeping: GTIDSet)
        case endReset(of: String)
        /// A server has no changes of the original transactions with these GTIDs; see ``RegisteredServer/unchecked``.
        case checked(GTIDSet, of: String)
        case standing(
            RegisteredServer.Standing, of: String, surplus: GTIDSet = GTIDSet(), reason: String = "",
            holdCause: RegisteredServer.HoldCause = .other)
    }
}

extension FailoverDecision.Change {
    /// - Parameter epoch: the epoch of the view that led to this change.
    /// - Returns: false if the settings have changed since, so that it no longer fits.
    package func apply(to settings: inout ClusterSettings, epoch: UInt64, at now: UInt64) -> Bool {
        guard let primary = settings.failover.primary, primary.epoch == epoch else { return false }
        switch self {
        case .keep: return settings.keepPrimary(at: now)
        case .endMaintenance: settings.failover.endMaintenance { $0.until <= now }
        case .resumeMaintenance: return settings.resumeMaintenance(in: epoch, at: now)
        case .trust(let serverUUID): return settings.upstream.trust(serverUUID)
        case .close(let cause, let target, let lossRisk, let answeredAt, let hasCrashed):
            // A maintenance may have begun since the decision.
            if cause.isAutomatic, settings.failover.maintenanceOfPrimary(at: now) != nil { return false }
            guard settings.closePrimary(of: epoch, because: cause, to: target, at: now) else { return false }
            if hasCrashed { settings.noteCrash() }
            return settings.noteLastAnswer(of: primary.server, lossRisk: lossRisk, answeredAt: answeredAt)
        case .choose(let name): return settings.choose(name, insteadOf: primary, at: now)
        case .open(let name): return settings.openPrimary(name, of: epoch, at: now)
        case .events(let events): return settings.remember(events)
        case .bypasses(let bypasses): settings.note(bypasses: bypasses)
        case .durability(let name, let old, let new): return settings.changeDurability(of: name, from: old, to: new)
        case .beginReset(let name, let kept): return settings.beginReset(of: name, keeping: kept)
        case .endReset(let name): return settings.endReset(of: name)
        case .checked(let gtids, let name): settings.recordCheck(of: gtids, at: name)
        case .standing(let standing, let name, let surplus, let reason, let cause):
            if standing == .held { return settings.hold(name, because: cause, surplus: surplus, reason: reason) }
            return settings.setStanding(standing, of: name, surplus: surplus, reason: reason)
        }
        return true
    }
}

extension ClusterSettings {
    fileprivate mutating func resumeMaintenance(in epoch: UInt64, at now: UInt64) -> Bool {
        guard var maintenance = failover.maintenance(of: "", at: now) else { return false }
        maintenance.epoch = epoch
        failover.begin(maintenance)
        return true
    }

    fileprivate mutating func choose(_ name: String, insteadOf step: PrimaryStep, at now: UInt64) -> Bool {
        let wasMember = failover[step.server]?.standing == .member
        guard choosePrimary(name, of: step.epoch, at: now) else { return false }
        guard wasMember, failover[step.server]?.standing == .left else { return true }
        // Only a person can have let clients write at a candidate that is given up. So a crash there proves nothing.
        return setStanding(.left, of: step.server, reason: "its commits never waited for a semi-sync ACK from the cluster")
    }
}

extension UpstreamSettings {
    /// Whether the cluster refuses to pull from a server, because the server had lost transactions that it had committed itself.
    func barsForLoss(_ serverUUID: String) -> Bool {
        blocks.contains { $0.serverUUID == serverUUID && $0.code == UpstreamFailure.code(of: .upstreamErrant) }
    }

    fileprivate mutating func trust(_ serverUUID: String) -> Bool {
        guard barsForLoss(serverUUID) else { return false }
        blocks.removeAll { $0.serverUUID == serverUUID }
        version += 1
        return true
    }
}
