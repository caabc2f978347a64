import Common

/// The whole replicated state after an entry of the log. Segment entries carry it, and a node holds it in memory for the end of the log.
///
/// MySQL's `gtid_executed` is ``executed``. Its `gtid_purged` is the ``executed`` of the first kept segment together with ``lost``. To fold
/// an entry means to compute the state after it from the state before it. The result depends on nothing else, so all nodes with the same
/// entries have the same state, and a node can compare a segment entry with its own state.
///
/// Old segments are never rewritten, so readers handle these cases for each segment:
/// - A segment of 0.1.0 has no start time, no `server_uuid` and no variables of the upstream. Another server's files may begin within it.
/// - Before 0.6.0, the files of a new upstream got no new names; see ``ServedNames``.
/// - Before 0.7.0, a hold had only a text as its cause, and `refused-after` was not set.
public struct LogState: Hashable, Sendable {
    /// Random, made with the first entry.
    public var clusterID: SourceID
    /// Index, term and chain of the last entry that is folded in. Before the first entry, index and term are 0, and the chain is made from
    /// the cluster id.
    public var index: UInt64 = 0
    public var term: UInt64 = 0
    public var chain: Chain

    /// The server id and UUID that the upstream and replicas see. The whole cluster has the same ones.
    public var serverID: UInt32
    public var serverUUID: SourceID

    public var membership: Membership
    public var settings: ClusterSettings

    /// Counts upstreams; 0 until the first is known.
    public var epoch: UInt64 = 0
    /// Whether the MySQL port adds the epoch to the names of the upstream's files, as in `e2-binlog.000002`. It stays the same for the
    /// whole epoch: consumers save these names.
    public var hasFilePrefix = false
    /// Takes the place of the prefix in epochs that began at feature level 6 or higher. It also stays the same for the whole epoch.
    package var fileNumbering: FileNumbering?
    /// The next event's file and position on the upstream.
    public var file: [UInt8] = []
    public var position: UInt64 = 0
    /// The upstream's last real FORMAT_DESCRIPTION event, verbatim; empty until an upstream is known.
    public var formatDescription: [UInt8] = [] {
        didSet { checksum = Self.checksum(of: formatDescription) }
    }
    /// The checksum algorithm of the events in a file that begins with this state.
    public internal(set) var checksum = ChecksumAlgorithm.crc32

    /// Every transaction that is complete in the log or was executed before it began.
    public var executed: GTIDSet = GTIDSet()
    /// Transactions that this log will never hold: purged by the upstream before the first contact.
    public var lost: GTIDSet = GTIDSet()

    /// Index of the segment entry that the log begins with after all purges are carried out.
    public var purgeFloor: UInt64 = 0

    /// The transaction whose first chunk is in the log, but not its last one.
    public var openRun: OpenRun?
    /// The first entry of the transaction that an abort ended just before this segment; 0 if there is none. Readers of the earlier segment
    /// skip its rest from there.
    public var abortedRunIndex: UInt64 = 0

    /// The size and terms so far of the segment file with the last entry.
    public var segment = SegmentExtent()
    /// When that segment began, by the clock of its leader: seconds since 1970. 0 if the feature level was 1.
    public var segmentBeganAt: UInt64 = 0

    public struct OpenRun: Hashable, Sendable {
        /// Index of the entry with the first chunk.
        public var index: UInt64
        /// Where that entry begins in its segment's file, in bytes.
        public var offset: UInt64
        public var gtid: GTID?
        /// Index of the entry with the last chunk so far.
        public var lastIndex: UInt64
        /// Where that entry begins in the same file, in bytes.
        public var lastOffset: UInt64

        public init(index: UInt64, offset: UInt64, gtid: GTID?) {
            self.index = index
            self.offset = offset
            self.gtid = gtid
            lastIndex = index
            lastOffset = offset
        }
    }

    public init(clusterID: SourceID, serverID: UInt32, serverUUID: SourceID, membership: Membership, settings: ClusterSettings) {
        self.clusterID = clusterID
        self.serverID = serverID
        self.serverUUID = serverUUID
        self.membership = membership
        self.settings = settings
        var seed: [UInt8] = []
        seed.append(contentsOf: clusterID.bytes)
        chain = Chain(digesting: seed.span.bytes)
    }

    /// The algorithm that the FORMAT_DESCRIPTION names. Without one it is CRC32, as in the event that Kingbus makes itself.
    static func checksum(of formatDescription: [UInt8]) -> ChecksumAlgorithm {
        guard !formatDescription.isEmpty else { return .crc32 }
        return (try? FormatDescriptionEvent(decoding: formatDescription.span.bytes))?.checksum ?? .none
    }
}

extension LogState {
    /// ``lost``, without what the upstream had purged before the first contact. That counts like the transactions before the first segment.
    package var skipped: GTIDSet {
        var earlier = GTIDSet()
        for entry in lost.entries {
            if let first = entry.ranges.first, first.lowerBound == 1 { earlier.insert(source: entry.source, tag: entry.tag, range: first) }
        }
        return lost.subtracting(earlier)
    }
}
