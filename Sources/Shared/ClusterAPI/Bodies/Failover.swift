/// `GET /v1/primary`.
package struct PrimaryAnswer: APIObject {
    /// How far the last change of the primary has come.
    package struct Step: Word {
        package let rawValue: String
        package init(rawValue: String) { self.rawValue = rawValue }

        /// The server is the primary.
        package static let open = Step(rawValue: "open")
        /// The server is still the primary, and is made read-only so that another one can take its place.
        package static let leaving = Step(rawValue: "leaving")
        /// There is no primary: the former one was closed.
        package static let closed = Step(rawValue: "closed")
        /// There is no primary: a server is being prepared.
        package static let chosen = Step(rawValue: "chosen")
        /// No server is registered.
        package static let none = Step(rawValue: "none")
        package static let allCases = [open, leaving, closed, chosen, none]
    }

    @Field("The primary's name. Null while there is no primary.")
    package var server: String?
    @Field("The primary's address, as host:port. Null while there is no primary.")
    package var address: String?
    @Field("Increases with each primary change.")
    package var epoch: UInt64
    @Field("The progress of the last primary change; open means that it is complete.")
    package var step: Step
    @Field("The cluster's UUID, in /v1/primary and /v1/routing. Epochs can be compared only within one cluster.", .occasional)
    package var cluster: String?

    /// A recovery raises the epoch to the present time in seconds, so only a recovered cluster has a higher epoch than this.
    package static let maxEpochWithoutRecovery: UInt64 = 1_000_000_000

    package init() {}

    package init(server: String?, address: String?, epoch: UInt64, step: Step) {
        self.server = server
        self.address = address
        self.epoch = epoch
        self.step = step
    }
}

/// The body of `POST /v1/failover`: asks for another primary.
package struct FailoverRequest: RequestParameters {
    @Field("The server to promote. If omitted, the best candidate is chosen.")
    package var to: String?
    @Field("Replace the primary immediately, even if it still responds, without waiting for its last transactions.")
    package var force: Bool?
    @Field("The epoch of the primary to replace. If that primary was already replaced, nothing is changed.")
    package var epoch: WholeNumber?
    @Field("If true, nothing is changed, and the response contains a plan.")
    package var dryRun: Bool?
    @Field("Required while a recovered cluster waits: the warning of a dry run's plan, or an empty string if it had none.")
    package var accepts: String?

    package init() {}

    package init(to: String? = nil, force: Bool? = nil, epoch: UInt64? = nil) {
        self.to = to
        self.force = force
        self.epoch = epoch.map(WholeNumber.init)
    }
}

/// The answer to `POST /v1/failover`. The change has begun, and can still be given up.
package struct FailoverAnswer: APIObject {
    /// It is that of the primary that is being replaced. `GET /v1/primary?after=EPOCH` waits for the next one.
    @Field("The epoch of the primary being replaced. GET /v1/primary?after=EPOCH waits for the next primary.")
    package var epoch: UInt64
    @Field("What the request would do. Present only after a dry run.", .occasional)
    package var plan: FailoverPlan?

    package init() {}

    package init(epoch: UInt64) { self.epoch = epoch }
}

/// What a request for another primary would do now.
package struct FailoverPlan: APIObject {
    @Field("The server that would be promoted. Null if there is none.")
    package var next: String?
    @Field("Why the primary would not be replaced. Otherwise null.")
    package var refusal: String?
    @Field("All servers except the primary, ordered by name.")
    package var servers: [ServerChoice]
    @Field("The 20 oldest writes on the primary that have run for at least a second. They would delay the switchover, or fail during it.")
    package var writes: [LongWrite]
    @Field("Why the primary change could lose commits, or why the list of writes may be incomplete.")
    package var warning: String?

    package init() {}

    package init(next: String?, refusal: String?, servers: [ServerChoice], writes: [LongWrite] = [], warning: String? = nil) {
        self.next = next
        self.refusal = refusal
        self.servers = servers
        self.writes = writes
        self.warning = warning
    }
}

/// Why a server would become the primary, or why not.
package struct ServerChoice: APIObject {
    @Field("The server's name.")
    package var name: String
    @Field("Why the server would or would not be promoted.")
    package var reason: String

    package init() {}

    package init(name: String, reason: String) {
        self.name = name
        self.reason = reason
    }
}

/// A session of the primary with a statement, a transaction or a lock for writing.
package struct LongWrite: APIObject {
    @Field("The session's connection ID on the primary.")
    package var id: UInt64
    @Field("The session's user.")
    package var user: String
    @Field("The age of the session's transaction or statement.")
    package var seconds: UInt64
    @Field("The number of rows that the session's transaction has changed.")
    package var rows: UInt64
    /// The rest of the statement is left out, because it may contain data.
    @Field("The first keyword of the running statement. Null if no statement is running.")
    package var statement: String?

    package init() {}

    package init(id: UInt64, user: String, seconds: UInt64, rows: UInt64, statement: String?) {
        self.id = id
        self.user = user
        self.seconds = seconds
        self.rows = rows
        self.statement = statement
    }
}

/// The body of `PUT /v1/failover`.
package struct FailoverChange: RequestParameters {
    @Field("Whether automatic failover is enabled.")
    package var automatic: Bool

    package init() {}

    package init(automatic: Bool) { self.automatic = automatic }
}
