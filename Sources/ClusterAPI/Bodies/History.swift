import LogFormat

/// `GET /v1/history`.
package struct HistoryAnswer: Codable, Hashable, Sendable {
    /// The oldest first.
    package var events: [HistoryEventAnswer]

    package init(events: [HistoryEventAnswer]) { self.events = events }
}

/// One thing that happened to the cluster.
package struct HistoryEventAnswer: Codable, Hashable, Sendable {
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

    /// Counts from 1, without gaps.
    package var number: UInt64
    /// RFC 3339, UTC, by the clock of the leader at that time.
    package var time: String
    package var kind: Kind
    /// What happened, as a sentence without its full stop.
    package var message: String
    /// The server or member that it is about.
    @Nullable package var subject: String?
    /// In a change of the primary: the old one, the new one if it is known, and the cause.
    @Nullable package var from: String?
    @Nullable package var to: String?
    @Nullable package var cause: Cause?
    /// The primary's epoch after the event; 0 if no server was registered.
    package var epoch: UInt64
    /// The person or address that asked for it; nil if the cluster has acted by itself.
    @Nullable package var by: String?
    /// In a change of the primary: the time since its first step.
    @Nullable package var seconds: Double?
    /// Why the hook for this event has failed.
    @Nullable package var hookFailure: String?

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

    enum CodingKeys: String, CodingKey {
        case number, time, kind, message, subject, from, to, cause, epoch, by, seconds
        case hookFailure = "hook_failure"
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
