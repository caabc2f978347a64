import Common

/// When Kingbus replaces a primary by itself, and what it does at the next one.
package struct FailoverPolicy: Hashable, Sendable {
    /// A primary is replaced after it has given no sign of life for this long, in seconds.
    package var detectSeconds: UInt64 = 3
    /// Whether the nodes probe the primary's host; see ``silentHostMilliseconds``. The first registered server sets it, and an operator
    /// who sets ``detectSeconds`` clears it. An upgrade leaves it off, because it must not make failover more eager.
    package var probesHost: Bool = false
    /// See ``refusedMilliseconds``.
    package var refusalTime: RefusalTime = .unset
    /// A primary that answers is replaced after it could not commit for this long, in seconds; nil for never.
    package var stuckSeconds: UInt64?
    /// The most automatic changes within an hour. After that, a person has to decide.
    package var maxPerHour = UInt64(FailoverSettings.maxAutomaticChanges)
    /// Whether the scheduled events that ran at a primary are enabled at the next one. The first registered server sets it.
    package var enablesEvents = false
    /// Whether an automatic failover may choose a server outside the zone of the primary.
    package var crossesZones: Bool = true
    /// Flow control keeps the best candidate's catch-up time below this, in seconds; nil for no flow control.
    package var targetLagSeconds: UInt64?

    /// What is set for a primary whose machine refuses connections.
    package enum RefusalTime: Hashable, Sendable {
        /// The servers were registered below feature level 7. An upgrade must not make their failover more eager.
        case unset
        /// ``FailoverPolicy/usualRefusedMilliseconds``, unless a person has asked for patience with ``FailoverPolicy/detectSeconds``.
        case usual
        case never
        case after(milliseconds: UInt64)
    }

    package init() {}

    /// A primary that has ended the dump is replaced after its machine has refused connections for this long, in milliseconds; nil if only
    /// ``detectSeconds`` counts. A server that refuses is silent, too, so a longer time has no effect.
    package var refusedMilliseconds: UInt64? {
        switch refusalTime {
        case .usual where detectSeconds == Self.detectRange.lowerBound: Self.usualRefusedMilliseconds
        case .unset, .usual: detectSeconds * 1000
        case .never: nil
        case .after(let milliseconds): milliseconds
        }
    }

    /// ``refusedMilliseconds``, if it is shorter than ``detectSeconds``.
    package var crashMilliseconds: UInt64? { refusedMilliseconds.flatMap { $0 < detectSeconds * 1000 ? $0 : nil } }

    /// A primary is replaced after its host has not even responded to TCP for this long, in milliseconds; nil if only ``detectSeconds``
    /// counts.
    package var silentHostMilliseconds: UInt64? { probesHost ? Self.usualSilentHostMilliseconds : nil }

    /// The policy that the first registered server brings.
    package static var initial: FailoverPolicy {
        var policy = FailoverPolicy()
        (policy.refusalTime, policy.enablesEvents, policy.probesHost) = (.usual, true, true)
        return policy
    }

    package static let usualRefusedMilliseconds: UInt64 = 300
    package static let usualSilentHostMilliseconds: UInt64 = 1500
    package static let refusedRange: ClosedRange<UInt64> = 50...3_600_000
    /// Servers are asked once a second, and have a second to answer. With less than three, one late answer would be enough for a failover.
    package static let detectRange: ClosedRange<UInt64> = 3...3600
    package static let stuckRange: ClosedRange<UInt64> = 5...3600
    package static let targetLagRange: ClosedRange<UInt64> = 1...3600
    package static let maxPerHourRange: ClosedRange<UInt64> = 1...60

    /// With the names of the options.
    package var summary: String {
        let refused = [.unset, .usual].contains(refusalTime) ? "" : ", refused-after \(refusedMilliseconds.map { "\($0)ms" } ?? "never")"
        let lag: String = targetLagSeconds.map { ", target-lag \($0)s" } ?? ""
        let host: String = silentHostMilliseconds.map { " (\($0)ms for a silent host)" } ?? ""
        let stuck: String = stuckSeconds.map { "\($0)s" } ?? "never"
        return "detect-after \(detectSeconds)s\(host), stuck-after \(stuck), max-per-hour \(maxPerHour), "
            + (enablesEvents ? "enable-events" : "no-enable-events") + (crossesZones ? "" : ", no-cross-zones") + refused + lag
    }
}

