import ArgumentParser
import ClusterAPI
import Common
import Job
import LogFormat

struct HistoryCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "history",
        abstract: "Show recent failovers, switchovers, and changes to servers, members and the upstream.",
        discussion: """
            The cluster keeps the last 200 events, which are the same on all nodes. The newest event is listed last. Times are in UTC. BY \
            is the operator who requested the change, or - if the cluster acted automatically.

            EXAMPLES
              kingbus-ctl history --limit 10
            """
    )

    @OptionGroup var connection: ConnectionOptions

    @Option(help: ArgumentHelp("Show only this many of the newest events. (default: all)", valueName: "number"))
    var limit: UInt64?

    func validate() throws {
        guard limit != 0 else { throw ValidationError("--limit must be at least 1") }
    }

    func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        let answer = try await client.request(API.history(limit: limit))
        try print(answer) { () throws(ToolError) in try answer.decoded().text }
        return .success
    }
}

extension HistoryAnswer {
    var text: String {
        guard !events.isEmpty else { return "there are no events\n" }
        var table = Table(["TIME", "EVENT", "BY", "WHAT HAPPENED"])
        for event in events {
            var message = event.message
            if event.kind.rawValue == HistoryEvent.Kind.promoted.rawValue, let seconds = event.seconds {
                message += "; \(Wording.seconds(seconds)) after the primary change started"
            }
            if let failure = event.hookFailure { message += "; the hook failed: \(failure)" }
            table.add([event.time, "\(event.kind)", event.by ?? Wording.absent, message])
        }
        return table.text
    }
}
