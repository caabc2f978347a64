import ClusterAPI
import LogFormat
import NodeAdmin
import NodeConsensus
import NodeStatus

/// How much of the log is kept, and for how long.
struct RetentionAPI: RetentionBackend {
    let committed: CommittedLog
    let observer: ClusterObserver
    let proposer: SettingsProposer
    let purger: Purger

    func purge(_ request: PurgeRequest) async throws(AdminError) -> PurgeAnswer { try await purger.purge(request) }

    func retentionAnswer() -> RetentionAnswer {
        let settings = committed.snapshot.state.settings
        return RetentionAnswer(retainBytes: settings.sizeLimit, retainAge: settings.retainAge, segmentSize: settings.segmentSize)
    }

    func setRetention(_ change: RetentionChange) async throws(AdminError) -> RetentionAnswer {
        if let size = change.segmentSize?.count, size < ClusterSettings.minSegmentSize {
            throw .badRequest("\"segment_size\" must be at least \(ClusterSettings.minSegmentSize) bytes")
        }
        // An older node would report that its disk is too small for this value.
        let unlimited: UInt64? = observer.clusterView().smallestRoom == nil ? nil : ClusterSettings.chosenUnlimitedBytes
        try await proposer.change { settings in
            if let size = change.segmentSize { settings.segmentSize = size.count }
            if let bytes = change.retainBytes { settings.retainBytes = bytes.amount?.count ?? unlimited }
            if let age = change.retainAge { settings.retainAge = age.amount?.seconds }
        }
        return retentionAnswer()
    }
}
