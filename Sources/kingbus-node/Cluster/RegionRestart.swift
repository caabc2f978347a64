import Common
import DataRecovery
import Glibc
import LogFormat
import LogStore
import Logging
import NIOCore
import NIOPosix
import NodeConsensus
import NodeOperations

/// Runs `recover` on the node's own data directory, for `failover --region-lost`.
///
/// The running parts cannot change their log's identity, so the process restarts, and recovers before it opens the log for them. The order
/// is in the environment of that one start. After a crash, the node therefore does not leave its cluster unless it is asked again.
///
/// A learner's recovery drops its uncommitted entries, because the voters may have replaced them and rolled their transactions back.
actor RegionRestart: RecoveringProcess {
    private static let variable: String = "_KINGBUS_REGION_LOST"
    private enum Order: String { case withArchive = "with-archive", withoutArchive = "without-archive" }

    /// The time for the response to leave.
    private static let delay: Duration = .milliseconds(100)

    let failure: String?
    private let log: Log
    private let consensus: Consensus
    private let secretFile: @Sendable () -> String
    private let logger: Logger
    private var isRestarting: Bool = false

    init(log: Log, consensus: Consensus, secretFile: @escaping @Sendable () -> String, failure: String?, logger: Logger) {
        (self.log, self.consensus, self.secretFile, self.failure, self.logger) = (log, consensus, secretFile, failure, logger)
    }

    /// The recovery that the last process has ordered; nil if there is none.
    static func takeOrder(for configuration: NodeConfiguration) -> RecoverRequest? {
        guard let order = getenv(variable).flatMap({ Order(rawValue: String(cString: $0)) }) else { return nil }
        unsetenv(variable)
        return request(in: configuration.dataDirectory, secretFile: configuration.secretFile, order)
    }

    private static func request(in directory: String, secretFile: String, _ order: Order) -> RecoverRequest {
        var request = RecoverRequest(directory: directory)
        (request.secretFile, request.skipsArchive, request.isUrgent) = (secretFile, order == .withoutArchive, true)
        return request
    }

    func survey() async -> RecoverySurvey {
        let (directory, secretFile) = (log.directory, secretFile())
        var survey = RecoverySurvey()
        for order in [Order.withArchive, .withoutArchive] {
            do {
                let plan = try await NIOThreadPool.singleton.runIfActive {
                    try RecoverPlan(Self.request(in: directory, secretFile: secretFile, order))
                }
                (survey.taken, survey.abandoned, survey.archivedAt) = (plan.taken, plan.givenUp, plan.archivedAt)
                break
            } catch { survey.archiveProblem = survey.archiveProblem ?? (error as? ToolError)?.message ?? "\(error)" }
        }
        return survey
    }

    func restart(withoutArchive: Bool) {
        guard !exchange(&isRestarting, with: true) else { return }
        logger.warning("an operator has declared the other region lost, so this node restarts as the only member of a new cluster")
        Task { [log, consensus] in
            try? await Task.sleep(for: Self.delay)
            // The recovery drops what the disk does not show to be committed.
            try? await consensus.loop.submit { consensus.stop() }.get()
            try? await NIOThreadPool.singleton.runIfActive { log.stop() }
            restartProcess(with: [Self.variable: (withoutArchive ? Order.withoutArchive : .withArchive).rawValue])
        }
    }
}
