import ArgumentParser
import ClusterAPI
import Common

struct VerifyCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "verify",
        abstract: "Verify that all nodes have the same log, or that all replicas have the primary's rows.",
        discussion: """
            Every entry of the cluster log has a SHA-256 checksum over all entries before it. This command compares the members' \
            checksums. It connects to the admin addresses known to the cluster, and tries the addresses in --admin if a member does not \
            respond. It does not read the log files; to check those, use binlog-inspect --verify.

            With --rows, it shows what the background comparison of the MySQL servers has found: the tables that differ, and the keys of \
            their first rows. This needs the admin token, because keys can be personal data.

            EXAMPLES
              kingbus-ctl verify
              kingbus-ctl verify --admin http://n1:8707,http://n2:8707,http://n3:8707 --output json
              kingbus-ctl verify --rows --now

            EXIT CODES
              0 the logs match, 1 the logs differ (the first differing entry is printed), 2 a member does not respond and the other logs \
            match, 69 no node responds
              With --rows: 0 all replicas are proved equal, 1 a server differs, 2 a server or table is not proved equal, 77 not the admin token
            """
    )

    @OptionGroup var connection: ConnectionOptions

    @Flag(help: "Show whether the replicas have the primary's rows.")
    var rows = false

    @Flag(help: "With --rows: start a new pass in place of a running one, and wait for its end. Ctrl-C does not stop the pass.")
    var now = false

    func validate() throws {
        guard rows || !now else { throw ValidationError("--now needs --rows") }
    }

    func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        if rows { return try await verifyRows(client) }
        let agreement = try await ClusterVerification(endpoints: client.endpoints, get: client.nodeReader).run()
        try print(result: agreement.json) { agreement.text }
        return agreement.outcome
    }
}
