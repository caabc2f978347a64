import ArgumentParser
import ClusterAPI
import Common
import Job
import Terminal

struct TopCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "top",
        abstract: "Show a live view of the cluster, refreshed every second.",
        discussion: """
            The view shows the members, the upstream, alerts with suggested actions, the registered MySQL servers and the next failover \
            candidate, maintenance, the latest history events, and the lag of consumers and replicas. A disconnected replica stays listed \
            for an hour. A node that does not respond is shown as unreachable within two seconds.

            KEYS
              q  quit
              p  pause or resume

            EXAMPLES
              kingbus-ctl top
              kingbus-ctl top --once

            EXIT CODES
              as for status; 0 after q
            """
    )

    private static let redrawInterval = Duration.milliseconds(250)
    /// For rates, each node is asked twice. One that has not answered by then is silent.
    private static let onceTime = ClusterPicture.maxSilence + .milliseconds(200)

    @OptionGroup var connection: ConnectionOptions

    @Flag(help: "Print the view once and exit. This is the default if the output is not a terminal, or is JSON.")
    var once = false

    var runsUntilStopped: Bool { true }

    func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        let poll = ClusterPoll(client)
        guard !once, connection.output == .table, LiveScreen.open() else { return try await printOnce(poll) }
        defer { LiveScreen.close() }
        let palette = Palette(isOn: StandardStreams.showsColour)
        var refusal: ToolError?
        var isPaused = false
        var shown: TopView?
        var next = ContinuousClock.now
        await poll.run {
            while let key = LiveScreen.key() {
                if key == "q" { return true }
                if key == "p" { isPaused.toggle() }
                next = .now
            }
            refusal = poll.read(\.failures)?.first { $0.code == .notPermitted }
            guard refusal == nil else { return true }
            guard .now >= next else { return false }
            next = .now + Self.redrawInterval
            if !isPaused { shown = poll.read { $0.view(at: .now) } }
            let size = LiveScreen.size
            if let shown {
                let note = isPaused ? "paused; p resumes, q quits" : "p pauses, q quits"
                LiveScreen.draw(
                    TopText(view: shown, palette: palette, cluster: connection.cluster).lines(
                        columns: size.columns, rows: size.rows, note: note))
            } else {
                let failures = poll.read(\.failures) ?? []
                LiveScreen.draw(["no node has responded yet; q quits"] + failures.map(\.message))
            }
            return false
        }
        if let refusal { throw refusal }
        return .success
    }

    private func printOnce(_ poll: ClusterPoll) async throws(ToolError) -> CtlOutcome {
        let deadline = ContinuousClock.now + Self.onceTime
        await poll.run { poll.read(\.isComplete) || .now >= deadline }
        guard let view = poll.read({ $0.view(at: .now) }) else { throw AdminClient.noAnswer(poll.read(\.failures) ?? []) }
        try print(result: view) {
            TopText(view: view, palette: Palette(isOn: StandardStreams.showsColour), cluster: connection.cluster).lines().map { $0 + "\n" }
                .joined()
        }
        return view.outcome
    }
}