/// A time in which Kingbus leaves one server alone, or all of them.
package struct Maintenance: Hashable, Sendable {
    /// The server's name; empty for the whole cluster.
    package var server: String
    /// When it began and when it ends: seconds since 1970.
    package var since: UInt64
    package var until: UInt64
    /// At most ``maxReasonBytes``.
    package var reason: String
    /// The person or address that asked for it; empty if that is not known.
    package var author: String
    /// For the whole cluster: the epoch of the last change of the primary that is complete. Kingbus finishes a later one in spite of the
    /// maintenance. Without this, a new primary that is yet to be opened would look like one that has restarted.
    package var epoch: UInt64

    package static let maxSeconds: UInt64 = 7 * 86400
    package static let maxReasonBytes = 200

    package init(server: String, since: UInt64, until: UInt64, reason: String, author: String = "", epoch: UInt64 = 0) {
        self.server = server
        self.since = since
        self.until = until
        self.reason = reason
        self.author = author
        self.epoch = epoch
    }
}

/// The scheduled events (`CREATE EVENT`) that were enabled at a primary. A replica shows all events as disabled, so the next primary cannot
/// know them by itself.
package struct ScheduledEvents: Hashable, Sendable {
    package struct Name: Hashable, Comparable, Sendable {
        package var database: String
        package var name: String

        package init(database: String, name: String) {
            self.database = database
            self.name = name
        }

        package static func < (left: Self, right: Self) -> Bool { (left.database, left.name) < (right.database, right.name) }
    }

    /// The epoch of the primary at which they were enabled. If the primary has a higher one, they may no longer run.
    package private(set) var epoch: UInt64 = 0
    /// In order.
    package private(set) var names: [Name] = []
    /// How many more there were than ``maxBytes`` has room for.
    package private(set) var omittedCount: UInt64 = 0

    /// The most bytes of the encoded names. They are in every settings entry and every segment entry.
    package static let maxBytes = 32 << 10

    package init() {}

    package init(_ enabled: some Sequence<Name>, epoch: UInt64) {
        self.epoch = epoch
        var byteCount = 0
        for name in Set(enabled).sorted() {
            byteCount += name.encoded().count + TaggedFieldWriter.overheadBytes
            if byteCount <= Self.maxBytes { names.append(name) } else { omittedCount += 1 }
        }
    }
}

extension FailoverSettings {
    /// The maintenance of one server, or that of the cluster if `server` is empty; nil if there is none at the time `now`.
    ///
    /// - Parameter now: seconds since 1970. Maintenance ends by each node's own clock, so that this needs no leader.
    package func maintenance(of server: String, at now: UInt64) -> Maintenance? {
        maintenance.first { $0.server == server && now < $0.until }
    }

    /// Begins a maintenance, or replaces the one of the same server.
    package mutating func begin(_ new: Maintenance) {
        maintenance = (maintenance.filter { $0.server != new.server } + [new]).sorted { $0.server < $1.server }
    }

    package mutating func endMaintenance(where isOver: (Maintenance) -> Bool) { maintenance.removeAll(where: isOver) }
}

// MARK: - Bytes

extension FailoverPolicy {
    private enum Tag {
        static let detect: UInt16 = 1, stuck: UInt16 = 2, maxPerHour: UInt16 = 3, events: UInt16 = 4, zones: UInt16 = 5
        static let refused: UInt16 = 6, targetLag: UInt16 = 7, probesHost: UInt16 = 8
    }

    /// Values of the field `refused` that are not times.
    private enum Refused { static let never: UInt64 = 0, usual: UInt64 = 1 }

