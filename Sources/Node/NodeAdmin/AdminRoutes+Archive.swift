import ClusterAPI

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
            .read(API.archive, "The archive's settings, what it has, and which nodes reach the store.", node.archiveAnswer),
            .change(API.setArchive, "Begins an archive, or changes the settings that are named.", body: node.setArchive),
            .change(API.turnArchiveOff, "Stops writing and reading the archive. No object is deleted.", node.turnArchiveOff),
            .change(
                API.resumeArchive,
                "Continues a paused archive in a new timeline.",
                body: node.resumeArchive),
            .change(
                API.purgeArchive, "Deletes the oldest archived segments, or answers which it would delete.",
                body: node.purgeArchive),
            .change(API.verifyArchive, "Checks the names and trailers of all archived segments now.", node.verifyArchive),
            .change(API.acceptArchiveHole, "Gives up the segments of one hole, and ends its alert.", body: node.acceptArchiveHole),
        ]
    }
}
