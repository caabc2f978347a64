import Common
import NIOCore
import Testing

@testable import NodeUpstream

/// When each candidate is looked at, and which of them have transactions that do not arrive.
@Suite struct ProbeScheduleTests {
    private func at(_ seconds: Int64) -> NIODeadline { .uptimeNanoseconds(1_000_000_000) + .seconds(seconds) }

    @Test func `each candidate is due once in an interval, the one that has waited longest first`() {
        var watch = ProbeSchedule()
        let due = [0, 1, 2, 3, 59, 60, 99, 100].map { watch.next(of: 3, every: .seconds(60), at: at($0)) }
        #expect(due == [0, 1, 2, nil, nil, 0, 1, 2])
    }

    @Test func `a candidate that refuses the login is asked again after an hour, then after two, and as before once it lets us in`() {
        var watch = ProbeSchedule()
        var asked: [Int64] = []
        for minute: Int64 in 0...300 where watch.next(of: 1, every: .seconds(60), at: at(minute * 60)) != nil {
            watch.recordRefusal(0, at: at(minute * 60))
            asked.append(minute)
        }
        #expect(asked == [0, 60, 180])
        #expect(!watch.mayProbe(0, at: at(300 * 60)))
        watch.recordLogin(0)
        #expect(watch.mayProbe(0, at: at(300 * 60)))
        #expect([301, 302].map { watch.next(of: 1, every: .seconds(60), at: at($0 * 60)) } == [0, 0])
    }

    @Test func `a check can be hastened, but not that of a candidate which has refused the login`() {
        var watch = ProbeSchedule()
        #expect(watch.next(of: 1, every: .seconds(60), at: at(0)) == 0)
        watch.makeDue(0, at: at(5))
        #expect(watch.next(of: 1, every: .seconds(60), at: at(5)) == 0)
        watch.recordRefusal(0, at: at(5))
        watch.makeDue(0, at: at(10))
        #expect(watch.next(of: 1, every: .seconds(60), at: at(10)) == nil)
    }

    @Test func `transactions that only one candidate has are stranded if they are still there at the next look`() {
        var watch = ProbeSchedule()
        #expect(watch.recordUnique(SourceFile.set("5-6"), at: 1) == nil)
        // Replication has moved the first ones, and is behind again.
        #expect(watch.recordUnique(SourceFile.set("9"), at: 1) == nil)
        #expect(watch.stranded(besides: 0).isEmpty)
        #expect(watch.recordUnique(SourceFile.set("9-12"), at: 1) == SourceFile.set("9"))
        #expect(watch.recordUnique(SourceFile.set("9-14"), at: 1) == nil)
        #expect(watch.stranded(besides: 0).map(\.gtids) == [SourceFile.set("9-12")])
        #expect(watch.stranded(besides: 1).isEmpty)
        #expect(watch.recordUnique(GTIDSet(), at: 1) == nil)
        #expect(watch.stranded(besides: 0).isEmpty)
    }
}
