import LogStore
import NIOCore
import NIOPosix

/// Sends the file of a closed segment to another member, piece by piece. No event loop waits for the disk.
struct SegmentSender: Sendable {
    /// The limit for all members together, which leaves disk and network to the node's own work.
    static let bytesPerSecond = 64 << 20
    /// The longest time to wait for a member that does not read.
    static let silence = TimeAmount.seconds(15)
    /// How many members may get files at the same time.
    static let maxFetching = 4

    let segment: Segment
    let byteCount: UInt64
    let offset: UInt64
    let channel: any Channel
    let rateLimiter: RateLimiter

    func run() async throws {
        var begin = ByteBuffer()
        begin.writeFrame(.segment, count: 8) { $0.storeBytes(of: byteCount.littleEndian, as: UInt64.self) }
        try await channel.writeAndFlush(begin)
        var offset = offset
        while offset < byteCount {
            let count = Int(min(UInt64(PeerFrame.maxDataBytes), byteCount - offset))
            try await rateLimiter.wait(for: count)
            let frame = try await NIOThreadPool.singleton.runIfActive { [offset] in
                var frame = ByteBuffer()
                frame.reserveCapacity(PeerFrame.byteCount(ofBody: count))
                try frame.writeFrame(.data, count: count) { try segment.read(at: offset, into: $0) }
                return frame
            }
            let deadline = channel.eventLoop.scheduleTask(in: Self.silence) { [channel] in channel.close(promise: nil) }
            defer { deadline.cancel() }
            try await channel.writeAndFlush(frame)
            offset += UInt64(count)
        }
    }
}
