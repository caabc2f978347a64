import LogFormat
import NIOCore
import NodeBase
import NodeConsensus
import NodePeers
import NodeServing

/// Measures at the leader how many seconds of commits a loss of the voting region would cost.
///
/// It reads the commit time of the first transaction after the newest log of the standby region. So the result stays right after a leader
/// change or a restart while the link is down.
package actor RegionLoss {
    private static let searchTime: Duration = .milliseconds(500)

    private let consensus: Consensus
    private let peers: Peers
    private let mysql: MySQLService
    private let observer: ClusterObserver
    /// The end of the log at the last measurement.
    private var last: (index: UInt64, at: NIODeadline)?

    package init(consensus: Consensus, peers: Peers, mysql: MySQLService, observer: ClusterObserver) {
        (self.consensus, self.peers, self.mysql, self.observer) = (consensus, peers, mysql, observer)
    }

    /// Updates the leader's report. Call it once a second.
    package func measure() async {
        let (role, state, now) = (consensus.currentRole, consensus.committed.snapshot.state, NIODeadline.now())
        let standby = state.settings.failover.regions.standby(in: state.membership).map(memberID)
        defer { last = (state.index, now) }
        guard role.isLeader, !standby.isEmpty else { return observer.regionLossSeconds.set(nil) }
        // A new leader knows no match index of a member that it cannot reach.
        let index = max(standby.compactMap { role.matches[$0] }.max() ?? 0, await peers.rememberedIndex(of: standby))
        guard index < state.index else { return observer.regionLossSeconds.set(0) }
        let (end, milliseconds) = (ContinuousClock.now + Self.searchTime, UnixTime.milliseconds)
        let time: UInt64?
        // After an interruption, the next search continues with the indexes that this one has made.
        do { time = try await mysql.search(isOver: { .now >= end }, { try $0.time(ofFirstAfterEntry: index) }) } catch { return }
        let age = time.map { Double(milliseconds - min(milliseconds, $0 / 1000)) / 1000 } ?? 0
        // The primary's clock may be behind this node's.
        let limit = last.flatMap { index >= $0.index ? Double((now - $0.at).nanoseconds / 1_000_000) / 1000 : nil }
        observer.regionLossSeconds.set(min(age, limit ?? age))
    }
}
