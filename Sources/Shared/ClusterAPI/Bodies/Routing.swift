/// `GET /v1/routing`: where a proxy sends clients, as one node knows it.
package struct RoutingAnswer: APIObject {
    /// The longest time for which a node waits for news. The next request shows that the proxy lives, so this is short.
    package static let maxWait: Duration = .seconds(2)

    @Field("The primary, with its epoch and step.")
    package var primary: PrimaryAnswer
    @Field("The index of the last Raft log entry that the node has applied. Within an epoch, the response with the higher index is newer.")
    package var index: UInt64
    @Field(
        "Whether a quorum confirmed, after the request arrived, that the node is up to date. The node checks only if the proxy is ahead.")
    package var confirmed: Bool = false
    @Field("Whether the primary was writable at the node's last poll. Null if the primary does not respond to the node.")
    package var writable: Bool?
    @Field("The age of the node's last poll of the primary. Null if there is none.")
    package var seenMilliseconds: UInt64?
    @Field("During a primary change: true if clients may fall back to the former primary if the cluster loses its leader. Otherwise null.")
    package var mayUseFormer: Bool?
    @Field("The replicas that can serve reads and whose lag is known.")
    package var replicas: [ReadableReplica] = []
    @Field("The region without the primary. Absent if the cluster has no regions.", .occasional)
    package var standbyRegion: String?
    @Field("Like replicas, for that region. Only a proxy whose --zone names it uses them.", .occasional)
    package var standbyReplicas: [ReadableReplica]?
    @Field("The number of the connection drain that the leader requests in a switchover; otherwise 0. Null from a release before 0.8.0.")
    package var drain: UInt64?
    @Field(
        "True if a drain is overdue. The proxy must close connections with a paused request, which may hold a lock that delays the drain.")
    package var cutsWaiting: Bool?
    @Field(
        "The highest generation that the node knows, a dot, and its signature. Proxies pass it on in the header Kingbus-Generation.",
        .occasional)
    package var generation: String?
    @Field("True if a cluster of that generation has replaced the node's cluster. The node then names no primary.", .occasional)
    package var replaced: Bool?
    @Field("True if the node's cluster was recovered, and has no authority over the servers yet. It names no primary.", .occasional)
    package var recovering: Bool?
    @Field(
        "The registered servers, which a proxy polls while it reaches no leader. Only for a request with the parameter proxy.", .occasional)
    package var servers: [RoutedServer]?
    @Field("The password of the MySQL account kingbus_proxy, which has no privileges. Only together with servers.", .occasional)
    package var password: String?
    @Field("Changes whenever the primary, writable, the replicas, the servers or the drain change. Valid only on this node.")
    package var tag: String = ""

    package init() {}

    package init(primary: PrimaryAnswer, index: UInt64) { (self.primary, self.index) = (primary, index) }

    /// Makes this the response of a node that has no authority over the servers.
    ///
    /// Proxies of release 0.8.0 compare only the epoch and the index. A replaced node leads them away from its own primary, and leaves them
    /// at that of the new cluster, whose epoch is higher. A recovering node is older than everything that they know.
    ///
    /// - Parameter isReplaced: false if it is recovering.
    package mutating func standAside(isReplaced: Bool) {
        var aside = RoutingAnswer(primary: primary, index: isReplaced ? index + 1 : 0)
        (aside.primary.server, aside.primary.address, aside.primary.step) = (nil, nil, .closed)
        if isReplaced {
            (aside.replaced, aside.generation) = (true, generation)
        } else {
            (aside.recovering, aside.primary.epoch) = (true, 0)
        }
        self = aside
    }
}

/// A registered server, as a proxy needs to know it if it loses the nodes.
package struct RoutedServer: APIObject {
    @Field("The server's name.")
    package var name: String
    @Field("The server's address, as host:port.")
    package var address: String
    @Field("The server's server_uuid.", key: "server_uuid")
    package var serverUUID: String
    @Field("Whether it can be promoted. False if its priority is 0.")
    package var candidate: Bool = true
    @Field("Whether it is read-only until it is promoted. False for the primary, and for a former one that has not rejoined.")
    package var replica: Bool = true
    @Field("Whether it is in maintenance, so that an operator may make it writable.")
    package var maintenance: Bool = false
    @Field("The issuer of its certificate, as in GET /v1/servers. The proxy sends its password to no other.", .occasional)
    package var issuer: String?

    package init() {}

    package init(name: String, address: String, serverUUID: String) {
        (self.name, self.address, self.serverUUID) = (name, address, serverUUID)
    }
}

