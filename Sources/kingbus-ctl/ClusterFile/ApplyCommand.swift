import ArgumentParser
import ClusterAPI
import ClusterSetup
import Common
import Glibc
import Job

struct ApplyCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "apply",
        abstract: "Apply a cluster configuration file.",
        discussion: """
            The file defines the nodes, servers, regions, TLS, failover, retention, archive and users. The command prints the planned changes, \
            including those on each MySQL server, and prompts for confirmation. It is safe to repeat. The file does not specify which \
            server is the primary, so it stays valid after a failover. Omitted settings are left unchanged, except that a listed server or \
            user gets the default for each omitted option.

              cluster: shop
              nodes: [kb1, kb2, kb3]
              retain-bytes: 400GiB
              password-file: kingbus.password
              servers:
                db1: mysql://kingbus@db1
                db2: {url: mysql://kingbus@db2, zone: east, priority: 50}
              failover: auto

            A password is left unchanged if its password-file is missing, or contains a password that the cluster has already replaced. \
            For --dry-run, the read token is sufficient, except for a move.

            If no server is registered and the cluster reads from a primary that is not in the file, the listed servers take over from it. \
            That primary must be read-only by then; until it is, --dry-run with the admin token lists all obstacles. \
            See move-in.md in the manual.

            See cluster-file.md in the manual for all keys. After apply, you can select the cluster with -c shop.

            EXAMPLES
              kingbus-ctl apply shop/shop.yaml --dry-run
              kingbus-ctl apply shop/shop.yaml --yes

            EXIT CODES
              0 the cluster matches the file, 2 a node or a registered server could not be checked, or --dry-run found differences, 64 the \
              file is invalid
            """
    )

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var confirmation: Confirmation

    @Argument(help: "The cluster configuration file.", completion: .file(extensions: ["yaml", "yml"]))
    var file: String

    @Flag(help: "Also remove nodes, servers and users that are missing from the corresponding lists in the file.")
    var prune = false

    func run() async throws {
        try await exitAfter { () async throws(ToolError) in
            let cluster = try ClusterFile(reading: file)
            let access = try cluster.access(with: connection)
            let outcome = try await access.connect(logLevel: connection.logLevel) { client async throws(ToolError) in
                let outcome = try await run(client)
                if !confirmation.dryRun { await saveIssuers(for: cluster, client) }
                return outcome
            }
            if !confirmation.dryRun, let remark = KnownClusters().add(cluster.name, access, file: file, hasConnected: true) {
                report(remark)
            }
            return outcome
        }
    }

    private func saveIssuers(for cluster: ClusterFile, _ client: AdminClient) async {
        let paths = Set(cluster.passwordFiles.map(\.path)).filter { access($0, F_OK) == 0 }
        guard !paths.isEmpty, let servers = try? await client.call(API.servers).servers else { return }
        for path in paths { if let warning = IssuerFile(beside: path).update(with: servers) { warn(warning) } }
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
