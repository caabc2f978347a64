import Common

/// `GET /v1/replicas`.
package struct ReplicasAnswer: Codable, Hashable, Sendable {
    package var replicas: [ReplicaStatus]

    package init(replicas: [ReplicaStatus]) { self.replicas = replicas }
}

/// A connected replica, or another client that reads the binlog.
package struct ReplicaStatus: Codable, Hashable, Sendable {
    package struct State: Word {
        package let rawValue: String
        package init(rawValue: String) { self.rawValue = rawValue }

        /// The node is sending it transactions.
        package static let streaming = State(rawValue: "streaming")
        /// It has everything that is committed.
        package static let waiting = State(rawValue: "waiting")
        package static let allCases = [streaming, waiting]
    }

    /// The connection's number on its node.
    package var id: UInt64
    /// The name of the node that serves it.
    package var node: String
    package var user: String
    package var address: String
    package var serverID: UInt32
    /// Nil if the reader did not report one; mysqlbinlog does not.
    @Nullable package var serverUUID: String?
    package var state: State
    /// The last transaction that was sent to it; nil before the first.
    @Nullable package var sentGTID: String?
    /// The last transaction that a semi-synchronous replica has acknowledged; nil for other readers.
    @Nullable package var acknowledgedGTID: String?
    /// How many committed transactions the replica lacks; nil if this is not known. A semi-synchronous replica has what it has acknowledged.
    /// Other readers are assumed to have what they were sent.
    @Nullable package var lagTransactions: UInt64?
    @Nullable package var lagSeconds: Double?
    /// When it began to read: RFC 3339, UTC. Older releases do not send it.
    @Nullable package var since: String?
    /// The name with which it is registered, or else its `report_host`; nil if it has neither. Release 0.4.0 does not send it.
    @Nullable package var name: String? = nil
    /// True if its user name has bounds; nil for other readers. Such a reader has no lag, and no `server_uuid`.
    package var bounded: Bool?

    package init(
        id: UInt64, node: String, user: String, address: String, serverID: UInt32, serverUUID: String?, state: State, sentGTID: String?,
        acknowledgedGTID: String? = nil, lagTransactions: UInt64?, lagSeconds: Double?, since: String? = nil
    ) {
        self.id = id
        self.node = node
        self.user = user
        self.address = address
        self.serverID = serverID
        self.serverUUID = serverUUID
        self.state = state
        self.sentGTID = sentGTID
        self.acknowledgedGTID = acknowledgedGTID
        self.lagTransactions = lagTransactions
        self.lagSeconds = lagSeconds
        self.since = since
    }

    enum CodingKeys: String, CodingKey {
        case id, node, user, address
        case serverID = "server_id"
        case serverUUID = "server_uuid"
        case state
        case sentGTID = "sent_gtid"
        case acknowledgedGTID = "acknowledged_gtid"
        case lagTransactions = "lag_transactions"
        case lagSeconds = "lag_seconds"
        case since, name, bounded
    }

    /// The address without the port, which is different for each connection.
    package var host: String { HostPort(parsing: address)?.host ?? address }

    /// What people call it: its name, or `user@host`.
    package var shownName: String { name ?? "\(user)@\(host)" }
}

/// A replica or another reader that was connected in the last hour, and is not now.
package struct GoneReplica: Codable, Hashable, Sendable {
    /// Its name, or `user@host`.
    package var name: String
    /// The name of the node that served it last.
    package var node: String
    package var user: String
    /// Without a port.
    package var address: String
    package var serverID: UInt32
    @Nullable package var serverUUID: String?
    /// RFC 3339, UTC.
    package var lastSeen: String

    package init(_ replica: ReplicaStatus, lastSeen: String) {
        name = replica.shownName
        node = replica.node
        user = replica.user
        address = replica.host
        serverID = replica.serverID
        self.lastSeen = lastSeen
        serverUUID = replica.serverUUID
    }

    enum CodingKeys: String, CodingKey {
        case name, node, user, address
        case serverID = "server_id"
        case serverUUID = "server_uuid"
        case lastSeen = "last_seen"
    }
}

/// A replica or another reader that a node has refused recently and not served since.
package struct RefusedReader: Codable, Hashable, Sendable {
    /// The name of the node that refused it.
    package var node: String
    /// Empty if it was refused before its login.
    package var user: String
    /// Without a port.
    package var address: String
    /// The host name that the replica reports; nil if it reported none.
    @Nullable package var host: String?
    /// Nil if it was refused before it asked for events.
    @Nullable package var serverID: UInt32?
    @Nullable package var serverUUID: String?
    /// The times of the first and the last refusal: RFC 3339, UTC.
    package var first: String
    package var last: String
    /// The number of refusals.
    package var count: UInt64
    /// MySQL's number of the last error.
    package var code: UInt16
    package var reason: String

    package init(
        node: String, user: String, address: String, host: String?, serverID: UInt32?, serverUUID: String?, first: String, last: String,
        count: UInt64, code: UInt16, reason: String
    ) {
        self.node = node
        self.user = user
        self.address = address
        self.host = host
        self.serverID = serverID
        self.serverUUID = serverUUID
        self.first = first
        self.last = last
        self.count = count
        self.code = code
        self.reason = reason
    }

    enum CodingKeys: String, CodingKey {
        case node, user, address, host
        case serverID = "server_id"
        case serverUUID = "server_uuid"
        case first, last, count, code, reason
    }
}
