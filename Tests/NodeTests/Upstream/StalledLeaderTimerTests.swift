import Common
import NIOCore
import Testing

@testable import NodeUpstream

/// When a leader that cannot pull transfers leadership.
@Suite struct StalledLeaderTimerTests {
    struct Case: Sendable {
        var title: String
        /// The seconds in which another node leads.
        var following: Range<Int64> = 0..<0
        /// The seconds in which the pull is in this state, and the log gets no transaction.
        var failure: Range<Int64> = 0..<0
        var state = Upstream.State.connecting
        /// The seconds in which the primary gives the node no sign of life.
        var silence: Range<Int64> = 0..<0
        /// The seconds in which the node's disk is full.
        var fullDisk: Range<Int64> = 0..<0
        /// The second from which another member can pull.
        var othersFrom: Int64 = 0
        /// The seconds in which leadership is transferred.
        var transfers: [Int64] = []
    }

    @Test(arguments: [
        Case(title: "it pulls"),
        Case(title: "it does not reach the primary", failure: 10..<100, transfers: [15, 51]),
        Case(title: "its disk is full", fullDisk: 10..<100, transfers: [15, 51]),
        Case(title: "it does not reach the primary, and then its disk is full", failure: 10..<13, fullDisk: 13..<100, transfers: [15, 51]),
        Case(title: "it soon reaches the primary again", failure: 10..<15),
        Case(title: "another member can pull only later", failure: 10..<100, othersFrom: 30, transfers: [30]),
        Case(title: "no other member can pull", failure: 10..<100, othersFrom: 100),
        Case(title: "the upstream was stopped", failure: 10..<100, state: .stopped),
        Case(title: "the primary is silent, and the dump has not noticed that yet", silence: 10..<100, transfers: [10, 41]),
        Case(
            title: "the primary refuses connections, and is silent after that", failure: 10..<100, silence: 13..<100, transfers: [13, 44]),
        Case(title: "the primary is silent, and the upstream was stopped", failure: 1..<100, state: .stopped, silence: 10..<100),
        Case(title: "it does not lead", following: 0..<100, failure: 10..<100),
        Case(
            title: "it leads again, pulls, and is cut off", following: 16..<20, failure: 10..<21, silence: 25..<100,
            transfers: [15, 25, 56]),
        Case(title: "it leads again, and still cannot pull", following: 16..<20, failure: 10..<100, transfers: [15, 51]),
        Case(
            title: "it leads again, and is cut off before it pulls", following: 11..<20, failure: 11..<100, silence: 10..<100,
            transfers: [10, 41]),
        Case(
            title: "it leads again, and its dump brings no whole transaction", following: 16..<20, failure: 10..<100, state: .running,
            silence: 25..<100, fullDisk: 10..<16, transfers: [15, 46]),
        Case(title: "the transfer fails, it pulls, and is cut off", failure: 10..<21, silence: 25..<100, transfers: [15, 46]),
    ])
    func `a leader that cannot pull for more than five seconds, or gets no sign of life, transfers leadership to a member that can`(
        _ given: Case
    ) {
        let start = NIODeadline.uptimeNanoseconds(1_000_000_000_000)
        var watch = StalledLeaderTimer(at: start)
        var executed = GTIDSet()
        let transfers = (Int64(1)...60).filter { second in
            var status = Upstream.Status()
            status.state = given.failure.contains(second) ? given.state : .running
            if !given.failure.contains(second) { executed = ServerSamples.set("db1:1-\(second)") }
            if given.fullDisk.contains(second) { status.fullDisks = [.own] }
            let successors = watch.successors(
                isLeader: !given.following.contains(second), isUnreachable: given.silence.contains(second), status, executed: executed,
                at: start + .seconds(second)
            ) {
                second < given.othersFrom ? [] : [ClusterFixture.member("n2")]
            }
            return !successors.isEmpty
        }
        #expect(transfers == given.transfers)
    }
}
