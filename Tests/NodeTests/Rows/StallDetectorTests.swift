import Common
import LogFormat
import Testing

@testable import NodeRows

@Suite final class StallDetectorTests {
    private var (record, detector) = (RowRecord(), StallDetector())

    init() { record.beginPass(with: ["a", "b"], at: 0) }

    private func time(_ hours: UInt64) -> MonotonicTime { .inMilliseconds(hours * 3_600_000) }

    /// The pass runs, and has come to a key of `shop.orders`. The rows that it has read grow even if it reads the same ones again.
    private func work(atHour hour: UInt64, key: UInt64 = 1) {
        let position = TableComparison.Position(signature: "id", key: ["\(key)"])
        let cursor = ComparisonPass.Cursor(isAtRows: true, database: "shop", table: "orders", position: position, rowCount: hour)
        detector.recordWork(inPass: record.lastPassNumber, at: cursor, now: time(hour))
    }

    private var stall: String? { detector.stalls(in: record)["b"] }

    @Test func `a pass that takes weeks is not stalled while it moves`() {
        for hour in UInt64(0)..<1000 {
            work(atHour: hour, key: hour / 5)
            #expect(stall == nil)
        }
    }

    @Test func `a pass is stalled after six hours at one row, not counting its pauses`() {
        for hour in UInt64(0)...3 { work(atHour: hour) }
        detector.recordPause()
        for hour in UInt64(100)...102 { work(atHour: hour) }
        #expect(stall == nil)
        work(atHour: 104)
        #expect(stall == "the pass has made no progress in shop.orders for over 6 hours")
        work(atHour: 105, key: 2)
        #expect(stall == nil)
    }

    @Test func `a stall ends with its pass`() {
        for hour in [0, 7] as [UInt64] { work(atHour: hour) }
        #expect(stall != nil)
        record.beginPass(with: ["a", "b"], at: 1)
        #expect(stall == nil)
    }

    @Test(arguments: [([0, 0, 0, 5], false), ([0, 50], false), ([0, 1, 7], true)] as [([UInt64], Bool)])
    func `a replica is reported if it fails in three passes, and for six hours, until a pass ends`(hours: [UInt64], isReported: Bool) {
        for hour in hours { detector.recordFailure(of: "b", in: record, now: time(hour)) }
        #expect(stall == (isReported ? "its reads have failed in the last 3 passes" : nil))
        record.endPass(with: [:], primary: "a", at: 1)
        #expect(stall == nil)
        detector.recordFailure(of: "b", in: record, now: time(200))
        #expect(stall == nil)
    }
}
