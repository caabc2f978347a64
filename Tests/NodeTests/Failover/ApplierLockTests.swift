import ClusterAPI
import Common
import LogFormat
import MySQLClient
import MySQLWire
import Testing

@testable import NodeFailover
@testable import NodeStatus

/// Replicas whose applier has stopped with an error.
@Suite struct ApplierLockTests {
    private static let executed = ServerSamples.set("db1:1-4")
    private static let restart = FailoverDecision.Action.perform(.restartApplier(after: executed), on: "db2")

    private static func overview(error: UInt16, _ change: (inout ClusterSettings) -> Void = { _ in }) -> ServerOverview {
        ServerSamples.overview(
            change,
            seen: { view in
                var channel = view["db2"].facts!.channels[0]
                (channel.isApplying, channel.applierError, channel.applierErrorCode) = (false, "failed", ErrorCode(rawValue: error))
                (view["db2"].facts!.channels, view["db2"].facts!.executed) = ([channel], executed)
            })
    }

    @Test(arguments: [(1213, true), (1205, true), (1062, false), (1032, false)] as [(UInt16, Bool)])
    func `an applier is restarted after a lock, and only other errors need a new copy`(error: UInt16, isLock: Bool) throws {
        let overview = Self.overview(error: error)
        #expect((overview.decision.next == Self.restart) == isLock)
        let (server, facts) = (try #require(overview.view.settings["db2"]), try #require(overview.view["db2"].facts))
        let alert = try #require(overview.replicationAlert(server, facts))
        #expect(alert.needsCopy != isLock && alert.hint.contains("Re-clone") != isLock)
    }

    @Test func `an applier stays stopped after STOP REPLICA, with a delay, in a backup, and after a refusal or a recent attempt`() {
        let changes: [(inout ServerRecord) -> Void] = [
            { $0.facts!.channels[0].isReceiving = false }, { $0.facts!.channels[0].delaySeconds = 3600 },
            { $0.facts!.hasBackupLock = true }, { $0.evidence.refusedRestart = Self.executed }, { $0.justRanOptionalTask = true },
        ]
        for (index, change) in changes.enumerated() {
            var overview = Self.overview(error: 1213)
            change(&overview.view["db2"])
            #expect(overview.decision.next != Self.restart, "change \(index)")
        }
    }

    @Test func `the applier of a replica with priority 0 stays stopped`() {
        let overview = Self.overview(error: 1213) { settings in
            var server = settings.failover["db2"]!
            server.priority = 0
            settings.register(server, at: 1)
        }
        #expect(overview.decision.next != Self.restart)
    }

    @Test func `the chosen server's applier is restarted unless another candidate has caught up`() {
        var overview = Self.overview(error: 1213) { settings in
            _ = settings.closePrimary(of: 1, because: .request, at: 1)
            _ = settings.choosePrimary("db2", of: 2, at: 1)
        }
        overview.view["db1"].facts = nil
        #expect(overview.decision.next != Self.restart)
        overview.view["db3"].facts!.executed = Self.executed
        #expect(overview.decision.next == Self.restart)
    }
}
