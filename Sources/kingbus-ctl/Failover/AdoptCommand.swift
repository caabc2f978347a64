import ArgumentParser
import ClusterAPI
import Common

struct AdoptCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "adopt",
        abstract: "Accept a manually promoted server as the new primary.",
        discussion: """
            Kingbus stops acknowledging the old primary and reads from the specified server, including the transactions committed there in \
            the meantime. The server must be writable and have every transaction that the cluster has; otherwise nothing is changed. The \
            command is also refused if the old primary may have confirmed commits to clients that the cluster does not have.

            The command waits until the server is the primary.

            EXAMPLES
              kingbus-ctl servers adopt db2

            EXIT CODES
              0 the server is the primary, 1 refused, 69 no node responds, 75 timed out, 77 permission denied
            """
    )

    @OptionGroup var connection: ConnectionOptions

    @Argument(help: "The name of the manually promoted server.")
    var name: String

    @Option(
        help: ArgumentHelp("Maximum time to wait, such as 500ms, 30s, 5m, 1h. (default: 60s)", valueName: "time"),
        transform: WaitTime.init(typed:))
    var timeout: WaitTime?

    func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        let deadline = ContinuousClock.now + (timeout?.duration ?? .seconds(60))
        let answer = try await client.request(API.adoptServer(name))
        var progress = FailoverProgress(epoch: try answer.decoded().epoch, beganAt: .now)
        let primary = try await progress.waitForPrimary(client, answer.endpoint, until: deadline, report: reportProgress)
        guard primary.name == name else {
            throw ToolError(
                .failure, "\(primary.name) is the primary instead of \(name), because another server was selected in the meantime",
                hint: "kingbus-ctl servers list shows its problems")
        }
        try await FailoverProgress.waitForWrites(to: name, client, until: deadline, report: reportProgress)
        try print(try await client.request(API.primary)) { "\(name) is the primary\n" }
        return .success
    }
}
