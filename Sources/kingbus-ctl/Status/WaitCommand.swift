import ArgumentParser
import ClusterAPI
import Common
import Terminal

struct WaitCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "wait",
        abstract: "Wait until the cluster, its replicas or its archive have the specified transactions.",
        discussion: """
            --for committed   any node reports that the transactions are committed
            --for applied     the first node that responds has applied them
            --for replicas    they are committed, at least one replica is connected, and all connected replicas have received everything
            --for archive     the archive has them, so that they survive the loss of all nodes

            EXAMPLES
              kingbus-ctl wait --gtid "$(mysql -NBe 'SELECT @@gtid_executed')" --timeout 30s
              kingbus-ctl wait --gtid 3e11fa47-71ca-11e1-9e33-c80aa9429562:1-23 --for replicas

            EXIT CODES
              0 done, 69 no node responded before the timeout, 75 timed out (the message says what is missing), 77 permission denied
            """
    )

    private static let pollInterval = Duration.milliseconds(100)
    /// How long one node may take for its answer, in the first round and at most. Meanwhile another one could answer.
    private static let answerTimeout = (first: Duration.seconds(1), most: Duration.seconds(10))

    @OptionGroup var connection: ConnectionOptions

    @Option(
        help: ArgumentHelp("The transactions to wait for. @FILE reads them from a file.", valueName: "set"),
        transform: GTIDSet.init(typedOrInFile:))
    var gtid: GTIDSet

    @Option(name: .customLong("for"), help: "What to wait for.")
    var goal = WaitCondition.Goal.committed

    @Option(
        help: ArgumentHelp("Maximum time to wait, such as 500ms, 30s, 5m, 1h. (default: 60s)", valueName: "time"),
        transform: WaitTime.init(typed:))
    var timeout: WaitTime?

    private static let defaultTimeout = Duration.seconds(60)

    /// The result as `--output json` prints it. Without that option, the command prints nothing.
    private struct JSONResult: Encodable {
        var condition: String
        var gtidSet: String
        /// The node that reported it.
        var node: String

        enum CodingKeys: String, CodingKey {
            case condition = "for"
            case gtidSet = "gtid_set"
            case node
        }
    }

    func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        var condition = WaitCondition(goal: goal, wanted: gtid)
        let clock = ContinuousClock()
        let deadline = clock.now + (timeout?.duration ?? Self.defaultTimeout)
        var endpoints = client.endpoints
        /// From the last round in which a node answered.
        var lastObstacles: [String] = []
        var answerTimeout = Self.answerTimeout.first
        /// Whether no node has answered in the last round.
        var isSilent = false
        while true {
            var obstacles: [String] = []
            var failures: [ToolError] = []
            for endpoint in endpoints {
                let answer: AdminClient.Reply<StatusAnswer>
                let isOnly = endpoints.count == 1
                let time = max(isOnly ? deadline - clock.now : min(deadline - clock.now, answerTimeout), Self.pollInterval)
                do throws(ToolError) {
                    answer = try await client.request(API.status, from: endpoint, within: time, isRetried: isOnly || isSilent)
                } catch {
                    guard error.code == .unreachable else { throw error }
                    failures.append(error)
                    continue
                }
                if goal == .applied { endpoints = [endpoint] }
                let status = try answer.decoded()
                guard let obstacle = try obstacle(to: &condition, status, answer.endpoint) else {
                    let result = JSONResult(condition: goal.rawValue, gtidSet: "\(gtid)", node: status.node)
                    try print(result: result) { "" }
                    return .success
                }
                obstacles.append(obstacle)
                if goal == .applied { break }
            }
            if !obstacles.isEmpty { lastObstacles = obstacles }
            isSilent = obstacles.isEmpty
            TerminalLine.describeActivity(obstacles.first ?? "no node responds")
            answerTimeout = min(answerTimeout * 2, Self.answerTimeout.most)
            guard clock.now + Self.pollInterval < deadline else {
                throw lastObstacles.isEmpty
                    ? AdminClient.noAnswer(failures)
                    : ToolError(.timedOut, "timed out: \(lastObstacles.joined(separator: "; "))", hint: condition.hint)
            }
            // If the task is cancelled, the next request reports it.
            try? await Task.sleep(for: Self.pollInterval)
        }
    }

    private func obstacle(
        to condition: inout WaitCondition, _ status: StatusAnswer, _ endpoint: String
    ) throws(ToolError) -> String? {
        do throws(CodecError) { return try condition.obstacle(in: status) } catch {
            throw ToolError(.failure, "\(endpoint): cannot parse its executed GTID set: \(error)")
        }
    }
}

extension WaitCondition.Goal: ExpressibleByArgument {}
