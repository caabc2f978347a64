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
        case standing(
            RegisteredServer.Standing, of: String, surplus: GTIDSet = GTIDSet(), reason: String = "",
            holdCause: RegisteredServer.HoldCause = .other)

        /// - Parameter epoch: the epoch of the view that led to this change.
        /// - Returns: false if the settings have changed since, so that it no longer fits.
        package func apply(to settings: inout ClusterSettings, epoch: UInt64, at now: UInt64) -> Bool {
            guard let primary = settings.failover.primary, primary.epoch == epoch else { return false }
            switch self {
            case .keep: return settings.keepPrimary(at: now)
            case .endMaintenance:
                settings.failover.endMaintenance { $0.until <= now }
                return true
            case .resumeMaintenance:
                guard var maintenance = settings.failover.maintenance(of: "", at: now) else { return false }
                maintenance.epoch = epoch
                settings.failover.begin(maintenance)
                return true
            case .trust(let serverUUID):
                guard settings.upstream.barsForLoss(serverUUID) else { return false }
                settings.upstream.blocks.removeAll { $0.serverUUID == serverUUID }
                settings.upstream.version += 1
                return true
            case .close(let cause, let target, let lossRisk, let answeredAt, let hasCrashed):
                // A maintenance may have begun since the decision.
                if cause.isAutomatic, settings.failover.maintenanceOfPrimary(at: now) != nil { return false }
                guard settings.closePrimary(of: epoch, because: cause, to: target, at: now) else { return false }
                if hasCrashed { settings.noteCrash() }
                return settings.noteLastAnswer(of: primary.server, lossRisk: lossRisk, answeredAt: answeredAt)
            case .choose(let name):
                let wasMember = settings.failover[primary.server]?.standing == .member
                guard settings.choosePrimary(name, of: epoch, at: now) else { return false }
                guard wasMember, settings.failover[primary.server]?.standing == .left else { return true }
                // Only a person can have let clients write at a candidate that is given up. So a crash there proves nothing.
                return settings.setStanding(.left, of: primary.server, reason: "its commits have never waited for the cluster")
            case .open(let name): return settings.openPrimary(name, of: epoch, at: now)
            case .events(let events): return settings.remember(events)
            case .bypasses(let bypasses):
                settings.note(bypasses: bypasses)
                return true
            case .durability(let name, let old, let new): return settings.changeDurability(of: name, from: old, to: new)
            case .standing(.held, let name, let surplus, let reason, let cause):
                return settings.hold(name, because: cause, surplus: surplus, reason: reason)
            case .standing(let standing, let name, let surplus, let reason, _):
                return settings.setStanding(standing, of: name, surplus: surplus, reason: reason)
            }
        }
    }
}

extension UpstreamSettings {
    /// Whether the cluster refuses to pull from a server, because the server had lost transactions that it had committed itself.
    func barsForLoss(_ serverUUID: String) -> Bool {
        blocks.contains { $0.serverUUID == serverUUID && $0.code == UpstreamFailure.code(of: .upstreamErrant) }
    }
}