/// The body of `PUT /v1/routing/account`.
package struct ProxyAccountChange: RequestParameters {
    @Field("If true, nothing is changed.")
    package var dryRun: Bool?
    @Field("If true, an existing account gets the current password, but none is created.")
    package var onlyExisting: Bool?

    package init() {}
}

/// The state of the MySQL account with which proxies poll the servers, after the request.
package struct ProxyAccountAnswer: APIObject {
    @Field("Whether the account is missing or has another password, and the cluster can fix that.")
    package var needsChange: Bool = false
    @Field("Why the account does not work, and what to do, if the cluster cannot fix it. Otherwise null.")
    package var obstacle: String?

    package init() {}
}

/// A registered server to which a proxy may send readers.
package struct ReadableReplica: APIObject {
    @Field("The server's name.")
    package var name: String
    @Field("The server's address, as host:port.")
    package var address: String
    @Field("The server's zone. Null if it has none.")
    package var zone: String?
    @Field("The age of the oldest transaction that the server has not applied yet.")
    package var lagSeconds: UInt64
    @Field("True if the server has reached max_connections. Otherwise null.")
    package var full: Bool?

    package init() {}

    package init(name: String, address: String, zone: String?, lagSeconds: UInt64) {
        (self.name, self.address, self.zone, self.lagSeconds) = (name, address, zone, lagSeconds)
    }
}

/// The query of `GET /v1/routing`. It is not a body, because a proxy has only the read token.
package struct RoutingQuery: Hashable, Sendable {
    /// What a proxy reports about itself.
    package struct Sender: Codable, Hashable, Sendable {
        /// The longest ``name``.
        package static let maxNameBytes: Int = 128
        /// The most ``refusals``.
        package static let maxRefusals: Int = 4
        /// The key in ``refusals`` for the clients that the proxy itself refuses. No server can have this name, and it sorts before them all.
        package static let itself: String = "(proxy)"

        /// Its machine and its port for writers, as in `app1:6446`, in visible ASCII characters.
        package var name: String
        /// A random number of its process.
        package var run: UInt32
        /// Increases with each request of the process, to whichever node.
        package var sequence: UInt64
        /// Whether this is its last request.
        package var isStopping: Bool
        /// The codes of the errors that servers have just sent it instead of a greeting, by the server's name. Nil for none.
        package var refusals: [String: UInt16]?

        package init(name: String, run: UInt32, sequence: UInt64, isStopping: Bool = false) {
            (self.name, self.run, self.sequence, self.isStopping) = (name, run, sequence, isStopping)
        }
    }

    /// The tag of this node's last answer; nil for an answer at once.
    package var after: String?
    /// The highest epoch that the client knows; 0 for none.
    package var epoch: UInt64
    /// The entry of the log at which the client has learned of its primary; 0 for none.
    package var index: UInt64
    /// Nil if the client is not to be listed.
    package var sender: Sender?
    /// The last ``RoutingAnswer/drain`` that the sender has completed; 0 for none. Nil if it cannot drain. A node that has never sent that field
    /// refuses this one, and ``Sender/refusals``.
    package var drained: UInt64?
    /// The highest ``RoutingAnswer/generation`` that the client knows; nil for none.
    package var generation: String?

    /// The header with ``generation``. Nodes of release 0.8.0 refuse unknown query parameters.
    package static let generationHeader: String = "Kingbus-Generation"

    package init(after: String? = nil, epoch: UInt64 = 0, index: UInt64 = 0, sender: Sender? = nil) {
        (self.after, self.epoch, self.index, self.sender) = (after, epoch, index, sender)
    }
}

/// A `kingbus-ctl proxy` that follows the cluster.
package struct ProxyStatus: APIObject {
    @Field("The proxy's host and its port for write connections.")
    package var name: String
    @Field("The primary's epoch, as known to the proxy.")
    package var epoch: UInt64
    @Field("The time since the proxy last polled a node.")
    package var silentSeconds: UInt64
    @Field("False if the proxy has not polled for so long that it may miss a primary change.")
    package var following: Bool

    package init() {}

    package init(name: String, epoch: UInt64, silentSeconds: UInt64, following: Bool) {
        (self.name, self.epoch, self.silentSeconds, self.following) = (name, epoch, silentSeconds, following)
    }
}
