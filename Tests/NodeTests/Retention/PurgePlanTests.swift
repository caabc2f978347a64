import Common
import LogFormat
import Testing

@testable import NodeConsensus
@testable import NodeOperations
@testable import NodeStatus

@Suite struct PurgePlanTests {
    /// Four segments of 10, 20, 30 and 5 bytes, with ten transactions each but for the last.
    private static let parts = [10, 20, 30, 5].enumerated().map { place, bytes in
        LogPart(
            firstIndex: UInt64(place * 100 + 1), byteCount: UInt64(bytes),
            executedBefore: SourceFile.set(place == 0 ? "" : "1-\(place * 10)"))
    }

    @Test(arguments: [
        (65 as UInt64, 0), (64, 1), (55, 1), (54, 2), (35, 2), (34, 3), (5, 3), (4, 3), (0, 3), (.max, 0),
    ])
    func `segments go while the log is larger, and never the last`(limit: UInt64, count: Int) {
        #expect(Self.parts.excess(beyondBytes: limit) == count)
        #expect([Self.parts[0]].excess(beyondBytes: limit) == 0)
    }

    @Test(arguments: [
        ("", 0), ("1-9", 0), ("1-10", 1), ("1-19", 1), ("1-20", 2), ("2-30", 0), ("1-30", 3), ("1-99", 3), ("11-20", 0),
    ])
    func `segments go all of whose transactions are in a set`(set: String, count: Int) {
        #expect(Self.parts.covered(by: SourceFile.set(set)) == count)
    }

    @Test(arguments: [(0 as UInt64, 0), (1, 1), (10, 1), (11, 2), (60, 3), (.max, 3)])
    func `as few segments go as free enough space, and never the last`(bytes: UInt64, count: Int) {
        #expect(Self.parts.count(freeing: bytes) == count)
    }

