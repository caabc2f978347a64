import ArgumentParser
import ClusterAPI
import Common

struct SwitchoverCommand: PrimaryChangeCommand {
    static let configuration = CommandConfiguration(
        commandName: "switchover",
        abstract: "Move the primary role to a replica, as a planned change.",
        discussion: """
            Kingbus makes the primary read-only, waits until the candidate has applied all transactions, and promotes the candidate. \
            The former primary becomes a replica. Writes usually pause for less than a second. If the switchover takes more than 5 \
            seconds, it is aborted and the primary accepts writes again. With flow control (failover settings --target-lag), writes are \
            first throttled until the candidate has caught up.

            A server in the standby region must be named with --to. The votes then move to that region first, and nothing is lost.

            The command waits until the new primary accepts writes. Ctrl-C ends only the wait: a switchover that has started continues. \
            If the specified server is already the primary, nothing changes. If the primary is down, the command refuses; use \
            kingbus-ctl failover.

            EXAMPLES
              kingbus-ctl switchover --dry-run
              kingbus-ctl switchover --to db2
              kingbus-ctl switchover --away

            \(FailoverCommand.Now.exitCodes)
            """
    )

    /// Nodes that have just started need a moment for their first poll of the servers.
    private static let firstPollTimeout = Duration.seconds(3)

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var options: PrimaryChangeOptions

    var force: Bool { false }

    /// An operator who plans a change believes that the primary works, and must learn if it does not.
    func checkPrimary(_ client: AdminClient) async throws(ToolError) {
        let deadline = ContinuousClock.now + Self.firstPollTimeout
        while true {
            let answer = try await client.call(API.servers)
            guard let refusal = Self.refusal(answer) else { return }
            guard answer.primary.server != nil, .now < deadline else { throw refusal }
            try? await Task.sleep(for: .milliseconds(200))
        }
    }

    /// Nil if a node reaches the primary. Also nil if no server is registered, which the cluster reports itself.
    static func refusal(_ answer: ServersAnswer) -> ToolError? {
        let primary = answer.servers.first { $0.name == answer.primary.server }
        guard !answer.servers.isEmpty, primary?.reachedBy.isEmpty != false else { return nil }
        let reason = primary.map { "no node can reach \($0.name)" } ?? "a failover or another switchover is in progress"
        return ToolError(
            .failure, "a switchover needs a running primary, and \(reason)",
            hint: primary == nil ? "kingbus-ctl status shows its progress" : "to replace a failed primary, run kingbus-ctl failover")
    }
}
