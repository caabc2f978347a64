import ClusterAPI
import Common
import Job

/// `apply`: makes a cluster as its file describes it.
package struct ApplyJob: PlannedJob {
    /// The nodes may have been started a moment ago.
    private static let startTime = Duration.seconds(20)

    private struct JSONResult: Encodable {
        var changed: Bool
        var changes: [String]
        var warnings: [String]
    }

    private let name: String
    private let plan: ApplyPlan

    /// What it changes, each as a line.
    package var changes: [String] { plan.steps.flatMap(\.changes) }
    /// Whether a node or a registered server could not be compared with the file.
    package var isIncomplete: Bool { plan.isIncomplete }

    /// - Parameter prunes: whether nodes, servers and users that the file's lists do not have are removed.
    package init(_ file: ClusterFile, _ client: AdminClient, prunes: Bool, dialogue: Dialogue) async throws(ToolError) {
        try await Self.waitForLeader(client)
        plan = try await ApplyPlan(file, client, prunes: prunes, isDryRun: dialogue.isDryRun, report: dialogue.report)
        name = file.name
    }

    package func propose(in dialogue: Dialogue) throws(ToolError) -> Bool {
        guard plan.obstacles.isEmpty else {
            dialogue.show(plan.obstacles.map { "obstacle: \($0.onOneLine)" })
            let count = Wording.count(UInt64(plan.obstacles.count), "obstacle", "obstacles")
            throw ToolError(
                .failure,
                "nothing was changed: the servers cannot take over from the upstream because of \(count)"
                    + (dialogue.isJSON ? ": \(plan.obstacles.joined(separator: " "))" : ""),
                hint: "see move-in.md in the manual", apiCode: .serverSettings)
        }
        return try dialogue.allows(changes, warnings: plan.warnings)
    }

    package func perform(in dialogue: Dialogue) async throws(ToolError) {
        for step in plan.steps {
            do throws(ToolError) { try await step.perform() } catch {
                var failure = error
                failure.message = "\(step.changes[0].prefix { $0 != ":" }): \(error.message)"
                failure.hint = [
                    error.hint.map { $0.hasSuffix(".") ? $0 : $0 + "." }, "The earlier changes were applied; run the command again",
                ].compactMap(\.self).joined(
                    separator: " ")
                throw failure
            }
        }
        if plan.addsServer, !dialogue.isJSON, let links = await observedServers()?.unverifiedLinks(plan.tls) {
            dialogue.report(links)
        }
        try dialogue.print(result: JSONResult(changed: !changes.isEmpty, changes: changes, warnings: plan.warnings)) {
            let done = changes.isEmpty ? "nothing was changed" : "\(Wording.count(UInt64(changes.count), "change", "changes")) made"
            let silent = plan.silentMembers.isEmpty ? "" : "; no response from \(Wording.list(plan.silentMembers))"
            return "\(name): \(done)\(silent)\n"
        }
    }

    /// The leader has not asked the server yet that was added last.
    private func observedServers() async -> ServersAnswer? {
        let deadline = Deadline(after: .seconds(3), pollingEvery: .milliseconds(300))
        while true {
            let answer = try? await plan.client.call(API.servers)
            let isLacking = answer?.servers.contains { $0.name != answer?.primary.server && $0.replicationTLS == nil } == true
            guard isLacking, await deadline.pause() else { return answer }
        }
    }

    private static func waitForLeader(_ client: AdminClient) async throws(ToolError) {
        let deadline = Deadline(after: startTime, pollingEvery: .milliseconds(500))
        while true {
            do throws(ToolError) {
                // Nodes that have not answered at first may belong to another cluster.
                if try await client.call(API.status).hasLeader { return try await client.identify(named: nil) }
                throw ToolError(.unreachable, "the cluster has no leader", hint: "start enough nodes for a quorum")
            } catch { guard error.isTemporary, await deadline.pause() else { throw error } }
        }
    }
}
