import ArgumentParser
import ClusterAPI
import Common

struct LeaderCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "leader",
        abstract: "Changes which node is the leader.",
        subcommands: [Transfer.self]
    )

    struct Transfer: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Makes another member the leader.",
            discussion: """
                The member first gets everything that is committed. Replicas stay connected to their nodes. The new leader reads from the \
                upstream. If the member does not take over within an election timeout, the old leader continues.

                EXAMPLES
                  kingbus-ctl leader transfer
                  kingbus-ctl leader transfer n2
                """
        )

        @OptionGroup var connection: ConnectionOptions

        @Argument(
            help: "The next leader (default: the voter whose log is the most complete).", completion: .custom(NameCompletion.members))
        var name: String?

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let answer = try await client.request(API.transferLeadership, LeaderTransfer(to: name))
            try print(answer) { () throws(ToolError) in
                let leadership = try answer.decoded()
                return "\(leadership.leader) leads in term \(leadership.term)\n"
            }
            return .success
        }
    }
}
