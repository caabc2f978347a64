import ArgumentParser
import ClusterAPI
import Common
import Job
import Synchronization
import Terminal

struct PrimaryCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "primary",
        abstract: "Print the name, address and epoch of the current MySQL primary.",
        discussion: """
            The epoch increases with each primary change. With --follow, the command prints a line immediately and after each primary \
            change, until it is stopped. It polls all nodes in --admin in parallel. Use it to update DNS or other settings:

              kingbus-ctl primary --follow | while read name address epoch; do …; done
            """
    )

    /// The time before a node is asked again that had no news.
    private static let pause = Duration.milliseconds(250)

    @OptionGroup var connection: ConnectionOptions

    @Flag(help: "Print a line after each primary change.")
    var follow = false

    @Option(
        name: .customLong("repeat"),
        help: ArgumentHelp(
            "With --follow: repeat the line at this interval while a node confirms the primary, so that a script can retry a failed step.",
            valueName: "time"), transform: WaitTime.init(typed:))
    var repeatInterval: WaitTime?

    var runsUntilStopped: Bool { follow }

    func validate() throws {
        guard let repeatInterval else { return }
        guard follow else { throw ValidationError("--repeat needs --follow") }
        guard repeatInterval.duration >= Self.pause else { throw ValidationError("--repeat must be at least 250ms") }
    }

    func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        guard !follow else {
            try await follow(client)
            return .success
        }
        let answer = try await client.request(API.primary)
        let primary = try answer.decoded()
        guard let line = primary.line else {
            throw primary.step == .none
                ? ToolError(.failure, "no MySQL server is registered", hint: "see kingbus-ctl servers add --help")
                : ToolError(.failure, "there is currently no primary", hint: "kingbus-ctl servers list shows why")
        }
        try print(answer) { line }
        return .success
    }

    /// Asks all nodes at once, because one that is silent or cut off does not know of a change. Returns when nobody reads the output any more.
    private func follow(_ client: AdminClient) async throws(ToolError) {
        let output = FollowedPrimary(connection, endpoints: client.endpoints)
        // This prefers a node with a leader, so that the first line does not name a primary that was replaced.
        do throws(ToolError) { guard try output.take(try await client.request(API.primary)) else { return } } catch {
            guard error.isTemporary else { throw error }
        }
        let failure = await withTaskGroup(of: ToolError?.self) { group in
            for endpoint in client.endpoints { group.addTask { await Self.follow(endpoint, client, output) } }
            if let interval = repeatInterval?.duration { group.addTask { await Self.repeatLine(every: interval, client, output) } }
            defer { group.cancelAll() }
            return await group.next() ?? nil
        }
        if let failure { throw failure }
    }

    /// - Returns: the error that ends the command; nil if nobody reads the output any more.
    private static func follow(_ endpoint: String, _ client: AdminClient, _ output: FollowedPrimary) async -> ToolError? {
        while !Task.isCancelled {
            let known = output.epoch
            do throws(ToolError) {
                guard try output.take(try await client.requestNews(API.primary(after: known), from: endpoint)) else { break }
            } catch {
                guard error.isTemporary else { return error }
                if !Task.isCancelled { output.failed(endpoint, error) }
            }
            // A node that stops answers at once, and has no news.
            if output.epoch == known { try? await Task.sleep(for: pause) }
        }
        return nil
    }

    /// Each line needs a new answer. A follower that is cut off would otherwise lead its script back to a former primary again and again.
    ///
    /// - Returns: the error that ends the command; nil if nobody reads the output any more.
    private static func repeatLine(every interval: Duration, _ client: AdminClient, _ output: FollowedPrimary) async -> ToolError? {
        while (try? await Task.sleep(for: interval)) != nil {
            do throws(ToolError) { guard try output.confirm(try await client.request(API.primary)) else { break } } catch {
                guard error.isTemporary else { return error }
            }
        }
        return nil
    }
}

/// Prints each primary and each new address once, whichever node reports it first. Any task may use it.
private final class FollowedPrimary: Sendable {
    private let isJSON: Bool
    private let logLevel: LogLevel
    private let state: Mutex<(news: PrimaryNews, silent: Set<String>)>

    init(_ options: ConnectionOptions, endpoints: [String]) {
        (isJSON, logLevel) = (options.output == .json, options.logLevel)
        state = Mutex((PrimaryNews(endpoints: endpoints), []))
    }

    /// That of the last line.
    var epoch: UInt64 { state.withLock { $0.news.epoch } }

    /// - Returns: false if nobody reads the output any more.
    func take(_ answer: AdminClient.Reply<PrimaryAnswer>) throws(ToolError) -> Bool {
        let primary = try answer.decoded()
        return state.withLock { state in
            state.silent.remove(answer.endpoint)
            guard state.news.take(primary, from: answer.endpoint, hasLeader: answer.hasLeader), let line = primary.line else { return true }
            return StandardStreams.write(isJSON ? answer.raw.body : Array(line.utf8))
        }
    }

    /// Prints the answer if it has the epoch of the last line.
    ///
    /// - Returns: false if nobody reads the output any more.
    func confirm(_ answer: AdminClient.Reply<PrimaryAnswer>) throws(ToolError) -> Bool {
        let primary = try answer.decoded()
        return state.withLock { state in
            guard primary.epoch == state.news.epoch, let line = primary.line else { return true }
            return StandardStreams.write(isJSON ? answer.raw.body : Array(line.utf8))
        }
    }

    /// Logs the first failure of a node since its last answer.
    func failed(_ endpoint: String, _ error: ToolError) {
        guard state.withLock({ $0.silent.insert(endpoint).inserted }) else { return }
        LogLevel.notice.logLine("\(error); retrying", tool: "kingbus-ctl", threshold: logLevel)
    }
}

extension PrimaryAnswer {
    /// `db1 db1.example.com:3306 4`; nil if there is no primary.
    var line: String? { server.map { "\($0) \(address ?? Wording.absent) \(epoch)\n" } }
}
