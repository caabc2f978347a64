import LogFormat

/// The limits that `kingbus-ctl maintenance on` puts on the failover decision.
/// - A server in maintenance is not ``FailoverDecision/changeable(_:)``, so Kingbus neither reconfigures nor promotes it.
/// - In maintenance of the cluster, Kingbus changes no server, except to finish a primary change that an operator has requested or that had
///   begun earlier. ``ClusterRules`` enforce this.
///
/// In both cases, Kingbus still fences a former primary: its commits get no ACK, so its clients would wait forever.
extension FailoverDecision {
    /// Whether Kingbus may rejoin a server or restore its settings. In maintenance of the cluster, it does so only at the former primary,
    /// to finish a primary change.
    func mayReconcile(_ name: String) -> Bool { view.clusterMaintenance == nil || name == view.settings.primary?.former }
}

extension FailoverDecision.View {
    /// The maintenance of one server, or that of the cluster if `server` is empty; nil if there is none now.
    package func maintenance(of server: String) -> Maintenance? { settings.maintenance(of: server, at: now) }

    var clusterMaintenance: Maintenance? { maintenance(of: "") }

    /// Whether Kingbus must not change a server, because it is being detached from Kingbus or is in its own maintenance. The exception is a
    /// switchover away from a primary in maintenance, which has to make that primary read-only.
    func isLeftAlone(_ name: String) -> Bool {
        let isSwitchingAway = settings.primary?.step == .leaving && settings.primary?.server == name
        return settings[name]?.isLeaving == true || maintenance(of: name) != nil && !isSwitchingAway
    }

    /// The epoch of the last primary change that is complete, which means that the new primary is writable. A maintenance that begins now
    /// stores it as ``Maintenance/epoch``, so that Kingbus still finishes a change that is under way.
    package var completeEpoch: UInt64 {
        guard let primary = settings.primary else { return 0 }
        let isUnderWay = settings.openPrimary == nil || self[primary.server].facts?.isYetToBeMadeWritable == true
        return isUnderWay ? primary.epoch - 1 : primary.epoch
    }
}

extension FailoverSettings {
    /// The maintenance that keeps Kingbus from replacing the primary: that of the cluster, or that of the primary.
    package func maintenanceOfPrimary(at now: UInt64) -> Maintenance? {
        maintenance(of: "", at: now) ?? primary.flatMap { maintenance(of: $0.server, at: now) }
    }
}
