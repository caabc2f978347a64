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
                    .conflict, code: .archiveNoHole, message: "no recorded archive gap starts at Raft log entry \(index)",
                    hint: "kingbus-ctl archive verify lists the gaps.")
            }
        }
        logger.change("archive accept", from: "hole_at=\(index)", to: "loss of its transactions accepted")
        return archiveAnswer()
    }
}
