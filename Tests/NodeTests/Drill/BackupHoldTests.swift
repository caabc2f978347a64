import Common
import LogFormat
import NodeConsensus
import Testing

@testable import NodeOperations
@testable import NodeStatus

@Suite struct BackupHoldTests {
    /// Five segments of ten transactions each. The sample backup needs the third one.
    private let parts: [LogPart]
    private let drill: DrillRecord

    init() throws {
        parts = try (0..<5 as Range<UInt64>).map {
            LogPart(firstIndex: 100 * $0 + 1, byteCount: 1000, executedBefore: try SampleDrill.set($0 == 0 ? "" : "1-\(10 * $0)"))
        }
        drill = try SampleDrill.record()
    }

    private func hold(_ drill: DrillRecord, purging wanted: Int, at now: UInt64 = 1000, isDiskFull: Bool = false) -> BackupHold {
        BackupHold(drill, of: parts, purging: wanted, at: now, isDiskFull: isDiskFull)
    }

    @Test func `retention purges what the backup has, without an alert`() {
        #expect(hold(drill, purging: 2).count == 2 && hold(drill, purging: 2).record == drill)
        #expect(hold(DrillRecord(), purging: 4).count == 4 && hold(DrillRecord(), purging: 4).record == DrillRecord())
    }

    @Test func `retention stops at the backup, and goes on three days after the alert has begun`() {
        let first = hold(drill, purging: 4)
        #expect(first.count == 2 && first.record.heldSince == 1000)
        let end = 1000 + DrillRecord.maxHoldSeconds
        #expect(hold(first.record, purging: 4, at: end - 1) == first)
        #expect(hold(first.record, purging: 4, at: end).count == 4)
        // Without a committed beginning, no time is late enough.
        #expect(hold(drill, purging: 4, at: 100 * end).count == 2)
    }

    @Test func `a full disk wins`() { #expect(hold(hold(drill, purging: 4).record, purging: 4, isDiskFull: true).count == 4) }

    @Test func `the hold ends with higher limits, a newer backup or the loss of the log, and not with the same backup`() throws {
        let held = hold(drill, purging: 4).record
        #expect(hold(held, purging: 1).record == drill)
        let rest = BackupHold(held, of: Array(parts.dropFirst(3)), purging: 1, at: 1000, isDiskFull: false)
        #expect(rest.count == 1 && rest.record == drill)
        for (backup, since) in [("1-25", 1000), ("1-26", nil)] as [(String, UInt64?)] {
            var next = held
            next.note(try #require(try SampleDrill.record(backup: backup)[""].passed))
            #expect(next.heldSince == since)
        }
    }

    @Test func `the log is kept for the oldest backup of all selections, and of a window`() throws {
        var record = DrillRecord()
        func prove(_ ranges: String, at time: UInt64, of selection: String) throws {
            let drill = DrillRecord.Passed(
                time: time, backup: ranges, backupGTIDs: try SampleDrill.set(ranges), backupTime: time, seconds: 1, isCompared: true)
            record.note(drill, of: selection)
        }
        record["shop.*"].windowSeconds = 700
        try prove("1-35", at: 900, of: "crm.*")
        for (ranges, time) in [("1-5", 100), ("1-15", 200), ("1-25", 400), ("1-45", 950)] as [(String, UInt64)] {
            try prove(ranges, at: time, of: "shop.*")
        }
        #expect(record["shop.*"].backups.map(\.name) == ["1-15", "1-25", "1-45"])
        #expect([1000, 1100, 1650].map { hold(record, purging: 4, at: $0).count } == [1, 2, 3])
        for time in 951...2000 as ClosedRange<UInt64> { try prove("1-\(time)", at: time, of: "shop.*") }
        #expect(record["shop.*"].backups.count < 20 && record["shop.*"].backups.first?.time ?? .max <= 1300)
    }

    @Test func `a recovery holds the log until its time, unless it is given up`() {
        let holds = [RecoveryHold(name: "restore", neededIndex: 101, until: 1000)]
        let counts = [(999, false), (1000, false), (999, true)].map { (now: UInt64, isForced) in
            PurgePlan(of: parts, purging: 4, holders: LogHolder.recoveries(holds, at: now, isForced: isForced)).count
        }
        #expect(counts == [1, 4, 4])
    }

    @Test func `the nodes keep the log for the backup unless the archive begins early enough`() throws {
        var settings = ClusterSettings(segmentSize: 1 << 20)
        settings.drill = drill
        #expect(!settings.isBackupInArchive)
        for (purged, isInArchive) in [("1-25", true), ("1-26", false)] {
            settings.archive = ArchiveSettings(
                url: "file:///a", timeline: .init(id: "t", firstIndex: 1), purged: try SampleDrill.set(purged))
            #expect(settings.isBackupInArchive == isInArchive)
        }
    }

    @Test(arguments: [false, true]) func `a manual purge passes the backup only by force`(isForced: Bool) throws {
        let holder = try #require(LogHolder(backupOf: drill, in: parts, isForced: isForced))
        let plan = PurgePlan(of: parts, purging: 4, holders: [holder])
        #expect(plan.count == (isForced ? 4 : 2))
        #expect((isForced ? plan.exceeded : plan.holding).map(\.holder.name) == ["sunday.sql"])
        #expect(LogHolder(backupOf: drill, in: Array(parts.dropFirst(3)), isForced: isForced) == nil)
    }
}
