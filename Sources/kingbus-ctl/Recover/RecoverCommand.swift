import ArgumentParser
import ClusterAPI
import ToolArguments

struct RecoverCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "recover",
        abstract: "Lets one node continue alone after a majority of its cluster was lost for good.",
        discussion: """
            Stop kingbus-node on the machine of a remaining node, and run this there, as the user that owns the data directory. The node becomes the \
            only member of a new cluster. It keeps its whole log, the settings, users, consumers and registered servers. Then start it as \
            usual, and add nodes with empty data directories.

            If the data of several nodes is left, run the command with --dry-run for each of them. Use the one whose last entry has the \
            highest term, and among those with the same term the one whose last entry has the highest index.

            Never start the other members again with their old data: two of three can continue the old cluster.

            EXAMPLES
              sudo -u kingbus kingbus-ctl recover --force-new-cluster /var/lib/kingbus --dry-run
              sudo -u kingbus kingbus-ctl recover --force-new-cluster /var/lib/kingbus
            """
    )

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var confirmation: Confirmation

    @Flag(help: "Make the node the only member of a new cluster.")
    var forceNewCluster = false

    @Argument(help: ArgumentHelp("The node's data directory.", valueName: "datadir"), completion: .directory)
    var directory: String

    func validate() throws {
        guard forceNewCluster else { throw ValidationError("Add --force-new-cluster: there is no other way to recover") }
    }

    func run() async throws {
        do throws(ClusterError) { try await recover() } catch {
            error.report(as: connection.output)
            throw ExitCode(error.code.rawValue)
        }
    }

    private func recover() async throws(ClusterError) {
        var node = try RemainingNode(directory)
        await node.findAnswering()
        let isTable = connection.output == .table
        var isDone = node.isDone
        if isTable {
            Terminal.write(Array(node.text.utf8))
        } else if let warning = node.warning {
            LogLevel.warning.logLine(warning, tool: "kingbus-ctl", threshold: connection.logLevel)
        }
        if !isDone, isTable || !confirmation.dryRun {
            if !confirmation.dryRun { try node.checkIsFree() }
            if try confirmation.allows("Makes \(node.name) the only member of a new cluster", connection.output) {
                try node.forceNewCluster()
                isDone = true
                if isTable { Terminal.write(Array(node.nextSteps.utf8)) }
            }
        }
        if !isTable { Terminal.write(try JSON.encode(node.result(isDone: isDone)) + [UInt8(ascii: "\n")]) }
    }
}
