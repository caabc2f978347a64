import Common

/// Where the cluster archives its log, and how far it has come. Its size does not depend on the number of archived segments.
///
///     floor ≤ archivedBelow      the segments in floor..<archivedBelow are in the store, and were read back
///
/// A segment is named by the index of its first entry, here and in the store.
///
/// There is no manifest in the store: the sorted names of the objects are the catalog. A timeline is committed here before its
/// `timeline.json` is written, so the store has no timeline that no cluster knows.
package struct ArchiveSettings: Hashable, Sendable {
    /// One history of the log. Its objects have a prefix of their own in the store.
    package struct Timeline: Hashable, Sendable {
        package var id: String
        /// Its first segment. It has all segments up to the first one of the next timeline.
        package var firstIndex: UInt64

        package init(id: String, firstIndex: UInt64) { (self.id, self.firstIndex) = (id, firstIndex) }
    }

    /// What happens if the store takes nothing and a disk becomes full.
    package enum WhenFull: UInt64, Hashable, Sendable {
        /// Segments that are not archived stay.
        case wait = 0
        /// They are purged, and the archive gets a gap.
        case purge = 1
    }

    /// Why the cluster neither writes nor deletes objects until a person decides.
    package enum Pause: UInt64, Hashable, Sendable {
        /// The cluster was forced or restored, so the former one may still write.
        case newCluster = 1
        /// The store has an object of another history of this cluster.
        case conflict = 2
    }

    package static let maxKeys = 16
    package static let maxTimelines = 64
    package static let defaultIntervalMilliseconds: UInt64 = 5000
    package static let defaultCheckRate: UInt64 = 2 << 20

    /// `s3://…` or `file://…`, without secrets. The bytes at a new one have not been read yet.
    package var url: String {
        didSet { if url != oldValue { (findings.readBelow, findings.readAt) = (nil, nil) } }
    }
    /// The store's credentials, sealed with the key of the secret file. If it is empty, each node finds its own.
    package var sealedCredentials: [UInt8] = []
    /// The keys of age, each sealed as its line in a key file. The first one encrypts, and all decrypt. Empty without encryption.
    package var sealedKeys: [[UInt8]] = []
    /// Whether an operator has chosen to have no key. Otherwise an archive without a key raises an alert.
    package var isPlainOnPurpose: Bool = false
    /// How often the end of the log is uploaded.
    package var intervalMilliseconds = Self.defaultIntervalMilliseconds
    /// Segments are deleted once their last event arrived more than this many seconds ago.
    package var retainAge: UInt64?
    /// Segments are deleted while ``byteCount`` is larger than this.
    package var retainBytes: UInt64?
    package var whenFull = WhenFull.wait
    /// How fast the leader reads all archived segments again: bytes a second, before compression. With 0, it does not.
    package var checkRate: UInt64 = Self.defaultCheckRate

    /// The oldest first, and never empty. The cluster writes the last one. The first ones may end below ``floor``, until their segments are deleted.
    package var timelines: [Timeline]
    /// Whether the store has had the description of the last timeline. A timeline is committed first, so the store never gets one that no cluster knows.
    package var isTimelineStored = false
    /// The first segment that is kept.
    package var floor: UInt64
    /// The transactions before ``floor``.
    package var purged: GTIDSet
    /// The first segment that is not recorded as archived.
    package var archivedBelow: UInt64
    /// The number of segments in `floor..<archivedBelow`.
    package var segmentCount: UInt64 = 0
    /// The size of their objects, after compression.
    package var byteCount: UInt64 = 0
    package var pause: Pause?
    /// Whether the cluster is a copy for a test or a recovery. It stays paused, so it never writes to the archive of the real cluster.
    package var isDetached = false
    /// When segments were last lost for the archive: seconds since 1970.
    package var lastGapAt: UInt64?
    /// Its holes may reach beyond the recorded segments; ``holes`` do not.
    package var findings: ArchiveFindings = ArchiveFindings()

    /// An empty archive that begins with the first segment of `timeline`.
    ///
    /// - Parameter purged: the transactions before that segment.
    package init(url: String, timeline: Timeline, purged: GTIDSet) {
        self.url = url
        self.purged = purged
        timelines = [timeline]
        (floor, archivedBelow) = (timeline.firstIndex, timeline.firstIndex)
    }

    /// The timeline that the cluster writes.
    package var timeline: Timeline { timelines[timelines.count - 1] }

    /// Whether a segment is recorded.
    package var hasSegments: Bool { floor < archivedBelow }
}

