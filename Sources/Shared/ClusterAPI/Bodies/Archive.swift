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
    @Field("The transactions that the archive has, together with those before it. Null if they are not known.")
    package var archivedGTIDSet: String?
    @Field("The transactions before the archive's first segment.")
    package var purgedGTIDSet: String?
    @Field("Whether each member can read the archive.")
    package var nodes: [ArchiveAccess] = []
    /// Release 0.5.0 does not send the fields from here on.
    @Field("The transactions that the cluster never had, and those of accepted holes. Absent if they are not known.", .newer)
    package var lostGTIDSet: String?
    @Field("The public keys of the cluster's keys. The first one encrypts. Absent if they are not known.", .newer)
    package var publicKeys: [String]?
    @Field("The id of the access key with which the leader last checked the store. Absent for a folder.", key: "access_key_id", .occasional)
    package var accessKeyID: String?
    @Field("Only after a change, if a rule of the bucket lets new objects expire: what the store says about it.", .occasional)
    package var expiry: String?
    @Field("How long ago the leader has checked the names and trailers of all segments. Absent if it has not yet.", .newer)
    package var checkAgeSeconds: UInt64?
    @Field("How many bytes a second the leader reads to check all bytes; 0 if it does not.", .newer)
    package var checkRate: UInt64?
    @Field("When the last check of all bytes ended: RFC 3339, UTC. Absent if none has.", .newer)
    package var readTime: String?
    @Field("Whether the store refuses to delete purged segments. Absent if it is not known.", .newer)
    package var deletionDenied: Bool?
    @Field("The places at which the archive cannot be read.", .newer)
    package var holes: [ArchiveHoleAnswer]?
    @Field("Only after a check, if the leader has uploaded missing or damaged segments again meanwhile: their number.", .occasional)
    package var repairedSegments: UInt64?
    @Field("The alerts of the status that concern the archive.", .newer)
    package var alerts: [AlertAnswer]?

    package init() {}

    package init(state: State) { self.state = state }
}

/// Archived segments in a row that cannot be read.
package struct ArchiveHoleAnswer: APIObject {
    @Field("The first entry of the first one. It names the hole.")
    package var firstIndex: UInt64
    @Field("Their transactions. Null if they are not known.")
    package var gtidSet: String?
    @Field("What is wrong with the first one.")
    package var reason: String
    @Field("Whether a person has given them up.")
    package var accepted: Bool

    package init() {}

    package init(firstIndex: UInt64, gtidSet: String?, reason: String, accepted: Bool) {
        self.firstIndex = firstIndex
        self.gtidSet = gtidSet
        self.reason = reason
        self.accepted = accepted
    }
}

/// The body of `POST /v1/archive/accept`.
package struct ArchiveAcceptance: RequestParameters {
    @Field("The first_index of the hole.")
    package var firstIndex: WholeNumber

    package init() {}

    package init(firstIndex: UInt64) { self.firstIndex = WholeNumber(firstIndex) }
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
