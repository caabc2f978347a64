import Common
import TestSupport
import Testing

@testable import DataRecovery
@testable import LogFormat
@testable import kingbus_ctl

@Suite("The settings of a restored cluster") struct RecoveredSettingsTests {
    private static let now: UInt64 = 5000
    private let found = ArchiveSettings(url: "file:///new", timeline: .init(id: "t", firstIndex: 7), purged: GTIDSet())

    /// Three servers, of which db1 is or was the primary.
    private func archived(at step: PrimaryStep.Step) -> ClusterSettings {
        var settings = ClusterSettings(segmentSize: 1 << 20)
        settings.featureLevel = .five
        settings.archive = ArchiveSettings(url: "file:///old", timeline: .init(id: "s", firstIndex: 1), purged: GTIDSet())
        settings.archive?.sealedKeys = [[1]]
        settings.archive?.retainAge = 99
        for name in ["db1", "db2", "db3"] {
            settings.register(RegisteredServer(name: name, url: "mysql://k@\(name)", sealedPassword: [2], serverUUID: name), at: 1)
        }
        settings.failover.isAutomatic = true
        let before = settings
        if step == .leaving { _ = settings.leavePrimary(to: "db2", at: 2) }
        if step == .closed || step == .chosen { _ = settings.closePrimary(of: 1, because: .silence, at: 2) }
        settings.recordChanges(since: before, at: 2000, by: "")
        if step == .chosen { _ = settings.choosePrimary("db2", of: 2, at: 3) }
        return settings
    }

    private static let steps: [PrimaryStep.Step] = [.open, .leaving, .closed, .chosen]

    @Test("a detached copy knows no server, and has no hook to run", arguments: steps) func detached(step: PrimaryStep.Step) {
        let settings = RecoveredSettings(LogState(with: archived(at: step)), archive: found, isDetached: true, at: Self.now).settings
        #expect(settings.failover.servers.isEmpty && settings.failover.primary == nil && !settings.failover.awaitsClaim)
        #expect(settings.failover.epoch == archived(at: step).failover.epoch && settings.history.awaitingHook.isEmpty)
        #expect(settings.upstream.urls.isEmpty && settings.upstream.sealedPassword.isEmpty && !settings.upstream.isStarted)
        #expect(settings.archive?.pause == .newCluster)
    }

    @Test("no change of the primary begins or goes on by itself", arguments: steps) func held(step: PrimaryStep.Step) throws {
        let restored = RecoveredSettings(LogState(with: archived(at: step)), archive: found, isDetached: false, at: Self.now)
        let (settings, isChanging) = (restored.settings, step == .closed || step == .chosen)
        #expect(settings.failover.primary?.step == (isChanging ? step : .open) && settings.upstream.isStarted == !isChanging)
        #expect(settings.failover.awaitsClaim && settings.failover.maintenance.isEmpty && settings.featureLevel == .nine)
        #expect(settings.history.awaitingHook.isEmpty && restored.droppedHooks.map(\.kind) == (isChanging ? [.closed] : []))
        #expect(try ClusterSettings(decoding: settings.encoded().span.bytes) == settings)
    }

    @Test func `a generation is above the archive's, even if the clock is behind`() {
        let seen = Generation(after: .first, at: 2 * Self.now, random: .max)
        let failover = RecoveredSettings(LogState(with: archived(at: .open)), archive: nil, isDetached: false, after: seen, at: Self.now)
            .settings.failover
        #expect(failover.recovery?.generation.time == seen.time + 1 && failover.generation == .first)
    }

    @Test func `without servers there is nothing to claim, but the next timeline is not below the archive's`() {
        let (state, seen) = (LogState(with: ClusterSettings(segmentSize: 1)), Generation(after: .first, at: 7, random: 1))
        #expect(!RecoveredSettings(state, archive: nil, isDetached: false, at: Self.now).isChanged)
        let failover = RecoveredSettings(state, archive: nil, isDetached: false, after: seen, at: Self.now).settings.failover
        #expect(failover.generation == seen && !failover.awaitsClaim)
    }

    @Test func `the archive keeps its options, and is where it was found`() throws {
        let archive = try #require(
            RecoveredSettings(LogState(with: archived(at: .open)), archive: found, isDetached: false, at: Self.now).settings.archive)
        #expect(archive.sealedKeys == [[1]] && archive.retainAge == 99 && archive.pause == .newCluster && archive.isTimelineStored)
        #expect(archive.url == found.url && archive.timelines == found.timelines && archive.archivedBelow == 7)
    }

    @Test func `an archive may end before the cluster had the feature level for it`() throws {
        let settings = RecoveredSettings(LogState(with: ClusterSettings(segmentSize: 1)), archive: found, isDetached: false, at: Self.now)
            .settings
        #expect(settings.archive?.url == found.url)
        try settings.checkLevel()
    }
}

extension LogState {
    /// An empty log.
    init(with settings: ClusterSettings) {
        self.init(clusterID: .sample, serverID: 1, serverUUID: .sample, membership: Membership(), settings: settings)
    }
}
