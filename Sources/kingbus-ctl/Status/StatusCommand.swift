import ArgumentParser
import ClusterAPI
import Common
import Job

struct StatusCommand: RepeatedCommand {
    static let configuration = CommandConfiguration(
        commandName: "status",
        abstract: "Show the status of the cluster.",
        discussion: """
            The status comes from the first node that responds and has a leader. If the leader or the primary has just changed, the \
            command waits up to two seconds for the change to complete.

            The last lines show whether the application can commit, the most urgent cause, and what to do. Alerts that result from a cause \
            share one line. The codes in brackets are explained in alerts.md in the manual. If commits hang, see runbook.md.

            Long lists and GTID sets are truncated. --output json shows them in full, but omits the registered MySQL servers: see \
            kingbus-ctl servers list.

            EXAMPLES
              kingbus-ctl status
              kingbus-ctl status --watch
              kingbus-ctl status --all
              kingbus-ctl status --admin http://n1:8707,http://n2:8707 --output json

            EXIT CODES
              0 healthy, 2 degraded (the last lines say why), 69 no node responds, 77 permission denied
            """
    )

    private static let pollInterval = Duration.milliseconds(100)
    private static let takeoverTime = Duration.seconds(2)

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var repetition: Repetition

    @Flag(help: "Print one line for each cluster that can be selected with -c.")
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
            let answer = try await client.request(API.status)
            let status = try answer.decoded()
            let registered =
                connection.output == .table || status.mayLackSemiSync ? await self.servers(client, answer.endpoint) : nil
            let servers = registered?.servers ?? []
            let isChanging = status.isTakingOver || status.mayLackSemiSync && servers.contains { $0.role == .primary }
            guard isChanging, .now < deadline else {
                return CommandView(answer: answer.raw, outcome: status.complaints.isEmpty ? .success : .degraded) {
                    StatusText(
                        status: status, palette: Palette(isOn: StandardStreams.showsColour), servers: servers, cluster: connection.cluster,
                        lagRows: registered?.lagRows(hasLeader: status.hasLeader) ?? []
                    ).text
                }
            }
            // If the task is cancelled, the next request reports it.
            try? await Task.sleep(for: Self.pollInterval)
        }
    }

    /// The registered MySQL servers. If the node does not answer this request, the status is shown without them.
    private func servers(_ client: AdminClient, _ endpoint: String) async -> ServersAnswer? {
        try? await client.request(API.servers, from: endpoint).decoded()
    }
}

extension StatusAnswer {
    /// Whether the leader may not have seen yet that commits at a registered primary wait for the cluster. If they did not, there would be an
    /// alert.
    var mayLackSemiSync: Bool { alerts.isEmpty && upstream.state == .running && !upstream.semiSync }
}
