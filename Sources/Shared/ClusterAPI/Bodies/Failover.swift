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

    @Field("The server's name. Null while no server is the primary.")
    package var server: String?
    @Field("The primary's address, as host:port. Null while there is no primary.")
    package var address: String?
    @Field("Increases each time that the primary is replaced.")
    package var epoch: UInt64
    @Field("How far the last change of the primary has come; open if it is complete.")
    package var step: Step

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
    @Field("The next primary. Without it, the best one is chosen.")
    package var to: String?
    @Field("Replace a primary that still answers at once, without waiting for its last transactions.")
    package var force: Bool?
    @Field("The epoch of the primary to replace. If there is another one already, nothing is changed.")
    package var epoch: WholeNumber?
    @Field("Whether nothing is changed, and the answer has a plan.")
    package var dryRun: Bool?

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
    @Field("Only after a dry run: what the request would do.", .occasional)
    package var plan: FailoverPlan?

    package init() {}

    package init(epoch: UInt64) { self.epoch = epoch }
}

/// What a request for another primary would do now.
package struct FailoverPlan: APIObject {
    @Field("The server that would become the next primary. Null if none would.")
    package var next: String?
    @Field("Why the primary would stay. Otherwise null.")
    package var refusal: String?
    @Field("All servers but the primary, ordered by name.")
    package var servers: [ServerChoice]
    @Field("The 20 oldest writes at the primary that have lasted a second or more. They would delay the change, or fail in it.")
    package var writes: [LongWrite]
    @Field("Why commits can be lost in the change, or why the list of writes may be incomplete.")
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
    @Field("Why it would become the primary, or why not.")
    package var reason: String

    package init() {}

    package init(name: String, reason: String) {
        self.name = name
        self.reason = reason
    }
}

/// A session of the primary with a statement, a transaction or a lock for writing.
package struct LongWrite: APIObject {
    @Field("The session's number at the primary.")
    package var id: UInt64
    @Field("The session's user.")
    package var user: String
    @Field("The age of its transaction or statement.")
    package var seconds: UInt64
    @Field("The rows that its transaction has changed.")
    package var rows: UInt64
    /// The rest of the statement is left out, because it may contain data.
    @Field("The first word of its statement. Null if none runs.")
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
    @Field("Whether a primary that no longer answers is replaced without being asked to.")
    package var automatic: Bool

    package init() {}

    package init(automatic: Bool) { self.automatic = automatic }
}
