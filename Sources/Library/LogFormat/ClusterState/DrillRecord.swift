import Common

/// What drills have shown about the backups of the primary. A drill restores a backup and rolls it forward. The record's size is bounded.
package struct DrillRecord: Hashable, Sendable {
    /// A drill that has passed.
    package struct Passed: Hashable, Sendable {
        /// When it was reported: seconds since 1970.
        package var time: UInt64
        package var backup: String
        /// The transactions that the backup has. All others must come from the log.
        package var backupGTIDs: GTIDSet
        /// When the backup was made: seconds since 1970. Nil if that is not known.
        package var backupTime: UInt64?
        /// How long the restore took.
        package var seconds: UInt64
        /// Whether the restored rows were compared with those of a running server.
        package var isCompared: Bool

        package init(time: UInt64, backup: String, backupGTIDs: GTIDSet, backupTime: UInt64?, seconds: UInt64, isCompared: Bool) {
            (self.time, self.backup, self.backupGTIDs) = (time, backup, backupGTIDs)
            (self.backupTime, self.seconds, self.isCompared) = (backupTime, seconds, isCompared)
        }
    }

    /// A drill that has failed.
    package struct Failed: Hashable, Sendable {
        /// When it was reported: seconds since 1970.
        package var time: UInt64
        package var backup: String
        package var reason: String

        package init(time: UInt64, backup: String, reason: String) { (self.time, self.backup, self.reason) = (time, backup, reason) }
    }

    package static let maxNameBytes: Int = 256
    package static let maxReasonBytes: Int = 1000
    /// The most bytes of a backup's encoded GTID set.
    package static let maxGTIDBytes: Int = 64 << 10
    /// How long retention exceeds its limits for the proved backup. An alert that begins on Friday is seen before this time ends.
    package static let maxHoldSeconds: UInt64 = 3 * 86_400

    /// The last drill that has passed.
    package var passed: Passed?
    /// The last drill, if it has failed.
    package var failed: Failed?
    /// The time from one drill to the next; nil if none is expected.
    package var everySeconds: UInt64?
    /// Since when retention would purge transactions that the proved backup lacks: seconds since 1970. Nil while it would not.
    package var heldSince: UInt64?

    package init() {}

    /// When retention stops to keep the log for the proved backup: seconds since 1970. Nil if it keeps nothing for it.
    package var heldUntil: UInt64? { heldSince.map { min($0, .max - Self.maxHoldSeconds) + Self.maxHoldSeconds } }

    /// Notes a drill that has passed. If the same backup is proved again, its hold goes on. Otherwise a daily drill would prolong it forever.
    package mutating func note(_ drill: Passed) {
        if drill.backupGTIDs != passed?.backupGTIDs { heldSince = nil }
        (passed, failed) = (drill, nil)
    }
}

extension ClusterSettings {
    /// Whether the archive begins early enough for the proved backup. Then its retention keeps the log for it, and not that of the nodes.
    package var isBackupInArchive: Bool {
        guard let archive, let passed = drill.passed else { return false }
        return archive.purged.isSubset(of: passed.backupGTIDs)
    }
}

// MARK: - Bytes

extension DrillRecord {
    private enum Tag {
        static let passed: UInt16 = 1, failed: UInt16 = 2, every: UInt16 = 3, heldSince: UInt16 = 4
    }

    func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        if let passed { writer.field(Tag.passed, passed.encoded()) }
        if let failed { writer.field(Tag.failed, failed.encoded()) }
        writer.field(Tag.every, everySeconds)
        writer.field(Tag.heldSince, heldSince)
        return writer.bytes
    }

    init(decoding bytes: RawSpan) throws(CodecError) {
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.passed: passed = try Passed(decoding: value)
            case Tag.failed: failed = try Failed(decoding: value)
            case Tag.every: everySeconds = try fields.integer(value)
            case Tag.heldSince: heldSince = try fields.integer(value)
            default: throw fields.unknownField()
            }
        }
    }
}

extension DrillRecord.Passed {
    private enum Tag {
        static let time: UInt16 = 1, backup: UInt16 = 2, gtids: UInt16 = 3, backupTime: UInt16 = 4, seconds: UInt16 = 5
        static let compared: UInt16 = 6
    }

    fileprivate func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        writer.field(Tag.time, time)
        writer.field(Tag.backup, backup)
        writer.field(Tag.gtids, backupGTIDs.encoded())
        writer.field(Tag.backupTime, backupTime)
        writer.field(Tag.seconds, seconds)
        writer.field(Tag.compared, isCompared)
        return writer.bytes
    }

    fileprivate init(decoding bytes: RawSpan) throws(CodecError) {
        self.init(time: 0, backup: "", backupGTIDs: GTIDSet(), backupTime: nil, seconds: 0, isCompared: false)
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.time: time = try fields.integer(value)
            case Tag.backup: backup = value.string
            case Tag.gtids: backupGTIDs = try GTIDSet(decoding: value)
            case Tag.backupTime: backupTime = try fields.integer(value)
            case Tag.seconds: seconds = try fields.integer(value)
            case Tag.compared: isCompared = try fields.integer(value) != 0
            default: throw fields.unknownField()
            }
        }
    }
}

extension DrillRecord.Failed {
    private enum Tag {
        static let time: UInt16 = 1, backup: UInt16 = 2, reason: UInt16 = 3
    }

    fileprivate func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        writer.field(Tag.time, time)
        writer.field(Tag.backup, backup)
        writer.field(Tag.reason, reason)
        return writer.bytes
    }

    fileprivate init(decoding bytes: RawSpan) throws(CodecError) {
        self.init(time: 0, backup: "", reason: "")
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.time: time = try fields.integer(value)
            case Tag.backup: backup = value.string
            case Tag.reason: reason = value.string
            default: throw fields.unknownField()
            }
        }
    }
}
