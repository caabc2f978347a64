/// `GET /v1/failover/settings`, and the answer to their change.
package struct FailoverSettingsAnswer: APIObject {
    @Field("A primary is replaced after it has not answered for this many seconds: 3 to 3600.")
    package var detectAfter: UInt64
    @Field("A primary that answers is replaced after it could not commit for this many seconds: 5 to 3600. Null for never.")
    package var stuckAfter: UInt64?
    @Field("After this many automatic changes within an hour, a person has to decide: 1 to 60.")
    package var maxPerHour: UInt64
    @Field("Whether a new primary runs the scheduled events that were enabled at the old one.")
    package var enableEvents: Bool

    package init() {}

    package init(detectAfter: UInt64, stuckAfter: UInt64?, maxPerHour: UInt64, enableEvents: Bool) {
        self.detectAfter = detectAfter
        self.stuckAfter = stuckAfter
        self.maxPerHour = maxPerHour
        self.enableEvents = enableEvents
    }
}

/// The body of `PUT /v1/failover/settings`. A setting that is left out stays as it is.
package struct FailoverSettingsChange: RequestParameters {
    @Field("A primary is replaced after it has not answered for this many seconds: 3 to 3600.")
    package var detectAfter: AgeAmount?
    @Field("A primary that answers is replaced after it could not commit for this many seconds: 5 to 3600. Null for never.")
    package var stuckAfter: Limit<AgeAmount>?
    @Field("After this many automatic changes within an hour, a person has to decide: 1 to 60.")
    package var maxPerHour: WholeNumber?
    @Field("Whether a new primary runs the scheduled events that were enabled at the old one.")
    package var enableEvents: Bool?

    package init() {}

    package init(detectAfter: AgeAmount? = nil, stuckAfter: Limit<AgeAmount>? = nil, maxPerHour: UInt64? = nil, enableEvents: Bool? = nil) {
        self.detectAfter = detectAfter
        self.stuckAfter = stuckAfter
        self.maxPerHour = maxPerHour.map(WholeNumber.init)
        self.enableEvents = enableEvents
    }
}

/// `GET /v1/maintenance`, and the answer to every change of it.
package struct MaintenanceListAnswer: APIObject {
    @Field("What Kingbus leaves alone for a time: first the whole cluster, then single servers.")
    package var maintenance: [MaintenanceStatus]

    package init() {}

    package init(maintenance: [MaintenanceStatus]) { self.maintenance = maintenance }
}

/// A time in which Kingbus leaves one server alone, or all of them.
package struct MaintenanceStatus: APIObject {
    @Field("The server's name. Null for the whole cluster.")
    package var server: String?
    @Field("When it was asked for: RFC 3339, UTC.")
    package var since: String
    @Field("When it ends: RFC 3339, UTC.")
    package var until: String
    @Field("The time until then, by the clock of the node that answers.")
    package var secondsLeft: UInt64
    @Field("What the maintenance is for.")
    package var reason: String
    @Field("The person and address that asked for it. Null if the cluster has acted by itself.")
    package var by: String?

    package init() {}

    package init(server: String?, since: String, until: String, secondsLeft: UInt64, reason: String, by: String?) {
        self.server = server
        self.since = since
        self.until = until
        self.secondsLeft = secondsLeft
        self.reason = reason
        self.by = by
    }
}

/// The body of `PUT /v1/maintenance`: begins a maintenance, or gives one another end and reason.
package struct MaintenanceRequest: RequestParameters {
    @Field("The server's name. Null for the whole cluster.")
    package var server: String?
    @Field("It ends after this time: seconds, or a text like 2h. At most 7 days.")
    package var duration: AgeAmount
    @Field("What the maintenance is for: at most 200 bytes.")
    package var reason: String

    package init() {}

    package init(server: String?, seconds: UInt64, reason: String) {
        self.server = server
        duration = AgeAmount(seconds: seconds)
        self.reason = reason
    }
}

/// The body of `DELETE /v1/maintenance`.
package struct MaintenanceEnd: RequestParameters {
    @Field("The server's name. Null for the whole cluster.")
    package var server: String?

    package init() {}

    package init(server: String?) { self.server = server }
}
