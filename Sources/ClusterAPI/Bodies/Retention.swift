/// `GET /v1/retention`, and the answer to a change of it.
package struct RetentionAnswer: Codable, Hashable, Sendable {
    /// Segments are purged while the log is larger than this; nil for no limit.
    @Nullable package var retainBytes: UInt64?
    /// Segments are purged once their last event arrived more than this many seconds ago; nil for no limit.
    @Nullable package var retainAge: UInt64?
    /// When a segment has this many bytes, a new one begins. Release 0.3.0 does not send it.
    @Nullable package var segmentSize: UInt64?

    package init(retainBytes: UInt64?, retainAge: UInt64?, segmentSize: UInt64? = nil) {
        self.retainBytes = retainBytes
        self.retainAge = retainAge
        self.segmentSize = segmentSize
    }

    enum CodingKeys: String, CodingKey {
        case retainBytes = "retain_bytes"
        case retainAge = "retain_age"
        case segmentSize = "segment_size"
    }
}

/// The body of `PUT /v1/retention`.
package struct RetentionChange: RequestParameters {
    /// Nil leaves the limit as it is.
    package var retainBytes: Limit<ByteAmount>?
    /// Nil leaves the limit as it is.
    package var retainAge: Limit<AgeAmount>?
    /// Nil leaves the size as it is. Release 0.3.0 refuses the key.
    package var segmentSize: ByteAmount?

    package init(retainBytes: Limit<ByteAmount>? = nil, retainAge: Limit<AgeAmount>? = nil, segmentSize: ByteAmount? = nil) {
        self.retainBytes = retainBytes
        self.retainAge = retainAge
        self.segmentSize = segmentSize
    }

    package enum CodingKeys: String, CodingKey, CaseIterable {
        case retainBytes = "retain_bytes"
        case retainAge = "retain_age"
        case segmentSize = "segment_size"
    }
}

/// The body of `POST /v1/purge`: one of the first three says which segments to purge.
package struct PurgeRequest: RequestParameters {
    /// Purge segments whose transactions are all in this GTID set.
    package var toGTIDSet: String?
    /// Purge segments while the log is larger.
    package var keepBytes: ByteAmount?
    /// Purge segments whose last event arrived longer ago.
    package var keepAge: AgeAmount?
    /// Whether to answer what would be purged, and purge nothing.
    package var dryRun: Bool?
    /// Whether to purge segments that are not archived, too. Releases before 0.5.0 refuse the key.
    package var force: Bool?

    package init(toGTIDSet: String? = nil, keepBytes: ByteAmount? = nil, keepAge: AgeAmount? = nil, dryRun: Bool) {
        self.toGTIDSet = toGTIDSet
        self.keepBytes = keepBytes
        self.keepAge = keepAge
        self.dryRun = dryRun
    }

    package enum CodingKeys: String, CodingKey, CaseIterable {
        case toGTIDSet = "to_gtid_set"
        case keepBytes = "keep_bytes"
        case keepAge = "keep_age"
        case dryRun = "dry_run"
        case force
    }
}

/// The answer to `POST /v1/purge`: what was purged, or what would be.
package struct PurgeAnswer: Codable, Hashable, Sendable {
    package var dryRun: Bool
    /// The number of purged segments, and their size.
    package var segments: UInt64
    package var bytes: UInt64
    /// Index of the first entry that is left; nil if nothing is purged.
    @Nullable package var firstIndex: UInt64?
    /// All transactions that replicas cannot get after the purge.
    package var purgedGTIDSet: String
    /// Readers that need segments which could be purged otherwise.
    package var heldBy: [PurgeHold]
    /// Readers that lose what they need, because they are behind by more than is kept for them.
    package var exceeded: [PurgeHold]

    package init(
        dryRun: Bool, segments: UInt64, bytes: UInt64, firstIndex: UInt64?, purgedGTIDSet: String, heldBy: [PurgeHold],
        exceeded: [PurgeHold]
    ) {
        self.dryRun = dryRun
        self.segments = segments
        self.bytes = bytes
        self.firstIndex = firstIndex
        self.purgedGTIDSet = purgedGTIDSet
        self.heldBy = heldBy
        self.exceeded = exceeded
    }

    enum CodingKeys: String, CodingKey {
        case dryRun = "dry_run"
        case segments, bytes
        case firstIndex = "first_index"
        case purgedGTIDSet = "purged_gtid_set"
        case heldBy = "held_by"
        case exceeded
    }
}

/// A reader or member that still needs a part of the log.
package struct PurgeHold: Codable, Hashable, Sendable {
    package struct Kind: Word {
        package let rawValue: String
        package init(rawValue: String) { self.rawValue = rawValue }

        /// A connected replica or another client that reads the binlog.
        package static let reader = Kind(rawValue: "reader")
        /// A named consumer, connected or not.
        package static let consumer = Kind(rawValue: "consumer")
        /// A member of the cluster whose log is not complete yet.
        package static let member = Kind(rawValue: "member")
        /// The archive, which does not have these segments yet.
        package static let archive: Kind = Kind(rawValue: "archive")
        package static let allCases = [reader, consumer, member, archive]
    }

    package var kind: Kind
    /// The consumer's or the member's name; for a reader, the name of the node that serves it.
    package var name: String
    /// The size of the segments that it needs.
    package var bytes: UInt64

    package init(kind: Kind, name: String, bytes: UInt64) {
        self.kind = kind
        self.name = name
        self.bytes = bytes
    }
}

/// One file in the log of the node that answers. `GET /v1/segments` answers a list of them, the oldest first.
package struct SegmentAnswer: Codable, Hashable, Sendable {
    /// Index of its first entry.
    package var firstIndex: UInt64
    package var path: String
    package var bytes: UInt64
    /// All transactions that were executed before its first event.
    package var gtidSetBefore: String
    /// When the leader began the segment: RFC 3339, UTC. Nil if it is not known, as for segments of release 0.1.0.
    @Nullable package var beganAt: String?

    package init(firstIndex: UInt64, path: String, bytes: UInt64, gtidSetBefore: String, beganAt: String? = nil) {
        self.firstIndex = firstIndex
        self.path = path
        self.bytes = bytes
        self.gtidSetBefore = gtidSetBefore
        self.beganAt = beganAt
    }

    enum CodingKeys: String, CodingKey {
        case firstIndex = "first_index"
        case path, bytes
        case gtidSetBefore = "gtid_set_before"
        case beganAt = "began_at"
    }
}
