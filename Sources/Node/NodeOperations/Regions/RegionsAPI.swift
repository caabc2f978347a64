import ClusterAPI
import LogFormat
import NodeAdmin
import NodeConsensus
import NodeStatus

/// The setting `regions`. ``RegionRecovery`` has the other route of this group.
struct RegionsAPI: RegionsBackend {
    let consensus: Consensus
    let proposer: SettingsProposer
    let recovery: RegionRecovery

    func setRegions(_ settings: RegionSettings) async throws(AdminError) -> RegionSettings {
        if let problem = settings.value.problem { throw .badRequest(problem) }
        try await proposer.propose { consensus, completion in
            let members = consensus.latestState.membership.members.map(\.name)
            try consensus.changeSettings(
                { try $0.failover.regions.replace(with: settings.value, keeping: members + $0.failover.servers.map(\.name)) },
                completion: completion)
        }
        return RegionSettings(consensus.committed.snapshot.state.settings.failover.regions)
    }

    func recover(_ request: RecoveryRequest) async throws(AdminError) -> RecoveryAnswer { try await recovery.respond(to: request) }
}

extension Regions {
    /// - Parameter present: the members and registered servers. Those that `new` leaves out stay in their region.
    /// - Throws: 400 if one of them would be in no region.
    mutating func replace(with new: Regions, keeping present: [String]) throws(AdminError) {
        guard !new.isEmpty else { return self = Regions() }
        var new = new
        for name in present where new.region(of: name) == nil {
            guard let region = region(of: name), new.names[region] != nil else { throw .withoutRegion(name) }
            new.names[region]?.insert(name)
        }
        names = new.names
    }
}
