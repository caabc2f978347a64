/// A change of the archive, with its body.
package enum ArchiveRequest: Hashable, Sendable {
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
    @Field("Secret keys of age that only decrypt.")
    package var oldKeys: [String]?
    @Field("The public key of an earlier key that the cluster forgets, even if objects need it.")
    package var forgetKey: String?
    @Field("How often new transactions are uploaded: seconds, or a text like 5s.")
    package var interval: AgeAmount?
    @Field("The oldest segments are deleted while the archive is larger: bytes, or a text like 2TiB. Null for no limit.")
    package var retainBytes: Limit<ByteAmount>?
    @Field("Segments are deleted this long after their last event arrived: seconds, or a text like 730d. Null for no limit.")
    package var retainAge: Limit<AgeAmount>?
    @Field("Whether segments that are not archived stay if a disk is nearly full, or are purged.")
    package var whenFull: ArchiveAnswer.WhenFull?
    @Field("How much of the archive the leader reads each second to check all bytes: bytes, or a text like 2MiB. 0 for none.")
    package var checkRate: ByteAmount?
    @Field(
        "Whether to begin again from the nodes' log, if the URL does not have the cluster's archive, or has one that the log does not continue."
    )
    package var new: Bool?
    @Field("Whether an endpoint on another machine may be used without TLS.")
    package var insecure: Bool?
    @Field("Whether nothing is changed. The error archive_incomplete then names the transactions that a new timeline would hide.")
    package var dryRun: Bool?

    package init() {}

    package init(url: String? = nil) { self.url = url }
}

/// The body of `POST /v1/archive/resume`.
package struct ArchiveResumption: RequestParameters {
    @Field(
        "Whether to go on although the last timeline is missing, another cluster writes to it, or it has transactions that the nodes lack.")
    package var force: Bool?
    @Field("Whether nothing is changed. The error archive_incomplete then names the transactions that the new timeline would hide.")
    package var dryRun: Bool?

    package init() {}

    package init(force: Bool, dryRun: Bool? = nil) { (self.force, self.dryRun) = (force, dryRun) }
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
    /// Releases before 0.6.0 refuse the key.
    @Field("Whether to delete segments that the proved backup needs, too.")
    package var force: Bool?
    /// Releases before 0.8.0 refuse the key.
    @Field("Purge no file from this entry on. With the first_index of a dry run, no more is purged than that run has shown.")
    package var belowIndex: UInt64?

    package init() {}

    package init(toGTIDSet: String? = nil, keepBytes: ByteAmount? = nil, keepAge: AgeAmount? = nil, dryRun: Bool) {
        self.toGTIDSet = toGTIDSet
        self.keepBytes = keepBytes
        self.keepAge = keepAge
        self.dryRun = dryRun
    }
}
