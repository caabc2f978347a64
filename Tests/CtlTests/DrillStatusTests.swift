import ClusterAPI
import Common
import LogFormat
import Testing

@testable import DataRecovery
@testable import kingbus_ctl

@Suite struct DrillStatusTests {
    private func text(_ drill: DrillAnswer?) throws -> String {
        var status = try SampleStatus.status(SampleStatus.json())
        status.drill = drill
        return StatusText(status: status, palette: Palette(isOn: false)).text
    }

    @Test func `the status has the node's line about backups, unless the node is too old`() throws {
        let text = try text(DrillAnswer(state: .untried, summary: "not\u{1b} proved"))
        #expect(text.contains("\nbackup       not? proved\n") && text.hasSuffix("healthy\n"))
        #expect(try !self.text(nil).contains("backup"))
    }

    @Test func `a purge reports that it has stopped at the proved backup, or gives it up`() {
        let holds = [PurgeHold(kind: .backup, name: "sunday.sql", bytes: 2048)]
        let held = PurgeAnswer(dryRun: true, segments: 0, bytes: 0, firstIndex: nil, purgedGTIDSet: "", heldBy: holds, exceeded: [])
        #expect(held.text.contains("held back by the verified backup sunday.sql: 2.0 KiB\n"))
        #expect(held.text.hasSuffix("use --force; this backup can then no longer be rolled forward\n"))
        #expect(held.lossOfBackup.isEmpty)
        let forced = PurgeAnswer(dryRun: true, segments: 1, bytes: 1, firstIndex: 9, purgedGTIDSet: "", heldBy: [], exceeded: holds)
        #expect(forced.text.hasSuffix("the verified backup sunday.sql could no longer be rolled forward\n"))
        #expect(forced.lossOfBackup.contains("can no longer be rolled forward"))
    }

    @Test(arguments: [false, true]) func `a restored cluster keeps its drills, and a detached copy expects no more`(isDetached: Bool) {
        var settings = ClusterSettings(segmentSize: 1 << 20)
        settings.featureLevel = .six
        settings.drill.note(.init(time: 1, backup: "b", backupGTIDs: GTIDSet(), backupTime: nil, seconds: 2, isCompared: true))
        (settings.drill[""].everySeconds, settings.drill.heldSince) = (9, 3)
        let found = ArchiveSettings(url: "file:///a", timeline: .init(id: "t", firstIndex: 7), purged: GTIDSet())
        let restored = RecoveredSettings(LogState(with: settings), archive: found, isDetached: isDetached, at: 5000).settings
        if isDetached { (settings.drill[""].everySeconds, settings.drill.heldSince) = (nil, nil) }
        #expect(restored.drill == settings.drill && restored.featureLevel == .oldestWritten)
    }
}
