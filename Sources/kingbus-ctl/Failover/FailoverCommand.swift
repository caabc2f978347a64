import ArgumentParser
import ClusterAPI
import Common

struct FailoverCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "failover",
        abstract: "Replace a failed primary, or configure automatic failover.",
        discussion: """
            EXAMPLES
              kingbus-ctl failover
              kingbus-ctl failover --force --to db2
              kingbus-ctl failover --dry-run
              kingbus-ctl failover --to db3 --region-lost
              kingbus-ctl failover auto on
              kingbus-ctl failover settings --detect-after 10s
            """,
        subcommands: [Now.self, Auto.self, FailoverSettingsCommand.self, TestHookCommand.self],
        defaultSubcommand: Now.self
    )

    /// Only describes `failover --help`, which shows the options of the default subcommand. If the group itself had these options, it
    /// would accept and ignore them before its other subcommands, as in `failover --dry-run auto off`.
    struct Help: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "failover", _superCommandName: "kingbus-ctl", abstract: FailoverCommand.configuration.abstract,
            usage: "kingbus-ctl failover [<options>]\nkingbus-ctl failover <subcommand>",
            discussion: [Now.explanation, FailoverCommand.configuration.discussion, Now.exitCodes].joined(separator: "\n\n"),
            version: kingbusVersion, subcommands: FailoverCommand.configuration.subcommands, defaultSubcommand: Now.self)

        @OptionGroup var now: Now
    }

    struct Now: PrimaryChangeCommand {
        static let explanation: String = """
            If the primary is down, Kingbus promotes the best candidate after it has applied all acknowledged transactions. If the \
            primary still responds, the command performs a switchover; see kingbus-ctl switchover --help.

            With --force, Kingbus stops acknowledging the primary's commits immediately. Use this if the primary responds but does not \
            work, for example because its disk hangs. Transactions that Kingbus has not received yet are later rolled back on the \
            former primary, unless they were confirmed to clients.

            After kingbus-ctl recover, --force lets a cluster continue that waits for lost servers or for the old cluster. The command \
            shows what that gives up, and asks. Without a terminal, it requires --yes.

            With --region-lost, the region of the server in --to continues without the other one. The command takes the newest data of \
            that region's nodes, the servers and the archive, shows what may be lost, and asks. Without a terminal, it requires --yes. If \
            the other region shows a sign of life, it also requires --force, which stops that region. If the archive cannot be \
            read, --yes requires --force, too.

            The command waits until the new primary accepts writes. Ctrl-C ends only the wait: a change that has started continues. \
            If the specified server is already the primary, nothing changes.
            """

        static let exitCodes: String = """
            EXIT CODES
              0 the new primary accepts writes, 1 refused, aborted, or a server other than the specified one was promoted (with --dry-run: the primary would not change), 2 with --away: the remaining nodes have no quorum, 69 no node responds, 75 timed out, 77 permission denied
            """

        static let configuration = CommandConfiguration(
            abstract: "Promote another server now.",
            discussion: """
                \(explanation)

                EXAMPLES
                  kingbus-ctl failover --to db2
                  kingbus-ctl failover --force

                \(exitCodes)
                """
        )

        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var options: PrimaryChangeOptions

        @Flag(help: "Do not make the old primary read-only first, or wait for it. With --to, also continue if a required hook fails.")
        var force = false

        @Flag(help: "With --to: continue in that server's region, because the other region is lost. Its last commits may be lost, too.")
        var regionLost = false

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            guard regionLost, let to else { return try await changePrimary(client) }
            return try await continueRegion(of: to, client)
        }

        func validate() throws {
            guard !regionLost || to != nil && !options.away else { throw ValidationError("--region-lost needs --to, and no --away") }
            guard !options.away || !force else { throw ValidationError("--away cannot be combined with --force") }
        }

        /// A failover replaces a primary in any state.
        func checkPrimary(_ client: AdminClient) {}
    }

    struct Auto: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Enable or disable automatic failover.",
            discussion: """
                Kingbus fails over when the primary has not responded to a quorum of the nodes for 3 seconds, and no other running \
                node can reach it. After three automatic failovers within an hour, automatic failover pauses and an operator must decide. \
                kingbus-ctl failover settings changes both limits.

                EXAMPLES
                  kingbus-ctl failover auto on
                  kingbus-ctl failover auto off
                """
        )

        enum Switch: String, ExpressibleByArgument, CaseIterable { case on, off }

        @OptionGroup var connection: ConnectionOptions

        @Argument(help: "on or off.")
        var state: Switch

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let answer = try await client.request(API.setFailover, FailoverChange(automatic: state == .on))
            try print(answer) { "automatic failover is \(state)\n" }
            return .success
        }
    }
}
