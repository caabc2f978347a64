import Common
import LogFormat
import Testing

@testable import NodeArchive

@Suite struct ArchiveDecisionTests {
    struct Row: Sendable, CustomTestStringConvertible {
        var testDescription: String
        var step: ArchiveDecision.Step
        var change: @Sendable (inout ArchiveDecision) -> Void

        init(_ text: String, _ step: ArchiveDecision.Step, _ change: @escaping @Sendable (inout ArchiveDecision) -> Void) {
            (testDescription, self.step, self.change) = (text, step, change)
        }
    }

    /// A leader that has archived everything: segments below 100, and pieces up to entry 120.
    private static var idle: ArchiveDecision {
        var archive = ArchiveSettings(url: "file:///a", timeline: .init(id: "t", firstIndex: 1), purged: GTIDSet())
        (archive.isTimelineStored, archive.archivedBelow) = (true, 100)
        return ArchiveDecision(
            now: 10_000, archive: archive, firstLocalIndex: 50, visibleIndex: 120, waitingSegments: 0,
            progress: .init(comparedAt: 9000, tailIndex: 120, pieceCount: 3, piecesDeletedBelow: 100))
    }

    private static let rows: [Row] = [
        Row("nothing is new", .wait) { _ in },
        Row("an idle leader has just compared", .wait) { $0.now += 30_000 },
        Row("a new leader", .compare) { $0.progress = .init() },
        Row("a pause stops even a new timeline", .wait) { ($0.archive.pause, $0.firstLocalIndex) = (.newCluster, 110) },
        Row("a purge up to the first waiting segment", .wait) { $0.firstLocalIndex = 100 },
        Row("a purge beyond it", .beginAfterGap) { ($0.firstLocalIndex, $0.archive.isTimelineStored) = (110, false) },
        Row("a new timeline", .storeTimeline) { ($0.archive.isTimelineStored, $0.progress) = (false, .init()) },
        Row("new entries", .uploadPiece) { $0.visibleIndex = 121 },
        Row("new entries within the interval", .wait) { ($0.visibleIndex, $0.progress.pieceDueAt) = (121, 10_001) },
        Row("new entries a minute after the comparison", .compare) { ($0.visibleIndex, $0.now) = (121, 69_000) },
        Row("pieces end their segment first", .uploadPiece) { ($0.visibleIndex, $0.waitingSegments) = (130, 1) },
        Row("a closed segment without pieces", .uploadSegment) { ($0.waitingSegments, $0.progress.tailIndex) = (1, 99) },
        Row("a backlog", .uploadSegment) { ($0.visibleIndex, $0.waitingSegments) = (130, 2) },
        Row("a stored segment", .readBack) { ($0.waitingSegments, $0.progress.stage) = (1, .stored) },
        Row("a verified segment", .compare) { ($0.waitingSegments, $0.progress.stage) = (1, .verified) },
        Row("a compared segment", .record) { ($0.waitingSegments, $0.progress.stage) = (1, .compared) },
        Row("a recorded segment", .deletePieces(below: 100)) { $0.progress.piecesDeletedBelow = 50 },
        Row("an idle leader compares each minute", .compare) { $0.now += 60_000 },
        Row("999 pieces", .wait) { $0.progress.pieceCount = 999 },
        Row("1000 pieces", .roll) { ($0.progress.pieceCount, $0.visibleIndex) = (1000, 121) },
        Row("1000 pieces of a closed segment", .uploadSegment) { ($0.progress.pieceCount, $0.waitingSegments) = (1000, 1) },
        Row("a tail that fails does not stop the segments", .uploadSegment) {
            ($0.visibleIndex, $0.waitingSegments, $0.progress.retryAt) = (130, 1, [.tail: 10_001])
        },
        Row("pieces that cannot be deleted do not stop the segments", .uploadSegment) {
            ($0.progress.piecesDeletedBelow, $0.waitingSegments, $0.progress.retryAt) = (50, 1, [.pieces: 10_001])
        },
        Row("a comparison that fails stops everything", .wait) {
            ($0.visibleIndex, $0.waitingSegments, $0.progress.comparedAt, $0.progress.retryAt) = (130, 1, nil, [.comparison: 10_001])
        },
        Row("the pause after a failure is over", .uploadPiece) { ($0.visibleIndex, $0.progress.retryAt) = (121, [.tail: 10_000]) },
    ]

    @Test(arguments: rows) func `the next step`(row: Row) {
        var decision = Self.idle
        row.change(&decision)
        #expect(decision.next == row.step)
    }

    @Test func `pauses after failures double up to 20 seconds, and the first time stays`() {
        var failure: ArchiveFailure?
        let pauses = (1...UInt64(100)).map { time in
            failure = ArchiveFailure(ArchiveRefusal.off, after: failure, at: time)
            return failure?.pauseMilliseconds
        }
        #expect(pauses.prefix(7) == [500, 1000, 2000, 4000, 8000, 16000, 20000] && pauses.last == 20000)
        #expect(failure?.since == 1)
    }

    @Test func `the lag is the age of the oldest entry that waits, also with many samples`() {
        var lag = ArchiveLag()
        lag.lead(knowsArchive: true, at: 0)
        lag.note(visibleIndex: 5, archivedIndex: 5, at: 0)
        #expect(lag.milliseconds(after: 5, at: 900) == 0)
        for second in 1...UInt64(1000) { lag.note(visibleIndex: 5 + second, archivedIndex: 5, at: second * 1000) }
        #expect(lag.milliseconds(after: 5, at: 1_000_000) == 999_000)
        #expect(lag.milliseconds(after: 505, at: 1_000_000) >= 499_000)
        #expect(lag.milliseconds(after: 1004, at: 1_000_500) == 500)
        #expect(lag.milliseconds(after: 1005, at: 1_000_500) == 0)
    }

    @Test func `a new leader counts the time before its election, once it knows what the archive lacks`() {
        var lag = ArchiveLag()
        lag.note(visibleIndex: 6, archivedIndex: 0, at: 1000)
        lag.note(visibleIndex: 7, archivedIndex: 0, at: 30_000)
        lag.lead(knowsArchive: false, at: 90_000)
        #expect(lag.milliseconds(after: 0, at: 90_200) == 200)
        lag.lead(knowsArchive: true, at: 90_200)
        #expect(lag.milliseconds(after: 6, at: 90_200) == 60_200)
        lag.follow()
        #expect(lag.milliseconds(after: 0, at: 95_000) == 0)
    }
}
