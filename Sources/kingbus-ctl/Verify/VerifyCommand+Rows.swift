import ClusterAPI
import Common
import Job
import LogFormat
import Terminal

/// `verify --rows`.
extension VerifyCommand {
    private static let pollInterval = Duration.milliseconds(500)
    /// How long the wait survives without a response from any node.
    private static let silenceTimeout = Duration.seconds(60)

    func verifyRows(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        var answer = try await client.call(API.rows)
        if now, answer.enabled { answer = try await runPass(client) }
        let skipped = connection.output == .table ? try await client.call(API.servers).rowPolicy.skip : []
        let note = skipped.isEmpty ? "" : "left out by compare-rows: \(skipped.joined(separator: ", "))".onOneLine + "\n"
        try print(result: answer) { answer.text.naming(cluster: connection.cluster) + note }
        return answer.outcome
    }

    /// Requests a pass, and waits for it. Only that pass can prove a server equal.
    private func runPass(_ client: AdminClient) async throws(ToolError) -> RowsAnswer {
        let pass = try await client.call(API.requestRowPass)
        reportProgress("waiting for a new pass; Ctrl-C ends only the wait, and the pass continues")
        defer { TerminalLine.clear() }
        var wait = PassWait(forPass: pass.number, at: .now)
        while true {
            var answer = try await poll(client)
            let step = wait.step(after: answer, at: .now)
            guard step == .wait else {
                if step == .giveUp { reportProgress("the pass cannot run now; the results below are older") }
                answer.judge(since: pass.requestedAt)
                return answer
            }
            if connection.showsProgress, let activity = answer.activity { TerminalLine.show(activity.onOneLine) }
            await Deadline.pause(for: Self.pollInterval)
        }
    }

    /// A pass can take days, in which nodes restart.
    private func poll(_ client: AdminClient) async throws(ToolError) -> RowsAnswer {
        let deadline = Deadline(after: Self.silenceTimeout, pollingEvery: Self.pollInterval)
        while true {
            do throws(ToolError) { return try await client.call(API.rows) } catch {
                guard error.isTemporary || error.has(.notReady), await deadline.pause() else { throw error }
            }
        }
    }
}
