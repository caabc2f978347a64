/// The body of `POST /v1/servers/{name}/prepare`: installs the plugins, and lets a replica read from the nodes.
package struct ServerPreparation: RequestParameters, CustomStringConvertible {
    @Field("The server, as mysql://user@host:port.")
    package var url: String
    @Field("The password of the Kingbus account. If omitted, the password in the URL or the one stored for this server is used.")
    package var password: String?
    @Field("The priority that the server will be registered with. A server with priority 0 needs no semi-sync plugin.")
    package var priority: WholeNumber?
    @Field("Whether the server was just cloned from another server. It then replaces the registered server of this name.")
    package var copied: Bool?
    @Field("Whether a registered server will be a clone donor, and needs the clone plugin.")
    package var donor: Bool?
    @Field("If true, nothing is changed, and the response shows what would be.")
    package var dryRun: Bool?
    @Field("Dry run only: whether to plan for a replica of a primary that is not registered yet.")
    package var asReplica: Bool?
    @Field("Only with as_replica: the server's errant transactions. The server is rejected unless they change no data.")
    package var errantGTIDSet: String?
    @Field("TLS options for this replica's replication connection, in URL syntax. They override the cluster's setting without changing it.")
    package var replicationTLS: String?
    @Field("Accepts this issuer instead of the known one, for this request.")
    package var issuer: String?
    @Field("If true, nothing is changed, and the response has only new_issuer.")
    package var findIssuer: Bool?
    @Field(
        "Whether the servers take over from an upstream that will not be registered. If no server is registered, a dry run lists the "
            + "obstacles, and any other request makes this server the primary. That requires a read-only upstream.")
    package var movingIn: Bool?

    package init() {}

    package init(_ addition: ServerAddition) {
        (url, password, priority, issuer) = (addition.url, addition.password, addition.priority, addition.issuer)
    }

    /// Without the password, and without the URL, which may contain one.
    package var description: String { "ServerPreparation" }
}

/// The body of `POST /v1/servers/{name}/leave`: takes back what Kingbus has changed at a server, and removes it from the list.
package struct ServerLeaving: RequestParameters, CustomStringConvertible {
    @Field(
        "Whether a replica keeps replicating from the nodes, and commits on the primary keep waiting for their semi-sync ACK, "
            + "at least until it restarts. Kingbus's SET PERSIST changes are still reverted, except for replica_net_timeout and any "
            + "that a warning names.")
    package var keepReplication: Bool?
    @Field("The user with which a replica connects to the primary. Defaults to the replica's previous replication user.")
    package var replicaUser: String?
    @Field("The password of replica_user.")
    package var replicaPassword: String?
    @Field("If true, nothing is changed, and the response shows what would be.")
    package var dryRun: Bool?

    package init() {}

    /// Without the password.
    package var description: String { "ServerLeaving" }
}

/// What Kingbus changes at a server that it takes over or gives back.
package struct HandoverAnswer: APIObject {
    /// What a warning about the preparation of a server is about.
    package enum WarningCode: String, Sendable {
        case fewVoters = "few_voters"
        case noRetention = "no_retention"
        case serverSettings = "server_settings"
    }

    @Field("A short description of each change. Empty if there is nothing to do.")
    package var changes: [String] = []
    @Field("Warnings and advice for the operator.")
    package var warnings: [String] = []
    @Field("Only when preparing a server: the code of each warning, in the same order, such as no_retention.", .occasional)
    package var warningCodes: [String]?
    @Field("Whether POST /v1/servers rejects the server unless it is prepared first.")
    package var needsPreparation: Bool = false
    @Field("When detaching a server: the SQL statements, without passwords.")
    package var statements: [String] = []
    @Field("The server's server_uuid. Null if the server does not respond.")
    package var serverUUID: String?
    @Field("The server_uuid of the server's current replication source. Null if the server is not replicating.")
    package var sourceUUID: String?
    @Field("Whether the server is writable.")
    package var writable: Bool = false
    @Field("The server's gtid_executed.")
    package var executedGTIDSet: String = ""
    @Field("Only when preparing a server: its binlog clients, other than the nodes and the registered servers.", .occasional)
    package var readers: [ReaderAnswer]?
    @Field(
        "What is missing because an optional change failed; the server can still be registered. Otherwise absent.", .occasional)
    package var failure: String?
    @Field("Only with find_issuer: the issuer of the server's certificate if it is not the known one, or none without TLS.", .occasional)
    package var newIssuer: String?
    @Field("Only with moving_in, while no server is registered: the result of the checks.", .occasional)
    package var move: MoveAnswer?

    package init() {}

    /// The warnings that remain if the log gets a limit.
    package var warningsBesidesRetention: [String] {
        zip(warningCodes ?? [], warnings).filter { $0.0 != WarningCode.noRetention.rawValue }.map(\.1)
    }
}

/// Whether a server is ready to take over from an upstream that will not be registered.
package struct MoveAnswer: APIObject {
    @Field("Each obstacle at the server, with its remedy.")
    package var obstacles: [String] = []
    @Field("The server's server_id. Null if the leader cannot log in.")
    package var serverID: UInt32?
    @Field("Each obstacle at the upstream, with its remedy. Empty with as_replica.")
    package var upstreamObstacles: [String] = []
    @Field("The upstream's gtid_executed if it is read-only. Null if it is not, and with as_replica.")
    package var finalGTIDSet: String?

    package init() {}
}

/// A replica or a tool that reads from a server itself, and not from the nodes.
package struct ReaderAnswer: APIObject {
    @Field("The client's server_uuid. Null if it is not a MySQL server.")
    package var serverUUID: String?
    @Field("Identifies the client, and explains how to point it to the nodes.")
    package var warning: String

    package init() {}

    package init(serverUUID: String?, warning: String) {
        self.serverUUID = serverUUID
        self.warning = warning
    }
}
