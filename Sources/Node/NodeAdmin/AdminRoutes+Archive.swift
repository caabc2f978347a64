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
            .read(API.archive, "The archive's settings and contents, and which nodes can reach the store.", node.archiveAnswer),
            .change(API.setArchive, "Sets up an archive, or changes the specified settings.", body: node.setArchive),
            .change(API.turnArchiveOff, "Stops writing and reading the archive. No object is deleted.", node.turnArchiveOff),
            .change(
                API.resumeArchive,
                "Resumes a paused archive in a new timeline.",
                body: node.resumeArchive),
            .change(
                API.purgeArchive, "Deletes the oldest archived segments, or reports which would be deleted.",
                body: node.purgeArchive),
            .change(API.verifyArchive, "Checks the names and trailers of all archived segments now.", node.verifyArchive),
            .change(
                API.acceptArchiveHole, "Accepts that the segments in one gap of the archive are lost, and clears the alert for that gap.",
                body: node.acceptArchiveHole),
        ]
    }
}
