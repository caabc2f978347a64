import LogFormat

/// `GET /v1/servers`, and the answer to every change of the servers.
package struct ServersAnswer: APIObject {
    @Field("The registered MySQL servers, ordered by name.")
    package var servers: [ServerStatus]
    @Field("The primary, and the progress of the last primary change. Its step is none if no server is registered.")
    package var primary: PrimaryAnswer
    @Field("Whether automatic failover is enabled.")
    package var automatic: Bool
    @Field("What the primary change is waiting for. Null if nothing is pending.")
    package var waitsFor: String?
    @Field("The server that would be promoted next. Null if there is none.")
    package var next: String?
    @Field("Why no failover would happen now, although automatic failover is enabled. Otherwise null.")
    package var paused: String?
    @Field("The automatic failover settings.")
    package var settings: FailoverSettingsAnswer = FailoverSettingsAnswer(.initial)
    @Field("The active maintenance windows: first for the whole cluster, then for individual servers.")
    package var maintenance: [MaintenanceStatus] = []
    @Field(
        "The estimated write downtime if the primary crashed now, in seconds. Present only if the next primary is not stalled.",
        .occasional)
    package var failoverSeconds: Double?
    @Field("The delay that flow control currently adds to a commit, in seconds: 0 to 0.1.")
    package var commitDelaySeconds: Double = 0
    @Field("The setting compare-rows. Absent if it has its default value.", .occasional)
    package var compareRows: RowSettings?
    @Field("The target of a switchover that begins once the votes have moved to its region. Otherwise absent.", .occasional)
    package var moveTo: String?

    package init() {}

    package init(servers: [ServerStatus], primary: PrimaryAnswer, automatic: Bool, waitsFor: String?) {
        self.servers = servers
        self.primary = primary
        self.automatic = automatic
        self.waitsFor = waitsFor
    }
}

/// A registered MySQL server, as the node that answers sees it. What that node does not know is nil.
package struct ServerStatus: APIObject {
    package struct Role: Word {
        package let rawValue: String
        package init(rawValue: String) { self.rawValue = rawValue }

        package static let primary = Role(rawValue: "primary")
        package static let replica = Role(rawValue: "replica")
        /// It was the primary, and does not replicate again yet. Its tables may have rows that no other server has.
        package static let left = Role(rawValue: "left")
        /// No node gets an answer from it.
        package static let gone = Role(rawValue: "gone")
        package static let allCases = [primary, replica, left, gone]
    }

    /// How far a former primary has come on its way to becoming a replica.
    package struct Standing: Word {
        package let rawValue: String
        package init(rawValue: String) { self.rawValue = rawValue }

        /// It is the primary or a replica.
        package static let member = Standing(rawValue: "member")
        /// It may still accept writes, which are not acknowledged.
        package static let left = Standing(rawValue: "left")
        /// It accepts no writes any more. Its tables may have transactions that the cluster does not have.
        package static let fenced = Standing(rawValue: "fenced")
        /// These transactions are being undone.
        package static let undoing = Standing(rawValue: "undoing")
        /// They are undone.
        package static let undone = Standing(rawValue: "undone")
        /// A person has to decide.
        package static let held = Standing(rawValue: "held")
        package static let allCases = [member, left, fenced, undoing, undone, held]
    }

    @Field("The server's name.")
    package var name: String
    @Field("The server's address, as host:port.")
    package var address: String
    @Field("The server's server_uuid.")
    package var serverUUID: String
    @Field("The server's role. The value left means a former primary that is not a replica yet; gone means that no node can reach it.")
    package var role: Role
    @Field("The server's progress in rejoining, as after a failover. The value member means done; held means that an operator must act.")
    package var standing: Standing
    @Field("The promotion priority. The eligible server with the highest priority is promoted; 0 means never.")
    package var priority: UInt64
    @Field("The server's MySQL version. Null if the server does not respond.")
    package var version: String?
    @Field("Whether the server is read-only for ordinary clients. Null if the server does not respond.")
    package var readOnly: Bool?
    @Field("The server's replication lag; 0 if it has applied all transactions in the cluster log. Null if unknown.")
    package var lagSeconds: UInt64?
    @Field("Transactions in the cluster log that the server has not executed. Null if the server does not respond.")
    package var missingGTIDSet: String?
    @Field("The server's errant or unacknowledged transactions, which are not in the cluster log. Null if the server does not respond.")
    package var surplusGTIDSet: String?
    @Field("The nodes that can reach the server.")
    package var reachedBy: [String]
    @Field("Problems that an operator should check. Empty if there are none.")
    package var problems: [String]
    @Field("The server's zone. Servers in the primary's zone are preferred for promotion. Null if it has none.")
    package var zone: String?
    @Field("Whether the server could be promoted now.", key: "candidate")
    package var isCandidate: Bool = false
    @Field("Why the server would or would not be promoted next. Null for the primary.")
    package var choice: String?
    @Field("The URL with which the server is registered, without the password.")
    package var url: String = ""
    @Field("The code of each problem, in the same order: that of its alert, or primary_read_only, task_failed or advice.")
    package var problemCodes: [String] = []
    @Field(
        "The ssl-mode of the replication connection, plus +cert if it uses a client certificate. Present only for a responding replica.",
        .occasional)
    package var replicationTLS: String?
    @Field("True if the server may be missing rows after a crash with non-durable settings. Otherwise absent.", key: "suspect", .occasional)
    package var isSuspect: Bool?
    @Field("Why the server is known or likely to lack rows. Absent if it is not marked for its rows.", .occasional)
    package var rowFindings: [String]?
    @Field("True for the server that is being promoted, until it is writable. Otherwise absent.", key: "chosen", .occasional)
    package var isChosen: Bool?
    @Field(
        "What the server is known by: host: if its certificate must name its host, or any:, and the issuer's certificate in Base64. "
            + "Absent before the first login with TLS.", .occasional)
    package var issuer: String?
    @Field("Whether the server has the primary's rows. Absent if it is the only server, unless it may be missing rows.", .occasional)
    package var rows: ServerRows?

    package init() {}

    package init(
        name: String, address: String, serverUUID: String, role: Role, standing: Standing, priority: UInt64, version: String?,
        readOnly: Bool?, lagSeconds: UInt64?, missingGTIDSet: String?, surplusGTIDSet: String?, reachedBy: [String], problems: [String]
    ) {
        self.name = name
        self.address = address
        self.serverUUID = serverUUID
        self.role = role
        self.standing = standing
        self.priority = priority
        self.version = version
        self.readOnly = readOnly
        self.lagSeconds = lagSeconds
        self.missingGTIDSet = missingGTIDSet
        self.surplusGTIDSet = surplusGTIDSet
        self.reachedBy = reachedBy
        self.problems = problems
    }
}

