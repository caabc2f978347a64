import ClusterAPI
import Common
import Job
import LogFormat

/// The part of the plan for the key `regions`.
extension ApplyPlan {
    /// The regions come before the nodes, so that a new node in the standby region never votes.
    ///
    /// - Throws: if a node or server would be in no region.
    mutating func planRegions(_ present: ServersAnswer) throws(ToolError) {
        let (old, existing) = (status.regionSettings, status.members.map(\.name) + present.servers.map(\.name))
        let wanted = file.regions ?? old
        guard !wanted.isEmpty else {
            return add(old.isEmpty ? [] : ["regions: remove them; all nodes then vote, so commits may wait for the distance"], send(wanted))
        }
        let kept = existing.filter { old.region(of: $0).map(wanted.names.keys.contains) == true }
        try checkRegions(of: existing.filter { !kept.contains($0) } + (file.servers ?? []).map(\.addition.name))
        var changes = wanted.names.sorted { $0.key < $1.key }.compactMap { region, names in
            let added = names.subtracting(old.names[region] ?? [])
            return added.isEmpty ? nil : "regions: put \(Wording.list(added)) in \(region)"
        }
        if !changes.isEmpty, let primary = present.primary.server, let region = wanted.region(of: primary) {
            let voters = status.members.map(\.name).filter { wanted.region(of: $0) ?? old.region(of: $0) == region }
            if !voters.isEmpty, Set(voters) != Set(status.members.filter { $0.role != .learner }.map(\.name)) {
                changes.append("regions: the primary \(primary) is in \(region), so the voters become \(Wording.list(voters))")
            }
        }
        add(changes, send(wanted))
    }

    /// Forgets the names that the file no longer has, after their nodes and servers are removed.
    mutating func planRegionRemovals(_ present: ServersAnswer) {
        guard let wanted = file.regions, !wanted.isEmpty else { return }
        let staying = Set(status.members.map(\.name) + present.servers.map(\.name)).subtracting(removed)
        let gone = status.regionSettings.names.values.joined().filter { wanted.region(of: $0) == nil && !staying.contains($0) }
        add(gone.isEmpty ? [] : ["regions: forget \(Wording.list(gone))"], send(wanted))
    }

    /// - Throws: if the cluster is to have regions, and none of them lists one of these nodes or servers.
    func checkRegions(of names: [String]) throws(ToolError) {
        let regions = file.regions ?? status.regionSettings
        let missing = Set(names.filter { regions.region(of: $0) == nil })
        guard !regions.isEmpty, !missing.isEmpty else { return }
        throw ToolError(
            .usage, "\(file.path): not listed under regions: \(Wording.list(missing))",
            hint: "each node and each server must be in one region")
    }

    private func send(_ regions: Regions) -> () async throws(ToolError) -> Void {
        return { [client] () throws(ToolError) in try await client.request(API.setRegions, RegionSettings(regions)) }
    }
}
