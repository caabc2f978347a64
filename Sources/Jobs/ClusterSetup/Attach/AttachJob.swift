import ClusterAPI
import Common
import Job
import LogFormat
import MySQLClient
import MySQLWire

/// `attach`: checks that a server can replicate from the nodes, and prints or runs the statements for that.
package struct AttachJob: PlannedJob {
    private static let pollInterval = Duration.milliseconds(200)
    /// How long to wait until the cluster has received the transactions that the server received earlier from the primary.
    private static let arrivalTime = Duration.seconds(5)
    private static let startTime = Duration.seconds(30)
    /// If the server replicates for this time without an error, the command succeeds, even if the server is still far behind.
    private static let trialTime = Duration.seconds(5)

    /// The result as `--output json` prints it.
    private struct JSONResult: Encodable {
        var server: String
        /// With … for the password.
        var statements: [String]
        var replicating: Bool
        /// The node that it reads from; nil if it was not attached.
        @Nullable var source: String?
    }

    private let session: MySQLSession
    private let client: AdminClient
    private let attachment: Attachment
    private let user: String
    private let isByHand: Bool
    private let readPassword: () throws(ToolError) -> String

    /// With … for the password.
    private var shownStatements: [String] { attachment.statements(user: user, password: nil) }

    /// - Parameters:
    ///   - isByHand: whether the user runs the printed statements, and so can change the `server_id` first. A server that would skip
    ///     transactions then gets only a warning.
    ///   - user: the user that the server logs in as at the nodes.
    ///   - readPassword: returns that user's password, and may ask for it.
    /// - Throws: if the server cannot replicate from the cluster.
    package init(
        _ connection: MySQLConnection, _ client: AdminClient, user: String, isByHand: Bool = false, dialogue: Dialogue,
        readPassword: @escaping () throws(ToolError) -> String
    ) async throws(ToolError) {
        let session = MySQLSession(connection) { error, _ in ToolError(server: error) }
        var attachment = try await Self.attachment(of: session.read(ReplicaServer.init(of:)), at: session.endpoint, client)
        attachment.userNeedsTLS = attachment.status.tls?.users?.contains(user) == true
        try attachment.check()
        if attachment.needsTLS, attachment.replica.facts.release < ServerVersion(8, 0, 0),
            try session.query("SHOW GLOBAL VARIABLES LIKE 'tls_version'").text(row: 0, column: 1)?.contains("TLSv1.2") != true
        {
            throw ToolError(
                .failure, "the server cannot replicate from the cluster: it does not support TLS 1.2, and the user '\(user)' needs TLS",
                hint: "set readers: optional under tls in the cluster configuration file, and run kingbus-ctl apply")
        }
        guard let address = HostPort(parsing: session.endpoint), !attachment.nodes.isEmpty else {
            throw ToolError(.failure, "the MySQL address of the Kingbus nodes is unknown")
        }
        for warning in attachment.warnings(host: address) { dialogue.warn(warning) }
        if let loss = try await Self.loss(attachment, client) {
            attachment.borrowsServerID = try await Self.mayBorrowServerID(attachment, session, client)
            if !attachment.borrowsServerID {
                guard isByHand else { throw loss }
                dialogue.warn("\(loss)")
            }
        }
        self.session = session
        self.client = client
        self.attachment = attachment
        self.user = user
        self.isByHand = isByHand
        self.readPassword = readPassword
    }

    /// A dry run prints the statements as a script.
    package func propose(in dialogue: Dialogue) throws(ToolError) -> Bool {
        guard !dialogue.isDryRun else {
            if !isByHand { _ = try tryLogin(try readPassword(), dialogue) }
            try dialogue.print(result: result(source: nil)) { shownStatements.map { $0 + ";\n" }.joined() }
            return false
        }
        guard dialogue.asks else { return true }
        return try dialogue.allows(shownStatements.map { "\(session.endpoint): \($0)" }, warnings: [])
    }

    package func perform(in dialogue: Dialogue) async throws(ToolError) {
        if dialogue.asks {
            // A failover may have made it the primary.
            let job = try await AttachJob(session.connection, client, user: user, dialogue: dialogue, readPassword: readPassword)
            var current = job.attachment
            // Readers come and go, and would change the order of the nodes.
            current.status.replicas = attachment.status.replicas
            guard current.statements(user: user, password: nil) == shownStatements else {
                throw ToolError(
                    .failure, "nothing was changed: the server or the cluster has changed since the plan was made",
                    hint: "run the command again")
            }
        }
        try runStatements(dialogue)
        let source = attachment.getsOnlySettings ? nil : try await waitUntilReplicating()
        try dialogue.print(result: result(source: source)) {
            source.map { "\(session.endpoint) is replicating from the cluster, currently from \($0)\n" }
                ?? "\(session.endpoint) is configured to replicate from the cluster\n"
        }
    }

    private func result(source: HostPort?) -> JSONResult {
        JSONResult(server: session.endpoint, statements: shownStatements, replicating: source != nil, source: source.map { "\($0)" })
    }

    // MARK: - Planning

    /// MySQL ignores events with its own `server_id`. If the server was restored from an old copy, it would never get back the transactions
    /// that it or its predecessor committed after the copy, and there would be no error.
    ///
    /// - Returns: nil if it lacks none of these.
    private static func loss(_ attachment: Attachment, _ client: AdminClient) async throws(ToolError) -> ToolError? {
        guard !attachment.getsOnlySettings, !attachment.replica.facts.hasBorrowedServerID else { return nil }
        let (facts, own) = (attachment.replica.facts, try attachment.lost())
        let missing = try attachment.executed.subtracting(facts.executed).subtracting(own)
        let skipped = try await missing.skipped(byServerID: facts.serverID) { (gtid) async throws(ToolError) in
            do throws(ToolError) { return try await client.locate(.gtid(gtid)).decoded().transaction } catch {
                guard error.has(.gtidPurged, .gtidUnknown) else { throw error }
                return nil
            }
        }
        guard !own.isEmpty || !skipped.isEmpty else { return nil }
        let reason =
            own.isEmpty
            ? "the server is missing transactions that carry its server_id \(facts.serverID), and would skip them: \(skipped)"
            : "the server is missing transactions that originated on it, and would skip them unless its server_id has changed: \(own)"
        let hint =
            "re-clone it from a server of the same release, for example with kingbus-ctl servers add --clone; "
            + "or change its server_id before you start replication, and run the statements manually"
        return ToolError(.failure, reason, hint: hint)
    }

    /// Whether a server that would skip transactions gets a ``BorrowedServerID``, which the leader takes back later. A copy from before a
    /// password rotation needs that, because the leader cannot log in before the server has replicated the rotation.
    private static func mayBorrowServerID(_ attachment: Attachment, _ session: MySQLSession, _ client: AdminClient) async throws(ToolError)
        -> Bool
    {
        guard attachment.registered != nil, try await checksOrder(client) else { return false }
        let facts = attachment.replica.facts
        guard try !attachment.lost().isEmpty else { return true }
        let reason = try session.read { (connection) throws(ClientError) in try BorrowedServerID.reasonNotToRecover(facts, over: connection)
        }
        guard let reason else { return true }
        throw ToolError(
            .failure, "the server cannot replicate from the cluster: \(reason)",
            hint: "restore it again, or re-clone it from a server of the same release")
    }

    /// Whether each node refuses to send a server its own transactions after later ones. Nodes of release 0.8.0 do not.
    private static func checksOrder(_ client: AdminClient) async throws(ToolError) -> Bool {
        try await client.call(API.members).featureLevel >= FeatureLevel.nine.rawValue
    }

    /// The state of the server and the cluster. If the server has transactions that the cluster lacks, this waits some time for the
    /// cluster. It also waits while the cluster may be changing from this server to another upstream.
    private static func attachment(of replica: ReplicaServer, at address: String, _ client: AdminClient) async throws(ToolError)
        -> Attachment
    {
        let deadline = Deadline(after: arrivalTime, pollingEvery: pollInterval)
        while true {
            var attachment = Attachment(replica: replica, status: try await client.call(API.status))
            let answer = try await client.call(API.servers)
            attachment.registered = answer.servers.first { $0.serverUUID == replica.facts.serverUUID }
            attachment.primary = answer.primary.server
            if try attachment.isRestoredFormerPrimary { attachment.catchesUp = try await checksOrder(client) }
            let unknown = try attachment.unknown()
            let upstream = attachment.status.upstream
            let next = upstream.host.map { "\(HostPort(host: $0, port: upstream.port ?? MySQLURL.defaultPort))" }
            let isChanging = attachment.isUpstream && attachment.registered == nil && next != address
            if !isChanging, attachment.getsOnlySettings || unknown.all.isEmpty || unknown.isOwn { return attachment }
            guard await deadline.pause() else { return attachment }
        }
    }

    // MARK: - Running the statements

    private func runStatements(_ dialogue: Dialogue) throws(ToolError) {
        let password = try readPassword()
        if let zone = try tryLogin(password, dialogue)?.upstreamSystemTimeZone(),
            let own = (try? session.query("SELECT @@GLOBAL.system_time_zone"))?.text(row: 0, column: 0),
            !SystemTimeZone.mayBeSame(own, zone)
        {
            dialogue.warn(
                "\(session.endpoint) has system_time_zone \(own), and the primary has \(zone); with time_zone=SYSTEM on the primary, a"
                    + " statement such as ALTER TABLE can produce different values on the replica; start the replica's mysqld with TZ set"
                    + " to the primary's time zone"
            )
        }
        for statement in attachment.statements(user: user, password: password) {
            do throws(ClientError) { try session.connection.query(statement) } catch {
                throw ToolError(.failure, error.failure(of: statement) + resume(), hint: error.hint)
            }
        }
    }

    /// Starts the replication again that ran before the statements.
    ///
    /// - Returns: the end of the error message, which says whether it runs.
    private func resume() -> String {
        guard let statement = attachment.resumption else { return "" }
        return (try? session.query(statement)) == nil
            ? "; replication may be stopped: run \(statement) on the server" : "; replication was restarted"
    }

    /// Checks the password before the server's replication is stopped. Nodes that cannot be reached from here are left out.
    ///
    /// - Returns: the connection to a node; nil if there is none.
    private func tryLogin(_ password: String, _ dialogue: Dialogue) throws(ToolError) -> MySQLConnection? {
        for node in attachment.nodes {
            guard var url = try? MySQLURL(parsing: "mysql://\(node)") else { continue }
            url.user = user
            var options = MySQLConnection.Options()
            options.connectTimeoutMilliseconds = 3000
            do throws(ClientError) {
                return try MySQLConnection(to: url, password: SecretBytes(Array(password.utf8)), options: options)
            } catch {
                guard case .refused(.accessDenied) = error.code else { continue }
                // The server may have a certificate, but this command has none.
                if error.needsCertificate {
                    guard attachment.tls.link.certificate != nil else {
                        throw ToolError(
                            .notPermitted, "nothing was changed: \(node) requires a client certificate, and \(session.endpoint) has none",
                            hint: "set SOURCE_SSL_CERT and SOURCE_SSL_KEY on the server, or ssl-cert and ssl-key under tls in the cluster "
                                + "configuration file")
                    }
                    dialogue.warn("the password of '\(user)' is not verified in advance, because \(node) requires a client certificate")
                    return nil
                }
                throw ToolError(
                    .notPermitted, "\(node): the node denied access to user '\(user)'",
                    hint: "specify a user of the cluster with --replica-user, and its password with --replica-password-file"
                        + (attachment.status.clusterName.map { "; or, \(NodeBundle.passwordHint(cluster: $0))" } ?? ""))
            }
        }
        return nil
    }

    /// Waits until the server has applied what the cluster has. The first transactions show whether the server's data fit them.
    private func waitUntilReplicating() async throws(ToolError) -> HostPort {
        var facts = attachment.replica.facts
        let wanted = try attachment.executed
        let deadline = Deadline(after: Self.startTime, pollingEvery: Self.pollInterval)
        var replicatingSince: ContinuousClock.Instant?
        while true {
            do throws(ClientError) { try facts.refresh(over: session.connection) } catch { throw session.error(for: error) }
            guard let state = facts.channel else { throw ToolError(.failure, "\(session.endpoint): replication is not configured") }
            // One successful check is not enough: the node may still refuse to send the transactions that the server requests.
            if let since = replicatingSince, state.isConnected, state.isApplying,
                wanted.isSubset(of: facts.executed) || Deadline.now >= since + Self.trialTime
            {
                return state.source
            }
            replicatingSince = state.isConnected && state.isApplying ? replicatingSince ?? Deadline.now : nil
            if !state.applierError.isEmpty, !state.isApplying {
                throw ToolError(
                    .failure,
                    "\(session.endpoint) cannot apply a transaction: \(session.connection.workerFailure(on: "")?.message ?? state.applierError)",
                    hint: attachment.replica.hintForStoppedApplier)
            }
            if state.receiverErrorCode == .accessDenied {
                throw ToolError(.notPermitted, "\(session.endpoint) was denied access: \(state.receiverError)")
            }
            if state.receiverErrorCode == .secureTransportRequired {
                throw ToolError(
                    .notPermitted, "\(session.endpoint) was denied access, because the nodes require TLS",
                    hint: "run the command again; it then enables TLS for the replication channel")
            }
            guard await deadline.pause() else {
                throw ToolError(
                    .timedOut,
                    "\(session.endpoint) is not replicating yet: "
                        + (state.receiverError.isEmpty ? "it is still connecting" : state.receiverError),
                    hint: state.deniedPortRemedy ?? "the replica keeps retrying; check SHOW REPLICA STATUS")
            }
        }
    }
}
