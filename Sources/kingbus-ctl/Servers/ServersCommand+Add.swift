import ArgumentParser
import ClusterAPI
import ClusterSetup
import Common
import Job
import LogFormat
import MySQLClient
import MySQLWire

extension ServersCommand {
    struct Add: CtlCommand {
        static let configuration = CommandConfiguration(
            abstract: "Register a MySQL server, or change its address, password, priority or zone.",
            discussion: """
                The first server registered is the primary. From then on, ALL ITS COMMITS WAIT for a semi-sync ACK from a quorum of the \
                nodes, with no timeout. Each later server becomes read-only and replicates from the nodes. Missing plugins are installed; \
                no server is restarted. After a restart, a server is read-only until Kingbus makes it writable. kingbus-ctl leave reverts \
                all of this.

                The command prints the planned changes and prompts for confirmation on a terminal. Without a terminal, --yes is required \
                to repoint a replica or to install the semi-sync plugin.

                With --clone, the server is first cloned from a healthy replica, or from the primary if there is none. THIS DELETES ALL \
                ITS DATA AND ACCOUNTS and restarts it. Use --clone for a new server, to replace a dead server, or to rebuild a held server \
                (one that Kingbus has excluded because its data may have diverged).

                A registered server whose certificate has a new issuer gets no password until you confirm that with this command.

                The password is read from the same sources as for upstream set, or from the cluster's password-file. A URL without TLS \
                options inherits those of the server or the cluster.

                EXAMPLES
                  kingbus-ctl servers add db1 mysql://kingbus@db1 --password-file kingbus.password
                  kingbus-ctl servers add reports mysql://kingbus@db9 --priority 0 --dry-run
                  kingbus-ctl -c shop servers add db4 mysql://kingbus@db4 --clone --login root
                """
        )

        @OptionGroup var connection: ConnectionOptions

        @Argument(help: "A name for the server: letters, digits, and any of - _ .")
        var name: String

        @Argument(help: ArgumentHelp("The server, as mysql://user@host:port?ssl-mode=required.", valueName: "url"))
        var url: String

        @Option(
            help: ArgumentHelp(
                "Failover priority. The eligible server with the highest number is promoted; 0 means never. (default: 100)",
                valueName: "number"))
        var priority: UInt64?

        @Option(
            help: ArgumentHelp(
                """
                The server's location, such as a data center. Servers in the primary's zone are preferred for promotion, regardless of \
                priority. An empty value removes the zone.
                """,
                valueName: "name"))
        var zone: String?

        @Option(help: ArgumentHelp("A file with the user's password.", valueName: "file"))
        var passwordFile: String?

        @Flag(help: "First replace all data on the server with a clone of another server.")
        var clone = false

        @Flag(help: "With --clone: clone from the primary instead of a replica. Use this if the replicas are missing rows.")
        var fromPrimary = false

        @Flag(help: "With --clone: go on although the primary's rows differ, so that the server may have rows which the primary lacks.")
        var force = false

        @Option(
            help: ArgumentHelp(
                "With --clone: an administrator account on the server, if the user in the URL does not exist there yet.",
                valueName: "user"))
        var login: String?

        @Option(
            help: ArgumentHelp("A file with the password of --login. (default: MYSQL_PWD, ~/.my.cnf, or prompt)", valueName: "file"))
        var loginPasswordFile: String?

        @OptionGroup var confirmation: Confirmation

        func validate() throws {
            do throws(ToolError) { _ = try UpstreamURLs(parsing: [url]) } catch { throw ValidationError(error.description) }
            guard clone || login == nil else { throw ValidationError("--login needs --clone") }
            guard clone || !fromPrimary else { throw ValidationError("--from-primary needs --clone") }
            guard clone || !force else { throw ValidationError("--force needs --clone") }
            guard login != nil || loginPasswordFile == nil else { throw ValidationError("--login-password-file needs --login") }
        }

