import Common

/// The last things that happened to the cluster. It is a part of ``ClusterSettings``, so an event is committed together with the change that it
/// describes, and all nodes have the same events.
package struct History: Hashable, Sendable {
    /// The oldest first.
    package private(set) var events: [HistoryEvent] = []
    /// The members after the last event about them; nil at first. A change of the members is an entry of its own, and its leader may die before it
    /// adds the event. The next leader then finds the difference.
    var members: Membership?

    package static let maxEvents = 200
    /// The most bytes of the encoded events. They are in every settings entry and every segment entry.
    package static let maxBytes = 48 << 10

    package init() {}

    /// The number of the newest event; 0 if there is none.
    package var lastNumber: UInt64 { events.last?.number ?? 0 }

    /// The events for which a leader has yet to run the hook, the oldest first.
    package var awaitingHook: [HistoryEvent] { events.filter { $0.hook == .due } }

    /// Notes that the hook for an event has ended, or that the leader has no hook.
    ///
    /// - Parameter failure: nil if it has succeeded.
    /// - Returns: false if the event does not wait for a hook.
    package mutating func endHook(of number: UInt64, failure: String? = nil) -> Bool {
        guard let index = events.firstIndex(where: { $0.number == number && $0.hook == .due }) else { return false }
        events[index].hook = failure.map { .failed($0.shortened(to: HistoryEvent.maxWordBytes)) } ?? .done
        dropOldest()
        return true
    }

    mutating func append(_ event: HistoryEvent) {
        var event = event
        event.number = lastNumber + 1
        event.message = event.message.shortened(to: HistoryEvent.maxMessageBytes)
        event.author = event.author.shortened(to: HistoryEvent.maxWordBytes)
        events.append(event)
        dropOldest()
    }

    /// Removes the events after the one with this number, and returns them.
    mutating func removeEvents(after number: UInt64) -> [HistoryEvent] {
        defer { events.removeAll { $0.number > number } }
        return events.filter { $0.number > number }
    }

    private mutating func dropOldest() {
        var byteCount = 0
        let kept = events.suffix(Self.maxEvents).reversed().prefix {
            byteCount += $0.encoded().count + TaggedFieldWriter.overheadBytes
            return byteCount <= Self.maxBytes
        }
        events = kept.reversed()
    }
}

/// One thing that happened to the cluster.
package struct HistoryEvent: Hashable, Sendable {
    /// It is stored as text, so a later release can add kinds without a new feature level.
    package struct Kind: RawRepresentable, Hashable, CaseIterable, Sendable {
        package let rawValue: String
        package init(rawValue: String) { self.rawValue = rawValue }

        /// A planned change has begun.
        package static let leaving = Kind(rawValue: "leaving")
        /// A planned change was given up or cancelled.
        package static let failed = Kind(rawValue: "failed")
        /// Why a planned change was given up or cancelled. It follows ``failed``.
        package static let cancelled = Kind(rawValue: "cancelled")
        package static let closed = Kind(rawValue: "closed")
        package static let chosen = Kind(rawValue: "chosen")
        package static let promoted = Kind(rawValue: "promoted")
        package static let undone = Kind(rawValue: "undone")
        package static let held = Kind(rawValue: "held")
        package static let rejoined = Kind(rawValue: "rejoined")
        /// The GTIDs that only one server had were given to empty transactions.
        package static let covered = Kind(rawValue: "covered")
        /// Scheduled events are enabled at a new primary.
        package static let events = Kind(rawValue: "events")
        package static let maintenance = Kind(rawValue: "maintenance")
        /// A server was registered, changed or removed.
        package static let server = Kind(rawValue: "server")
        /// The settings of failover, the cluster's name or its archive have changed.
        package static let settings = Kind(rawValue: "settings")
        package static let member = Kind(rawValue: "member")
        package static let upstream = Kind(rawValue: "upstream")
        /// A bypass has begun or ended.
        package static let bypass = Kind(rawValue: "bypass")
        /// Transactions were found that only the cluster from before a recovery had.
        package static let abandoned = Kind(rawValue: "abandoned")

        package static let allCases = [
            leaving, failed, closed, chosen, promoted, undone, held, rejoined, covered, events, maintenance, server, settings, member,
            upstream, cancelled, bypass, abandoned,
        ]

        /// Whether the leader runs the hook after such an event, with the kind's name as its argument.
        package var hasHook: Bool { [.closed, .promoted, .failed, .rejoined, .held].contains(self) }
    }

    package enum Hook: Hashable, Sendable {
        /// It has ended well, or there is none to run.
        case done
        /// A leader has yet to run it, or has not noted its end. So it runs at least once, also if the leader changes.
        case due
        case failed(String)
    }

    /// Counts from 1, without gaps.
    package internal(set) var number: UInt64 = 0
    /// Milliseconds since 1970, by the leader's clock.
    package internal(set) var time: UInt64 = 0
    package var kind: Kind
    /// What happened, as a sentence without its full stop.
    package var message: String
    /// The server or member that it is about; empty if there is none.
    package var subject: String
    /// In a change of the primary: the old one, and the new one if it is known. Otherwise empty.
    package var from: String
    package var to: String
    /// Nil unless it is a step of a change of the primary.
    package var cause: PrimaryStep.Cause?
    /// The primary's epoch after the event; 0 if no server is registered.
    package internal(set) var epoch: UInt64 = 0
    /// The person or address that asked for it; empty if the cluster has acted by itself.
    package internal(set) var author = ""
    /// In a change of the primary: the time since its first step, in milliseconds.
    package internal(set) var duration: UInt64?
    package internal(set) var hook: Hook

    package static let maxMessageBytes = 600
    /// The longest author, and the longest failure of a hook.
    package static let maxWordBytes = 150

    package init(
        _ kind: Kind, _ message: String, subject: String = "", from: String = "", to: String = "", cause: PrimaryStep.Cause? = nil
    ) {
        self.kind = kind
        self.message = message
        self.subject = subject
        self.from = from
        self.to = to
        self.cause = cause
        hook = kind.hasHook ? .due : .done
    }
}