// MARK: - Bytes

extension ArchiveSettings {
    private enum Tag {
        static let url: UInt16 = 1, credentials: UInt16 = 2, key: UInt16 = 3, interval: UInt16 = 4, retainAge: UInt16 = 5
        static let retainBytes: UInt16 = 6, whenFull: UInt16 = 7, timeline: UInt16 = 8, timelineStored: UInt16 = 9, floor: UInt16 = 10
        static let purged: UInt16 = 11, archivedBelow: UInt16 = 12, segmentCount: UInt16 = 13, byteCount: UInt16 = 14, pause: UInt16 = 15
        static let lastGapAt: UInt16 = 16, detached: UInt16 = 17, findings: UInt16 = 18, checkRate: UInt16 = 19
        static let plainOnPurpose: UInt16 = 20
    }

    func encoded() -> [UInt8] {
        var writer = TaggedFieldWriter()
        writer.field(Tag.url, url)
        writer.field(Tag.credentials, sealedCredentials)
        for key in sealedKeys { writer.field(Tag.key, key) }
        writer.field(Tag.interval, intervalMilliseconds)
        writer.field(Tag.retainAge, retainAge)
        writer.field(Tag.retainBytes, retainBytes)
        writer.field(Tag.whenFull, whenFull.rawValue)
        for timeline in timelines {
            var bytes: [UInt8] = []
            bytes.append(littleEndian: timeline.firstIndex)
            writer.field(Tag.timeline, bytes + timeline.id.utf8)
        }
        writer.field(Tag.timelineStored, isTimelineStored)
        writer.field(Tag.floor, floor)
        writer.field(Tag.purged, purged.encoded())
        writer.field(Tag.archivedBelow, archivedBelow)
        writer.field(Tag.segmentCount, segmentCount)
        writer.field(Tag.byteCount, byteCount)
        writer.field(Tag.pause, pause?.rawValue)
        writer.field(Tag.lastGapAt, lastGapAt)
        if isDetached { writer.field(Tag.detached, true) }
        if findings != ArchiveFindings() { writer.field(Tag.findings, findings.encoded()) }
        if checkRate != Self.defaultCheckRate { writer.field(Tag.checkRate, checkRate) }
        if isPlainOnPurpose { writer.field(Tag.plainOnPurpose, true) }
        return writer.bytes
    }

    init(decoding bytes: RawSpan) throws(CodecError) {
        (url, purged, timelines, floor, archivedBelow) = ("", GTIDSet(), [], 0, 0)
        var fields = TaggedFieldReader(bytes)
        while let value = try fields.next() {
            switch fields.tag {
            case Tag.url: url = value.string
            case Tag.credentials: sealedCredentials = value.array
            case Tag.key: sealedKeys.append(value.array)
            case Tag.interval: intervalMilliseconds = try fields.integer(value)
            case Tag.retainAge: retainAge = try fields.integer(value)
            case Tag.retainBytes: retainBytes = try fields.integer(value)
            case Tag.whenFull: whenFull = try fields.word(value)
            case Tag.timeline:
                var reader = ByteReader(value)
                let firstIndex = try reader.uint64()
                timelines.append(Timeline(id: try reader.bytes(reader.remaining).string, firstIndex: firstIndex))
            case Tag.timelineStored: isTimelineStored = try fields.integer(value) != 0
            case Tag.floor: floor = try fields.integer(value)
            case Tag.purged: purged = try GTIDSet(decoding: value)
            case Tag.archivedBelow: archivedBelow = try fields.integer(value)
            case Tag.segmentCount: segmentCount = try fields.integer(value)
            case Tag.byteCount: byteCount = try fields.integer(value)
            case Tag.pause: pause = .some(try fields.word(value) as Pause)
            case Tag.lastGapAt: lastGapAt = try fields.integer(value)
            case Tag.detached: isDetached = try fields.integer(value) != 0
            case Tag.findings: findings = try ArchiveFindings(decoding: value)
            case Tag.checkRate: checkRate = try fields.integer(value)
            case Tag.plainOnPurpose: isPlainOnPurpose = try fields.integer(value) != 0
            default: throw fields.unknownField()
            }
        }
        guard !timelines.isEmpty, floor <= archivedBelow else {
            throw CodecError(.invalid, at: 0, "the archive has no timeline, or an invalid range")
        }
    }
}
