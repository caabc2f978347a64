import ArgumentParser
import ClusterAPI
import ClusterSetup
import Common
import Job

struct ApplyCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "apply",
        abstract: "Makes a cluster as its file describes it: nodes, servers, TLS, failover, retention, archive and users.",
        discussion: """
            The command prints what it will change, also at each MySQL server, and asks. It is safe to repeat. The file never says which \
            server is the primary, so a failover does not change it. A setting that the file leaves out stays as it is, \
            but a listed server or user gets the defaults.

              cluster: shop
              nodes: [kb1, kb2, kb3]
              retain-bytes: 400GiB
              password-file: kingbus.password
              servers:
                db1: mysql://kingbus@db1
                db2: {url: mysql://kingbus@db2, zone: east, priority: 50}
              failover: auto

            A password whose file is missing stays as it is, and so does one whose file has a former password. For --dry-run, the read \
            token is enough.

            The page cluster-file.md of the manual has all keys. Afterwards, -c shop finds the cluster.

            EXAMPLES
              kingbus-ctl apply shop/shop.yaml --dry-run
              kingbus-ctl apply shop/shop.yaml --yes

            EXIT CODES
              0 the cluster is as the file describes it, 2 with --dry-run: it is not; or a node or a registered server could not be compared, \
            64 the file is wrong
            """
    )

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var confirmation: Confirmation

    @Argument(help: "The cluster's file.", completion: .file(extensions: ["yaml", "yml"]))
    var file: String

    @Flag(help: "Also remove the nodes, servers and users that are missing in these lists of the file.")
    var prune = false

    func run() async throws {
        try await exitAfter { () async throws(ToolError) in
            let cluster = try ClusterFile(reading: file)
            let access = try cluster.access(with: connection)
            let outcome = try await access.connect(logLevel: connection.logLevel) { client async throws(ToolError) in
                try await run(client)
            }
            if !confirmation.dryRun, let warning = KnownClusters().add(cluster.name, access, file: file) { warn(warning) }
            return outcome
        }
    }

    func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        let cluster = try ClusterFile(reading: file)
        var dialogue = connection.dialogue(with: confirmation)
        dialogue.subject = cluster.name
        let job = try await ApplyJob(cluster, client, prunes: prune, dialogue: dialogue)
        try await job.run(in: dialogue)
        return job.isIncomplete || dialogue.isDryRun && !job.changes.isEmpty ? .degraded : .success
    }
}
