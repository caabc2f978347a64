import ArgumentParser
import ClusterAPI
import Common
import Terminal

struct PrimaryCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "primary",
        abstract: "Prints which MySQL server is the primary: its name, address and epoch.",
        discussion: """
            The epoch increases with each change of the primary. With --follow, the command prints a line now and after each change, until it \
            is stopped. If a node fails, it asks the next one of --admin. Use this to update DNS or other settings:

              kingbus-ctl primary --follow | while read name address epoch; do …; done
            """
    )

    /// The time between a failure and the request to the next node.
    private static let pause = Duration.milliseconds(500)

    @OptionGroup var connection: ConnectionOptions

    @Flag(help: "Print a line after each change.")
    var follow = false

    func run(_ client: AdminClient) async throws(ClusterError) -> CtlOutcome {
        guard !follow else {
            try await follow(client)
            return .success
        }
        let answer = try await client.get("/v1/primary")
        let primary = try answer.decoded(PrimaryAnswer.self)
        guard let line = primary.line else {
            throw primary.step == .none
                ? ClusterError(.failure, "no MySQL server is registered", hint: "see kingbus-ctl servers add --help")
                : ClusterError(.failure, "there is no primary now", hint: "kingbus-ctl servers list shows why")
        }
        try print(answer) { line }
        return .success
    }

    /// Returns when nobody reads the output any more.
    private func follow(_ client: AdminClient) async throws(ClusterError) {
        var epoch: UInt64 = 0
        var isSilent = false
        while !Task.isCancelled {
            // Ask the nodes in turn: one that is cut off does not know of a change.
            for endpoint in client.endpoints {
                do throws(ClusterError) {
                    let answer = try await client.getNews("/v1/primary?after=\(epoch)", from: endpoint)
                    isSilent = false
                    let primary = try answer.decoded(PrimaryAnswer.self)
                    guard primary.epoch > epoch, let line = primary.line else { continue }
                    epoch = primary.epoch
                    guard Terminal.write(connection.output == .json ? answer.body : Array(line.utf8)) else { return }
                } catch {
                    guard error.code == .unreachable || error.code == .timedOut else { throw error }
                    if !isSilent { LogLevel.notice.logLine("\(error); asking again", tool: "kingbus-ctl", threshold: connection.logLevel) }
                    isSilent = true
                    try? await Task.sleep(for: Self.pause)
                }
            }
        }
    }
}

extension PrimaryAnswer {
    /// `db1 db1.example.com:3306 4`; nil if there is no primary.
    var line: String? { server.map { "\($0) \(address ?? Wording.absent) \(epoch)\n" } }
}
