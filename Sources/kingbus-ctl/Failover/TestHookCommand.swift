import ArgumentParser
import ClusterAPI
import Common

/// Tries the hook inside the nodes, where it has other limits than in a person's shell.
struct TestHookCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "test-hook",
        abstract: "Run each node's --failover-hook with the event test.",
        discussion: """
            The hook runs as it would in a failover: with the node's OS user, limits and timeout. Kingbus changes nothing. Any node can \
            become the leader, so --admin should list all nodes.

            EXAMPLES
              kingbus-ctl failover test-hook

            EXIT CODES
              0 the hook succeeded on all members, 1 the hook failed or a node has no hook, 2 a member was not tested or the nodes' \
            options differ, 69 no node responds, 77 permission denied
            """
    )

    private static let pollInterval: Duration = .milliseconds(200)

    private struct JSONResult: Encodable {
        var nodes: [HookTestAnswer]
        var warnings: [String]
    }

    @OptionGroup var connection: ConnectionOptions

    func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        let members = try await client.call(API.members).members.map(\.name)
        let request = HookTestRequest(id: .random(in: 0..<(1 << 48)))
        var (answers, failures): ([HookTestAnswer], [ToolError]) = ([], [])
        for endpoint in client.endpoints {
            do throws(ToolError) {
                let answer = try await result(of: request, at: endpoint, client)
                if !answers.contains(where: { $0.node == answer.node }) { answers.append(answer) }
            } catch {
                guard error.isTemporary else { throw error }
                failures.append(error)
            }
        }
        guard !answers.isEmpty else { throw AdminClient.noAnswer(failures) }
        let warnings = Self.warnings(about: answers, members: members)
        try print(result: JSONResult(nodes: answers, warnings: warnings)) { answers.map(Self.text).joined() }
        for warning in failures.map(\.message) + warnings { warn(warning) }
        return answers.contains { $0.failure != nil } ? .refused : warnings.isEmpty ? .success : .degraded
    }

    private func result(of request: HookTestRequest, at endpoint: String, _ client: AdminClient) async throws(ToolError)
        -> HookTestAnswer
    {
        while true {
            let answer = try await client.request(API.testHook, request, to: endpoint).decoded()
            guard answer.running else { return answer }
            try? await Task.sleep(for: Self.pollInterval)
        }
    }

    /// Why another leader might not do what these answers show.
    static func warnings(about answers: [HookTestAnswer], members: [String]) -> [String] {
        var warnings = members.filter { !answers.map(\.node).contains($0) }.map {
            "\($0) was not tested; it must be running and listed in --admin"
        }
        let hooks = answers.filter { $0.timeoutSeconds != nil }
        if Set(hooks.map(\.timeoutSeconds)).count > 1 { warnings.append("the nodes have different values for --failover-hook-timeout") }
        if Set(hooks.map(\.required)).count > 1 { warnings.append("only some nodes have --failover-hook-required") }
        return warnings
    }

    private static func text(_ answer: HookTestAnswer) -> String {
        "\(answer.node): the hook \(answer.failure ?? "succeeded")\n" + answer.output.map { "  \($0.onOneLine)\n" }.joined()
    }
}
