import ArgumentParser
import ClusterAPI
import Common

struct ServersCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "servers",
        abstract: "Shows or changes the MySQL servers among which the cluster chooses the primary.",
        discussion: """
            Register the present primary first, and then its replicas.

            EXAMPLES
              kingbus-ctl servers add db1 mysql://kingbus@db1
              kingbus-ctl servers add db2 mysql://kingbus@db2 --priority 50
              kingbus-ctl servers list
            """,
        subcommands: [List.self, Add.self, Remove.self, Rejoin.self, ErrantCommand.self, AdoptCommand.self, TrimCommand.self]
    )

    struct List: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Shows the servers, and what is wrong with them.",
            discussion: """
                ROLE is primary, replica, left (it was the primary and does not replicate again yet) or gone (no node reaches it). LAG and the \
                problems are what the node that answers knows.
                """
        )

        @OptionGroup var connection: ConnectionOptions

        func run(_ client: AdminClient) async throws(ClusterError) -> CtlOutcome {
            let answer = try await client.get("/v1/servers")
            try print(answer) { () throws(ClusterError) in try answer.decoded(ServersAnswer.self).text }
            return .success
        }
    }

    struct Add: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Registers a server, or changes the address, password, priority or zone of one.",
            discussion: """
                The leader asks the server whether it could become the primary, and refuses it if not. It also runs SET PERSIST_ONLY \
                super_read_only = ON there: after each restart, the server accepts no writes until Kingbus allows them. If the server is a \
                replica that waits for ACKs, that is switched off.

                The password is taken from the same places as for upstream set.

                EXAMPLES
                  kingbus-ctl servers add db1 mysql://kingbus@db1 --password-file kingbus.password
                  kingbus-ctl servers add reports mysql://kingbus@db9 --priority 0
                """
        )

        @OptionGroup var connection: ConnectionOptions

        @Argument(help: "A name for the server: letters, digits, and any of - _ .")
        var name: String

        @Argument(help: ArgumentHelp("The server, as mysql://user@host:port?ssl-mode=required.", valueName: "url"))
        var url: String

        @Option(
            help: ArgumentHelp(
                "Of the servers that can become the primary, the one with the highest number does; 0 for never. (default: 100)",
                valueName: "number"))
        var priority: UInt64?

        @Option(
            help: ArgumentHelp(
                "Where the server runs, such as a data centre. Servers in the primary's zone come before others, whatever their priority. An empty text removes it.",
                valueName: "name"))
        var zone: String?

        @Option(help: ArgumentHelp("A file with the user's password.", valueName: "file"))
        var passwordFile: String?

        func validate() throws {
            do throws(ClusterError) { _ = try UpstreamURLs(parsing: [url]) } catch { throw ValidationError(error.description) }
        }

        func run(_ client: AdminClient) async throws(ClusterError) -> CtlOutcome {
            let server = try UpstreamURLs(parsing: [url])
            var addition = ServerAddition(
                name: name, url: server.urls[0], password: try server.password(file: passwordFile, connection.logLevel), priority: priority)
            addition.zone = zone
            let answer = try await client.post("/v1/servers", addition)
            try print(answer) { () throws(ClusterError) in
                let problems = try answer.decoded(ServersAnswer.self).servers.first { $0.name == name }?.problems ?? []
                return "\(name) is registered\n" + problems.map { "to do: \($0)\n" }.joined()
            }
            return .success
        }
    }

    struct Remove: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Removes a server from the list.",
            discussion: """
                The server itself is not changed: it still starts read-only, and the primary also without replicating. To end that, run there \
                RESET PERSIST super_read_only, and RESET PERSIST IF EXISTS skip_replica_start.

                The primary can only be removed as the last server. The cluster then continues to read from it. After a restart, its commits \
                wait for the cluster only if you have run SET PERSIST rpl_semi_sync_source_enabled = ON there.

                EXAMPLES
                  kingbus-ctl servers remove db3
                """
        )

        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var confirmation: NoConfirmation

        @Argument(help: "The server.")
        var name: String

        func run(_ client: AdminClient) async throws(ClusterError) -> CtlOutcome {
            let servers = try await client.get("/v1/servers").decoded(ServersAnswer.self).servers
            guard servers.contains(where: { $0.name == name }) else {
                throw ClusterError(.failure, "there is no server '\(name)'", hint: "kingbus-ctl servers list shows all servers")
            }
            let answer = try await client.delete("/v1/servers/\(AdminClient.encoded(pathPart: name))")
            try print(answer) {
                let waiting =
                    "its commits wait for the cluster after a restart only if you run there: SET PERSIST rpl_semi_sync_source_enabled = ON"
                return "\(name) removed; after a restart it is still read-only, until you run there: RESET PERSIST super_read_only\n"
                    + (servers.count == 1 ? waiting + "\n" : "")
                    + (servers.contains { $0.name == name && $0.standing != .member }
                        ? "it was not back as a replica yet, so its offline mode may be on and its events off; a restart of it ends both\n"
                        : "")
            }
            return .success
        }
    }

    struct Rejoin: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Lets a former primary replicate again that waits for a person's decision.",
            discussion: """
                kingbus-ctl servers list shows what it waits for. Transactions that only this server has are saved in a file and undone there.

                EXAMPLES
                  kingbus-ctl servers rejoin db1
                """
        )

        @OptionGroup var connection: ConnectionOptions

        @Argument(help: "The server.")
        var name: String

        func run(_ client: AdminClient) async throws(ClusterError) -> CtlOutcome {
            let answer = try await client.post("/v1/servers/\(AdminClient.encoded(pathPart: name))/rejoin")
            try print(answer) { () throws(ClusterError) in
                try answer.decoded(ServersAnswer.self).servers.first { $0.name == name }?.standing == .member
                    ? "\(name) replicates, or is the primary\n" : "\(name) is being prepared to replicate (see kingbus-ctl servers list)\n"
            }
            return .success
        }
    }
}

extension ServersAnswer {
    var text: String {
        guard !servers.isEmpty else {
            return "no MySQL server is registered\nregister the primary first: kingbus-ctl servers add NAME URL\n"
        }
        let hasZones = servers.contains { $0.zone != nil }
        var table = Table(["SERVER", "ADDRESS", "ROLE", "PRIORITY", "VERSION", "LAG", "REACHED BY"] + (hasZones ? ["ZONE"] : []))
        for server in servers {
            table.add(
                [
                    server.name, server.address, "\(server.shownRole)", "\(server.priority)", server.version ?? Wording.absent,
                    server.lagSeconds.map { "\($0) s" } ?? Wording.absent,
                    server.reachedBy.isEmpty ? Wording.absent : server.reachedBy.joined(separator: ","),
                ] + (hasZones ? [server.zone ?? Wording.absent] : []))
        }
        var lines = ["", "automatic failover is \(automatic ? "on" : "off")" + (paused.map { ", but paused: \($0)" } ?? "")]
        if let server = servers.first(where: { $0.name == next }) { lines.append("\(server.name) would be next: \(server.choice ?? "")") }
        lines += (maintenance ?? []).map(\.line)
        if let waitsFor { lines.append("waiting for \(waitsFor)") }
        for server in servers { lines += server.problems.map { "\(server.name): \($0)" } }
        return table.text + lines.map { $0 + "\n" }.joined()
    }
}
