import Common

/// `GET /v1/replicas`.
package struct ReplicasAnswer: APIObject {
    @Field("The replicas and other binlog clients that are connected to any node.")
    package var replicas: [ReplicaStatus]

    package init() {}

    package init(replicas: [ReplicaStatus]) { self.replicas = replicas }
}

/// A connected replica, or another client that reads the binlog.
package struct ReplicaStatus: APIObject {
    package struct State: Word {
        package let rawValue: String
        package init(rawValue: String) { self.rawValue = rawValue }

        /// The node is sending it transactions.
        package static let streaming = State(rawValue: "streaming")
        /// It has everything that is committed.
        package static let waiting = State(rawValue: "waiting")
        package static let allCases = [streaming, waiting]
    }

    @Field("The connection ID on the node.")
    package var id: UInt64
    @Field("The name of the node that serves the client.")
    package var node: String
    @Field("The user that the client is logged in as.")
    package var user: String
    @Field("The client's address.")
    package var address: String
    @Field("The client's server_id.")
    package var serverID: UInt32
    @Field("The replica's server_uuid. Null for tools without one.")
    package var serverUUID: String?
    @Field("Whether the node is sending transactions (streaming), or the client has caught up (waiting).")
    package var state: State
    @Field("The last transaction sent to the client. Null if none was sent yet.")
    package var sentGTID: String?
    @Field("The last transaction that a semi-sync replica has acknowledged. Null for other clients.")
    package var acknowledgedGTID: String?
    /// A semi-synchronous replica has what it has acknowledged. Other readers are assumed to have what they were sent.
    @Field("The number of transactions by which the client lags. Null if unknown.")
    package var lagTransactions: UInt64?
    @Field("The age of the last event sent if more events are pending, otherwise 0. Null if unknown.")
    package var lagSeconds: Double?
    @Field("When the binlog dump started: RFC 3339, UTC.")
    package var since: String?
    @Field("The registered name of the replica, or else its report_host. Null if it has neither.")
    package var name: String?
    @Field("True if the user name limits the binlog dump, as in repl+before=GTID. No lag and no server_uuid are then reported.", .newer)
    package var bounded: Bool?

    package init() {}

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

    /// The address without the port, which is different for each connection.
    package var host: String { HostPort(parsing: address)?.host ?? address }

    /// What people call it: its name, or `user@host`.
    package var shownName: String { name ?? "\(user)@\(host)" }
}

/// A replica or another reader that was connected in the last hour, and is not now.
package struct GoneReplica: APIObject {
    @Field("The registered name of the replica, or else its report_host, or else user@host.")
    package var name: String
    @Field("The name of the node that served the client.")
    package var node: String
    @Field("The user that the client was logged in as.")
    package var user: String
    @Field("The client's host, without the port.")
    package var address: String
    @Field("The client's server_id.")
    package var serverID: UInt32
    @Field("The replica's server_uuid. Null for tools without one.")
    package var serverUUID: String?
    @Field("When the client was last seen connected: RFC 3339, UTC.")
    package var lastSeen: String

    package init() {}

    package init(_ replica: ReplicaStatus, lastSeen: String) {
        name = replica.shownName
        node = replica.node
        user = replica.user
        address = replica.host
        serverID = replica.serverID
        self.lastSeen = lastSeen
        serverUUID = replica.serverUUID
    }
}

/// A replica or another reader that a node has refused recently and not served since.
package struct RefusedReader: APIObject {
    @Field("The name of the node that refused the client.")
    package var node: String
    @Field("The user that the client tried to log in as. Empty if it was refused before the login.")
    package var user: String
    @Field("The client's address.")
    package var address: String
    @Field("The replica's report_host. Null if it reports none.")
    package var host: String?
    @Field("The client's server_id. Null if it was refused before it sent one.")
    package var serverID: UInt32?
    @Field("The replica's server_uuid. Null for tools without one.")
    package var serverUUID: String?
    @Field("When the client was first refused: RFC 3339, UTC.")
    package var first: String
    @Field("When the client was last refused: RFC 3339, UTC.")
    package var last: String
    @Field("How many times the client was refused.")
    package var count: UInt64
    @Field("The MySQL error number of the last refusal.")
    package var code: UInt16
    @Field("Why the client was refused.")
    package var reason: String

    package init() {}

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
}
