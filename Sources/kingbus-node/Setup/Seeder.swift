import LogFormat
import Logging
import NodeBase
import NodeConsensus
import Synchronization

/// Stores the upstream and the first user of the options in the log, if the cluster has none.
final class Seeder: Sendable {
    private let configuration: NodeConfiguration
    private let consensus: Consensus
    private let sealer: Sealer
    private let logger: Logger
    /// Whether this process has stored the upstream and the user of its options in the log.
    private let isSeeded: Mutex<Bool>
    /// Whether the options that the cluster's settings override were logged.
    private let hasComparedFlags = Mutex(false)

    /// - Parameter isSeeded: whether the node has just created or joined its cluster.
    init(isSeeded: Bool, configuration: NodeConfiguration, consensus: Consensus, sealer: Sealer, logger: Logger) {
        self.isSeeded = Mutex(isSeeded)
        self.configuration = configuration
        self.consensus = consensus
        self.sealer = sealer
        self.logger = logger
    }

    /// Copies the upstream from the options to the log until the first event of an upstream is committed. Also creates the first user, if there is
    /// none. Call this on the consensus loop, when this node has become the leader.
    func seedIfEmpty() {
        let state = consensus.committed.snapshot.state
        // A registered primary is the upstream, even before its first event.
        let hasUpstream = state.epoch > 0 || state.settings.failover.primary != nil
        let isFirstTime = !hasComparedFlags.withLock { hasCompared in
            defer { hasCompared = true }; return hasCompared
        }
        if isFirstTime, hasUpstream, !configuration.upstreamURLs.isEmpty, configuration.upstreamURLs != state.settings.upstream.urls {
            logger.notice("--upstream is ignored: the cluster already has an upstream; change it with kingbus-ctl upstream set")
        }
        do {
            var wanted = state.settings
            try Bootstrap.fill(&wanted, configuration, sealer, hasUpstream: hasUpstream)
            guard
                wanted.upstream.urls != state.settings.upstream.urls || wanted.users != state.settings.users
                    || (!hasUpstream && configuration.upstreamPassword != nil)
            else { return }
            guard !isSeeded.withLock({ $0 }) else { return }
            // If the change is lost, the node tries again the next time it becomes the leader.
            try consensus.changeSettings({ [wanted] in ($0.upstream, $0.users) = (wanted.upstream, wanted.users) }) { [self] outcome in
                if case .committed = outcome { isSeeded.withLock { $0 = true } }
            }
        } catch {
            logger.error("failed to store the configured upstream and replica user: \(error)")
        }
    }
}