    @Test func `segments that are not archived go only if a gap is accepted`() {
        let kept = PurgePlan(of: Self.parts, purging: 3, holders: [LogHolder(archiveNeeding: 101, acceptsGap: false)])
        #expect(kept.floor == 101 && kept.holding.map(\.byteCount) == [50] && kept.exceeded.isEmpty)
        let forced = PurgePlan(of: Self.parts, purging: 3, holders: [LogHolder(archiveNeeding: 101, acceptsGap: true)])
        #expect(forced.floor == 301 && forced.exceeded.map(\.holder.kind) == [.archive])
        // After a gap, and before the next timeline has begun, the rest of the log is kept for that.
        #expect(
            PurgePlan(of: Array(Self.parts[2...]), purging: 1, holders: [LogHolder(archiveNeeding: 101, acceptsGap: false)]).floor == nil)
    }

    @Test(arguments: [(1 as UInt64, 1 as UInt64), (201, 101), (301, 101), (401, 401)])
    func `readers get the archive only if it reaches the log`(first: UInt64, readable: UInt64) {
        var settings = ClusterSettings(segmentSize: 1)
        #expect(settings.firstReadable(withLogFrom: first) == first)
        settings.archive = ArchiveSettings(url: "file:///a", timeline: .init(id: "t", firstIndex: 101), purged: GTIDSet())
        settings.archive?.archivedBelow = 301
        #expect(settings.firstReadable(withLogFrom: first) == readable)
    }

    @Test func `what was executed before the log began needs not be in the set`() {
        #expect(Array(Self.parts.dropFirst()).covered(by: SourceFile.set("11-20")) == 1)
    }

    /// When four segments began, when the files of the first three were last written, and how many are older than 100 s at 1000.
    @Test(
        arguments: [
            ([100, 200, 300, 400], [], 3), ([100, 200, 950, 960], [], 1), ([100, 899, 950, 960], [], 1), ([100, 900, 950, 960], [], 0),
            // The clock of the second segment's leader was fast, or slow; or this node's is slow.
            ([100, 5000, 300, 400], [], 3), ([800, 1, 950, 960], [], 0), ([100, 5000, 5001, 5002], [], 0),
            // Release 0.1.0 wrote them.
            ([0, 0, 0, 0], [200, 300, 400], 3), ([0, 0, 0, 0], [200, 950, 300], 1), ([0, 0, 0, 0], [], 0),
            // The files were copied: later segments show that they are older.
            ([0, 0, 700, 800], [999, 999, 999], 3), ([0, 0, 950, 960], [999, 999, 999], 0),
        ] as [([UInt64], [UInt64], Int)])
    func `segments go by the time at which their last event came, up to the first that may be too young`(
        began: [UInt64], written: [UInt64], count: Int
    ) {
        var parts = Self.parts
        for place in parts.indices { parts[place].beganAt = began[place] }
        let expired = parts.expired(olderThan: 100, at: 1000) { part in
            written.isEmpty ? nil : written[parts.firstIndex { $0.firstIndex == part.firstIndex } ?? 0]
        }
        #expect(expired == count)
        #expect([parts[0]].expired(olderThan: 100, at: 1000) { _ in 1 } == 0)
    }

    private func plan(_ wanted: Int, _ holders: [(kind: LogHolder.Kind, index: UInt64, max: UInt64)]) -> PurgePlan {
        PurgePlan(
            of: Self.parts, purging: wanted,
            holders: holders.map { LogHolder(kind: $0.kind, name: "\($0.index)", neededIndex: $0.index, maxBytes: $0.max) })
    }

    @Test func `without holders all goes that may`() {
        #expect(plan(0, []).floor == nil)
        let plan = plan(2, [])
        #expect((plan.count, plan.floor, plan.byteCount) == (2, 201, 30))
        #expect(plan.holding.isEmpty && plan.exceeded.isEmpty)
    }

    @Test func `a holder keeps the segment in which it stands and all behind it`() {
        let plan = plan(3, [(.reader, 150, 50)])
        #expect((plan.count, plan.floor, plan.byteCount) == (1, 101, 10))
        #expect(plan.holding.map(\.byteCount) == [50])
        #expect(plan.exceeded.isEmpty)
    }

    @Test func `a holder keeps nothing once that would be more than it may`() {
        let plan = plan(3, [(.consumer, 150, 49)])
        #expect((plan.count, plan.floor) == (3, 301))
        #expect(plan.holding.isEmpty)
        #expect(plan.exceeded.map(\.holder.name) == ["150"])
    }

    @Test func `who stands behind what may go, or before the log, holds nothing`() {
        let plan = plan(2, [(.reader, 201, .max), (.member, 9999, .max), (.consumer, 0, .max)])
        #expect(plan.count == 2)
        #expect(plan.holding.isEmpty && plan.exceeded.isEmpty)
    }

    @Test func `a reader that is still in purged files holds the log from its beginning on`() {
        let parts = Array(Self.parts.dropFirst())
        let reader = LogHolder(kind: .reader, name: "n2", neededIndex: 1, maxBytes: 50)
        let plan = PurgePlan(of: parts, purging: 2, holders: [reader])
        #expect(plan.count == 0)
        #expect(plan.holding.map(\.byteCount) == [50])
        #expect(PurgePlan(of: parts, purging: 0, holders: [reader]).holding.isEmpty)
    }

    @Test func `of several holders the one that stands first counts, and each has its own limit`() {
        let plan = plan(3, [(.reader, 250, 30), (.consumer, 101, 50), (.consumer, 1, 59)])
        #expect(plan.count == 1)
        #expect(plan.holding.map(\.holder.name) == ["250", "101"])
        #expect(plan.exceeded.map(\.holder.name) == ["1"])
    }

    @Test func `one that may hold no more loses nothing as long as another holds the same`() {
        let plan = plan(3, [(.reader, 150, 0), (.consumer, 101, .max)])
        #expect(plan.count == 1)
        #expect(plan.exceeded.isEmpty)
    }
}
