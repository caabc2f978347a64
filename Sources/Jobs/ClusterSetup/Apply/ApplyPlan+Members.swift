import ClusterAPI
import Common
import Job
import LogFormat

/// The part of the plan for the nodes. A new one votes before an old one is removed, and only one is replaced at a time.
extension ApplyPlan {
    /// A node that is starting holds a request for up to four seconds.
    private static let answerTime = Duration.seconds(6)

    mutating func planMembers() async throws(ToolError) {
        let endpoints = file.access.endpoints
        let addresses = endpoints.compactMap { HostPort(parsing: $0.split(separator: "/").last ?? "", defaultPort: 443) }
        var (listed, additions, isKnown): (Set<String>, [MemberAddition], Bool) = ([], [], true)
        var former: Set<String> = []
        for (endpoint, address) in zip(endpoints, addresses) {
            let member = status.members.first { $0.admin == "\(address)" }
            if let member { listed.insert(member.name) }
            // Each node is asked, because a member counts as reachable for some seconds after an empty node has taken its place.
            do throws(ToolError) {
                let own = try await client.request(API.status, from: endpoint, within: Self.answerTime).decoded()
                let name = own.node
                listed.insert(name)
                // A former member is replaced as soon as the leader reaches it.
                let isFormer = own.isReplaced || own.generation != status.generation && !status.members.contains { $0.name == name }
                if isFormer, let peer = own.members.first(where: { $0.name == name })?.peer {
                    var addition = MemberAddition(name: name, peer: peer)
                    if status.members.contains(where: { $0.name == name }) { addition.rejoin = true }
                    additions.append(addition)
                    former.insert(name)
                    continue
                }
                guard !status.members.contains(where: { $0.name == name }) else { continue }
                warnings.append(
                    status.alerts.contains { $0.has(.recoveryWaits) }
                        ? "node \(name) belongs to the old cluster; run the command again when the recovery no longer waits"
                        : "node \(name) was removed from the cluster; start it with an empty data directory, and run the command again")
            } catch {
                if error.isFromEmptyNode, let member {
                    var addition = MemberAddition(name: member.name, peer: member.peer)
                    addition.rejoin = true
                    additions.append(addition)
                } else if error.isFromEmptyNode, let node = NodeAddress(admin: address, among: addresses) {
                    additions.append(MemberAddition(name: node.name, peer: "\(node.peer)"))
                } else if member == nil {
                    warnings.append(
                        "\(address) is not a member's address, and no node responds there; "
                            + "on that host, run kingbus-node install with the node's bundle file, and start the node")
                } else if let member, error.has(.unauthorized) {
                    warnings.append("node \(member.name) rejects the admin token; install the node's latest bundle from kingbus-ctl init")
                    isIncomplete = true
                } else if let member, error.isTemporary || !member.reachable {
                    warnings.append(
                        "node \(member.name) does not respond; if it has lost its data, start it anyway, and run the command again")
                    silentMembers.append(member.name)
                }
                guard member == nil, additions.last?.peer != NodeAddress(admin: address, among: addresses).map({ "\($0.peer)" }) else {
                    continue
                }
            }
            (isKnown, isIncomplete) = (false, true)
        }
        // A member may only have another address in the file. Those that do not answer go first.
        let others = isKnown ? status.members.filter { !listed.contains($0.name) } : []
        try checkRegions(of: additions.map(\.name))
        planChanges(adding: additions, former: former, removing: others.filter { !$0.reachable } + others.filter(\.reachable))
    }

