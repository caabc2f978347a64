import ArgumentParser
import ClusterAPI
import ClusterSetup
import Common
import Job

struct ServersCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "servers",
        abstract: "Manage the MySQL servers that take part in failover.",
        discussion: """
            Register the current primary first, then its replicas.

            EXAMPLES
              kingbus-ctl servers add db1 mysql://kingbus@db1
              kingbus-ctl servers add db2 mysql://kingbus@db2 --priority 50
              kingbus-ctl servers add db4 mysql://kingbus@db4 --clone --login root
              kingbus-ctl servers list
            """,
        subcommands: [List.self, Add.self, Remove.self, Rejoin.self, ErrantCommand.self, AdoptCommand.self, TrimCommand.self]
    )

    struct List: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Show the registered servers and their problems.",
            discussion: """
                ROLE is primary, replica, left (a former primary that is not replicating yet) or gone (unreachable from all nodes). LAG \
                and the problems are as seen by the node that responds. ROWS shows whether a replica has the primary's rows; kingbus-ctl \
                verify --rows has the details.
                """
        )

        @OptionGroup var connection: ConnectionOptions

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let answer = try await client.request(API.servers)
            try print(answer) { () throws(ToolError) in
                var servers = try answer.decoded()
                if servers.automatic, !answer.hasLeader { servers.paused = "the cluster has no leader" }
                return servers.text.naming(cluster: connection.cluster)
            }
            return .success
        }
    }

    struct Remove: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Unregister a MySQL server.",
            discussion: """
                Kingbus reverts the settings that it persisted on the server, and prints what remains. A replica keeps replicating from \
                the nodes. A former primary that has not rejoined as a replica still starts read-only.

                The primary can be removed only if it is the last server. The cluster then continues to read from it, and its commits \
                still wait for the cluster's ACK. Load balancers that poll the nodes stop routing to a removed server.

                To stop using Kingbus altogether, see kingbus-ctl leave.

                EXAMPLES
                  kingbus-ctl servers remove db3
                """
        )

        @OptionGroup var connection: ConnectionOptions

        @Flag(
            help:
                "Do not ask for confirmation. The command asks for a suspect server and for the primary; without a terminal, these need --yes."
        )
        var yes = false

        @Argument(help: "The server.")
        var name: String

        /// What the user must confirm; nil for nothing.
        static func risk(ofRemoving server: ServerStatus, isLast: Bool) -> String? {
            let name = server.name
            let risks: [String] = [
                server.isSuspect == true ? "\(name) may be missing rows; add it again only with --clone" : nil,
                isLast
                    ? "Load balancers that poll the nodes will stop routing to \(name), and its commits will still wait for the cluster"
                    : nil,
            ].compactMap(\.self)
            return risks.isEmpty ? nil : risks.joined(separator: ". ")
        }

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let servers = try await client.call(API.servers).servers
            guard let server = servers.first(where: { $0.name == name }) else {
                throw ToolError(.failure, "there is no server '\(name)'", hint: "kingbus-ctl servers list shows all servers")
            }
            var dialogue = connection.dialogue
            dialogue.isConfirmed = yes
            if let risk = Self.risk(ofRemoving: server, isLast: servers.count == 1) { _ = try dialogue.allows(risk) }
            let notes = try await client.remove(server, isLast: servers.count == 1)
            try print(try await client.request(API.servers)) {
                "\(client.clusterName.map { "\($0): " } ?? "")\(name) removed\n" + notes.map { $0 + "\n" }.joined()
            }
            return .success
        }
    }

    struct Rejoin: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Let a held server replicate again, or accept a server that may be missing rows.",
            discussion: """
                A held server is one whose data may have diverged. It does not replicate until an operator acts; kingbus-ctl servers list \
                shows why. The command saves the server's errant transactions to a file and rolls them back on that server.

                A suspect server crashed while running with non-durable settings, and may be missing rows. With this command you accept \
                that risk: the server receives read connections again and can be promoted. The safe alternative is to re-clone it with \
                servers add --clone.

                The command also accepts a server whose rows differ from the primary's, or that has had a replication filter. It lists \
                the tables first, and repairs nothing. If you accept the primary, its rows become the reference for the replicas.

                EXAMPLES
                  kingbus-ctl servers rejoin db1
                  kingbus-ctl servers rejoin db1 --yes
                """
        )

        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var confirmation: Confirmation

        @Argument(help: "The server.")
        var name: String

        /// The rollback at a held server does not give up its rows, too. That takes another run.
        private static func findingsToAccept(at server: ServerStatus) -> [String]? { server.standing == .held ? nil : server.rowFindings }

        /// Whether to go on.
        ///
        /// - Throws: if the user declines, or cannot be asked.
        func propose(for server: ServerStatus? = nil, in dialogue: Dialogue) throws(ToolError) -> Bool {
            var dialogue = dialogue
            (dialogue.isDryRun, dialogue.isConfirmed) = (confirmation.dryRun, confirmation.yes)
            var changes: [String] = []
            if let findings = server.flatMap(Self.findingsToAccept) {
                changes.append("Accepts \(name) WITH MISSING OR DIFFERENT ROWS (\(findings.joined(separator: "; ")))")
            }
            if server?.isSuspect == true {
                changes.append(
                    "Puts \(name) back in service, ALTHOUGH IT MAY BE MISSING ROWS. If it is also held (kept from replicating), "
                        + "rolls back its errant transactions")
            } else if changes.isEmpty {
                changes.append(
                    "If \(name) is held (kept from replicating), rolls back its errant transactions and resumes replication. "
                        + "ROWS THAT IT HAS SKIPPED OR LOST STAY MISSING")
            }
            return try dialogue.allows(changes.joined(separator: ". "))
        }

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let known = try await client.call(API.servers).servers.first { $0.name == name }
            if known == nil { throw ToolError(.failure, "no server '\(name)' is registered", apiCode: .unknownServer) }
            guard try propose(for: known, in: connection.dialogue) else { return .success }
            let answer = try await client.request(
                API.rejoinServer(name), ServerAcceptance(rowFindings: known.flatMap(Self.findingsToAccept)))
            let server = try answer.decoded().servers.first { $0.name == name }
            guard server?.isSuspect != true else {
                throw ToolError(.failure, "Kingbus has not yet determined whether \(name) crashed", hint: "try again in a few seconds")
            }
            // A server that was held or suspect has made progress even if it keeps a mark.
            if let findings = server?.rowFindings, known?.standing != .held, known?.isSuspect != true {
                throw ToolError(
                    .failure, "\(name) is still marked: \(findings.joined(separator: "; "))",
                    hint: "the server must respond, and have no replication filter; unlisted tables are listed by the next comparison. "
                        + "Then run the command again")
            }
            try print(answer) {
                if known?.isSuspect == true { return "\(name) is no longer suspect; any rows that it lost are still missing\n" }
                if known?.rowFindings != nil, known?.standing != .held { return "\(name) is accepted; its rows were not repaired\n" }
                guard server?.standing != .member else { return "\(name) is replicating, or is the primary\n" }
                guard server?.version == nil else { return "\(name) is being prepared to replicate (see kingbus-ctl servers list)\n" }
                return "\(name) is allowed to rejoin, but it does not respond; if it was reinstalled, use servers add --clone\n"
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
        var columns = ServerTable.optionalColumns(for: servers)
        // Its cells have several words, so it is the last column: scripts count the words before it.
        if servers.contains(where: { $0.rows != nil }) { columns.append(("ROWS", { $0.rows?.text })) }
        var table = Table(["SERVER", "ADDRESS", "ROLE", "PRIORITY", "VERSION", "LAG", "REACHED BY"] + columns.map(\.title))
        for server in servers {
            table.add(
                [
                    server.name, server.address, "\(server.shownRole)\(server.isSuspect == true ? " (suspect)" : "")", "\(server.priority)",
                    server.version ?? Wording.absent,
                    server.lagSeconds.map { "\($0) s" } ?? Wording.absent,
                    server.reachedBy.isEmpty ? Wording.absent : server.reachedBy.joined(separator: ","),
                ] + columns.map { $0.cell(server) ?? Wording.absent })
        }
        var lines = ["", "automatic failover is \(automatic ? "on" : "off")" + (paused.map { ", but paused: \($0)" } ?? "")]
        if let server = servers.first(where: { $0.name == next }) {
            lines.append("\(server.name) would be promoted next: \(server.choice ?? "")")
        }
        lines += maintenance.map(\.line)
        if let waitsFor { lines.append("waiting for \(waitsFor)") }
        lines += ServerTable.lines(about: servers, \.problems)
        return table.text + lines.map { $0 + "\n" }.joined()
    }
}
