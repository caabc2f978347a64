import ArgumentParser
import ClusterAPI
import Common

struct VerifyCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "verify",
        abstract: "Verify that all nodes have the same log, and print the GTID set compared.",
        discussion: """
            Every entry of the cluster log has a SHA-256 checksum over all entries before it. This command compares the members' \
            checksums. It connects to the admin addresses known to the cluster, and tries the addresses in --admin if a member does not \
            respond. It does not read the log files; to check those, use binlog-inspect --verify.

            EXAMPLES
              kingbus-ctl verify
              kingbus-ctl verify --admin http://n1:8707,http://n2:8707,http://n3:8707 --output json

            EXIT CODES
              0 the logs match, 1 the logs differ (the first differing entry is printed), 2 a member does not respond and the other logs \
            match, 69 no node responds
            """
    )

    @OptionGroup var connection: ConnectionOptions

    func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        let agreement = try await ClusterVerification(endpoints: client.endpoints, get: client.nodeReader).run()
        try print(result: agreement.json) { agreement.text }
        return agreement.outcome
    }
}
