import ClusterAPI
import HTTPTypes
import LogFormat
import Logging
import NodeAdmin
import NodeArchive
import NodeBase

extension ArchiveAPI {
    func verifyArchive() async throws(AdminError) -> ArchiveAnswer {
        let count = try await archiveChecks.perform(true) { [self] () throws(AdminError) in try operate { _ in try archiver.survey() } }
        var answer = archiveAnswer()
        if count > 0 { answer.repairedSegments = count }
        return answer
    }

    func acceptArchiveHole(_ acceptance: ArchiveAcceptance) async throws(AdminError) -> ArchiveAnswer {
        let index = acceptance.firstIndex.value
        try await proposer.change { settings in
            guard settings.archive?.accept(holeAt: index) == true else {
                throw AdminError(
                    .conflict, code: .archiveNoHole, message: "the cluster has noted no hole that begins with entry \(index)",
                    hint: "kingbus-ctl archive verify lists the holes. All members must run \(FeatureLevel.six.release) or newer.")
            }
        }
        logger.change("archive accept", from: "hole_at=\(index)", to: "its transactions are given up")
        return archiveAnswer()
    }
}
