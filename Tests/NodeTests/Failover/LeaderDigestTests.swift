import Common
import MySQLClient
import NIOCore
import Testing

@testable import NodeFailover
@testable import NodeResources

/// What a node leaves out while nothing happens, and what ends that.
@Suite struct LeaderDigestTests {
    private func time(_ milliseconds: Int64) -> NIODeadline { .uptimeNanoseconds(0) + .milliseconds(milliseconds) }

    @Test func `brief questions are enough only while the leader reports the same digest`() {
        var digest = LeaderDigest()
        _ = digest.record(nil, at: time(0))
        #expect(!digest.isConfirmed(at: time(0)))
        digest.own = 7
        #expect(!digest.isConfirmed(at: time(0)))
        let isNews = digest.record(7, at: time(0))
        #expect(!isNews && digest.isConfirmed(at: time(1400)) && !digest.isConfirmed(at: time(1500)))
        _ = digest.record(nil, at: time(1000))
        #expect(!digest.isConfirmed(at: time(1000)))
    }

    @Test func `a change at the leader causes one question, and one login if that does not show it`() {
        var digest = LeaderDigest()
        digest.own = 7
        #expect([8, 8].map { digest.record($0, at: time(0)) } == [true, false])
        #expect([1, 2].map { _ in digest.needsLogin() } == [true, false])
        let isNews = digest.record(9, at: time(0))
        digest.own = 9
        let needsLogin = digest.needsLogin()
        #expect(isNews && !needsLogin && digest.isConfirmed(at: time(0)))
    }

    @Test func `a leader reports no digest of old facts, and a node that can no longer rely on one logs in`() {
        var digest = LeaderDigest()
        digest.own = 7
        digest.recordLogin(.all, at: time(0))
        #expect(digest.toReport(respondedAt: time(5000), at: time(5900)) == 7)
        #expect(digest.toReport(respondedAt: time(4000), at: time(5900)) == nil)
        #expect(digest.toReport(respondedAt: time(6000), at: time(6000)) == nil)
        digest.recordLogin(.brief, at: time(7000))
        #expect(digest.toReport(respondedAt: time(7000), at: time(7000)) == nil)
        #expect([1, 2].map { _ in digest.needsLogin() } == [true, false])
    }

    @Test func `the old name of a variable counts only if the server lacks the new one`() {
        func digest(_ variables: [String: String]) -> UInt32 {
            var facts = ObservedServer()
            facts.variables = variables
            return LeaderDigest.of(facts)
        }
        #expect(digest(["replica_net_timeout": "1", "slave_net_timeout": "60"]) == digest(["replica_net_timeout": "1"]))
        #expect(digest(["slave_net_timeout": "60"]) != digest(["slave_net_timeout": "1"]))
    }

    @Test func `the digest has each fact that a brief question leaves out, and none that changes with a commit`() throws {
        let changes: [(inout ObservedServer) -> Void] = [
            { _ in }, { $0.isLocked = true }, { $0.hasBackupLock = true }, { $0.isFull = true }, { $0.hasFreeConnection = false },
            { $0.hasStoppedWaiting = true }, { $0.hasSavedSwitch = true }, { $0.hasReportedWithoutACK = true },
            { $0.semiSyncReplicas = 2 }, { $0.variables = ["a": "1"] }, { $0.variables = ["a": "2"] }, { $0.persisted = [:] },
            { $0.persisted = ["a": "1"] }, { $0.binlogFilters = ["a": "1"] }, { $0.events = ServerEvents() },
            { $0.accounts = AccountSamples.accounts(isActive: true) }, { $0.accounts = AccountSamples.accounts(isActive: false) },
            { $0.accounts = AccountSamples.accounts(isActive: true, isSeen: true) },
            { $0.readers = [DirectReader(serverID: 1, serverUUID: "")] },
        ]
        let digests = changes.map { change in
            var facts = ObservedServer()
            change(&facts)
            return facts.digest
        }
        #expect(Set(digests).count == changes.count)
        var busy = ObservedServer()
        (busy.time, busy.executed) = (5, try GTIDSet(parsing: "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-9"))
        #expect(busy.digest == digests[0] && busy.steady == ObservedServer())
    }

    @Test func `the disk is checked less often only while it has much room and no write is slow`() {
        func pause(freeGiB: UInt64, stalledMilliseconds: UInt64) -> TimeAmount {
            DiskGuard.pause(
                with: .init(freeBytes: freeGiB << 30, minimumBytes: 1 << 30), stalledNanoseconds: stalledMilliseconds * 1_000_000)
        }
        #expect(pause(freeGiB: 5, stalledMilliseconds: 0) == .milliseconds(450))
        #expect(pause(freeGiB: 5, stalledMilliseconds: 200) == .milliseconds(250))
        #expect(pause(freeGiB: 5, stalledMilliseconds: 9000) == .milliseconds(100))
        #expect(pause(freeGiB: 4, stalledMilliseconds: 0) == .milliseconds(100))
    }
}
