/// `GET /v1/archive`, and the answer to a change of the archive. It never has credentials or keys.
package struct ArchiveAnswer: Codable, Hashable, Sendable {
    package struct State: Word {
        package let rawValue: String
        package init(rawValue: String) { self.rawValue = rawValue }

        /// The cluster has no archive.
        package static let off: State = State(rawValue: "off")
        /// The leader checks that all objects in the store are from this cluster's log.
        package static let comparing: State = State(rawValue: "comparing")
        package static let writing: State = State(rawValue: "writing")
        /// The last step of the leader has failed. It tries again.
        package static let failing: State = State(rawValue: "failing")
        /// The cluster reads the archive, but writes and deletes nothing until a person resumes it.
        package static let paused: State = State(rawValue: "paused")
        /// No leader has reported.
        package static let unknown: State = State(rawValue: "unknown")
        package static let allCases: [State] = [off, comparing, writing, failing, paused, unknown]
    }

    /// What happens to segments that are not archived when a disk is nearly full.
    package struct WhenFull: Word {
        package let rawValue: String
        package init(rawValue: String) { self.rawValue = rawValue }

        /// They stay, and the disk fills.
        package static let wait: WhenFull = WhenFull(rawValue: "wait")
        /// The oldest are purged, and the archive gets a gap.
        package static let purge: WhenFull = WhenFull(rawValue: "purge")
        package static let allCases: [WhenFull] = [wait, purge]
    }

    package var state: State
    /// Why the state is not `writing`; nil if it is, or if the archive is off.
    @Nullable package var reason: String?
    /// Nil if the archive is off, as are all other optional values.
    @Nullable package var url: String?
    /// New transactions are uploaded after at most this many seconds.
    @Nullable package var interval: UInt64?
    /// Archived segments are deleted while the archive is larger than this; nil for no limit.
    @Nullable package var retainBytes: UInt64?
    /// Archived segments are deleted once their last event arrived more than this many seconds ago; nil for no limit.
    @Nullable package var retainAge: UInt64?
    @Nullable package var whenFull: WhenFull?
    /// Whether the cluster has stored credentials. If not, each node uses those of its environment.
    package var hasCredentials: Bool = false
    /// The number of keys that the cluster has. With none, objects are not encrypted.
    package var keys: UInt64 = 0
    /// The timeline that new objects go to.
    @Nullable package var timeline: String?
    /// The time of the oldest archived transaction: RFC 3339, UTC. Nil if it is not known.
    @Nullable package var oldestTime: String?
    /// The number of archived closed segments, and the size of their objects.
    package var segments: UInt64 = 0
    package var bytes: UInt64 = 0
    /// How long the oldest transaction that is not archived has waited; nil if it is not known.
    @Nullable package var lagSeconds: Double?
    /// The size of the part of the log that is not archived; nil if it is not known.
    @Nullable package var pendingBytes: UInt64?
    /// The transactions that the archive has without a hole; nil if they are not known.
    @Nullable package var archivedGTIDSet: String?
    /// The transactions before the archive's first segment.
    @Nullable package var purgedGTIDSet: String?
    package var nodes: [ArchiveAccess] = []

    package init(state: State) { self.state = state }

    enum CodingKeys: String, CodingKey {
        case state, reason, url, interval
        case retainBytes = "retain_bytes"
        case retainAge = "retain_age"
        case whenFull = "when_full"
        case hasCredentials = "has_credentials"
        case keys, timeline
        case oldestTime = "oldest_time"
        case segments, bytes
        case lagSeconds = "lag_seconds"
        case pendingBytes = "pending_bytes"
        case archivedGTIDSet = "archived_gtid_set"
        case purgedGTIDSet = "purged_gtid_set"
        case nodes
    }
}

/// Whether a member can read the archive.
package struct ArchiveAccess: Codable, Hashable, Sendable {
    package var name: String
    /// Nil if it is not known.
    @Nullable package var reachesStore: Bool?
    /// Why it does not, or why it is not known.
    @Nullable package var reason: String?

    package init(name: String, reachesStore: Bool?, reason: String?) {
        self.name = name
        self.reachesStore = reachesStore
        self.reason = reason
    }

    enum CodingKeys: String, CodingKey {
        case name, reason
        case reachesStore = "reaches_store"
    }
}

/// A change of the archive, with its body.
package enum ArchiveRequest: Hashable, Sendable {
    /// The code of the error with which the leader answers while it waits for the store. The same request then gets the result.
    package static let workingCode: String = "archive_working"

    case set(ArchiveChange)
    case off
    case resume(ArchiveResumption)
    case purge(ArchivePurgeRequest)
}

/// The body of `PUT /v1/archive`. A setting that is left out stays as it is.
package struct ArchiveChange: RequestParameters {
    /// Required if the cluster has no archive yet.
    package var url: String?
    /// These three replace the stored credentials together. An empty `accessKeyID` removes them.
    package var accessKeyID: String?
    package var secretAccessKey: String?
    package var sessionToken: String?
    /// Secret keys of age. The first one encrypts from now on. The cluster keeps its earlier keys to decrypt.
    package var keys: [String]?
    package var interval: AgeAmount?
    package var retainBytes: Limit<ByteAmount>?
    package var retainAge: Limit<AgeAmount>?
    package var whenFull: ArchiveAnswer.WhenFull?
    /// Whether to begin again from the nodes' log, if the URL does not have the cluster's archive.
    package var new: Bool?
    /// Whether an endpoint on another machine may be used without TLS.
    package var insecure: Bool?

    package init(url: String? = nil) { self.url = url }

    package enum CodingKeys: String, CodingKey, CaseIterable {
        case url
        case accessKeyID = "access_key_id"
        case secretAccessKey = "secret_access_key"
        case sessionToken = "session_token"
        case keys, interval
        case retainBytes = "retain_bytes"
        case retainAge = "retain_age"
        case whenFull = "when_full"
        case new, insecure
    }
}

/// The body of `POST /v1/archive/resume`.
package struct ArchiveResumption: RequestParameters {
    /// Whether to go on although the last timeline is missing, or another cluster writes to it.
    package var force: Bool?

    package init(force: Bool) { self.force = force }

    package enum CodingKeys: String, CodingKey, CaseIterable { case force }
}

/// The body of `POST /v1/archive/purge`: one of the first three says which archived segments to delete.
package struct ArchivePurgeRequest: RequestParameters {
    /// Delete segments whose transactions are all in this GTID set.
    package var toGTIDSet: String?
    /// Delete segments while the archive is larger.
    package var keepBytes: ByteAmount?
    /// Delete segments whose last event arrived longer ago.
    package var keepAge: AgeAmount?
    /// Whether to answer what would be deleted, and delete nothing.
    package var dryRun: Bool?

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
    }
}
