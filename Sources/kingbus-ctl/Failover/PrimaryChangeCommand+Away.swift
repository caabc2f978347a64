import ClusterAPI
import Common
import Job

/// What `--away` does before a reboot.
extension PrimaryChangeCommand {
    func isOnThisMachine(_ primary: PrimaryAnswer) throws(ToolError) -> Bool {
        guard let address = primary.address else { return false }
        guard let isHere = ThisMachine.has(address) else {
            throw ToolError(
                .failure,
                "cannot resolve \(address), so it is unknown whether \(primary.server ?? "the primary") runs on this host",
                hint: "if it does, run kingbus-ctl switchover (or failover, if the primary is down)")
        }
        return isHere
    }

    /// Transfers leadership if the leader runs on this machine. Otherwise commits would wait for an election while the machine stops.
    ///
    /// - Returns: `degraded` if the nodes on the other machines are no majority.
    func prepareNodesForReboot(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        let status = try await freshStatus(client)
        let places = status.members.map { (member: $0, isHere: ThisMachine.has($0.peer)) }
        let (here, elsewhere) = (places.filter { $0.isHere == true }.map(\.member), places.filter { $0.isHere == false }.map(\.member))
        let unknown = places.filter { $0.isHere == nil && $0.member.reachable }.map(\.member.name)
        if !unknown.isEmpty {
            warn("cannot resolve the host names of these nodes, so it is unknown whether they run on this host: \(Wording.list(unknown))")
        }
        let next = elsewhere.filter { $0.reachable && $0.role == .follower }.max { $0.matchIndex ?? 0 < $1.matchIndex ?? 0 }
        if here.contains(where: { $0.name == status.leader }), let next {
            do throws(ToolError) { try await client.request(API.transferLeadership, LeaderTransfer(to: next.name)) } catch {
                warn("the leader could not be moved off this host: \(error)")
            }
        }
        guard let warning = Self.majorityWarning(members: status.members, leaving: here.map(\.name)) else {
            return unknown.isEmpty ? .success : .degraded
        }
        warn(warning)
        return .degraded
    }

    /// A status in which each reachable member has reported since this call began. That takes up to three seconds, because a member
    /// counts as reachable for so long after it has stopped.
    private func freshStatus(_ client: AdminClient) async throws(ToolError) -> StatusAnswer {
        let begin = ContinuousClock.now
        while true {
            let seconds = (ContinuousClock.now - begin) / .seconds(1)
            let status = try await client.call(API.status)
            if status.members.allSatisfy({ !$0.reachable || $0.silentSeconds ?? 0 <= seconds }) { return status }
            try? await Task.sleep(for: .milliseconds(200))
        }
    }

    /// Nil if the reachable voters besides `leaving` are a majority, or no member leaves.
    static func majorityWarning(members: [MemberStatus], leaving: [String]) -> String? {
        let voters = members.filter { $0.role != .learner }
        let left = voters.count { $0.reachable && !leaving.contains($0.name) }
        guard !leaving.isEmpty, left <= voters.count / 2 else { return nil }
        return
            "without this host, only \(left) of \(voters.count) nodes are up: the cluster loses quorum, and commits block until the host is back"
    }
}
