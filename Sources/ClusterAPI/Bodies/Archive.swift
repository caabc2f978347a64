/// `GET /v1/archive`, and the answer to a change of the archive. It never has credentials or keys.
package struct ArchiveAnswer: APIObject {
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

    @Field("What the leader does with the archive. It is unknown if no leader has reported.")
    package var state: State
    @Field("Why nothing is written. Null while objects are written, and if the archive is off.")
    package var reason: String?
    @Field("The archive's address. Null if it is off.")
    package var url: String?
    @Field("New transactions are uploaded after at most this many seconds.")
    package var interval: UInt64?
    @Field("The oldest segments are deleted while the archive is larger. Null for no limit.")
    package var retainBytes: UInt64?
    @Field("Segments are deleted this many seconds after their last event arrived. Null for no limit.")
    package var retainAge: UInt64?
    @Field("Whether segments that are not archived stay if a disk is nearly full, or are purged.")
    package var whenFull: WhenFull?
    @Field("Whether the cluster has stored credentials. If not, each node uses those of its environment.")
    package var hasCredentials: Bool = false
    @Field("The number of keys that the cluster has. With none, objects are not encrypted.")
    package var keys: UInt64 = 0
    @Field("The timeline that new objects go to.")
    package var timeline: String?
    @Field("The time of the oldest archived transaction: RFC 3339, UTC. Null if it is not known.")
    package var oldestTime: String?
    @Field("The number of archived closed segments.")
    package var segments: UInt64 = 0
    @Field("The size of their objects.")
    package var bytes: UInt64 = 0
    @Field("How long the oldest transaction that is not archived has waited. Null if it is not known.")
    package var lagSeconds: Double?
    @Field("The size of the part of the log that is not archived. Null if it is not known.")
    package var pendingBytes: UInt64?
    @Field("The transactions that the archive has without a hole. Null if they are not known.")
    package var archivedGTIDSet: String?
    @Field("The transactions before the archive's first segment.")
    package var purgedGTIDSet: String?
    @Field("Whether each member can read the archive.")
    package var nodes: [ArchiveAccess] = []

    package init() {}

    package init(state: State) { self.state = state }
}

/// Whether a member can read the archive.
package struct ArchiveAccess: APIObject {
    @Field("The member's name.")
    package var name: String
    @Field("Whether the member could read the archive when it last tried. Null if it is not known.")
    package var reachesStore: Bool?
    @Field("Why it could not, or why it is not known.")
    package var reason: String?

    package init() {}

    package init(name: String, reachesStore: Bool?, reason: String?) {
        self.name = name
        self.reachesStore = reachesStore
        self.reason = reason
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
    @Field("s3://BUCKET/PREFIX with parameters, or file:///FOLDER. Required if there is no archive yet.")
    package var url: String?
    @Field("Replaces the stored credentials, together with secret_access_key. An empty text removes them.")
    package var accessKeyID: String?
    @Field("The secret of access_key_id. It is stored encrypted.")
    package var secretAccessKey: String?
    @Field("The token of temporary credentials.")
    package var sessionToken: String?
    @Field("Secret keys of age. The first one encrypts from now on. Earlier keys are kept to decrypt.")
    package var keys: [String]?
    @Field("How often new transactions are uploaded: seconds, or a text like 5s.")
    package var interval: AgeAmount?
    @Field("The oldest segments are deleted while the archive is larger: bytes, or a text like 2TiB. Null for no limit.")
    package var retainBytes: Limit<ByteAmount>?
    @Field("Segments are deleted this long after their last event arrived: seconds, or a text like 730d. Null for no limit.")
    package var retainAge: Limit<AgeAmount>?
    @Field("Whether segments that are not archived stay if a disk is nearly full, or are purged.")
    package var whenFull: ArchiveAnswer.WhenFull?
    @Field("Whether to begin again from the nodes' log, if the URL does not have the cluster's archive.")
    package var new: Bool?
    @Field("Whether an endpoint on another machine may be used without TLS.")
    package var insecure: Bool?

    package init() {}

    package init(url: String? = nil) { self.url = url }
}

/// The body of `POST /v1/archive/resume`.
package struct ArchiveResumption: RequestParameters {
    @Field("Whether to go on although the last timeline is missing, or another cluster writes to it.")
    package var force: Bool?

    package init() {}

    package init(force: Bool) { self.force = force }
}

/// The body of `POST /v1/archive/purge`: one of the first three says which archived segments to delete.
package struct ArchivePurgeRequest: RequestParameters {
    @Field("Purge files whose transactions are all in this set.")
    package var toGTIDSet: String?
    @Field("Delete the oldest segments while the archive is larger: bytes, or a text like 2TiB.")
    package var keepBytes: ByteAmount?
    @Field("Purge files whose last event arrived longer ago: seconds, or a text like 7d.")
    package var keepAge: AgeAmount?
    @Field("Whether nothing is purged, and the answer says what would be.")
    package var dryRun: Bool?

    package init() {}

    package init(toGTIDSet: String? = nil, keepBytes: ByteAmount? = nil, keepAge: AgeAmount? = nil, dryRun: Bool) {
        self.toGTIDSet = toGTIDSet
        self.keepBytes = keepBytes
        self.keepAge = keepAge
        self.dryRun = dryRun
    }
}
