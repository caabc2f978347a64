import MySQLClient
import NIOCore
import NodeBase
import Synchronization

/// How far the primary's clock is behind this node's clock. The pollers use it to correct the lag of replicas, on any thread.
/// The primary writes its time into each transaction. If its clock is an hour slow, a replica that lacks a single new transaction seems to
/// lag by an hour, both in `Seconds_Behind_Source` and in the log.
final class PrimaryClock: Sendable {
    /// Both clocks are read in whole seconds, so a smaller difference proves nothing.
    private static let minOffsetSeconds: UInt64 = 2

    private let offsetSeconds: Atomic<UInt64> = Atomic(0)

    /// Records a poll of the primary. The offset outlasts a crash of the primary, because the replicas' backlog still has its times.
    /// `queriedAt` is when this node sent the query, so that a slow response does not look like a slow clock.
    func record(primaryTime: UInt64?, queriedAt: NIODeadline) {
        guard let primaryTime else { return }
        let ownTime = UInt64(max(0, Double(UnixTime.milliseconds) / 1000 - (NIODeadline.now() - queriedAt).inSeconds))
        let offset = ownTime - min(ownTime, primaryTime)
        offsetSeconds.store(offset < Self.minOffsetSeconds ? 0 : offset, ordering: .relaxed)
    }

    /// Subtracts the offset from the lag that a replica reports, and from the ages in the log.
    func correct(_ facts: inout ObservedServer, _ log: inout LogMoment) {
        let offset = offsetSeconds.load(ordering: .relaxed)
        guard offset > 0 else { return }
        for index in facts.channels.indices {
            facts.channels[index].lagSeconds = facts.channels[index].lagSeconds.map { $0 - min($0, offset) }
        }
        log.ageOfFirst = { [ageOfFirst = log.ageOfFirst] gtids in ageOfFirst(gtids).map { $0 - min($0, offset) } }
    }
}
