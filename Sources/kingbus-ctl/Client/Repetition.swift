import ArgumentParser
import ClusterAPI
import Common
import Glibc
import Job
import Terminal

/// The option `--watch`.
struct Repetition: ParsableArguments {
    @Option(
        name: .customLong("watch"), defaultAsFlag: WatchInterval.standard, parsing: .next,
        help: ArgumentHelp("Refresh at this interval until you press Ctrl-C.", valueName: "seconds"))
    var interval: WatchInterval?

    func validate() throws {
        guard interval?.isValid ?? true else { throw ValidationError("the --watch interval must be from 100ms to 1h") }
    }
}

/// The time between two views: `2`, `0.5`, `500ms`, `1m`.
struct WatchInterval: ExpressibleByArgument, Hashable, CustomStringConvertible {
    static let standard = WatchInterval(time: .seconds(2))

    var time: Duration

    fileprivate var isValid: Bool { time >= .milliseconds(100) && time <= .seconds(3600) }

    init(time: Duration) { self.time = time }

    /// Nil for text that is not a time.
    init?(parsing text: String) {
        if let time = WaitTime(parsing: text) {
            self.time = time.duration
        } else if let seconds = Double(text), seconds >= 0, seconds < 1e6 {
            time = .seconds(seconds)
        } else {
            return nil
        }
    }

    /// Accepts any text. If this could fail, the parser would ignore a wrong time and take `--watch` for a flag. Instead,
    /// ``Repetition/validate()`` refuses the time.
    init(argument: String) { self = WatchInterval(parsing: argument) ?? WatchInterval(time: .zero) }

    var description: String { "\(time.components.seconds)" }
}

/// A command that only shows something, and shows it again with `--watch`.
protocol RepeatedCommand: CtlCommand {
    var repetition: Repetition { get }

    func view(_ client: AdminClient) async throws(ToolError) -> CommandView
}

/// What a command shows once.
struct CommandView {
    var answer: AdminClient.Answer
    var outcome = CtlOutcome.success
    /// The answer as text for people.
    var text: () throws(ToolError) -> String
}

extension RepeatedCommand {
    var runsUntilStopped: Bool { repetition.interval != nil }

    func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        guard let interval = repetition.interval?.time else {
            let view = try await view(client)
            try print(view.answer, table: view.text)
            return view.outcome
        }
        if connection.output == .table, LiveScreen.open() {
            defer { LiveScreen.close() }
            return try await redraw(client, every: interval)
        }
        while true {
            do throws(ToolError) {
                let view = try await view(client)
                try print(view.answer) { () throws(ToolError) in try view.text() + "\n" }
            } catch {
                guard error.isTemporary else { throw error }
                error.report(as: connection.output)
            }
            // The reader of a pipe may have ended.
            var output = pollfd(fd: STDOUT_FILENO, events: 0, revents: 0)
            if poll(&output, 1, 0) > 0, output.revents & Int16(POLLERR | POLLHUP) != 0 { return .success }
            try? await Task.sleep(for: interval)
        }
    }

    /// Shows the newest state until the user presses q.
    private func redraw(_ client: AdminClient, every interval: Duration) async throws(ToolError) -> CtlOutcome {
        while true {
            let end = ContinuousClock.now + interval
            let text: String
            do throws(ToolError) { text = try await view(client).text() } catch {
                guard error.isTemporary else { throw error }
                text = Wording.wrapped("\(error)", columns: LiveScreen.size.columns).joined(separator: "\n")
            }
            let lines = text.split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
            var drawn: TerminalSize?
            repeat {
                if drawn != LiveScreen.size { LiveScreen.draw(lines) }
                drawn = LiveScreen.size
                while let key = LiveScreen.key() { if key == "q" { return .success } }
                try? await Task.sleep(for: LiveScreen.tick)
            } while .now < end
        }
    }
}
