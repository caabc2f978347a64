import Common
import LogFormat
import Testing

@testable import NodeBase
@testable import NodeConsensus

@Suite struct ArchiveSettingsTests {
    private static func settings(segments: UInt64) -> ClusterSettings {
        var archive = ArchiveSettings(
            url: "s3://logs/shop", timeline: .init(id: "20261225T213000Z-3fa9c1d2", firstIndex: 1), purged: GTIDSet())
        (archive.archivedBelow, archive.segmentCount, archive.byteCount) = (segments * 50_000, segments, segments << 25)
        var settings = ClusterSettings(segmentSize: 1 << 27)
        (settings.featureLevel, settings.archive) = (.five, archive)
        return settings
    }

    private static func member(_ name: String, _ incarnation: UInt64) -> Member {
        Member(name: name, incarnation: incarnation, role: .voter, peerAddress: "", mysqlAddress: "", adminAddress: "")
    }

    private static func state(_ settings: ClusterSettings) -> LogState {
        let id = SourceID(high: 1, low: 2)
        return LogState(
            clusterID: id, serverID: 7, serverUUID: id, membership: Membership(members: [member("n1", 1), member("n2", 2)]),
            settings: settings)
    }

    @Test func `every field survives its encoding`() throws {
        var settings = Self.settings(segments: 3)
        var archive = try #require(settings.archive)
        (archive.sealedCredentials, archive.sealedKeys, archive.intervalMilliseconds) = ([1], [[2], [3]], 4)
        (archive.retainAge, archive.retainBytes, archive.whenFull, archive.isTimelineStored) = (5, 6, .purge, true)
        (archive.floor, archive.pause, archive.lastGapAt) = (7, .conflict, 8)
        archive.timelines.append(.init(id: "later", firstIndex: 9))
        archive.purged.insert(source: SourceID(high: 1, low: 2), range: 1...10)
        settings.archive = archive
        let bytes = settings.encoded()
        let decoded = try ClusterSettings(decoding: bytes.span.bytes)
        #expect(decoded == settings)
    }

    @Test func `a segment entry does not grow with the archive`() {
        let (few, many) = (Self.state(Self.settings(segments: 100)), Self.state(Self.settings(segments: 100_000)))
        #expect(many.encoded().count * 100 <= few.encoded().count * 105)
    }

    @Test(arguments: [([UInt64(1)], false), ([2, 3], false), ([3], true)])
    func `only a membership without an earlier member pauses the archive`(incarnations: [UInt64], pauses: Bool) throws {
        var factory = EntryFactory(state: Self.state(Self.settings(segments: 3)))
        _ = try factory.segment(factory.state, term: 1, commitIndex: 0)
        let members = incarnations.map { Self.member($0 == 2 ? "n2" : "n1", $0) }
        _ = try factory.membership(Membership(members: members), term: 1, commitIndex: 0)
        #expect(factory.state.settings.archive?.pause == (pauses ? .newCluster : nil))
    }

    @Test func `credentials and keys follow a change of the secret`() throws {
        let (old, new) = (
            SecretKey([UInt8](repeating: 1, count: Sealer.keyBytes)), SecretKey([UInt8](repeating: 2, count: Sealer.keyBytes))
        )
        var settings = Self.settings(segments: 3)
        settings.archive?.sealedCredentials = try old.seal([1], label: Sealer.archiveCredentialsLabel)
        settings.archive?.sealedKeys = [try old.seal([2], label: Sealer.archiveKeyLabel)]
        let later = Sealer(keys: [new])
        later.follow(settings)
        #expect(later.report.unreadable == ["archive credentials", "archive key"])
        #expect(try Sealer(keys: [new, old]).sealAgain(&settings))
        let archive = try #require(settings.archive)
        #expect(try later.open(archive.sealedCredentials, label: Sealer.archiveCredentialsLabel) == [1])
        #expect(try later.open(archive.sealedKeys[0], label: Sealer.archiveKeyLabel) == [2])
    }
}
