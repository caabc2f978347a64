import LogFormat
import MySQLClient

/// What maintenance takes away from the decision.
///
/// A server in maintenance is not ``FailoverDecision/changeable(_:)``, so it is neither changed nor chosen. In maintenance of the cluster, no server is
/// changed, except to finish a change of the primary: one that a person has asked for, or one that had begun before. In both kinds, a former primary
/// that is still open is fenced.
extension FailoverDecision {
    /// Whether Kingbus may bring back a server, or restore its settings.
    func mayTend(_ name: String) -> Bool { view.maintenance(of: "") == nil || name == view.settings.primary?.former }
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
        let isUnderWay = settings.openPrimary == nil || self[primary.server].facts?.isYetToBeOpened == true
        return isUnderWay ? primary.epoch - 1 : primary.epoch
    }
}

extension FailoverSettings {
    /// The maintenance that keeps Kingbus from replacing the primary: that of the cluster, or its own.
    package func maintenanceOfPrimary(at now: UInt64) -> Maintenance? {
        maintenance(of: "", at: now) ?? primary.flatMap { maintenance(of: $0.server, at: now) }
    }
}
