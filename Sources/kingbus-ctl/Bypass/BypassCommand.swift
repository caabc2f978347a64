import ArgumentParser
import ClusterAPI
import ClusterSetup
import Common
import Job
import LogFormat
import MySQLWire
import Synchronization

struct BypassCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "bypass",
        abstract: "Let the primary commit without Kingbus, if the cluster is blocking commits.",
        discussion: """
            During a bypass, semi-sync is off, so losing the primary loses its latest commits. There is no automatic failover, and \
            replicas may stall. The bypass ends automatically when the cluster has caught up and has kept up for a minute.

            The command works without a leader, and even if all nodes are down. It uses a node's MySQL connections if it can; otherwise it \
            logs in to the servers listed in the cluster configuration file. If you specify server URLs, it logs in only to those servers. \
            It refuses to run on a primary that has been replaced.

            EXAMPLES
              kingbus-ctl -c shop bypass --reason 'two nodes are down'
              kingbus-ctl -c shop bypass --for 2h --reason 'new disks for all nodes'
              kingbus-ctl bypass mysql://root@db1 mysql://root@db2 --force
              kingbus-ctl -c shop bypass --end

            EXIT CODES
              0 commits proceed (with --end: they wait for the cluster again), 1 refused, 69 no node responds and no server is known, 75 \
            timed out
            """
    )

    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var confirmation: Confirmation

    @Argument(help: ArgumentHelp("The primary and all failover candidates, as mysql://user@host:port.", valueName: "url"))
    var urls: [String] = []

    @Option(help: ArgumentHelp("The reason, shown in status and history.", valueName: "text"))
    var reason: String?

    @Option(
        name: .customLong("for"), help: ArgumentHelp("Minimum duration of the bypass, such as 30m or 2h; at most 7d.", valueName: "time"),
        transform: AgeAmount.init(typed:))
    var duration: AgeAmount?

    @Flag(help: "Continue even if a failover candidate is unreachable, or the list of servers may be incomplete.")
    var force = false

    @Option(
        help: ArgumentHelp(
            "The cluster configuration file. (default: the file last applied to the cluster given with -c)", valueName: "file"),
        completion: .file(extensions: ["yaml", "yml"]))
    var file: String?

    @Option(help: ArgumentHelp("A file with the password for the servers.", valueName: "file"))
    var passwordFile: String?

    @Flag(help: "End the bypass as soon as the cluster has caught up, and wait until then.")
    var end = false

    @Option(
        help: ArgumentHelp("Maximum time to wait with --end, such as 30s, 5m, 1h. (default: 10m)", valueName: "time"),
        transform: WaitTime.init(typed:))
    var timeout: WaitTime?

    func validate() throws {
        _ = try logins()
        guard duration?.seconds ?? 0 <= Maintenance.maxSeconds else { throw ValidationError("--for must be at most 7d") }
        guard reason?.utf8.count ?? 0 <= Maintenance.maxReasonBytes else {
            throw ValidationError("--reason must be at most \(Maintenance.maxReasonBytes) bytes")
        }
        guard !end || urls.isEmpty && duration == nil && !force else {
            throw ValidationError("--end cannot be used with URLs, --for or --force")
        }
        guard end || timeout == nil else { throw ValidationError("--timeout needs --end") }
    }

    /// The error does not repeat the text, which may contain a password.
    private func logins() throws(ValidationError) -> [BypassJob.Login] {
        var logins: [BypassJob.Login] = []
        for text in urls {
            let url: MySQLURL
            do { url = try MySQLURL(parsing: text) } catch { throw ValidationError(error.reason) }
            logins.append(BypassJob.Login(name: "\(HostPort(host: url.host, port: url.port))", url: url, passwordFile: passwordFile))
        }
        return logins
    }

    func run() async throws {
        try await exitAfter { () async throws(ToolError) in
            let cluster = try file.map { (path) throws(ToolError) in try ClusterFile(reading: path) }
            var access: ClusterAccess
            if let cluster { access = try cluster.access(with: connection) } else { access = try ClusterAccess(connection) }
            access.name = access.name ?? cluster?.name
            guard !end else {
                return try await access.connect(logLevel: connection.logLevel) { client async throws(ToolError) in try await run(client) }
            }
            let described = cluster ?? ClusterFile(describing: access, connection)
            let servers = BypassJob.Servers(
                named: (try? logins()) ?? [], listed: described?.logins(passwordFile: passwordFile) ?? [],
                passwordFile: passwordFile ?? access.passwordFile, invocation: invocation(access, clusterFile: described?.path))
            if urls.isEmpty, access.isDefault, let name = access.knownNames.first {
                throw ToolError(.usage, "no cluster was specified", hint: "specify one, as in kingbus-ctl -c \(name) bypass")
            }
            // A node that nobody has named may belong to another cluster than the URLs.
            if !urls.isEmpty, access.isDefault { access.endpoints = [] }
            // The usual question for the cluster's name would wait for silent nodes.
            return try await AdminClient.with(
                access.endpoints, token: try access.tokenFile.map(SecretFile.read), authority: access.authority, tool: "kingbus-ctl",
                logLevel: connection.logLevel, timeout: .seconds(30)
            ) { [name = access.name] client async throws(ToolError) in
                if let name { client.require(cluster: name) }
                Confirmation.cluster.withLock { $0 = name }
                var request = BypassRequest()
                (request.reason, request.duration, request.force) = (reason, duration, force)
                let dialogue = connection.dialogue(with: confirmation)
                try await BypassJob(request, servers: servers, client, dialogue: dialogue).run(in: dialogue)
                return CtlOutcome.success
            }
        }
    }

    private func invocation(_ access: ClusterAccess, clusterFile: String?) -> BypassJob.Invocation {
        func words(_ options: KeyValuePairs<String, String?>) -> [String] {
            options.flatMap { name, value in value.map { [name, $0] } ?? [] }
        }
        // Other commands have no --file, so they get what the file has given.
        let (admin, token, authority) =
            file == nil
            ? (connection.admin, connection.tokenFile, connection.tlsCa)
            : (access.endpoints.joined(separator: ","), access.tokenFile, access.authority)
        let flags = [("--force", force), ("--dry-run", confirmation.dryRun), ("--yes", confirmation.yes)].filter(\.1).map(\.0)
        return BypassJob.Invocation(
            connection: words(["-c": connection.cluster, "--admin": admin, "--token-file": token, "--tls-ca": authority]),
            options: words(["--file": file, "--for": duration.map { "\($0.seconds)s" }, "--reason": reason]) + flags,
            passwordFile: passwordFile, clusterFile: clusterFile)
    }

    /// `--end`.
    func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        let dialogue = connection.dialogue(with: confirmation)
        guard try dialogue.allows("Ends the bypass once the cluster has caught up; commits then need its ACK again", needsYes: false) else {
            return .success
        }
        let answer = try await client.request(API.endBypass)
        guard let server = try answer.decoded().server else {
            try print(answer) { "no bypass is active\n" }
            return .success
        }
        report("waiting until the cluster has caught up")
        let deadline = Deadline(after: timeout?.duration ?? .seconds(600), pollingEvery: .milliseconds(250))
        while await deadline.pause() {
            let status: StatusAnswer
            do { status = try await client.call(API.status) } catch {
                guard error.has(.membersTooOld) else { continue }
                throw ToolError(.failure, "the bypass ends once the cluster has caught up, but that cannot be checked: \(error.message)")
            }
            guard status.hasLeader, !status.alerts.contains(where: { $0.has(.bypass) }) else { continue }
            try print(answer) { "the bypass has ended; commits on \(server) wait for the cluster's ACK again\n" }
            return .success
        }
        throw ToolError(
            .timedOut, "the cluster has not caught up yet; the bypass ends automatically when it does", hint: "see kingbus-ctl status")
    }
}