    /// - Parameter former: the additions that have the log of a replaced cluster.
    private mutating func planChanges(adding additions: [MemberAddition], former: Set<String>, removing others: [MemberStatus]) {
        var others = others[...]
        let client = client
        // Files of release 0.6.0 may name only some members, and are applied with --prune.
        func countVoting(_ names: [String]) -> Int { names.count { !status.isStandby($0) } }
        let present = countVoting(status.members.map(\.name))
        let remaining = present + additions.count { $0.rejoin != true } - countVoting(others.map(\.name))
        if prunes, remaining < min(present, 3) {
            warnings.append(
                "the file lists only \(remaining) of the nodes, so none is removed; "
                    + "to shrink the cluster, use kingbus-ctl members remove")
            others = []
        }
        func planNextRemoval(in plan: inout ApplyPlan) {
            guard let member = others.popFirst() else { return }
            plan.changesChannels = plan.changesChannels || plan.prunes
            if plan.prunes { plan.removed.insert(member.name) }
            plan.planRemoval(of: "node \(member.name)") { [client, report = plan.report] () throws(ToolError) in
                try await client.remove(member: member.name)
                report("stop the node \(member.name), and install the new bundles on all other hosts to update their list of nodes")
            }
        }
        for addition in additions {
            let change =
                former.contains(addition.name)
                ? "its cluster was replaced; it moves its own part of the log to abandoned/ in its data directory, and joins again"
                : addition.rejoin == true
                    ? "it has lost its data, and will receive the cluster log again"
                    : "add it, and wait until it has copied the cluster log"
            changesChannels = true
            add(["node \(addition.name): \(change)"]) { [client, report] () throws(ToolError) in
                // The name is free when its former owner has been silent for some seconds.
                let temporary: [APIErrorCode] =
                    (addition.rejoin == true ? [.nameTaken] : []) + (former.contains(addition.name) ? AdminClient.restartCodes : [])
                try await client.requestWithRetries(API.addMember, addition, alsoAfter: temporary)
                try await client.waitForMember(addition.name, report: report)
            }
            if addition.rejoin != true { planNextRemoval(in: &self) }
        }
        while !others.isEmpty { planNextRemoval(in: &self) }
    }
}

extension AdminClient {
    /// The errors while a replaced node restarts, after the leader has admitted it.
    fileprivate static let restartCodes: [APIErrorCode] = [.changeInProgress, .nodeUnreachable]

    /// Adds a member. If it is a replaced node, waits for its restart.
    package func add(_ addition: MemberAddition) async throws(ToolError) -> Reply<MembersAnswer> {
        do throws(ToolError) { return try await request(API.addMember, addition) } catch {
            guard error.has(.changeInProgress) else { throw error }
            return try await requestWithRetries(API.addMember, addition, alsoAfter: Self.restartCodes)
        }
    }

    /// Waits until a member votes, or has the log if it is in the standby region.
    ///
    /// - Throws: if the member gets nothing for a minute.
    fileprivate func waitForMember(_ name: String, report: (String) -> Void) async throws(ToolError) {
        var deadline = Deadline(after: .seconds(60), pollingEvery: .milliseconds(200))
        var (last, reportAt): (UInt64?, ContinuousClock.Instant) = (nil, Deadline.now + .seconds(5))
        var earlierEnd: UInt64?
        repeat {
            guard let status = try? await call(API.status), let member = status.members.first(where: { $0.name == name }) else { continue }
            // A report can be a second old, so the member is compared with an earlier end of the log.
            let end = earlierEnd ?? status.commitIndex
            earlierEnd = end
            if member.reachable, member.role != .learner || status.isStandby(name) && member.appliedIndex ?? 0 >= end { return }
            if exchange(&last, with: member.matchIndex) != member.matchIndex { deadline.restart() }
            if Deadline.now > reportAt {
                report("\(name) is copying the cluster log")
                reportAt = Deadline.now + .seconds(30)
            }
        } while await deadline.pause()
        throw ToolError(.timedOut, "the node is not receiving the cluster log", hint: "kingbus-ctl status shows why")
    }

    /// A leader hands over first, so that commits do not wait for an election.
    fileprivate func remove(member name: String) async throws(ToolError) {
        let deadline = Deadline(after: .seconds(20), pollingEvery: .milliseconds(200))
        while true {
            do throws(ToolError) {
                let status = try await call(API.status)
                guard status.members.contains(where: { $0.name == name }) else { return }
                if status.leader == name { try await request(API.transferLeadership, LeaderTransfer()) }
                try await request(API.removeMember(name))
                return
            } catch {
                guard error.isTemporary || error.has(.changeInProgress, .notCaughtUp), await deadline.pause() else { throw error }
            }
        }
    }
}