extension String {
    /// On one line, and with at most `maxBytes`. A longer text ends with "…".
    func shortened(to maxBytes: Int) -> String {
        let line = onOneLine
        guard line.utf8.count > maxBytes else { return line }
        var byteCount = "…".utf8.count
        let kept = line.unicodeScalars.prefix {
            byteCount += UTF8.width($0)
            return byteCount <= maxBytes
        }
        return String(kept) + "…"
    }
}

// MARK: - Bytes

extension History {
    private enum Tag { static let event: UInt16 = 1, members: UInt16 = 2 }

    func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        for event in events { writer.field(Tag.event, event.encoded()) }
        if let members { writer.field(Tag.members, members.encoded()) }
        return writer.bytes
    }

    init(decoding bytes: RawSpan) throws(CodecError) {
        self.init()
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.event: events.append(try HistoryEvent(decoding: value))
            case Tag.members: members = try Membership(decoding: value)
            default: throw fields.unknownField()
            }
        }
        guard lastNumber < UInt64.max / 2 else { throw CodecError(.invalid, at: 0, "invalid history event number \(lastNumber)") }
    }
}

extension HistoryEvent {
    private enum Tag {
        static let number: UInt16 = 1, time: UInt16 = 2, kind: UInt16 = 3, message: UInt16 = 4, subject: UInt16 = 5, from: UInt16 = 6
        static let to: UInt16 = 7, cause: UInt16 = 8, epoch: UInt16 = 9, author: UInt16 = 10, duration: UInt16 = 11
        static let hookDue: UInt16 = 12, hookFailure: UInt16 = 13
    }

    fileprivate func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        writer.field(Tag.number, number)
        writer.field(Tag.time, time)
        let texts = [
            (Tag.kind, kind.rawValue), (Tag.message, message), (Tag.subject, subject), (Tag.from, from), (Tag.to, to), (Tag.author, author),
        ]
        for (tag, text) in texts where !text.isEmpty { writer.field(tag, text) }
        writer.field(Tag.cause, cause?.rawValue)
        if epoch > 0 { writer.field(Tag.epoch, epoch) }
        writer.field(Tag.duration, duration)
        switch hook {
        case .done: break
        case .due: writer.field(Tag.hookDue, true)
        case .failed(let failure): writer.field(Tag.hookFailure, failure)
        }
        return writer.bytes
    }

    fileprivate init(decoding bytes: RawSpan) throws(CodecError) {
        self.init(Kind(rawValue: ""), "")
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.number: number = try fields.integer(value)
            case Tag.time: time = try fields.integer(value)
            case Tag.kind: kind = Kind(rawValue: value.string)
            case Tag.message: message = value.string
            case Tag.subject: subject = value.string
            case Tag.from: from = value.string
            case Tag.to: to = value.string
            case Tag.cause: cause = .some(try fields.word(value) as PrimaryStep.Cause)
            case Tag.epoch: epoch = try fields.integer(value)
            case Tag.author: author = value.string
            case Tag.duration: duration = try fields.integer(value)
            case Tag.hookDue: hook = .due
            case Tag.hookFailure: hook = .failed(value.string)
            default: throw fields.unknownField()
            }
        }
    }
}
