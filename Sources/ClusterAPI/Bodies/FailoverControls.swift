/// `GET /v1/failover/settings`, and the answer to their change.
package struct FailoverSettingsAnswer: Codable, Hashable, Sendable {
    /// A primary is replaced after it has given no sign of life for this many seconds.
    package var detectAfter: UInt64
    /// A primary that answers is replaced after it could not commit for this many seconds; nil for never.
    @Nullable package var stuckAfter: UInt64?
    /// The most automatic changes within an hour.
    package var maxPerHour: UInt64
    /// Whether the scheduled events that were enabled at a primary are enabled at the next one.
    package var enableEvents: Bool

    package init(detectAfter: UInt64, stuckAfter: UInt64?, maxPerHour: UInt64, enableEvents: Bool) {
        self.detectAfter = detectAfter
        self.stuckAfter = stuckAfter
        self.maxPerHour = maxPerHour
        self.enableEvents = enableEvents
    }

    enum CodingKeys: String, CodingKey {
        case detectAfter = "detect_after"
        case stuckAfter = "stuck_after"
        case maxPerHour = "max_per_hour"
        case enableEvents = "enable_events"
    }
}

/// The body of `PUT /v1/failover/settings`. A setting that is left out stays as it is.
package struct FailoverSettingsChange: RequestParameters {
    package var detectAfter: AgeAmount?
    package var stuckAfter: Limit<AgeAmount>?
    package var maxPerHour: WholeNumber?
    package var enableEvents: Bool?

    package init(detectAfter: AgeAmount? = nil, stuckAfter: Limit<AgeAmount>? = nil, maxPerHour: UInt64? = nil, enableEvents: Bool? = nil) {
        self.detectAfter = detectAfter
        self.stuckAfter = stuckAfter
        self.maxPerHour = maxPerHour.map(WholeNumber.init)
        self.enableEvents = enableEvents
    }

    package enum CodingKeys: String, CodingKey, CaseIterable {
        case detectAfter = "detect_after"
        case stuckAfter = "stuck_after"
        case maxPerHour = "max_per_hour"
        case enableEvents = "enable_events"
    }
}

/// `GET /v1/maintenance`, and the answer to every change of it.
package struct MaintenanceListAnswer: Codable, Hashable, Sendable {
    /// That of the cluster comes first, then those of servers by name.
    package var maintenance: [MaintenanceStatus]

    package init(maintenance: [MaintenanceStatus]) { self.maintenance = maintenance }
}

/// A time in which Kingbus leaves one server alone, or all of them.
package struct MaintenanceStatus: Codable, Hashable, Sendable {
    /// Nil for the whole cluster.
    @Nullable package var server: String?
    /// RFC 3339, UTC.
    package var since: String
    package var until: String
    /// By the clock of the node that answers.
    package var secondsLeft: UInt64
    package var reason: String
    /// The person or address that asked for it; nil if that is not known.
    @Nullable package var by: String?

    package init(server: String?, since: String, until: String, secondsLeft: UInt64, reason: String, by: String?) {
        self.server = server
        self.since = since
        self.until = until
        self.secondsLeft = secondsLeft
        self.reason = reason
        self.by = by
    }

    enum CodingKeys: String, CodingKey {
        case server, since, until
        case secondsLeft = "seconds_left"
        case reason, by
    }
}

/// The body of `PUT /v1/maintenance`: begins a maintenance, or gives one another end and reason.
package struct MaintenanceRequest: RequestParameters {
    /// Nil for the whole cluster.
    package var server: String?
    package var duration: AgeAmount
    package var reason: String

    package init(server: String?, seconds: UInt64, reason: String) {
        self.server = server
        duration = AgeAmount(seconds: seconds)
        self.reason = reason
    }

    package enum CodingKeys: CodingKey, CaseIterable { case server, duration, reason }
}

/// The body of `DELETE /v1/maintenance`.
package struct MaintenanceEnd: RequestParameters {
    /// Nil for the maintenance of the whole cluster.
    package var server: String?

    package init(server: String?) { self.server = server }

    package enum CodingKeys: CodingKey, CaseIterable { case server }
}
