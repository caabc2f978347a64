import ArgumentParser
import ClusterAPI
import Common

struct AdoptCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "adopt",
        abstract: "Goes on with a server that was promoted by hand.",
        discussion: """
            Kingbus closes the old primary, and reads from this server, also what was committed there in the meantime. The server must accept \
            writes, and have every transaction that the cluster has. Otherwise nothing is changed. It is also refused if the old \
            primary may have reported commits that the cluster does not have, or a node still runs 0.4.0.

            The command waits until the server is the primary.

            EXAMPLES
              kingbus-ctl servers adopt db2

            EXIT CODES
              0 it is the primary, 1 refused, 69 no node answers, 75 timed out, 77 not permitted
            """
    )

    @OptionGroup var connection: ConnectionOptions

    @Argument(help: "The server.")
    var name: String

    @Option(
        help: ArgumentHelp("The longest time to wait, as 500ms, 30s, 5m, 1h. (default: 60s)", valueName: "time"),
        transform: WaitTime.init(typed:))
    var timeout: WaitTime?

    func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        let deadline = ContinuousClock.now + (timeout?.duration ?? .seconds(60))
        let answer = try await client.request(API.adoptServer(name))
        var progress = FailoverProgress(epoch: try answer.decoded().epoch, beganAt: .now)
        let primary = try await progress.waitForPrimary(client, answer.endpoint, until: deadline)
        guard primary.name == name else {
            throw ToolError(
                .failure, "\(primary.name) is the primary instead of \(name), because another server was named in the meantime",
                hint: "kingbus-ctl servers list shows its problems")
        }
        try await FailoverProgress.waitForWrites(to: name, client, until: deadline)
        try print(try await client.request(API.primary)) { "\(name) is the primary\n" }
        return .success
    }
}
