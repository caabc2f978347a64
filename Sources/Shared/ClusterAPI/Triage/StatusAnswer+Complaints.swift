import LogFormat

extension StatusAnswer {
    /// Whether the leader is connecting to the upstream, and there are no alerts. This is normal for a moment after a change of the leader.
    /// If it counted as a problem, a script that checks the status at that moment would report a failure that does not exist.
    package var isTakingOver: Bool { upstream.state == .connecting && alerts.isEmpty }

    /// The alert of a node that was removed from its cluster, or whose cluster was replaced; nil for a member.
    package var removal: AlertAnswer? { alerts.first { $0.has(anyOf: [.memberRemoved, .clusterReplaced]) } }

    /// Whether a recovery has replaced the cluster of the node.
    package var isReplaced: Bool { alerts.contains { $0.has(.clusterReplaced) } }

    /// Whether an alert says why the upstream does not run.
    package var hasUpstreamFailure: Bool { upstream.state != .running && alerts.contains { $0.code.hasPrefix("upstream_") } }

    /// Everything that needs attention; empty if the cluster is healthy. The code is empty if the node
    /// has no alert for it.
    package var complaints: [AlertAnswer] {
        // Such a node does not know the state of the cluster.
        if let removal { return [removal] }
        var first = alerts.filter { $0.has(.noLeader) }
        if !hasLeader, first.isEmpty { first.append(AlertAnswer(code: .noLeader, message: "there is no leader", hint: "")) }
        // The reports of a member with an old release are dropped, although it may run.
        let explained = alerts.filter { $0.has(anyOf: [.memberUnreachable, .memberOutdated]) }.map(\.subject)
        for member in members where !member.reachable && !explained.contains(member.name) {
            first.append(AlertAnswer(code: .memberUnreachable, message: "member \(member.name) is not reachable", hint: ""))
        }
        if let host = upstream.host, !host.isEmpty, upstream.state != .running, !hasUpstreamFailure {
            // During a change of the primary, Kingbus stops and starts the upstream itself.
            let needsStart = upstream.state == .stopped && !alerts.contains { $0.has(.noPrimary) }
            first.append(
                AlertAnswer(
                    code: "", message: "the upstream \(host) is \(upstream.state)" + (upstream.reason.map { ": \($0)" } ?? ""),
                    hint: needsStart ? "Start it again with: kingbus-ctl upstream start" : ""))
        }
        return first + alerts.filter { !$0.has(.noLeader) }
    }
}
