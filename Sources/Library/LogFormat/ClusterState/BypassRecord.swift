import Common

/// A time in which a primary commits without the cluster, because a person has run `kingbus-ctl bypass`.
///
/// The nodes may be down when it begins, so it is first a mark at the servers. The log keeps the ones that a leader has seen. Then a mark that
/// stays at an absent replica stops nothing after the end.
package struct BypassRecord: Hashable, Sendable {
    package enum Step: UInt64, Hashable, Sendable {
        case running = 0
        /// A person wants it to end as soon as the cluster has caught up.
        case ending = 1
        case ended = 2
    }

    /// The most records in the log. They are in every settings entry and every segment entry.
    static let maxCount = 16

    /// Each run of the command has another one.
    package var id: UInt64
    /// The `server_uuid` of the primary.
    package var primaryUUID: String
    /// The number of the primary's first own transaction that may not have waited.
    package var firstNumber: UInt64 = 1
    /// When it began, and its earliest end: seconds since 1970 by the primary's clock.
    package var since: UInt64 = 0
    package var until: UInt64 = 0
    /// At most ``Maintenance/maxReasonBytes``; may be empty.
    package var reason: String = ""
    /// The person who asked for it; may be empty.
    package var author: String = ""
    package var step: Step = .running

    package init(id: UInt64, primaryUUID: String) { (self.id, self.primaryUUID) = (id, primaryUUID) }

    /// The same record at another step.
    package func at(_ step: Step) -> BypassRecord {
        var record = self
        record.step = step
        return record
    }
}

extension [BypassRecord] {
    /// Adds records, or advances their steps. A step never goes back. The oldest records are dropped, first those that have ended.
    package mutating func merge(_ records: [BypassRecord]) {
        for record in records {
            guard let index = firstIndex(where: { $0.id == record.id }) else {
                append(record)
                continue
            }
            if self[index].step.rawValue < record.step.rawValue { self[index].step = record.step }
        }
        while count > BypassRecord.maxCount { remove(at: firstIndex { $0.step == .ended } ?? 0) }
    }
}

extension ClusterSettings {
    /// Stores the steps of bypasses.
    package mutating func record(bypasses: [BypassRecord]) { failover.bypasses.merge(bypasses) }
}

// MARK: - Bytes

extension BypassRecord {
    private enum Tag {
        static let id: UInt16 = 1, primary: UInt16 = 2, firstNumber: UInt16 = 3, since: UInt16 = 4, until: UInt16 = 5
        static let reason: UInt16 = 6, author: UInt16 = 7, step: UInt16 = 8
    }

    func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        writer.field(Tag.id, id)
        writer.field(Tag.primary, primaryUUID)
        writer.field(Tag.firstNumber, firstNumber)
        writer.field(Tag.since, since)
        writer.field(Tag.until, until)
        writer.field(Tag.reason, reason)
        writer.field(Tag.author, author)
        writer.field(Tag.step, step.rawValue)
        return writer.bytes
    }

    init(decoding bytes: RawSpan) throws(CodecError) {
        self.init(id: 0, primaryUUID: "")
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.id: id = try fields.integer(value)
            case Tag.primary: primaryUUID = value.string
            case Tag.firstNumber: firstNumber = try fields.integer(value)
            case Tag.since: since = try fields.integer(value)
            case Tag.until: until = try fields.integer(value)
            case Tag.reason: reason = value.string
            case Tag.author: author = value.string
            case Tag.step: step = try fields.word(value)
            default: throw fields.unknownField()
            }
        }
    }
}
