import LogStore
import NIOCore
import NodeConsensus
import Raft

/// Files of the log that other members get from this node.
extension Peers {
    /// Prepares to send the file of a closed segment, from an offset on, to a member.
    func segmentSender(
        for prober: MemberID, index: UInt64, offset: UInt64, channel: any Channel
    ) throws(PeerError) -> SegmentSender {
        guard members.contains(where: { memberID($0) == prober }) else {
            throw PeerError(.otherMember, "\(local.name) sends its log only to members")
        }
        guard index >= handlers.purgeFloor() else {
            throw PeerError(.purged, "the cluster has purged the segment that contains Raft log entry \(index)")
        }
        guard let segment = handlers.segment(index), offset <= segment.byteCount else {
            throw PeerError(.noSegment, "\(local.name) has no intact copy of the segment that contains Raft log entry \(index)")
        }
        guard fetching < SegmentSender.maxFetching else {
            throw PeerError(.overload, "\(local.name) is already sending log segments to \(fetching) members")
        }
        fetching += 1
        channel.closeFuture.whenComplete { _ in self.fetching -= 1 }
        return SegmentSender(
            segment: segment, byteCount: segment.byteCount, offset: offset, channel: channel, rateLimiter: segmentRateLimiter)
    }
}
