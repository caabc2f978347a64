import ClusterAPI
import HTTPTypes

/// The copy of the log in S3 or in a folder.
package protocol ArchiveBackend: Sendable {
    func archiveAnswer() async -> ArchiveAnswer
    func setArchive(_ change: ArchiveChange) async throws(AdminError) -> ArchiveAnswer
    func turnArchiveOff() async throws(AdminError) -> ArchiveAnswer
    func resumeArchive(_ resumption: ArchiveResumption) async throws(AdminError) -> ArchiveAnswer
    func purgeArchive(_ request: ArchivePurgeRequest) async throws(AdminError) -> PurgeAnswer
    func verifyArchive() async throws(AdminError) -> ArchiveAnswer
    func acceptArchiveHole(_ acceptance: ArchiveAcceptance) async throws(AdminError) -> ArchiveAnswer
}

extension AdminRoutes {
    static func archive(_ node: any ArchiveBackend) -> [AdminRoute] {
        [
            .read("/v1/archive", "The archive's settings, what it has, and which nodes reach the store.", node.archiveAnswer),
            .change(.put, "/v1/archive", "Begins an archive, or changes the settings that are named.", body: node.setArchive),
            .change(.delete, "/v1/archive", "Stops writing and reading the archive. No object is deleted.", node.turnArchiveOff),
            .change(
                .post, "/v1/archive/resume",
                "Continues a paused archive in a new timeline.",
                body: node.resumeArchive),
            .change(
                .post, "/v1/archive/purge", "Deletes the oldest archived segments, or answers which it would delete.",
                body: node.purgeArchive),
            .change(.post, "/v1/archive/verify", "Checks the names and trailers of all archived segments now.", node.verifyArchive),
            .change(.post, "/v1/archive/accept", "Gives up the segments of one hole, and ends its alert.", body: node.acceptArchiveHole),
        ]
    }
}
