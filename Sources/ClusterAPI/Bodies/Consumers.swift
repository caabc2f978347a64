/// `GET /v1/consumers`, and the answer to every change of them.
package struct ConsumersAnswer: Codable, Hashable, Sendable {
    package var consumers: [ConsumerStatus]

    package init(consumers: [ConsumerStatus]) { self.consumers = consumers }
}

/// A named consumer: a reader for which the log is kept while it is disconnected.
package struct ConsumerStatus: Codable, Hashable, Sendable {
    package struct State: Word {
        package let rawValue: String
        package init(rawValue: String) { self.rawValue = rawValue }

        /// The log still has everything that it needs.
        package static let held = State(rawValue: "held")
        /// A part of what it needs is purged.
        package static let purged = State(rawValue: "purged")
        package static let allCases = [held, purged]
    }

    /// The MySQL user that it logs in as.
    package var name: String
    package var state: State
    /// Whether it is reading, at any node.
    package var connected: Bool
    /// The most bytes of the log that are kept for it, in addition to those that are kept anyway.
    package var holdBytes: UInt64
    /// Index of the first segment that it needs.
    package var neededIndex: UInt64
    /// The size of the log from that segment on. It is kept for the consumer, which may have read all of it.
    package var behindBytes: UInt64
    /// How many transactions it lacks; nil if this is not known, as while it is not connected. Release 0.4.0 does not send it.
    @Nullable package var lagTransactions: UInt64? = nil
    /// See ``ConsumerAddition/expandCompressed``.
    package var expandCompressed: Bool
    /// Whether the MySQL port has a user of this name. If not, the consumer cannot log in. Nil from older nodes.
    @Nullable package var isUser: Bool?

    package init(
        name: String, state: State, connected: Bool, holdBytes: UInt64, neededIndex: UInt64, behindBytes: UInt64, expandCompressed: Bool,
        isUser: Bool? = true
    ) {
        self.name = name
        self.state = state
        self.connected = connected
        self.holdBytes = holdBytes
        self.neededIndex = neededIndex
        self.behindBytes = behindBytes
        self.expandCompressed = expandCompressed
        self.isUser = isUser
    }

    enum CodingKeys: String, CodingKey {
        case name, state, connected
        case holdBytes = "hold_bytes"
        case neededIndex = "needed_index"
        case behindBytes = "behind_bytes"
        case lagTransactions = "lag_transactions"
        case expandCompressed = "expand_compressed"
        case isUser = "is_user"
    }
}

/// The body of `POST /v1/consumers`. For a consumer that exists already, nil leaves a value as it is.
package struct ConsumerAddition: RequestParameters {
    /// The MySQL user that it logs in as.
    package var name: String
    /// The most bytes of the log that are kept for it, in addition to those that are kept anyway.
    package var holdBytes: ByteAmount?
    /// Whether transactions that `binlog_transaction_compression` has compressed are sent to it uncompressed.
    package var expandCompressed: Bool?

    package init(name: String, holdBytes: ByteAmount? = nil, expandCompressed: Bool? = nil) {
        self.name = name
        self.holdBytes = holdBytes
        self.expandCompressed = expandCompressed
    }

    package enum CodingKeys: String, CodingKey, CaseIterable {
        case name
        case holdBytes = "hold_bytes"
        case expandCompressed = "expand_compressed"
    }
}

/// The body of `DELETE /v1/consumers`.
package struct ConsumerRemoval: RequestParameters {
    package var name: String

    package init(name: String) { self.name = name }

    package enum CodingKeys: CodingKey, CaseIterable { case name }
}
