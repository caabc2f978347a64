import Common
import LogFormat
import Logging
import MySQLClient
import NodeBase
import NodeConsensus
import NodeFailover
import Synchronization

/// Proves that the replicas have the primary's rows, which equal GTID sets do not show. It runs on the leader, with a thread and connections
/// of its own, and nothing waits for it. It writes nothing to the servers, and takes no lock on rows.
///
/// - ``ComparisonScope`` and ``PassSchedule`` decide which servers are compared, and when.
/// - ``ComparisonPass`` goes through all tables, and ``RepairCheck`` through those that differ. Both use a ``TableComparison`` for each.
/// - ``TableScan`` compares sums over chunks. A key with another hash is only a doubt, because the servers are read at different moments.
/// - ``Round`` reads the doubts again, and ``Verdict`` reports one only if the cluster log proves that nothing has touched its row meanwhile.
/// - ``FindingWriter`` commits the results to the ``RowRecord``, by which failover ranks the servers.
///
/// Any thread may call this type.
package final class RowComparison: Sendable {
    /// How far the present pass has come.
    package struct Progress: Hashable, Sendable {
        /// An estimate.
        package var percent: UInt64
        /// The table that is being read.
        package var table: TableName?
        /// The rows that were read on the primary.
        package var rows: UInt64
        /// Why the last attempt to go on has failed, as a clause; nil if it has not.
        package var problem: String?
    }

    /// What the comparison uses of its node.
    struct Parts: Sendable {
        let consensus: Consensus
        let failover: Failover
        let sealer: Sealer
        let logger: Logger
        /// Interrupts a read when the node stops.
        let stopper = Stopper()
    }

    /// A follower is woken when it begins to lead.
    private static let followerMilliseconds: UInt64 = 60_000

    private let node: Parts
    private let signal = WakeSignal()
    private let shown = Mutex<Progress?>(nil)
    private let shownStalls = Mutex<[String: String]>([:])
    private let thread = Mutex<WorkerThread?>(nil)

    package init(consensus: Consensus, failover: Failover, sealer: Sealer, logger: Logger) {
        node = Parts(consensus: consensus, failover: failover, sealer: sealer, logger: logger)
    }

    /// Nil unless this node leads, and works on a pass.
    package var progress: Progress? { shown.withLock { $0 } }

    /// By `server_uuid`: why the comparison of a server does not end, as a clause. Nil unless this node leads, and there is such a server.
    package var stalls: [String: String]? { shownStalls.withLock { $0.isEmpty ? nil : $0 } }

    /// The first keys of a difference, for people: `missing (id=3)`. They can be personal data. Empty if their secret is lost.
    package func keys(of difference: RowRecord.Difference) -> [String] {
        (node.sealer.openRowKeys(difference.sealedKeys) as TableFinding.Keys?)?.texts ?? []
    }

    package func start() { thread.withLock { $0 = WorkerThread { [self] in run() } } }

    /// Call this if the settings or this node's role have changed.
    package func wake() { signal.wake() }

    /// Returns once the thread has ended. The next leader continues from the last committed cursor.
    package func stop() {
        signal.stop()
        node.stopper.stop()
        thread.withLock { $0.take()?.join() }
    }

    private func run() {
        var loop: ComparisonLoop?
        var milliseconds: UInt64 = 0
        while signal.sleep(atMostMilliseconds: milliseconds) {
            let role = node.consensus.currentRole
            if !role.isLeader {
                loop = nil
            } else if loop?.term != role.term {
                loop = ComparisonLoop(term: role.term, node: node)
            }
            milliseconds = loop?.advance() ?? Self.followerMilliseconds
            shown.withLock { [progress = loop?.progress] in $0 = progress }
            shownStalls.withLock { [stalls = loop?.stalls] in $0 = stalls ?? [:] }
        }
    }
}
