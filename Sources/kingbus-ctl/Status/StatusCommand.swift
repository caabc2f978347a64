import ArgumentParser
import ClusterAPI
import Common

struct StatusCommand: RepeatedCommand {
    static let configuration = CommandConfiguration(
        commandName: "status",
        abstract: "Shows the state of the cluster, as the first node that answers and has a leader sees it.",
        discussion: """
            If the leader has just changed, this waits up to two seconds until the new one reads from the upstream.

            With --output json, the registered MySQL servers are not included: see kingbus-ctl servers list.

            EXAMPLES
              kingbus-ctl status
              kingbus-ctl status --watch
              kingbus-ctl status --admin http://n1:8707,http://n2:8707 --output json

            EXIT CODES
              0 healthy, 2 degraded (the last lines say why), 69 no node answers, 77 not permitted
            """
    )

    private static let pollInterval = Duration.milliseconds(100)
    private static let takeoverTime = Duration.seconds(2)

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var repetition: Repetition

    func view(_ client: AdminClient) async throws(ClusterError) -> CommandView {
        let deadline = ContinuousClock.now + Self.takeoverTime
        while true {
            // Nodes of older releases report only in the body that they have no leader.
            let answer = try await client.get("/v1/status") { (try? $0.decoded(StatusAnswer.self).hasLeader) == true }
            let status = try answer.decoded(StatusAnswer.self)
            guard status.isTakingOver, .now < deadline else {
                let servers = connection.output == .table ? await servers(client, answer.endpoint, status) : []
                return CommandView(answer: answer, outcome: status.complaints.isEmpty ? .success : .degraded) {
                    StatusText(status: status, palette: Palette(isOn: Terminal.showsColour), servers: servers).text
                }
            }
            // If the task is cancelled, the next request reports it.
            try? await Task.sleep(for: Self.pollInterval)
        }
    }

    /// The registered MySQL servers. If the node does not answer this request, the status is shown without them.
    private func servers(_ client: AdminClient, _ endpoint: String, _ status: StatusAnswer) async -> [ServerStatus] {
        guard status.hasServers else { return [] }
        return (try? await client.get("/v1/servers", from: endpoint).decoded(ServersAnswer.self).servers) ?? []
    }
}

extension StatusAnswer {
    /// Whether MySQL servers can be registered. Nodes of older releases do not know them.
    var hasServers: Bool { featureLevel ?? 0 >= FeatureLevel.four.rawValue }

    /// Whether the leader is connecting to the upstream, and there are no alerts. This is normal for a moment after a change of the leader.
    /// If it counted as a problem, a script that checks the status at that moment would report a failure that does not exist.
    var isTakingOver: Bool { upstream.state == .connecting && alerts.isEmpty }

    var hasLeader: Bool { !(leader ?? "").isEmpty }

    /// The alert of a node that was removed from its cluster; nil for a member.
    var removal: AlertAnswer? { alerts.first { $0.has(.memberRemoved) } }

    /// Everything that needs attention, worst first; empty if the cluster is healthy.
    var complaints: [String] {
        // A removed node does not know the state of the cluster.
        if let removal { return [removal.message.withHint(removal.hint)] }
        var complaints: [String] = []
        if !hasLeader { complaints.append(alerts.first { $0.has(.noLeader) }?.message ?? "there is no leader") }
        for member in members where !member.reachable { complaints.append("member \(member.name) is not reachable") }
        if let host = upstream.host, !host.isEmpty, upstream.state != .running {
            complaints.append("the upstream \(host) is \(upstream.state)" + (upstream.reason.map { ": \($0)" } ?? ""))
        }
        // The lines above already report the causes of these alerts.
        let known = ["no_leader", "member_unreachable"]
        for alert in alerts where !known.contains(alert.code) {
            complaints.append(alert.message.withHint(alert.hint))
        }
        return complaints
    }
}
