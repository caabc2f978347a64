import Common
import Testing

@testable import LogFormat
@testable import NodeArchive

@Suite struct ArchiveFindingsTests {
    private static func gtids(_ ranges: ClosedRange<UInt64>...) -> GTIDSet {
        ranges.reduce(into: GTIDSet()) { $0.insert(source: SourceID(high: 1, low: 2), range: $1) }
    }

    /// Each entry has the transaction with its number.
    private static func hole(_ indexes: Range<UInt64>) -> ArchiveFindings.Hole {
        ArchiveFindings.Hole(indexes: indexes, gtids: gtids(ClosedRange(indexes)), reason: "lost at \(indexes.lowerBound)")
    }

    private static func archive(holes: Range<UInt64>...) -> ArchiveSettings {
        var archive = ArchiveSettings(url: "s3://logs/shop", timeline: .init(id: "t", firstIndex: 1), purged: GTIDSet())
        archive.archivedBelow = 1000
        for indexes in holes { archive.findings.add(hole(indexes)) }
        return archive
    }

    @Test func `findings and the rate survive their encoding`() throws {
        var (found, paced) = (Self.archive(holes: 10..<20, 30..<40), Self.archive())
        _ = found.accept(holeAt: 30)
        (found.findings.readBelow, found.findings.readAt, paced.checkRate) = (5, 6, 0)
        for archive in [found, paced] {
            let bytes = archive.encoded()
            let decoded = try ArchiveSettings(decoding: bytes.span.bytes)
            #expect(decoded == archive)
        }
    }

    @Test func `any number of holes fits into the log, and none of their transactions is forgotten`() {
        var archive = Self.archive()
        for first in stride(from: UInt64(10), to: 1000, by: 10) { archive.findings.add(Self.hole(first..<first + 5)) }
        #expect(archive.holes.count == ArchiveFindings.maxHoles)
        #expect(archive.holes.compactMap(\.gtids).reduce(0) { $0 + $1.count } == 99 * 5)
    }

    @Test func `a hole stays accepted until it grows`() {
        var archive = Self.archive(holes: 10..<20)
        let accepted = [archive.accept(holeAt: 11), archive.accept(holeAt: 10)]
        archive.findings.add(Self.hole(10..<20))
        #expect(accepted == [false, true] && archive.holes.map(\.isAccepted) == [true])
        archive.findings.add(Self.hole(10..<30))
        #expect(archive.holes == [Self.hole(10..<30)])
    }

    @Test(arguments: [(1, 10), (15, 15), (20, 1000)] as [(UInt64, UInt64)])
    func `the nodes keep what they have of a hole that is not accepted`(first: UInt64, needed: UInt64) {
        var archive = Self.archive(holes: 10..<20, 30..<40)
        _ = archive.accept(holeAt: 30)
        #expect(archive.neededIndex(withLogFrom: first) == needed)
    }

    @Test func `skipped transactions and holes are not reported as archived`() {
        let id = SourceID(high: 1, low: 2)
        var end = LogState(
            clusterID: id, serverID: 7, serverUUID: id, membership: Membership(members: []), settings: ClusterSettings(segmentSize: 1 << 20)
        )
        (end.executed, end.lost) = (Self.gtids(1...50), Self.gtids(1...3, 25...27))
        var writing = ArchiveReport.Writing()
        writing.setGTIDs(at: end, Self.archive(holes: 10..<20))
        #expect(writing.archivedGTIDs == Self.gtids(1...9, 20...24, 28...50) && writing.lostGTIDs == end.lost)
        var unknown = Self.archive()
        unknown.findings.add(.init(indexes: 10..<20, gtids: nil, reason: "it is missing"))
        _ = unknown.accept(holeAt: 10)
        writing.setGTIDs(at: end, unknown)
        #expect(writing.archivedGTIDs == nil)
    }
}
