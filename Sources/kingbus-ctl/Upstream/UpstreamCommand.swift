import ArgumentParser
import ClusterAPI
import Common
import Job
import LogFormat

struct UpstreamCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "upstream",
        abstract: "Show or change the MySQL server that the cluster reads the binlog from.",
        subcommands: [Show.self, Set.self, Switch.self, Start.self, Stop.self, Skip.self, Acknowledge.self]
    )

    struct Show: CtlCommand {
        static let configuration = CommandConfiguration(abstract: "Show the upstream and the state of the connection to it.")

        @OptionGroup var connection: ConnectionOptions

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let answer = try await client.request(API.upstream)
            try print(answer) { () throws(ToolError) in try JSONRows.text(answer.raw.body) }
            return .success
        }
    }

    struct Set: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Set the upstream server and optional fallback servers.",
            discussion: """
                Kingbus reads from the first usable server. A server is not usable if it does not respond, is missing transactions that \
                Kingbus has, or replicates from Kingbus.

                A URL accepts the MySQL client options ssl-mode and ssl-ca, and ssl-cert with ssl-key for an account that requires a \
                client certificate. Each node reads these files from the same paths on its own disk before each connection.

                The password is read from --password-file, then from the environment (KINGBUS_UPSTREAM_PASSWORD or MYSQL_PWD); otherwise \
                the command prompts for it. If an upstream is already set, the command asks for confirmation before replacing it.

                If Kingbus is currently reading from a server, the command first tests the new servers. If no new server is usable or \
                about to catch up, the upstream is left unchanged, and the error lists the reasons.

                EXAMPLES
                  kingbus-ctl upstream set mysql://repl@db1:3306
                  kingbus-ctl upstream set 'mysql://repl@db1?ssl-mode=required' mysql://repl@db2 --password-file repl.password --yes
                """
        )

        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var confirmation: Confirmation

        @Argument(
            help: ArgumentHelp("Servers, as mysql://user@host:port?ssl-mode=required. They are tried in this order.", valueName: "url"))
        var urls: [String]

        @Option(help: ArgumentHelp("A file with the user's password.", valueName: "file"))
        var passwordFile: String?

        @Flag(help: "Replace the upstream even if none of the new servers is currently usable, and accept certificates of new issuers.")
        var force = false

        func validate() throws {
            do throws(ToolError) { _ = try UpstreamURLs(parsing: urls) } catch { throw ValidationError(error.description) }
        }

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let candidates = try UpstreamURLs(parsing: urls)
            let current = try await client.call(API.upstream)
            let list = candidates.urls.joined(separator: ", ")
            if !current.urls.isEmpty {
                let change = "Replaces the upstream \(current.urls.joined(separator: ", ")) with \(list)"
                guard try connection.dialogue(with: confirmation).allows(change) else { return .success }
            } else if confirmation.dryRun {
                _ = try connection.dialogue(with: confirmation).allows("Sets the upstream to \(list)")
                return .success
            }
            let change = UpstreamChange(
                urls: candidates.urls, password: try candidates.password(file: passwordFile, connection.logLevel), version: current.version,
                force: force ? true : nil)
            let answer = try await client.request(API.setUpstream, change)
            try print(answer) { "upstream set: \(list)\n" }
            return .success
        }
    }

    struct Start: CtlCommand {
        static let configuration = CommandConfiguration(abstract: "Resume reading from the upstream.")

        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var confirmation: Confirmation

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            // The next dump begins after a transaction without a GTID. Any other start loses nothing, and needs no consent.
            let skips = try await client.call(API.status).alerts.contains { $0.has(.upstreamAnonymousTransaction) }
            if skips || confirmation.dryRun {
                let loss = "Skips a transaction without a GTID; the cluster log and its replicas will never get it"
                guard try connection.dialogue(with: confirmation).allows(skips ? loss : "Resumes reading from the upstream") else {
                    return .success
                }
            }
            try print(try await client.request(API.startUpstream)) { "upstream started\n" }
            return .success
        }
    }

    struct Acknowledge: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Enable or disable sending semi-sync ACKs to the upstream.",
            discussion: """
                If its upstream has other semi-sync replicas, a new cluster is listen-only: it reads the binlog but sends no ACKs. With \
                ACKs on, the cluster's ACK alone is enough to confirm a commit, so the other replicas may not have received that commit. \
                servers add also enables ACKs.

                EXAMPLES
                  kingbus-ctl upstream acknowledge on
                """
        )

        enum Switch: String, ExpressibleByArgument, CaseIterable { case on, off }

        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var confirmation: Confirmation

        @Argument(help: "on or off.")
        var state: Switch

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let change =
                state == .on
                ? "Enables semi-sync ACKs; the upstream then confirms commits to clients even if its other replicas do not have them"
                : "Disables semi-sync ACKs; commits then wait for the upstream's other semi-sync replicas, even if there are none"
            guard try connection.dialogue(with: confirmation).allows(change) else { return .success }
            try print(try await client.request(API.setAcknowledging, AcknowledgeChange(enabled: state == .on))) {
                state == .on ? "the cluster acknowledges commits\n" : "the cluster is listen-only and sends no semi-sync ACKs\n"
            }
            return .success
        }
    }

    struct Skip: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Skip transactions that are no longer available from any server.",
            discussion: """
                Use this command if the upstream has purged transactions that Kingbus never received. This happens after SET GLOBAL \
                gtid_purged = '+…', which is part of restored SQL dumps. Kingbus then treats the transactions as executed and purged, and \
                continues with the next ones. On a replica that does not have them, also run SET GLOBAL gtid_purged = '+…'.

                EXAMPLES
                  kingbus-ctl upstream skip --gtid 11111111-1111-1111-1111-111111111111:1-50
                """
        )

        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var confirmation: Confirmation

        @Option(help: ArgumentHelp("The transactions, as a GTID set.", valueName: "set"))
        var gtid: String

        @Flag(help: "Accept the gap even if no upstream server reports the transactions as purged. Needs no --yes.")
        var force = false

        func validate() throws {
            guard try !GTIDSet(typed: gtid).isEmpty else { throw ValidationError("--gtid is an empty set") }
        }

        /// Whether to go on.
        ///
        /// - Throws: if the user declines, or cannot be asked.
        func propose(in dialogue: Dialogue) throws(ToolError) -> Bool {
            var dialogue = dialogue
            (dialogue.isDryRun, dialogue.isConfirmed) = (confirmation.dryRun, confirmation.yes || force)
            return try dialogue.allows("Skips \(Wording.brief(gtid)); the cluster log and its replicas will never get these transactions")
        }

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            guard try propose(in: connection.dialogue) else { return .success }
            let answer = try await client.request(API.skipTransactions, UpstreamSkip(gtidSet: gtid.asTypedGTIDSet, force: force))
            try print(answer) { "skipped: \(gtid)\n" }
            return .success
        }
    }

    struct Stop: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Stop reading from the upstream until you start it again.",
            discussion: """
                Replicas receive no new transactions in the meantime. With semi-sync, commits on the upstream block waiting for an ACK.
                """
        )

        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var confirmation: Confirmation

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let isAwaited = try await client.call(API.status).upstream.semiSync
            let change =
                "Stops reading from the upstream; replicas get no new transactions"
                + (isAwaited ? ", and all commits on the primary block" : "")
            guard try connection.dialogue(with: confirmation).allows(change) else { return .success }
            try print(try await client.request(API.stopUpstream)) { "upstream stopped\n" }
            return .success
        }
    }
}
