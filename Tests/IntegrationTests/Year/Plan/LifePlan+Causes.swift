/// The alerts that can explain a pause of the writes. One about something else does not count, although it may be true.
extension LifePlan {
    /// - Parameter episode: nil before the first one.
    func alertsOfPause(in episode: Episode?) -> Set<String> {
        let faults = (episode?.events.map(\.fault) ?? []) + [episode?.sequel?.fault].compactMap(\.self)
        let hasHazard = (settings + (episode?.changes ?? [])).contains(where: \.setting.isHazard)
        let codes = faults.flatMap(\.alertsOfPause) + (episode?.job?.alertsOfPause ?? []) + habits.flatMap(\.alertsOfPause)
        return Set(codes + (hasHazard ? PauseAlerts.ofHazard : []))
    }
}

private enum PauseAlerts {
    static let ofChange = ["no_primary", "primary_closed"]
    static let ofLostServer = ofChange + ["primary_gone", "server_suspect"]
    static let ofLostNodes = ["no_leader"]
    static let ofLogin = ["server_login", "primary_login", "upstream_access_denied", "upstream_login_failed"]
    /// The operator also restarts a server for a setting.
    static let ofHazard = ofLostServer + ofLogin + ["primary_stuck"]
}

extension LifeFault {
    fileprivate var alertsOfPause: [String] {
        switch self {
        case .kill, .shutDown, .pausedServer, .cutOff, .lostSuccessor, .restart, .promotion: PauseAlerts.ofLostServer
        case .killedLeader, .killedNodes, .pausedNode: PauseAlerts.ofLostNodes
        case .stalledDisk: PauseAlerts.ofLostNodes + ["disk_stalled"]
        case .lostStore: []
        case .powerLoss, .reboot: PauseAlerts.ofLostServer + PauseAlerts.ofLostNodes
        case .partition, .oneWay, .closedPorts, .flapping:
            PauseAlerts.ofLostServer + PauseAlerts.ofLostNodes + ["primary_isolated", "upstream_unreachable", "upstream_silent"]
        case .globalReadLock: PauseAlerts.ofChange + ["primary_stuck"]
        case .backupLock, .writable, .change, .maintenance: PauseAlerts.ofChange
        }
    }
}

extension LifeJob {
    fileprivate var alertsOfPause: [String] {
        switch self {
        case .switchover: PauseAlerts.ofChange
        case .moveRegion: PauseAlerts.ofChange + PauseAlerts.ofLostNodes
        case .renewNode, .replaceNode, .upgrade, .backUpNode, .bypass: PauseAlerts.ofLostNodes
        case .stopUpstream: ["primary_stuck"]
        case .rotate, .lockAccount: PauseAlerts.ofLogin
        case .resetBinlog: PauseAlerts.ofChange
        case .importDump: ["upstream_purged"]
        case .bulkLoad: ["large_transaction"]
        default: []
        }
    }
}

extension Habit {
    fileprivate var alertsOfPause: [String] {
        switch self {
        case .smallDisks: ["disk_space"]
        case .bulk: ["large_transaction"]
        // Commits that wait take all connections, or block all logins.
        case .crowd: ["server_login", "upstream_too_many_connections"]
        case .accountJob: ["server_login", "upstream_silent"]
        default: []
        }
    }
}
