import ArgumentParser
import ClusterAPI
import Common
import MySQLWire

extension UpstreamCommand {
    struct Switch: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Switch the upstream to another server after comparing GTID sets.",
            discussion: """
                The new server must have all transactions that Kingbus has, and no errant transactions. Otherwise the command prints the \
                difference and changes nothing, unless you accept the difference with --force. If the new server is still receiving \
                transactions, the command first gives it a few seconds to catch up. The new server replaces all configured upstream \
                servers, and the command waits until the cluster reads from it.

                Even with --force, a server is refused if replicas would miss transactions. That is the case if the server has different \
                transactions under the same GTIDs, has lost its own transactions, or has purged transactions that Kingbus is missing.

                The password is taken from the same places as for upstream set.

                EXAMPLES
                  kingbus-ctl upstream switch mysql://repl@db2:3306

                EXIT CODES
                  0 the cluster reads from the new server, 1 refused, 75 timed out, 77 permission denied
                """
        )

        private static let pollInterval = Duration.milliseconds(200)

        @OptionGroup var connection: ConnectionOptions

        @Argument(help: ArgumentHelp("The server, as mysql://user@host:port?ssl-mode=required.", valueName: "url"))
        var url: String

        @Option(help: ArgumentHelp("A file with the user's password.", valueName: "file"))
        var passwordFile: String?

        @Flag(
            help: """
                Accept a server that is missing transactions that Kingbus has, or has extra transactions, which all replicas will receive.
                """)
        var force = false

        @Option(
            help: ArgumentHelp("Maximum time to wait, such as 500ms, 30s, 5m, 1h. (default: 60s)", valueName: "time"),
            transform: WaitTime.init(typed:))
        var timeout: WaitTime?

        func validate() throws {
            do throws(ToolError) { _ = try UpstreamURLs(parsing: [url]) } catch { throw ValidationError(error.description) }
        }

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let server = try UpstreamURLs(parsing: [url])
            let current = try await client.call(API.upstream)
            let change = UpstreamSwitch(
                url: server.urls[0], password: try server.password(file: passwordFile, connection.logLevel), version: current.version,
                force: force ? true : nil)
            let deadline = ContinuousClock.now + (timeout?.duration ?? .seconds(60))
            try await send(change, client, until: deadline)
            let address = try await waitForPull(from: change.url, client, until: deadline)
            try print(try await client.request(API.upstream)) { "the cluster reads from \(address)\n" }
            return .success
        }

        /// Repeats the request as long as the new server is behind. Because of the version in the request, the change cannot be made twice.
        private func send(_ change: UpstreamSwitch, _ client: AdminClient, until deadline: ContinuousClock.Instant)
            async throws(ToolError)
        {
            while true {
                do throws(ToolError) {
                    try await client.request(API.switchUpstream, change)
                    return
                } catch { guard error.code == .timedOut, .now < deadline else { throw error } }
                try? await Task.sleep(for: Self.pollInterval)
            }
        }

        /// - Returns: the address that the cluster reads from.
        private func waitForPull(
            from url: String, _ client: AdminClient, until deadline: ContinuousClock.Instant
        ) async throws(ToolError) -> HostPort {
            let wanted = (try? MySQLURL(parsing: url)).map { HostPort(host: $0.host, port: $0.port) }
            while true {
                let upstream = try await client.call(API.status).upstream
                let address = upstream.host.map { HostPort(host: $0, port: upstream.port ?? MySQLURL.defaultPort) }
                if let address, address == wanted, upstream.state == .running { return address }
                guard .now < deadline else {
                    throw ToolError(
                        .timedOut, "the upstream was changed, but reading has not started yet: \(upstream.reason ?? "\(upstream.state)")",
                        hint: "check the progress with kingbus-ctl status")
                }
                try? await Task.sleep(for: Self.pollInterval)
            }
        }
    }
}
