import ArgumentParser
import ClusterAPI
import ClusterSetup
import Common
import Job
import Synchronization

struct ApplyCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "apply",
        abstract: "Makes a cluster as its file describes it: servers, failover, retention, archive and users.",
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

            The page install.md of the manual has all keys. Afterwards, -c shop finds the cluster.

            EXAMPLES
              kingbus-ctl apply shop/shop.yaml --dry-run
              kingbus-ctl apply shop/shop.yaml --yes

            EXIT CODES
              0 the cluster is as the file describes it, 2 with --dry-run: it is not; or a registered server could not be compared, \
            64 the file is wrong
            """
    )

    /// The nodes may have been started a moment ago.
    private static let startTime = Duration.seconds(20)

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var confirmation: Confirmation

    @Argument(help: "The cluster's file.", completion: .file(extensions: ["yaml", "yml"]))
    var file: String

    @Flag(help: "Also remove the servers and users that are missing in these lists of the file.")
    var prune = false

    private struct JSONResult: Encodable {
        var changed: Bool
        var changes: [String]
        var warnings: [String]
    }

    func run() async throws {
        try await exitAfter { () async throws(ToolError) in
            let cluster = try ClusterFile(reading: file)
            guard connection.cluster ?? cluster.name == cluster.name else {
                throw ToolError(.usage, "\(file) describes \(cluster.name), and not \(connection.cluster ?? "")")
            }
            var access = cluster.access
            if let admin = connection.admin { access.endpoints = try AdminClient.endpoints(parsing: admin) }
            access.tokenFile =
                connection.tokenFile ?? access.tokenFile ?? Environment()["KINGBUS_TOKEN_FILE"].flatMap { $0.isEmpty ? nil : $0 }
            access.authority = connection.tlsCa ?? access.authority ?? Environment()["KINGBUS_CA"].flatMap { $0.isEmpty ? nil : $0 }
            let outcome = try await access.connect(logLevel: connection.logLevel) { client async throws(ToolError) in
                try await run(client)
            }
            if !confirmation.dryRun, let warning = KnownClusters().add(cluster.name, access) { warn(warning) }
            return outcome
        }
    }

    func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        let cluster = try ClusterFile(reading: file)
        try await waitForLeader(client)
        let plan = try await ApplyPlan(cluster, client, prunes: prune, report: report)
        let changes = plan.steps.flatMap(\.changes)
        Confirmation.cluster.withLock { $0 = cluster.name }
        guard try connection.dialogue(with: confirmation).allows(changes, warnings: plan.warnings) else {
            return changes.isEmpty && !plan.isIncomplete ? .success : .degraded
        }
        for step in plan.steps {
            do throws(ToolError) { try await step.perform() } catch {
                var failure = error
                failure.message = "\(step.changes[0].prefix { $0 != ":" }): \(error.message)"
                failure.hint = [
                    error.hint.map { $0.hasSuffix(".") ? $0 : $0 + "." }, "The changes before it are made; run the command again",
                ].compactMap(\.self).joined(
                    separator: " ")
                throw failure
            }
        }
        try print(result: JSONResult(changed: !changes.isEmpty, changes: changes, warnings: plan.warnings)) {
            "\(cluster.name): "
                + (changes.isEmpty ? "nothing was changed\n" : "\(Wording.count(UInt64(changes.count), "change", "changes")) made\n")
        }
        return plan.isIncomplete ? .degraded : .success
    }

    private func waitForLeader(_ client: AdminClient) async throws(ToolError) {
        let end = ContinuousClock.now + Self.startTime
        while true {
            do throws(ToolError) {
                // Nodes that have not answered at first may belong to another cluster.
                if try await client.get("/v1/status").decoded(StatusAnswer.self).hasLeader { return try await client.identify(named: nil) }
                throw ToolError(.unreachable, "the cluster has no leader", hint: "start a majority of its nodes")
            } catch { guard error.isTemporary, .now < end else { throw error } }
            try? await Task.sleep(for: .milliseconds(500))
        }
    }
}
