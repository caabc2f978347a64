import ArgumentParser
import BinlogInput
import ClusterAPI
import Common
import LogFormat
import LogStore
import ObjectStore
import Terminal

struct RecoverCommand: AsyncParsableCommand, Sendable {
    static let configuration = CommandConfiguration(
        commandName: "recover",
        abstract: "Lets one node continue alone after a majority of its cluster was lost, or restores a cluster from its archive.",
        discussion: """
            Stop kingbus-node on the machine of a remaining node, and run this there, as the user that owns the data directory. The node becomes the \
            only member of a new cluster. It keeps its whole log, the settings, users, consumers and registered servers. Then start it as \
            usual, and add nodes with empty data directories.

            If the data of several nodes is left, run the command with --dry-run for each of them. Use the one whose last entry has the \
            highest term, and among those with the same term the one whose last entry has the highest index.

            Never start the other members again with their old data: two of three can continue the old cluster.

            If all nodes are lost, --from-archive makes a new data directory from the end of the archive. The new cluster reads older \
            transactions from the archive, and newer ones from the upstream. It writes to the archive only after kingbus-ctl archive resume. \
            If the command is interrupted, run it again. While the old cluster runs, use only --detached.

            EXAMPLES
              sudo -u kingbus kingbus-ctl recover --force-new-cluster /var/lib/kingbus --dry-run
              sudo -u kingbus kingbus-ctl recover --force-new-cluster /var/lib/kingbus
              sudo -u kingbus kingbus-ctl recover --from-archive s3://logs/shop /var/lib/kingbus --name n1 --key-file archive.key
              kingbus-ctl recover --from-archive file:///mnt/archive ./copy --name copy --detached
            """
    )

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var confirmation: Confirmation

    @Flag(help: "Make the node the only member of a new cluster.")
    var forceNewCluster = false

    @Option(help: ArgumentHelp("Make a new data directory from this archive: s3://BUCKET/PREFIX or file:///FOLDER.", valueName: "url"))
    var fromArchive: String?

    @Option(help: ArgumentHelp("With --from-archive: the --name of the new node.", valueName: "name"))
    var name: String?

    @Flag(
        help:
            "With --from-archive: make a copy that only serves the log. It has no upstream and no registered servers, and never writes to the archive."
    )
    var detached = false

    @Flag(help: "With --from-archive: if the last closed segment is missing or damaged, restore the pieces after it, and leave a hole.")
    var afterHole = false

    @Option(
        help: ArgumentHelp(
            "With --from-archive: the --secret-file of the new node. It encrypts the key of --credentials-file. (default: DATADIR/secret)",
            valueName: "file"), completion: .file())
    var secretFile: String?

    @OptionGroup var access: ArchiveOptions

    @Argument(help: ArgumentHelp("The node's data directory.", valueName: "datadir"), completion: .directory)
    var directory: String

    func validate() throws {
        guard let fromArchive else {
            guard forceNewCluster else { throw ValidationError("Add --force-new-cluster, or --from-archive URL if no node is left") }
            guard name == nil, !detached, !afterHole, secretFile == nil, !access.isGiven else {
                throw ValidationError(
                    "--name, --detached, --after-hole, --secret-file, --credentials-file, --key-file and --insecure need --from-archive")
            }
            return
        }
        guard !forceNewCluster else { throw ValidationError("--from-archive always makes a new cluster; leave out --force-new-cluster") }
        guard let name else { throw ValidationError("--from-archive needs --name: the name with which the node will be started") }
        guard (1...255).contains(name.utf8.count) else { throw ValidationError("--name must have 1 to 255 bytes") }
        _ = try access.url(fromArchive)
    }

    func run() async throws {
        do throws(ClusterError) {
            if let fromArchive, let name { try await restore(from: fromArchive, as: name) } else { try await recover() }
        } catch {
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
            if !confirmation.dryRun { try RemainingNode.checkIsFree(node.directory) }
            if try confirmation.allows("Makes \(node.name) the only member of a new cluster", connection.output) {
                try node.forceNewCluster()
                isDone = true
                if isTable { Terminal.write(Array(node.nextSteps.utf8)) }
            }
        }
        if !isTable { Terminal.write(try JSON.encode(node.result(isDone: isDone)) + [UInt8(ascii: "\n")]) }
    }

    private func restore(from url: String, as name: String) async throws(ClusterError) {
        let directory = directory.count > 1 && directory.hasSuffix("/") ? String(directory.dropLast()) : directory
        if !confirmation.dryRun { try RemainingNode.checkIsFree(directory) }
        do throws(LogError) { try Log.checkCanRestore(in: directory) } catch { throw ClusterError(error) }
        let (cluster, credentials) = try await blocking { () throws(ClusterError) in
            do throws(ToolError) {
                let (store, credentials) = try access.login(at: url)
                return (try LostCluster(in: store, isAfterHole: afterHole), credentials)
            } catch { throw ClusterError(error) }
        }
        let secret = secretFile ?? "\(directory)/secret"
        let login = try RestoredLogin(
            credentials, at: cluster.found.url, archived: cluster.state.settings.archive, isDetached: detached,
            secretFile: secretFile != nil || FileState(secret) != nil ? secret : nil)
        let restored = cluster.settings(isDetached: detached, login: login)
        let report = RestoreReport(
            cluster: cluster, restored: restored, login: login, name: name, directory: directory, secretFile: secretFile,
            answering: detached ? [] : await RemainingNode.answering(of: cluster.state.membership.members), hasKeys: access.keyFile != nil)
        let isTable = connection.output == .table
        if isTable { Terminal.write(Array((report.text + "\n").utf8)) }
        for warning in report.warnings where !isTable {
            LogLevel.warning.logLine(warning, tool: "kingbus-ctl", threshold: connection.logLevel)
        }
        let change = "Makes \(name) the only member of a new cluster in \(directory)"
        let isAllowed = isTable || !confirmation.dryRun ? try confirmation.allows(change, connection.output) : false
        if isAllowed {
            try await blocking { () throws(ClusterError) in try cluster.restore(as: name, in: directory, restored) }
            try login.handOver(in: directory)
            if isTable { Terminal.write(Array(report.doneText.utf8)) }
        }
        if !isTable { Terminal.write(try JSON.encode(report.result(isDone: isAllowed)) + [UInt8(ascii: "\n")]) }
    }
}
