/// `GET /v1/servers`, and the answer to every change of the servers.
package struct ServersAnswer: Codable, Hashable, Sendable {
    /// The registered MySQL servers, ordered by name.
    package var servers: [ServerStatus]
    package var primary: PrimaryAnswer
    /// Whether a primary that no longer answers is replaced automatically.
    package var automatic: Bool
    /// What a change of the primary waits for; nil if nothing has to be done.
    @Nullable package var waitsFor: String?
    /// The server that would replace the primary now; nil if none can. Release 0.4.0 sends neither this nor the following fields.
    @Nullable package var next: String?
    /// Why the primary would not be replaced automatically now, although ``automatic`` is set; otherwise nil.
    @Nullable package var paused: String?
    package var settings: FailoverSettingsAnswer?
    package var maintenance: [MaintenanceStatus]?

    package init(servers: [ServerStatus], primary: PrimaryAnswer, automatic: Bool, waitsFor: String?) {
        self.servers = servers
        self.primary = primary
        self.automatic = automatic
        self.waitsFor = waitsFor
    }

    enum CodingKeys: String, CodingKey {
        case servers, primary, automatic
        case waitsFor = "waits_for"
        case next, paused, settings, maintenance
    }
}

/// A registered MySQL server, as the node that answers sees it. What that node does not know is nil.
package struct ServerStatus: Codable, Hashable, Sendable {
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

    package var name: String
    /// `host:port`.
    package var address: String
    package var serverUUID: String
    package var role: Role
    package var standing: Standing
    /// Among servers that can become the primary, the one with the highest priority is chosen; 0 for never.
    package var priority: UInt64
    @Nullable package var version: String?
    /// Whether ordinary clients cannot write there.
    @Nullable package var readOnly: Bool?
    @Nullable package var lagSeconds: UInt64?
    /// Transactions that the cluster has and the server does not have yet.
    @Nullable package var missingGTIDSet: String?
    /// Transactions that only the server has.
    @Nullable package var surplusGTIDSet: String?
    /// The names of the nodes that get answers from it.
    package var reachedBy: [String]
    /// What is wrong there, and what to do about it. Empty if nothing needs attention.
    package var problems: [String]
    /// Nil if it has none. Release 0.4.0 sends neither this nor the following fields.
    @Nullable package var zone: String?
    /// Whether it could replace the primary now. False for the primary.
    package var isCandidate: Bool?
    /// Why it would be the next primary, why another candidate comes first, or why it is not a candidate. Nil for the primary.
    @Nullable package var choice: String?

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

    enum CodingKeys: String, CodingKey {
        case name, address
        case serverUUID = "server_uuid"
        case role, standing, priority, version
        case readOnly = "read_only"
        case lagSeconds = "lag_seconds"
        case missingGTIDSet = "missing_gtid_set"
        case surplusGTIDSet = "surplus_gtid_set"
        case reachedBy = "reached_by"
        case problems, zone
        case isCandidate = "candidate"
        case choice
    }
}

/// The body of `POST /v1/servers`: adds a server, or changes the address, password or priority of one.
package struct ServerAddition: RequestParameters, CustomStringConvertible {
    package var name: String
    /// `mysql://user@host:port?…`.
    package var url: String
    /// Nil keeps the stored password if the URL stays the same.
    package var password: String?
    /// Nil keeps the priority; it is 100 for a new server.
    package var priority: WholeNumber?
    /// Nil keeps the zone; an empty text removes it.
    package var zone: String?

    package init(name: String, url: String, password: String? = nil, priority: UInt64? = nil) {
        self.name = name
        self.url = url
        self.password = password
        self.priority = priority.map(WholeNumber.init)
    }

    package enum CodingKeys: CodingKey, CaseIterable { case name, url, password, priority, zone }

    /// Without the password, and without the URL, which may contain one.
    package var description: String { "ServerAddition(\(name))" }
}

/// The body of `DELETE /v1/servers`.
package struct ServerRemoval: RequestParameters {
    package var name: String

    package init(name: String) { self.name = name }

    package enum CodingKeys: CodingKey, CaseIterable { case name }
}

/// The body of `POST /v1/servers/{name}/trim`: the transactions in the binary log of a former primary that has crashed and is not started yet.
package struct BinlogContent: RequestParameters {
    /// The transactions in the last file. They can be removed only from this file.
    package var gtidSet: String
    /// The transactions in earlier files.
    package var earlierGTIDSet: String

    package init(gtidSet: String, earlierGTIDSet: String) {
        self.gtidSet = gtidSet
        self.earlierGTIDSet = earlierGTIDSet
    }

    package enum CodingKeys: String, CodingKey, CaseIterable {
        case gtidSet = "gtid_set"
        case earlierGTIDSet = "earlier_gtid_set"
    }
}

/// The answer to `POST /v1/servers/{name}/trim`.
package struct TrimAnswer: Codable, Hashable, Sendable {
    /// The transactions that the cluster does not have and never will: they can be cut from the binary log.
    package var gtidSet: String

    package init(gtidSet: String) { self.gtidSet = gtidSet }

    enum CodingKeys: String, CodingKey { case gtidSet = "gtid_set" }
}