        func run(_ client: AdminClient) async throws(ToolError) -> CtlOutcome {
            let server = try UpstreamURLs(parsing: [url])
            let (status, registered) = (try await client.call(API.status), try await client.call(API.servers).servers)
            let known = registered.first { $0.name == name }
            var addition = ServerAddition(name: name, url: completedURL(known, status.tlsSettings), priority: priority)
            addition.password = try await password(for: server, known, status, client)
            addition.zone = zone
            let dialogue = connection.dialogue(with: confirmation)
            let answer: AdminClient.Reply<ServersAnswer>?
            if clone {
                answer = try await CloneJob(
                    addition, logins: logins(for: addition, registered), fromPrimary: fromPrimary, isForced: force, client,
                    dialogue: dialogue
                ).run(in: dialogue)
            } else {
                answer = try await AddServerJob(addition, client, dialogue: dialogue).run(in: dialogue)
            }
            guard let answer else { return .success }
            if let file = try? ClusterAccess(connection).passwordFile,
                let warning = IssuerFile(beside: file).update(with: try answer.decoded().servers)
            {
                warn(warning)
            }
            try print(answer.raw) { () throws(ToolError) in
                let problems = try answer.decoded().servers.first { $0.name == name }?.problems ?? []
                return "\(name) is registered\n" + problems.map { "to do: \($0)\n" }.joined()
            }
            return .success
        }

        /// The URL with the TLS of the cluster. One without any option for TLS also keeps those with which the server is registered.
        func completedURL(_ known: ServerStatus?, _ tls: TLSSettings) -> String {
            guard var completed = try? MySQLURL(parsing: url) else { return url }
            if !url.contains("ssl-"), let own = known.flatMap({ LinkTLS(ofURL: $0.url) }), LinkTLS(of: completed).isWeaker(than: own) {
                completed = completed.completed(by: own)
            }
            return completed.completed(by: tls.servers).withoutPassword
        }

        /// - Returns: nil if the leader is to use the stored one.
        private func password(for server: UpstreamURLs, _ known: ServerStatus?, _ status: StatusAnswer, _ client: AdminClient)
            async throws(ToolError) -> String?
        {
            // With --login, MYSQL_PWD is that user's password.
            let isGiven =
                passwordFile ?? server.password != nil
                || login == nil && Environment()["KINGBUS_UPSTREAM_PASSWORD"] ?? Environment()["MYSQL_PWD"] != nil
            guard !isGiven, let file = try ClusterAccess(connection).passwordFile else {
                return try server.password(file: passwordFile, connection.logLevel)
            }
            guard let known, !clone, let typed = try? MySQLURL(parsing: url), let own = try? MySQLURL(parsing: known.url),
                (own.user, own.host, own.port) == (typed.user, typed.host, typed.port)
            else { return try SecretFile.read(file) }
            // The leader does not send the stored one over a weaker link.
            let isWeaker = LinkTLS(ofURL: completedURL(known, status.tlsSettings))?.isWeaker(than: LinkTLS(of: own)) == true
            guard !isWeaker else { return try SecretFile.read(file) }
            // Only a server that answers can show that a new password is right.
            guard !known.reachedBy.isEmpty, let password = try? SecretFile.read(file) else { return nil }
            let age = try await client.call(API.comparePassword, PasswordQuestion(user: typed.user, server: name, password: password)).age
            if age == .former { warn("\(file) contains a password that the cluster has since replaced, so it is ignored") }
            return age == .new ? password : nil
        }

        /// The users that `--clone` tries at the server, in this order.
        private func logins(for addition: ServerAddition, _ registered: [ServerStatus]) throws(ToolError) -> [CloneCopy.Login] {
            guard var url = try? MySQLURL(parsing: addition.url) else {
                throw ToolError(.usage, "the URL contains invalid characters", hint: "use the form mysql://user@host:port")
            }
            // The leader would refuse these only after the copy.
            guard !name.isEmpty, name.first != ".", [name, zone ?? ""].allSatisfy(RegisteredServer.isName) else {
                throw ToolError(.usage, "server and zone names must have \(RegisteredServer.nameRule)")
            }
            url.issuer = registered.first { $0.address == url.address }?.knownIssuer
            var logins = [CloneCopy.Login(url: url, password: addition.password.map { SecretBytes($0.utf8) })]
            if let login {
                url.user = login
                logins.insert(
                    .init(url: url, password: try Credentials(url, loginPasswordFile, logLevel: connection.logLevel).password), at: 0)
            }
            return logins
        }
    }
}
