/// `GET /v1/retention`, and the answer to a change of it.
package struct RetentionAnswer: APIObject {
    @Field("The oldest segments are purged while the cluster log exceeds this size. Null for no limit.")
    package var retainBytes: UInt64?
    @Field("Segments are purged this many seconds after their last event arrived. Null for no limit.")
    package var retainAge: UInt64?
    @Field("A new segment is started when the current one reaches this many bytes.")
    package var segmentSize: UInt64?

    package init() {}

    package init(retainBytes: UInt64?, retainAge: UInt64?, segmentSize: UInt64? = nil) {
        self.retainBytes = retainBytes
        self.retainAge = retainAge
        self.segmentSize = segmentSize
    }
}

/// The body of `PUT /v1/retention`.
package struct RetentionChange: RequestParameters {
    @Field("The oldest segments are purged while the cluster log exceeds this size: bytes, or a string like 500GiB. Null for no limit.")
    package var retainBytes: Limit<ByteAmount>?
    @Field("Segments are purged this long after their last event arrived: seconds, or a string like 7d. Null for no limit.")
    package var retainAge: Limit<AgeAmount>?
    @Field("A new segment is started when the current one reaches this size: bytes, or a string like 256MiB. At least 1MiB.")
    package var segmentSize: ByteAmount?

    package init() {}

    package init(retainBytes: Limit<ByteAmount>? = nil, retainAge: Limit<AgeAmount>? = nil, segmentSize: ByteAmount? = nil) {
        self.retainBytes = retainBytes
        self.retainAge = retainAge
        self.segmentSize = segmentSize
    }
}

/// The body of `POST /v1/purge`: one of the first three says which segments to purge.
package struct PurgeRequest: RequestParameters {
    @Field("Purge segments whose transactions are all in this GTID set.")
    package var toGTIDSet: String?
    @Field("Purge the oldest segments while the cluster log exceeds this size: bytes, or a string like 100GiB.")
    package var keepBytes: ByteAmount?
    @Field("Purge segments whose last event arrived more than this long ago: seconds, or a string like 7d.")
    package var keepAge: AgeAmount?
    @Field("If true, nothing is purged, and the response shows what would be.")
    package var dryRun: Bool?
    @Field("Whether to also purge segments that a verified backup needs, and unarchived segments, which leaves a gap in the archive.")
    package var force: Bool?
    @Field("The index of the first Raft log entry to keep. Pass a dry run's first_index to purge no more than the dry run showed.")
    package var belowIndex: UInt64?

    package init() {}

    package init(toGTIDSet: String? = nil, keepBytes: ByteAmount? = nil, keepAge: AgeAmount? = nil, dryRun: Bool) {
        self.toGTIDSet = toGTIDSet
        self.keepBytes = keepBytes
        self.keepAge = keepAge
        self.dryRun = dryRun
    }
}

/// The answer to `POST /v1/purge`: what was purged, or what would be.
package struct PurgeAnswer: APIObject {
    @Field("Whether this was a dry run, which purges nothing.")
    package var dryRun: Bool
    @Field("The number of purged segments.")
    package var segments: UInt64
    @Field("The total size of the purged segments.")
    package var bytes: UInt64
    @Field("The index of the first Raft log entry that is kept. Null if nothing is purged.")
    package var firstIndex: UInt64?
    @Field("The purged transactions, which replicas can no longer fetch.")
    package var purgedGTIDSet: String
    @Field("The holders: binlog clients, consumers, backups and others that need segments which could otherwise be purged.")
    package var heldBy: [PurgeHold]
    @Field("The holders (see held_by) that lose segments they need, because they lag by more than is retained for them.")
    package var exceeded: [PurgeHold]
    @Field("True if checking the archive timed out. Repeat the request to purge more.", .occasional)
    package var unfinished: Bool?

    package init() {}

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
}

/// A reader or member that still needs a part of the log.
package struct PurgeHold: APIObject {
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
        /// A backup that a drill has proved.
        package static let backup: Kind = Kind(rawValue: "backup")
        /// A running `restore` or `pitr`.
        package static let recovery: Kind = Kind(rawValue: "recovery")
        package static let allCases = [reader, consumer, member, archive, backup, recovery]
    }

    @Field("The type of holder that needs the segments.")
    package var kind: Kind
    @Field("The name of the consumer, member, backup or recovery, or of the node that serves the binlog client.")
    package var name: String
    @Field("The size of the segments that the holder needs.")
    package var bytes: UInt64

    package init() {}

    package init(kind: Kind, name: String, bytes: UInt64) {
        self.kind = kind
        self.name = name
        self.bytes = bytes
    }
}

/// One file in the log of the node that answers. `GET /v1/segments` answers a list of them, the oldest first.
package struct SegmentAnswer: APIObject {
    @Field("The index of the segment's first Raft log entry.")
    package var firstIndex: UInt64
    @Field("The path of the segment file.")
    package var path: String
    @Field("The size of the segment file.")
    package var bytes: UInt64
    @Field("All transactions before the segment's first event. With \"brief\", present only for the first segment.", .occasional)
    package var gtidSetBefore: String?
    @Field("Only with \"brief\", except for the first segment: the GTIDs added to gtid_set_before since the previous segment.", .occasional)
    package var gtidSetAdded: String?
    /// Nil if it is not known, as for segments of release 0.1.0.
    @Field("When the segment was started: RFC 3339, UTC. Null if unknown.")
    package var beganAt: String?

    package init() {}

    package init(firstIndex: UInt64, path: String, bytes: UInt64, gtidSetBefore: String?, beganAt: String? = nil) {
        self.firstIndex = firstIndex
        self.path = path
        self.bytes = bytes
        self.gtidSetBefore = gtidSetBefore
        self.beganAt = beganAt
    }
}
