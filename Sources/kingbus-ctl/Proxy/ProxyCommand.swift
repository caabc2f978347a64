import ArgumentParser
import ClusterAPI
import ClusterSetup
import Common
import Job
import LogFormat
import Proxy
import Terminal

struct ProxyCommand: CtlCommand {
    static let configuration = CommandConfiguration(
        commandName: "proxy",
        abstract: "Route application connections to the primary and the replicas, following failovers.",
        discussion: """
            Run the proxy on each application host. It forwards TCP traffic unchanged, so TLS and authentication stay between the client \
            and MySQL. In a switchover, it pauses write connections before the primary becomes read-only. When Kingbus stops acknowledging \
            a primary, the proxy closes the connections to it, and new connections wait for the next primary. If no node responds, the \
            proxy keeps using the last known primary, until the MySQL servers prove that it was replaced. The read token is \
            sufficient.

            EXAMPLES
              sudo kingbus-node install client.bundle
              sudo systemctl enable --now kingbus-proxy@shop
              kingbus-ctl -c blog proxy --writers 127.0.0.1:6456 --readers 127.0.0.1:6457
            """
    )

    @OptionGroup var connection: ConnectionOptions

    @Option(help: ArgumentHelp("The listen address for write connections, which go to the primary.", valueName: "host:port"))
    var writers = "127.0.0.1:6446"

    @Option(
        help: ArgumentHelp(
            """
            The listen address for read connections, which go to the replica with the fewest connections, or to the primary if no replica \
            is eligible.
            """,
            valueName: "host:port"))
    var readers = "127.0.0.1:6447"

    @Option(
        help: ArgumentHelp("A replica that lags by more than this gets no new connections. (default: 5s)", valueName: "time"),
        transform: WaitTime.init(typed:))
    var maxLag: WaitTime?

    @Option(
        help: ArgumentHelp(
            "How long a new connection waits for a primary before it gets a MySQL error. (default: 10s)", valueName: "time"),
        transform: WaitTime.init(typed:))
    var wait: WaitTime?

    @Option(help: ArgumentHelp("Prefer the replicas in this zone or region.", valueName: "name"))
    var zone: String?

    @Flag(
        help: """
            Send all read connections to one replica while it is eligible. Drivers need this to cancel a query through a second \
            connection.
            """)
    var oneReplica = false

    @Option(
        help: ArgumentHelp(
            "The file that stores the last known primary across restarts. (default: one per cluster in ~/.local/state/kingbus)",
            valueName: "file"))
    var stateFile: String?

    var runsUntilStopped: Bool { true }

    func validate() throws {
        do throws(ToolError) { _ = (try Self.address(writers, of: "--writers"), try Self.address(readers, of: "--readers")) } catch {
            throw ValidationError(error.description)
        }
        guard zone.map({ !$0.isEmpty && RegisteredServer.isName($0) }) != false else {
            throw ValidationError("a zone name must have \(RegisteredServer.nameRule)")
        }
    }

    func run() async throws {
        try await exitAfter { () async throws(ToolError) in
            let access = try ClusterAccess(connection)
            return try await AdminClient.with(
                access.endpoints, token: try access.tokenFile.map(SecretFile.read), authority: access.authority, tool: "kingbus-ctl",
                logLevel: connection.logLevel
            ) { client async throws(ToolError) in
                // With a name, no silent node delays the opening of the ports.
                if let name = access.name { client.require(cluster: name) } else { try await client.identify(named: nil) }
                let watch = Task { await follow(access, with: client) }
                defer { watch.cancel() }
                do throws(ToolError) { return try await run(client) } catch { throw access.explained(error) }
            }
        }
    }

    func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
        let statePath = if let stateFile { stateFile } else { try Self.defaultStateFile(for: ClusterAccess(connection)) }
        let service = ProxyService(
            writers: try Self.address(writers, of: "--writers"), readers: try Self.address(readers, of: "--readers"),
            maxLag: maxLag?.duration ?? .seconds(5), zone: zone, keepsOneReplica: oneReplica, wait: wait?.duration ?? .seconds(10),
            statePath: statePath, logLevel: connection.logLevel)
        try await service.run(client)
        return .success
    }

    /// Takes other nodes, a new token and a new CA from their files. A restart would cut the application's connections.
    private func follow(_ access: ClusterAccess, with client: AdminClient) async {
        func states() -> [FileState?] {
            [access.tokenFile, access.authority].map { $0.flatMap(FileState.init).flatMap { $0.isRegular ? $0 : nil } }
        }
        var used = states()
        while await Deadline.pause(for: .seconds(1)) {
            // A file that is missing or wrong for a moment changes nothing. Nor do nodes for which the token is not meant.
            if let new = try? ClusterAccess(connection), !new.isDefault, !new.isTokenWithheld, new.endpoints != client.endpoints {
                client.use(new.endpoints)
                report("the nodes are now \(new.endpoints.joined(separator: ", "))")
            }
            guard case let present = states(), exchange(&used, with: present) != present else { continue }
            do throws(ToolError) {
                try client.renew(token: try access.tokenFile.map(SecretFile.read))
                report("the token or the CA has changed and was reloaded")
            } catch { warn("the previous token and CA remain in use: \(error)") }
        }
    }

    private static func address(_ text: String, of option: String) throws(ToolError) -> HostPort {
        guard !text.contains("/") else {
            throw ToolError(
                .usage, "\(option) cannot be a Unix socket: clients treat sockets as secure and would send passwords in cleartext")
        }
        guard let address = HostPort(parsing: text) else { throw ToolError(.usage, "\(option) must be an address such as 127.0.0.1:6446") }
        return address
    }

    /// The name does not depend on an answer, because the file is needed if no node answers.
    static func defaultStateFile(for access: ClusterAccess, environment: Environment = Environment()) throws(ToolError) -> String {
        // The XDG specification ignores relative paths.
        let folders = [environment["XDG_STATE_HOME"], environment["HOME"].flatMap { $0.isEmpty ? nil : $0 + "/.local/state" }]
        guard let folder = folders.compactMap(\.self).first(where: { $0.hasPrefix("/") }) else {
            throw ToolError(.usage, "there is no home directory for the proxy state file", hint: "specify a file with --state-file")
        }
        let name = access.name ?? access.endpoints.min()?.split(separator: "/").last.map(String.init) ?? ""
        return "\(folder)/kingbus/proxy-\(name).json"
    }
}