    func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        writer.field(Tag.detect, detectSeconds)
        writer.field(Tag.stuck, stuckSeconds)
        writer.field(Tag.maxPerHour, maxPerHour)
        writer.field(Tag.events, enablesEvents)
        if !crossesZones { writer.field(Tag.zones, UInt64(0)) }
        switch refusalTime {
        case .unset: break
        case .usual: writer.field(Tag.refused, Refused.usual)
        case .never: writer.field(Tag.refused, Refused.never)
        case .after(let milliseconds): writer.field(Tag.refused, milliseconds)
        }
        writer.field(Tag.targetLag, targetLagSeconds)
        if probesHost { writer.field(Tag.probesHost, true) }
        return writer.bytes
    }

    init(decoding bytes: RawSpan) throws(CodecError) {
        self.init()
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.detect: detectSeconds = try fields.integer(value)
            case Tag.stuck: stuckSeconds = try fields.integer(value)
            case Tag.maxPerHour: maxPerHour = try fields.integer(value)
            case Tag.events: enablesEvents = try fields.integer(value) != 0
            case Tag.zones: crossesZones = try fields.integer(value) != 0
            case Tag.targetLag: targetLagSeconds = try fields.integer(value)
            case Tag.probesHost: probesHost = try fields.integer(value) != 0
            case Tag.refused:
                let number = try fields.integer(value)
                refusalTime = number == Refused.never ? .never : number == Refused.usual ? .usual : .after(milliseconds: number)
            default: throw fields.unknownField()
            }
        }
        guard Self.detectRange.contains(detectSeconds), stuckSeconds.map(Self.stuckRange.contains) != false,
            Self.maxPerHourRange.contains(maxPerHour), refusedMilliseconds.map(Self.refusedRange.contains) != false,
            targetLagSeconds.map(Self.targetLagRange.contains) != false
        else { throw CodecError(.invalid, at: 0, "a failover setting is out of range") }
    }
}

extension Maintenance {
    private enum Tag {
        static let server: UInt16 = 1, since: UInt16 = 2, until: UInt16 = 3, reason: UInt16 = 4, author: UInt16 = 5, epoch: UInt16 = 6
    }

    func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        writer.field(Tag.server, server)
        writer.field(Tag.since, since)
        writer.field(Tag.until, until)
        writer.field(Tag.reason, reason)
        writer.field(Tag.author, author)
        writer.field(Tag.epoch, epoch)
        return writer.bytes
    }

    init(decoding bytes: RawSpan) throws(CodecError) {
        self.init(server: "", since: 0, until: 0, reason: "")
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.server: server = value.string
            case Tag.since: since = try fields.integer(value)
            case Tag.until: until = try fields.integer(value)
            case Tag.reason: reason = value.string
            case Tag.author: author = value.string
            case Tag.epoch: epoch = try fields.integer(value)
            default: throw fields.unknownField()
            }
        }
    }
}

extension ScheduledEvents {
    private enum Tag { static let epoch: UInt16 = 1, name: UInt16 = 2, omitted: UInt16 = 3 }

    func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        writer.field(Tag.epoch, epoch)
        for name in names { writer.field(Tag.name, name.encoded()) }
        writer.field(Tag.omitted, omittedCount)
        return writer.bytes
    }

    init(decoding bytes: RawSpan) throws(CodecError) {
        self.init()
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.epoch: epoch = try fields.integer(value)
            case Tag.name: names.append(try Name(decoding: value))
            case Tag.omitted: omittedCount = try fields.integer(value)
            default: throw fields.unknownField()
            }
        }
    }
}

extension ScheduledEvents.Name {
    private enum Tag { static let database: UInt16 = 1, name: UInt16 = 2 }

    fileprivate func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        writer.field(Tag.database, database)
        writer.field(Tag.name, name)
        return writer.bytes
    }

    fileprivate init(decoding bytes: RawSpan) throws(CodecError) {
        self.init(database: "", name: "")
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.database: database = value.string
            case Tag.name: name = value.string
            default: throw fields.unknownField()
            }
        }
    }
}
