import ArgumentParser
import ClusterAPI
import Common
import Job

struct UpstreamCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "upstream",
        abstract: "Shows or changes the MySQL server that the cluster reads the binlog from.",
        subcommands: [Show.self, Set.self, Switch.self, Start.self, Stop.self, Skip.self, Acknowledge.self]
    )

    struct Show: CtlCommand {
        static let configuration = CommandConfiguration(abstract: "Shows the upstream and the state of the connection to it.")

        @OptionGroup var connection: ConnectionOptions

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let answer = try await client.request(API.upstream)
            try print(answer) { () throws(ToolError) in try JSONRows.text(answer.raw.body) }
            return .success
        }
    }

    struct Set: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Sets the upstream, and other servers to use if it fails.",
            discussion: """
                Kingbus reads from the first server that it can use. It cannot use a server that does not answer, lacks transactions that \
                Kingbus has, or replicates from Kingbus.

                A URL takes the options of MySQL's clients: ssl-mode, ssl-ca, and ssl-cert with ssl-key for an account that requires a \
                client certificate. Each node reads these files from its own disk, under the same paths, before each connection.

                The password is taken from --password-file, else from the environment (KINGBUS_UPSTREAM_PASSWORD or MYSQL_PWD). Without \
                either, the command asks for it. If an upstream is set already, the command also asks before it replaces it.

                If Kingbus reads from a server now, the command first tries the new ones. If it can use none of them, and none will catch up \
                soon, the upstream stays as it is, and the error gives the reasons.

                EXAMPLES
                  kingbus-ctl upstream set mysql://repl@db1:3306
                  kingbus-ctl upstream set 'mysql://repl@db1?ssl-mode=required' mysql://repl@db2 --password-file repl.password --yes
                """
        )

        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var confirmation: Confirmation

        @Argument(
            help: ArgumentHelp("Servers, as mysql://user@host:port?ssl-mode=required. The first is tried first.", valueName: "url"))
        var urls: [String]

        @Option(help: ArgumentHelp("A file with the user's password.", valueName: "file"))
        var passwordFile: String?

        @Flag(help: "Replace the upstream even if none of the new servers can be read from now.")
        var force = false

        func validate() throws {
            do throws(ToolError) { _ = try UpstreamURLs(parsing: urls) } catch { throw ValidationError(error.description) }
        }

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let candidates = try UpstreamURLs(parsing: urls)
            let current = try await client.call(API.upstream)
            let list = candidates.urls.joined(separator: ", ")
            if !current.urls.isEmpty {
                let change = "Replaces the upstream \(current.urls.joined(separator: ", ")) by \(list)"
                guard try connection.dialogue(with: confirmation).allows(change) else { return .success }
            } else if confirmation.dryRun {
                _ = try connection.dialogue(with: confirmation).allows("Sets the upstream \(list)")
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
        static let configuration = CommandConfiguration(abstract: "Starts to read from the upstream again.")

        @OptionGroup var connection: ConnectionOptions

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            try print(try await client.request(API.startUpstream)) { "upstream started\n" }
            return .success
        }
    }

    struct Acknowledge: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Decides whether the cluster acknowledges the commits of a semi-synchronous upstream, or only listens.",
            discussion: """
                A new cluster only listens if its upstream has other semi-synchronous replicas. With on, one acknowledgement of the cluster is \
                enough for a commit, so these replicas may lack it. servers add also switches this on.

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
                ? "Acknowledges commits; the upstream then reports them although its other replicas may lack them"
                : "Acknowledges no more commits; they wait for the upstream's other semi-synchronous replicas, also if there are none"
            guard try connection.dialogue(with: confirmation).allows(change) else { return .success }
            try print(try await client.request(API.setAcknowledging, AcknowledgeChange(enabled: state == .on))) {
                state == .on ? "the cluster acknowledges commits\n" : "the cluster only listens\n"
            }
            return .success
        }
    }

    struct Skip: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Continues without transactions that no server can send any more.",
            discussion: """
                Use this if the upstream has purged transactions that Kingbus never received. That happens after SET GLOBAL gtid_purged = \
                '+…', which restored dumps contain. Kingbus then counts the transactions as executed and purged, and continues with the \
                next ones. A replica that does not have them needs the same: SET GLOBAL gtid_purged = '+…'.

                EXAMPLES
                  kingbus-ctl upstream skip --gtid 11111111-1111-1111-1111-111111111111:1-50
                """
        )

        @OptionGroup var connection: ConnectionOptions

        @Option(help: ArgumentHelp("The transactions, as a GTID set.", valueName: "set"))
        var gtid: String

        @Flag(help: "Accept the gap even if no server of the upstream reports that it has purged the transactions.")
        var force = false

        func validate() throws {
            guard try !GTIDSet(typed: gtid).isEmpty else { throw ValidationError("--gtid is an empty set") }
        }

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let answer = try await client.request(API.skipTransactions, UpstreamSkip(gtidSet: gtid.asTypedGTIDSet, force: force))
            try print(answer) { "skipped: \(gtid)\n" }
            return .success
        }
    }

    struct Stop: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Stops reading from the upstream until you start it again.",
            discussion: """
                Replicas get no new transactions in the meantime. With semi-sync, clients of the upstream wait for an acknowledgement.
                """
        )

        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var confirmation: Confirmation

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let isAwaited = try await client.call(API.status).upstream.semiSync
            let change =
                "Stops reading from the upstream; replicas get no new transactions"
                + (isAwaited ? ", and all commits at the primary wait" : "")
            guard try connection.dialogue(with: confirmation).allows(change) else { return .success }
            try print(try await client.request(API.stopUpstream)) { "upstream stopped\n" }
            return .success
        }
    }
}
