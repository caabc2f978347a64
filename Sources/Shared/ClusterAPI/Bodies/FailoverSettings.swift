import Common
import LogFormat

/// `GET /v1/failover/settings`, and the answer to their change.
package struct FailoverSettingsAnswer: APIObject {
    @Field("Fail over after the primary has not responded for this many seconds: 3 to 3600.")
    package var detectAfter: UInt64
    @Field(
        "Fail over after the primary's host has not even responded to TCP for this many seconds. Null if detect_after was set, or if "
            + "a release before 0.9.0 registered the servers.")
    package var silentHostAfter: Double?
    @Field("Fail over after a responsive primary has been unable to commit for this many seconds: 5 to 3600. Null for never.")
    package var stuckAfter: UInt64?
    @Field("The maximum number of automatic failovers within an hour: 1 to 60. Further failovers require an operator.")
    package var maxPerHour: UInt64
    @Field("Whether a new primary runs the scheduled events that were enabled on the former primary.")
    package var enableEvents: Bool
    @Field("Whether an automatic failover may promote a server outside the primary's zone.")
    package var crossZones: Bool = true
    @Field(
        "Fail over after the primary has closed the binlog dump and its host has refused connections for this many seconds: 0.05 "
            + "to 3600. Null for never.")
    package var refusedAfter: Double?
    @Field("Flow control throttles writes so that a failover candidate can catch up within this many seconds: 1 to 3600. Null disables it.")
    package var targetLag: UInt64?

    package init() {}

    package init(detectAfter: UInt64, stuckAfter: UInt64?, maxPerHour: UInt64, enableEvents: Bool) {
        self.detectAfter = detectAfter
        self.stuckAfter = stuckAfter
        self.maxPerHour = maxPerHour
        self.enableEvents = enableEvents
    }

    package init(_ policy: FailoverPolicy) {
        self.init(
            detectAfter: policy.detectSeconds, stuckAfter: policy.stuckSeconds, maxPerHour: policy.maxPerHour,
            enableEvents: policy.enablesEvents)
        (crossZones, targetLag) = (policy.crossesZones, policy.targetLagSeconds)
        refusedAfter = policy.refusedMilliseconds.map { ShortAgeAmount(milliseconds: $0).seconds }
        silentHostAfter = policy.silentHostMilliseconds.map { ShortAgeAmount(milliseconds: $0).seconds }
    }

    /// ``detectAfter``, if it applies to a silent host, too. Nil for the default, which no value of the setting expresses.
    package var explicitDetectAfter: UInt64? { silentHostAfter == nil ? detectAfter : nil }

    /// ``detectAfter`` and ``silentHostAfter`` for an operator: `3s (1500ms for a silent host)`.
    package var detectionText: String {
        let host: String? = silentHostAfter.flatMap(ShortAgeAmount.init(seconds:)).map { " (\($0.text) for a silent host)" }
        return QuantityText.text(seconds: detectAfter) + (host ?? "")
    }

    /// ``refusedAfter``; nil for never.
    package var refusalTime: ShortAgeAmount? { refusedAfter.flatMap(ShortAgeAmount.init(seconds:)) }
}

/// The body of `PUT /v1/failover/settings`. A setting that is left out stays as it is.
package struct FailoverSettingsChange: RequestParameters {
    @Field("Fail over after the primary has not responded for this many seconds: 3 to 3600. Once set, it also applies to a silent host.")
    package var detectAfter: AgeAmount?
    @Field("Fail over after a responsive primary has been unable to commit for this many seconds: 5 to 3600. Null for never.")
    package var stuckAfter: Limit<AgeAmount>?
    @Field("The maximum number of automatic failovers within an hour: 1 to 60. Further failovers require an operator.")
    package var maxPerHour: WholeNumber?
    @Field("Whether a new primary runs the scheduled events that were enabled on the former primary.")
    package var enableEvents: Bool?
    @Field("Whether an automatic failover may promote a server outside the primary's zone.", .occasional)
    package var crossZones: Bool?
    @Field(
        "Fail over after the primary has closed the binlog dump and its host has refused connections for this many seconds: 0.05 "
            + "to 3600. Null for never.", .occasional)
    package var refusedAfter: Limit<ShortAgeAmount>?
    @Field(
        "Flow control throttles writes so that a failover candidate can catch up within this many seconds: 1 to 3600. Null disables it.",
        .occasional)
    package var targetLag: Limit<AgeAmount>?

    package init() {}

    package init(detectAfter: AgeAmount? = nil, stuckAfter: Limit<AgeAmount>? = nil, maxPerHour: UInt64? = nil, enableEvents: Bool? = nil) {
        self.detectAfter = detectAfter
        self.stuckAfter = stuckAfter
        self.maxPerHour = maxPerHour.map(WholeNumber.init)
        self.enableEvents = enableEvents
    }

    /// The policy after this change.
    ///
    /// - Parameter check: throws if the value of a key is not in its range. `unit` follows the range in a message.
    package func applied<Failure>(
        to policy: FailoverPolicy, check: (_ value: UInt64, _ key: String, ClosedRange<UInt64>, _ unit: String) throws(Failure) -> UInt64
    ) throws(Failure) -> FailoverPolicy {
        var new = policy
        if let seconds = detectAfter?.seconds {
            new.detectSeconds = try check(seconds, "detect_after", FailoverPolicy.detectRange, " seconds")
            new.probesHost = false
        }
        if let limit = refusedAfter {
            new.refusalTime = .never
            if let milliseconds = limit.amount?.milliseconds {
                new.refusalTime = .after(
                    milliseconds: try check(milliseconds, "refused_after", FailoverPolicy.refusedRange, " milliseconds"))
            }
        }
        if let limit = stuckAfter { new.stuckSeconds = limit.amount?.seconds }
        if let seconds = new.stuckSeconds { new.stuckSeconds = try check(seconds, "stuck_after", FailoverPolicy.stuckRange, " seconds") }
        if let limit = targetLag { new.targetLagSeconds = limit.amount?.seconds }
        if let seconds = new.targetLagSeconds {
            new.targetLagSeconds = try check(seconds, "target_lag", FailoverPolicy.targetLagRange, " seconds")
        }
        if let count = maxPerHour?.value { new.maxPerHour = try check(count, "max_per_hour", FailoverPolicy.maxPerHourRange, "") }
        new.enablesEvents = enableEvents ?? new.enablesEvents
        new.crossesZones = crossZones ?? new.crossesZones
        return new
    }
}
