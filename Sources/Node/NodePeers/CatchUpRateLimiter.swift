import LogStore
import NIOCore

/// Limits how fast the leader sends old entries, which it must read from its disk, to one member. This leaves disk and network to new
/// entries.
///
/// The pace is at least twice the speed at which the log grows, so that the member catches up however much is written.
struct CatchUpRateLimiter {
    /// How much may be sent at once after a pause.
    private static let burst = TimeAmount.milliseconds(250)
    private static let samplingTime = TimeAmount.seconds(1)

    private let leastBytesPerSecond: Int
    private(set) var bytesPerSecond: Int
    /// The time at which everything that was sent so far would be complete at this pace.
    private var end = NIODeadline.uptimeNanoseconds(0)
    /// The size of the log's last segment, and the time when it was measured.
    private var sample: (firstIndex: UInt64, byteCount: UInt64, time: NIODeadline)?

    init(leastBytesPerSecond: Int = 128 << 20) {
        self.leastBytesPerSecond = leastBytesPerSecond
        bytesPerSecond = leastBytesPerSecond
    }

    /// The time until more may be sent. If it is not above 0, more may be sent now.
    func wait(at now: NIODeadline) -> TimeAmount { end - now - Self.burst }

    mutating func note(sent byteCount: UInt64, at now: NIODeadline, _ catalog: SegmentCatalog) {
        measureGrowth(catalog, now)
        end = max(end, now) + .nanoseconds(Int64(Double(byteCount) / Double(bytesPerSecond) * 1e9))
    }

    private mutating func measureGrowth(_ catalog: SegmentCatalog, _ now: NIODeadline) {
        if let sample, now - sample.time < Self.samplingTime { return }
        guard let last = catalog.segments().last else { return }
        let byteCount = last.byteCount
        if let sample, sample.firstIndex == last.firstIndex, byteCount >= sample.byteCount {
            let seconds = Double((now - sample.time).nanoseconds) / 1e9
            bytesPerSecond = max(leastBytesPerSecond, Int(2 * Double(byteCount - sample.byteCount) / seconds))
        }
        sample = (last.firstIndex, byteCount, now)
    }
}
