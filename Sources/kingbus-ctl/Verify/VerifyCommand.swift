import ArgumentParser
import ClusterAPI
import Common

struct VerifyCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "verify",
        abstract: "Checks that all nodes have the same log, and prints up to which GTID.",
        discussion: """
            Every entry of the log has a SHA-256 checksum over all entries before it. This command compares the members' checksums. \
            It connects to the admin addresses that the cluster knows, and tries those of --admin if a member does not answer. It does not \
            read the log files; to check them, use binlog-inspect --verify.

            EXAMPLES
              kingbus-ctl verify
              kingbus-ctl verify --admin http://n1:8707,http://n2:8707,http://n3:8707 --output json

            EXIT CODES
              0 the logs are equal, 1 they differ (it prints the first entry that differs), 2 a member does not answer, and the others' \
            logs are equal, 69 no node answers
            """
    )

    @OptionGroup var connection: ConnectionOptions

    func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        let agreement = try await ClusterVerification(endpoints: client.endpoints, get: client.nodeReader).run()
        try print(result: agreement.json) { agreement.text }
        return agreement.outcome
    }
}
