/// `GET /v1/maintenance`, and the answer to every change of it.
package struct MaintenanceListAnswer: APIObject {
    @Field("The active maintenance windows: first for the whole cluster, then for individual servers.")
    package var maintenance: [MaintenanceStatus]
    @Field("A note for the operator. Present only if starting the maintenance changed something on the server, or failed to.", .occasional)
    package var note: String?

    package init() {}

    package init(maintenance: [MaintenanceStatus]) { self.maintenance = maintenance }
}

/// A time in which Kingbus leaves one server alone, or all of them.
package struct MaintenanceStatus: APIObject {
    @Field("The server's name. Null for the whole cluster.")
    package var server: String?
    @Field("When the maintenance was requested: RFC 3339, UTC.")
    package var since: String
    @Field("When the maintenance ends: RFC 3339, UTC.")
    package var until: String
    @Field("The remaining time, by this node's clock.")
    package var secondsLeft: UInt64
    @Field("The reason for the maintenance.")
    package var reason: String
    @Field("The operator and address that requested the maintenance. Null if Kingbus started it automatically.")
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
    @Field("The duration of the maintenance: seconds, or a string like 2h. At most 7 days.")
    package var duration: AgeAmount
    @Field("The reason for the maintenance: at most 200 bytes.")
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
