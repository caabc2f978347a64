/// `GET /v1/maintenance`, and the answer to every change of it.
package struct MaintenanceListAnswer: APIObject {
    @Field("What Kingbus leaves alone for a time: first the whole cluster, then single servers.")
    package var maintenance: [MaintenanceStatus]
    @Field(
        "Only if the beginning of a maintenance has changed something at the server, or has failed to: what a person should know.",
        .occasional)
    package var note: String?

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
