/// `GET /v1/servers`, and the answer to every change of the servers.
package struct ServersAnswer: APIObject {
    @Field("The registered MySQL servers, ordered by name.")
    package var servers: [ServerStatus]
    @Field("The primary, and the progress of the last primary change. Its step is none if no server is registered.")
    package var primary: PrimaryAnswer
    @Field("Whether a primary that no longer answers is replaced without being asked to.")
    package var automatic: Bool
    @Field("What the change of the primary waits for. Null if nothing has to be done.")
    package var waitsFor: String?
    /// Release 0.4.0 sends neither this nor the following fields.
    @Field("The server that would become the next primary. Null if none would.")
    package var next: String?
    @Field("Why the primary would not be replaced now, although automatic failover is on. Otherwise null.")
    package var paused: String?
    @Field("When a primary is replaced automatically.", .newer)
    package var settings: FailoverSettingsAnswer?
    @Field("What Kingbus leaves alone for a time: first the whole cluster, then single servers.", .newer)
    package var maintenance: [MaintenanceStatus]?
    /// Releases before 0.8.0 send neither this nor the following field.
    @Field(
        "About how long writers would wait if the primary crashed now, in seconds. Only if the next primary is not stalled.", .occasional)
    package var failoverSeconds: Double?
    @Field("By how much flow control delays a commit now, in seconds: 0 to 0.1.", .newer)
    package var commitDelaySeconds: Double?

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
    @Field("The server's role: left is a former primary that is not a replica again yet, and gone is a server that no node can reach.")
    package var role: Role
    @Field("What has to be done before the server can replicate again; member if nothing.")
    package var standing: Standing
    @Field("Among servers that can become the primary, the one with the highest priority is chosen; 0 for never.")
    package var priority: UInt64
    @Field("The server's MySQL version. Null if the server does not respond.")
    package var version: String?
    @Field("Whether ordinary clients cannot write there. Null if the server does not answer.")
    package var readOnly: Bool?
    @Field("The server's replication lag; 0 if it has applied all transactions in the cluster log. Null if unknown.")
    package var lagSeconds: UInt64?
    @Field("Transactions in the cluster log that the server has not executed. Null if the server does not respond.")
    package var missingGTIDSet: String?
    @Field("Transactions that only the server has. Null if it does not answer.")
    package var surplusGTIDSet: String?
    @Field("The nodes that get answers from the server.")
    package var reachedBy: [String]
    @Field("What a person should look at. Empty if nothing is wrong.")
    package var problems: [String]
    /// Release 0.4.0 sends neither this nor the following fields.
    @Field("Where the server runs. Servers in the primary's zone are preferred. Null if it has none.")
    package var zone: String?
    @Field("Whether the server could replace the primary now.", key: "candidate", .newer)
    package var isCandidate: Bool?
    @Field("Why the server would be the next primary, or why not. Null for the primary.")
    package var choice: String?
    @Field("The URL with which it is registered, without the password.", .newer)
    package var url: String?
    /// Releases before 0.7.0 do not send it.
    @Field("The code of each problem, in the same order: that of its alert, or primary_read_only, task_failed or advice.", .newer)
    package var problemCodes: [String]?
    @Field("Only for a replica that answers: the TLS of its replication, as an ssl-mode, and +cert if it shows a certificate.", .occasional)
    package var replicationTLS: String?
    @Field("Only for a server that may lack rows after a crash without syncs: true.", key: "suspect", .occasional)
    package var isSuspect: Bool?
    @Field("Only for the server that a change has chosen as the primary, until it is open: true.", key: "chosen", .occasional)
    package var isChosen: Bool?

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
    @Field("The password of the Kingbus account. If omitted, the stored password is kept if the URL is unchanged.")
    package var password: String?
    @Field("Among servers that can become the primary, the one with the highest priority is chosen; 0 for never.")
    package var priority: WholeNumber?
    @Field("Where the server runs. Without it, the zone stays; an empty text removes it.")
    package var zone: String?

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

/// The body of `POST /v1/servers/{name}/trim`: the transactions in the binary log of a former primary that has crashed and is not started yet.
package struct BinlogContent: RequestParameters {
    /// Here: all transactions of the last file. They can be removed only from this file.
    @Field("The transactions in the server's last binlog file. Only these can be trimmed.")
    package var gtidSet: String
    @Field("The transactions in the earlier files of the server's binary log.")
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
    @Field("The time of the server's last answer as the primary, in seconds since 1970 by its own clock; null if it is not known.")
    package var answeredAt: UInt64?

    package init() {}

    package init(gtidSet: String, answeredAt: UInt64? = nil) {
        self.gtidSet = gtidSet
        self.answeredAt = answeredAt
    }
}