/// The body of `POST /v1/servers`: adds a server, or changes the address, password or priority of one.
package struct ServerAddition: RequestParameters, CustomStringConvertible {
    @Field("The name under which the server is registered.")
    package var name: String
    @Field("The server, as mysql://user@host:port.")
    package var url: String
    /// Nil keeps the stored password if the URL stays the same.
    @Field("The password of the Kingbus account. If omitted, the password in the URL or the one stored for this server is used.")
    package var password: String?
    @Field("The promotion priority. The eligible server with the highest priority is promoted; 0 means never.")
    package var priority: WholeNumber?
    @Field("The server's zone. If omitted, the zone is unchanged; an empty string removes it.")
    package var zone: String?
    @Field("Accepts this issuer instead of the known one: the new_issuer of a preparation with find_issuer.")
    package var issuer: String?

    package init() {}

    package init(name: String, url: String, password: String? = nil, priority: UInt64? = nil) {
        self.name = name
        self.url = url
        self.password = password
        self.priority = priority.map(WholeNumber.init)
    }

    /// Without the password, and without the URL, which may contain one.
    package var description: String { "ServerAddition(\(name))" }
}

/// The body of `DELETE /v1/servers`.
package struct ServerRemoval: RequestParameters {
    @Field("The name of the server to remove.")
    package var name: String

    package init() {}

    package init(name: String) { self.name = name }
}

/// The body of `POST /v1/servers/{name}/rejoin`, which may be left out.
package struct ServerAcceptance: RequestParameters {
    @Field("The server's row_findings that are accepted. The request is refused if it has others. If omitted, the server keeps them.")
    package var rowFindings: [String]?

    package init() {}

    package init(rowFindings: [String]?) { self.rowFindings = rowFindings }
}

/// The body of `POST /v1/servers/{name}/trim`: the transactions in the binary log of a former primary that has crashed and is not started yet.
package struct BinlogContent: RequestParameters {
    /// Here: all transactions of the last file. They can be removed only from this file.
    @Field("The transactions in the server's last binlog file. Only these can be trimmed (removed from that file).")
    package var gtidSet: String
    @Field("The transactions in the server's earlier binlog files.")
    package var earlierGTIDSet: String

    package init() {}

    package init(gtidSet: String, earlierGTIDSet: String) {
        self.gtidSet = gtidSet
        self.earlierGTIDSet = earlierGTIDSet
    }
}

/// The answer to `POST /v1/servers/{name}/trim`.
package struct TrimAnswer: APIObject {
    @Field("The transactions to trim from the server's last binlog file. The cluster log will never contain them.")
    package var gtidSet: String
    @Field("When the server last responded as the primary, in seconds since 1970 by its own clock. Null if unknown.")
    package var answeredAt: UInt64?

    package init() {}

    package init(gtidSet: String, answeredAt: UInt64? = nil) {
        self.gtidSet = gtidSet
        self.answeredAt = answeredAt
    }
}
