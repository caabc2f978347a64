/// `GET /v1/consumers`, and the answer to every change of them.
package struct ConsumersAnswer: APIObject {
    @Field("The binlog clients for which the cluster log is retained while they are disconnected.")
    package var consumers: [ConsumerStatus]

    package init() {}

    package init(consumers: [ConsumerStatus]) { self.consumers = consumers }
}

/// A named consumer: a reader for which the log is kept while it is disconnected.
package struct ConsumerStatus: APIObject {
    package struct State: Word {
        package let rawValue: String
        package init(rawValue: String) { self.rawValue = rawValue }

        /// The log still has everything that it needs.
        package static let held = State(rawValue: "held")
        /// A part of what it needs is purged.
        package static let purged = State(rawValue: "purged")
        package static let allCases = [held, purged]
    }

    @Field("The consumer's name, which is the user name that it logs in with.")
    package var name: String
    @Field("Whether all binlogs that the consumer needs are still available (held), or some are purged.")
    package var state: State
    @Field("Whether the consumer is connected to any node.")
    package var connected: Bool
    @Field("The maximum size retained for the consumer in addition to normal retention.")
    package var holdBytes: UInt64
    @Field("The index of the first Raft log entry in the oldest segment that the consumer needs.")
    package var neededIndex: UInt64
    @Field("The size of the cluster log retained for the consumer, from the oldest segment it needs. It may already have read all of it.")
    package var behindBytes: UInt64
    @Field("The number of transactions by which the consumer lags. Null if unknown, for example while it is disconnected.")
    package var lagTransactions: UInt64?
    @Field("Whether the consumer receives compressed transactions as uncompressed events.")
    package var expandCompressed: Bool
    @Field("Whether the MySQL port has a user of this name. Without one, the consumer cannot log in.")
    package var isUser: Bool?

    package init() {}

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
}

/// The body of `POST /v1/consumers`. For a consumer that exists already, nil leaves a value as it is.
package struct ConsumerAddition: RequestParameters {
    @Field("The consumer's name, which is the user name that it logs in with.")
    package var name: String
    @Field("The maximum size retained for the consumer in addition to normal retention: bytes, or a string like 50GiB.")
    package var holdBytes: ByteAmount?
    @Field("Whether the consumer receives compressed transactions as uncompressed events.")
    package var expandCompressed: Bool?

    package init() {}

    package init(name: String, holdBytes: ByteAmount? = nil, expandCompressed: Bool? = nil) {
        self.name = name
        self.holdBytes = holdBytes
        self.expandCompressed = expandCompressed
    }
}

/// The body of `DELETE /v1/consumers`.
package struct ConsumerRemoval: RequestParameters {
    @Field("The name of the consumer to remove.")
    package var name: String

    package init() {}

    package init(name: String) { self.name = name }
}
