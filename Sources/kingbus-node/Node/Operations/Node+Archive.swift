import ClusterAPI
import Common
import NodeAdmin
import NodeBase
import NodeConsensus

/// The copy of the log in S3 or in a folder.
extension Node {
    /// Nil if the cluster has no archive.
    func archiveOverview(_ view: ClusterView) -> ArchiveOverview? {
        ArchiveOverview(committed.snapshot.state.settings, view, at: UnixTime.now.seconds)
    }

    func archiveAnswer() -> ArchiveAnswer { archiveOverview(clusterView())?.answer ?? ArchiveAnswer(state: .off) }
}
