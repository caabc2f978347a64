import ArgumentParser
import ClusterAPI
import Common
import Job
import LogFormat

struct StatusCommand: RepeatedCommand {
    static let configuration = CommandConfiguration(
        commandName: "status",
        abstract: "Shows the state of the cluster, as the first node that answers and has a leader sees it.",
        discussion: """
            If the leader or the primary has just changed, this waits up to two seconds until the change is complete.

            Each alert ends with its code in brackets. The page alerts.md of the manual explains the codes. If commits hang, see \
            runbook.md.

            Long lists and GTID sets are shortened. --output json has them in full, but not the registered MySQL servers: see \
            kingbus-ctl servers list.

            EXAMPLES
              kingbus-ctl status
              kingbus-ctl status --watch
              kingbus-ctl status --all
              kingbus-ctl status --admin http://n1:8707,http://n2:8707 --output json

            EXIT CODES
              0 healthy, 2 degraded (the last lines say why), 69 no node answers, 77 not permitted
            """
    )

    private static let pollInterval = Duration.milliseconds(100)
    private static let takeoverTime = Duration.seconds(2)

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var repetition: Repetition

    @Flag(help: "Print one line for each cluster that -c knows.")
    var all = false

    func validate() throws {
        guard !all || repetition.interval == nil && connection.cluster == nil && connection.admin == nil else {
            throw ValidationError("--all cannot be combined with --watch, --cluster or --admin")
        }
    }

    func run() async throws {
        guard all else { return try await runWithCluster() }
        try await exitAfter { () async throws(ToolError) in
            let lines = try await ClusterLine.all(connection)
            try print(result: lines) { ClusterLine.text(lines) }
            return lines.allSatisfy { $0.state == "healthy" } ? .success : .degraded
        }
    }

    func view(_ client: AdminClient) async throws(ToolError) -> CommandView {
        let deadline = ContinuousClock.now + Self.takeoverTime
        while true {
            // Nodes of older releases report only in the body that they have no leader.
            let answer = try await client.request(API.status) { (try? $0.decoded().hasLeader) == true }
            let status = try answer.decoded()
            let registered =
                connection.output == .table || status.mayLackSemiSync ? await self.servers(client, answer.endpoint, status) : nil
            let servers = registered?.servers ?? []
            let isChanging = status.isTakingOver || status.mayLackSemiSync && servers.contains { $0.role == .primary }
            guard isChanging, .now < deadline else {
                return CommandView(answer: answer.raw, outcome: status.complaints.isEmpty ? .success : .degraded) {
                    StatusText(
                        status: status, palette: Palette(isOn: StandardStreams.showsColour), servers: servers, cluster: connection.cluster,
                        lagRows: registered?.lagRows ?? []
                    ).text
                }
            }
            // If the task is cancelled, the next request reports it.
            try? await Task.sleep(for: Self.pollInterval)
        }
    }

    /// The registered MySQL servers. If the node does not answer this request, the status is shown without them.
    private func servers(_ client: AdminClient, _ endpoint: String, _ status: StatusAnswer) async -> ServersAnswer? {
        guard status.hasServers else { return nil }
        return try? await client.request(API.servers, from: endpoint).decoded()
    }
}

extension StatusAnswer {
    /// Whether the leader is connecting to the upstream, and there are no alerts. This is normal for a moment after a change of the leader.
    /// If it counted as a problem, a script that checks the status at that moment would report a failure that does not exist.
    var isTakingOver: Bool { upstream.state == .connecting && alerts.isEmpty }

    /// The alert of a node that was removed from its cluster; nil for a member.
    var removal: AlertAnswer? { alerts.first { $0.has(.memberRemoved) } }

    /// Whether an alert says why the upstream does not run.
    var hasUpstreamFailure: Bool { upstream.state != .running && alerts.contains { $0.code.hasPrefix("upstream_") } }

    /// Whether the leader may not have seen yet that commits at a registered primary wait for the cluster. If they did not, there would be an
    /// alert.
    var mayLackSemiSync: Bool { alerts.isEmpty && upstream.state == .running && !upstream.semiSync }

    /// Everything that needs attention, worst first and each cause once; empty if the cluster is healthy. The code is empty if the node
    /// has no alert for it.
    var complaints: [AlertAnswer] {
        // A removed node does not know the state of the cluster.
        if let removal { return [removal] }
        var first = alerts.filter { $0.has(.noLeader) }
        if !hasLeader, first.isEmpty { first.append(AlertAnswer(code: .noLeader, message: "there is no leader", hint: "")) }
        for member in members where !member.reachable {
            let known = alerts.first { $0.reportsUnreachable(member: member.name) }
            first.append(known ?? AlertAnswer(code: .memberUnreachable, message: "member \(member.name) is not reachable", hint: ""))
        }
        if let host = upstream.host, !host.isEmpty, upstream.state != .running, !hasUpstreamFailure {
            // During a change of the primary, Kingbus stops and starts the upstream itself.
            let needsStart = upstream.state == .stopped && !alerts.contains { $0.has(.noPrimary) }
            first.append(
                AlertAnswer(
                    code: "", message: "the upstream \(host) is \(upstream.state)" + (upstream.reason.map { ": \($0)" } ?? ""),
                    hint: needsStart ? "Start it again with: kingbus-ctl upstream start" : ""))
        }
        return first + alerts.filter { !$0.has(.noLeader) && !$0.has(.memberUnreachable) }
    }
}

extension AlertAnswer {
    /// The message for people, with the code under which the manual explains it.
    var headline: String { Wording.brief(message) + (code.isEmpty ? "" : " [\(code.onOneLine)]") }
}
