import ArgumentParser
import BinlogInput
import Common
import DataRecovery
import Job

struct RecoverCommand: ReportingCommand, Sendable {
    static let configuration = CommandConfiguration(
        commandName: "recover",
        abstract: "Recover a cluster from one surviving node after loss of quorum, or from its archive.",
        discussion: """
            Stop kingbus-node on a surviving node's host, and run this command there as the user that owns the data directory. The node \
            becomes the only member of a new cluster. It keeps its log, the settings, users, consumers and registered servers, and first \
            gets what the archive has beyond its log. Then start the node as usual, and add nodes with empty data directories. If the \
            command is interrupted, run it again.

            If the data of several nodes has survived, run the command with --dry-run on each of them. It prints the term and the index of \
            the node's last Raft log entry. Use the node with the highest term; if the terms are equal, use the one with the highest \
            index.

            If all nodes are lost, --from-archive creates a new data directory from the end of the archive. If the directory still has a \
            log, the command uses the newer of the two, and deletes nothing.

            With registered servers, the node changes nothing until it has compared the servers, and has found no trace of the old cluster \
            running. Old nodes that return later stop by themselves. Without registered servers, never restart the old nodes with their \
            data, and resume archiving with kingbus-ctl archive resume.

            EXAMPLES
              sudo -u kingbus kingbus-ctl recover --force-new-cluster /var/lib/kingbus-shop --dry-run
              sudo -u kingbus kingbus-ctl recover --force-new-cluster /var/lib/kingbus-shop
              sudo -u kingbus kingbus-ctl recover --from-archive s3://logs/shop /var/lib/kingbus-shop --name kb1 --key-file archive.key
              kingbus-ctl recover --from-archive file:///mnt/archive ./copy --name copy --detached
            """
    )

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var confirmation: Confirmation

    @Flag(help: "Make the node the only member of a new cluster.")
    var forceNewCluster = false

    @Option(help: ArgumentHelp("Create a new data directory from this archive: s3://BUCKET/PREFIX or file:///DIRECTORY.", valueName: "url"))
    var fromArchive: String?

    @Option(help: ArgumentHelp("With --from-archive: the --name of the new node.", valueName: "name"))
    var name: String?

    @Flag(help: "Create a copy that only serves the log. It has no upstream or registered servers, and never writes to the archive.")
    var detached = false

    @Flag(
        help:
            "Use the node's log even if the archive cannot be read, or has a different history. What only the archive has is then missing.")
    var force = false

    @Flag(
        help: """
            If the last complete segment (log file) in the archive is missing or corrupt, skip it and restore the \
            newer data after it. This leaves a gap in the log.
            """)
    var afterHole = false

    @Option(
        help: ArgumentHelp(
            """
            The --secret-file of the node. That secret decrypts an encrypted log, and the archive's keys and credentials in it. It \
            encrypts the access key from --credentials-file. (default: the file that the node has used)
            """,
            valueName: "file"), completion: .file())
    var secretFile: String?

    @OptionGroup var access: ArchiveOptions

    @Argument(help: ArgumentHelp("The node's data directory.", valueName: "datadir"), completion: .directory)
    var directory: String

    func validate() throws {
        guard let fromArchive else {
            guard forceNewCluster else {
                throw ValidationError(
                    "No recovery mode was specified. Add --force-new-cluster to recover from a surviving node's data, "
                        + "or --from-archive URL if no node is left")
            }
            guard name == nil else { throw ValidationError("--name needs --from-archive") }
            return
        }
        guard !forceNewCluster else { throw ValidationError("--from-archive always creates a new cluster; omit --force-new-cluster") }
        guard let name else { throw ValidationError("--from-archive needs --name: the name with which the node will be started") }
        guard (1...255).contains(name.utf8.count) else { throw ValidationError("--name must be 1 to 255 bytes") }
        _ = try access.url(fromArchive)
    }

    func run() async throws {
        do throws(ToolError) {
            let dialogue = connection.dialogue(with: confirmation)
            var request = RecoverRequest(directory: directory)
            if let fromArchive, let name { request.source = (fromArchive, name) }
            (request.access, request.secretFile) = (access, secretFile)
            request.clusterKeyFile = connection.archiveKeyFile
            (request.isDetached, request.isAfterHole, request.isForced) = (detached, afterHole, force)
            try await RecoverJob(request, isDryRun: dialogue.isDryRun).run(in: dialogue)
        } catch {
            error.report(as: connection.output)
            throw ExitCode(error.code.exitCode)
        }
    }
}
