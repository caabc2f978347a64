/// What the connection to the upstream is doing.
package struct UpstreamState: Word {
    package let rawValue: String
    package init(rawValue: String) { self.rawValue = rawValue }

    package static let running = UpstreamState(rawValue: "running")
    package static let connecting = UpstreamState(rawValue: "connecting")
    package static let stopped = UpstreamState(rawValue: "stopped")
    /// It cannot go on until a person decides; the reason names the choices.
    package static let blocked = UpstreamState(rawValue: "blocked")
    package static let allCases = [running, connecting, stopped, blocked]
}

/// `GET /v1/upstream`, and the answer to every change of the upstream.
package struct UpstreamAnswer: Codable, Hashable, Sendable {
    /// Without passwords.
    package var urls: [String]
    /// Rises with every change. A change may name the version that it replaces.
    package var version: UInt64
    /// Whether the cluster should pull from the upstream.
    package var started: Bool
    /// Whether a password is stored. The password itself is never sent.
    package var hasPassword: Bool
    package var state: UpstreamState
    /// Why nothing is pulled; nil while events are pulled.
    @Nullable package var reason: String?

    package init(urls: [String], version: UInt64, started: Bool, hasPassword: Bool, state: UpstreamState, reason: String?) {
        self.urls = urls
        self.version = version
        self.started = started
        self.hasPassword = hasPassword
        self.state = state
        self.reason = reason
    }

    enum CodingKeys: String, CodingKey {
        case urls, version, started
        case hasPassword = "has_password"
        case state, reason
    }
}

/// The upstream in `GET /v1/status`.
package struct UpstreamStatusAnswer: Codable, Hashable, Sendable {
    package var state: UpstreamState
    /// Nil if no upstream is set.
    @Nullable package var host: String?
    @Nullable package var port: UInt16?
    /// Why nothing is pulled; nil while events are pulled.
    @Nullable package var reason: String?
    /// Whether the upstream's transactions are durable here before its clients get their acknowledgement.
    package var semiSync: Bool
    /// Transactions that the upstream has purged and the cluster does not have.
    package var missingGTIDSet: String
    /// Transactions that the cluster has and the upstream does not.
    package var errantGTIDSet: String
    /// Nil if it is not known.
    @Nullable package var lagBytes: UInt64?
    @Nullable package var lagSeconds: Double?
    /// The `server_id` and `server_uuid` of the server that wrote the log's last events; nil if they are not known. Release 0.4.0 does not send them.
    package var serverID: UInt32?
    package var serverUUID: String?

    package init(
        state: UpstreamState, host: String?, port: UInt16?, reason: String?, semiSync: Bool, missingGTIDSet: String, errantGTIDSet: String,
        lagBytes: UInt64?, lagSeconds: Double?
    ) {
        self.state = state
        self.host = host
        self.port = port
        self.reason = reason
        self.semiSync = semiSync
        self.missingGTIDSet = missingGTIDSet
        self.errantGTIDSet = errantGTIDSet
        self.lagBytes = lagBytes
        self.lagSeconds = lagSeconds
    }

    enum CodingKeys: String, CodingKey {
        case state, host, port, reason
        case semiSync = "semi_sync"
        case missingGTIDSet = "missing_gtid_set"
        case errantGTIDSet = "errant_gtid_set"
        case lagBytes = "lag_bytes"
        case lagSeconds = "lag_seconds"
        case serverID = "server_id"
        case serverUUID = "server_uuid"
    }
}

/// The body of `PUT /v1/upstream`.
package struct UpstreamChange: RequestParameters, CustomStringConvertible {
    /// The candidates, as `mysql://user@host:port?…`.
    package var urls: [String]
    /// Nil keeps the stored password.
    package var password: String?
    /// The version of the upstream that the sender has seen; nil replaces any version.
    package var version: WholeNumber?
    /// Whether to replace the server in use even if nothing can be pulled from the new ones now. Release 0.1.0 refuses the key.
    package var force: Bool?

    package init(urls: [String], password: String? = nil, version: UInt64? = nil, force: Bool? = nil) {
        self.urls = urls
        self.password = password
        self.version = version.map(WholeNumber.init)
        self.force = force
    }

    package enum CodingKeys: CodingKey, CaseIterable { case urls, password, version, force }

    /// Without the password, and without the URLs, which may contain one.
    package var description: String { "UpstreamChange(\(urls.count) urls, version \(version.map { "\($0.value)" } ?? "any"))" }
}

/// The body of `POST /v1/upstream/skip`.
package struct UpstreamSkip: RequestParameters {
    /// Transactions that the log will never contain.
    package var gtidSet: String
    /// Whether to accept the gap even if no server of the upstream reports that it has purged them.
    package var force: Bool?

    package init(gtidSet: String, force: Bool? = nil) {
        self.gtidSet = gtidSet
        self.force = force
    }

    package enum CodingKeys: String, CodingKey, CaseIterable {
        case gtidSet = "gtid_set"
        case force
    }
}
