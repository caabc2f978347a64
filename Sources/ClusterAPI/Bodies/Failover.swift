/// `GET /v1/primary`.
package struct PrimaryAnswer: Codable, Hashable, Sendable {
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

    /// The server that clients write to; nil while there is none.
    @Nullable package var server: String?
    /// Its address, as `host:port`.
    @Nullable package var address: String?
    /// Increases each time that a primary is closed; 0 if no server is registered.
    package var epoch: UInt64
    package var step: Step

    package init(server: String?, address: String?, epoch: UInt64, step: Step) {
        self.server = server
        self.address = address
        self.epoch = epoch
        self.step = step
    }
}

/// The body of `POST /v1/failover`: asks for another primary.
package struct FailoverRequest: RequestParameters {
    /// The next primary; nil for the best server.
    package var to: String?
    /// Whether to replace the primary without making it read-only first, even if it still answers.
    package var force: Bool?
    /// The epoch of the primary to replace; nil for any.
    package var epoch: WholeNumber?
    /// Whether nothing is changed, and the answer says what would happen.
    package var dryRun: Bool?

    package init(to: String? = nil, force: Bool? = nil, epoch: UInt64? = nil) {
        self.to = to
        self.force = force
        self.epoch = epoch.map(WholeNumber.init)
    }

    package enum CodingKeys: String, CodingKey, CaseIterable {
        case to, force, epoch
        case dryRun = "dry_run"
    }
}

/// The answer to `POST /v1/failover`. The change has begun, and can still be given up.
package struct FailoverAnswer: Codable, Hashable, Sendable {
    /// The epoch of the primary that is being replaced. `GET /v1/primary?after=EPOCH` waits for the next one.
    package var epoch: UInt64
    /// Only after a dry run.
    package var plan: FailoverPlan?

    package init(epoch: UInt64) { self.epoch = epoch }
}

/// What a request for another primary would do now.
package struct FailoverPlan: Codable, Hashable, Sendable {
    /// The server that would become the primary; nil if the request would be refused.
    @Nullable package var next: String?
    /// Why it would be refused.
    @Nullable package var refusal: String?
    /// All servers but the primary, ordered by name.
    package var servers: [ServerChoice]
    /// Writes at the primary that have lasted a second or more, the oldest first. They delay a planned change, or fail in it.
    package var writes: [LongWrite]
    /// Why commits can be lost in the change, or why ``writes`` may be incomplete.
    @Nullable package var warning: String?

    package init(next: String?, refusal: String?, servers: [ServerChoice], writes: [LongWrite] = [], warning: String? = nil) {
        self.next = next
        self.refusal = refusal
        self.servers = servers
        self.writes = writes
        self.warning = warning
    }
}

/// Why a server would become the primary, or why not.
package struct ServerChoice: Codable, Hashable, Sendable {
    package var name: String
    package var reason: String

    package init(name: String, reason: String) {
        self.name = name
        self.reason = reason
    }
}

/// A session of the primary with a statement, a transaction or a lock for writing.
package struct LongWrite: Codable, Hashable, Sendable {
    /// The session's number, as for `KILL`.
    package var id: UInt64
    package var user: String
    package var seconds: UInt64
    /// The rows that its transaction has changed.
    package var rows: UInt64
    /// The first word of the statement that runs; nil if none does. The rest may contain data.
    @Nullable package var statement: String?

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
    /// Whether a primary that no longer answers is replaced automatically.
    package var automatic: Bool

    package init(automatic: Bool) { self.automatic = automatic }

    package enum CodingKeys: CodingKey, CaseIterable { case automatic }
}
