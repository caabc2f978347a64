import LogFormat

/// `GET /v1/history`.
package struct HistoryAnswer: APIObject {
    @Field("The most recent events, at most 200, oldest first.")
    package var events: [HistoryEventAnswer]

    package init() {}

    package init(events: [HistoryEventAnswer]) { self.events = events }
}

/// One thing that happened to the cluster.
package struct HistoryEventAnswer: APIObject {
    package struct Kind: Word {
        package let rawValue: String
        package init(rawValue: String) { self.rawValue = rawValue }

        package static let allCases = HistoryEvent.Kind.allCases.map { Kind(rawValue: $0.rawValue) }
    }

    /// Why a primary was replaced.
    package struct Cause: Word {
        package let rawValue: String
        package init(rawValue: String) { self.rawValue = rawValue }

        package static let request = Cause(rawValue: "request")
        package static let silence = Cause(rawValue: "silence")
        package static let loss = Cause(rawValue: "loss")
        package static let stuck = Cause(rawValue: "stuck")
        package static let adoption = Cause(rawValue: "adoption")
        package static let allCases = [request, silence, loss, stuck, adoption]
    }

    @Field("The event's sequence number, starting at 1.")
    package var number: UInt64
    @Field("When the event occurred, by the leader's clock: RFC 3339, UTC.")
    package var time: String
    @Field("The machine-readable event type. Later releases may add types.")
    package var kind: Kind
    /// A sentence without its full stop.
    @Field("What happened.")
    package var message: String
    @Field("The server or member that the event concerns. Otherwise null.")
    package var subject: String?
    @Field("For a primary change: the former primary. Otherwise null.")
    package var from: String?
    @Field("For a primary change: the new primary, if known. Otherwise null.")
    package var to: String?
    @Field("For a primary change: why the primary was replaced. Otherwise null.")
    package var cause: Cause?
    /// It is the one after the event; 0 if no server was registered.
    @Field("The primary's epoch after the event; 0 if no server was registered.")
    package var epoch: UInt64
    @Field("The operator and address that requested the change. Null if Kingbus acted automatically.")
    package var by: String?
    @Field("For a primary change: the time since its first step. Otherwise null.")
    package var seconds: Double?
    @Field("Why the hook for this event failed. Otherwise null.")
    package var hookFailure: String?

    package init() {}

    package init(
        number: UInt64, time: String, kind: Kind, message: String, subject: String? = nil, from: String? = nil, to: String? = nil,
        cause: Cause? = nil, epoch: UInt64, by: String? = nil, seconds: Double? = nil, hookFailure: String? = nil
    ) {
        self.number = number
        self.time = time
        self.kind = kind
        self.message = message
        self.subject = subject
        self.from = from
        self.to = to
        self.cause = cause
        self.epoch = epoch
        self.by = by
        self.seconds = seconds
        self.hookFailure = hookFailure
    }
}

extension HistoryEventAnswer.Cause {
    package init(_ cause: PrimaryStep.Cause) {
        switch cause {
        case .first, .request: self = .request
        case .silence: self = .silence
        case .loss: self = .loss
        case .stuck: self = .stuck
        case .adoption: self = .adoption
        }
    }
}
