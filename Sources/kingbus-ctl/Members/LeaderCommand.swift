import ArgumentParser
import ClusterAPI
import Common

struct LeaderCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "leader",
        abstract: "Change which Kingbus node is the leader.",
        subcommands: [Transfer.self]
    )

    struct Transfer: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Transfer leadership to another member.",
            discussion: """
                The member first catches up with the cluster log. Replicas stay connected to their nodes, and the new leader takes over \
                reading from the upstream. If the member does not take over within an election timeout, the current leader stays the \
                leader.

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
                return "\(leadership.leader) is the leader in term \(leadership.term)\n"
            }
            return .success
        }
    }
}
