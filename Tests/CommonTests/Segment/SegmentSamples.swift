import Common
import LogFormat
import TestSupport

/// States and entries for the tests of the segment format.
enum SegmentSamples {
    private static let envelope = EventEnvelope(serverID: 1, checksum: .crc32)

    static func gtid(_ number: UInt64) -> [UInt8] { envelope.gtid(number) }

    static func transaction(_ number: UInt64) -> [UInt8] { gtid(number) + EventScript.event("BEGIN") + envelope.commit }

    static func formatDescription(_ checksum: ChecksumAlgorithm? = .crc32) -> [UInt8] {
        EventEnvelope(timestamp: 9, serverID: 1, position: .startingAt(4), checksum: .crc32).format("9.7.4", checksum: checksum)
    }

    /// Registers three servers. db1 was the primary, and has transactions that only it has; db2 is about to take its place.
    private static func changePrimary(_ settings: inout ClusterSettings) throws {
        for (name, priority) in [("db1", 100), ("db2", 50), ("db3", 0)] as [(String, UInt64)] {
            let server = RegisteredServer(
                name: name, url: "mysql://k@\(name):3306", sealedPassword: Array(name.utf8), serverUUID: "uuid of \(name)",
                priority: priority)
            settings.register(server, at: 5)
        }
        settings.failover.isAutomatic = true
        _ = settings.leavePrimary(to: "db2", at: 6)
        _ = settings.closePrimary(of: 1, because: .silence, at: 7)
        _ = settings.choosePrimary("db2", of: 2, at: 8)
        _ = settings.setStanding(.undone, of: "db1", surplus: try GTIDSet(parsing: "\(SourceID.sample):7-8"))
        _ = settings.setStanding(.held, of: "db3", reason: "it needs a copy")
    }

    /// A state with something in every field.
    static func fullState() throws -> LogState {
        var settings = ClusterSettings(segmentSize: 1 << 30, retainBytes: 5, retainAge: 6)
        try changePrimary(&settings)
        settings.upstream.version = 3
        settings.upstream.urls = ["mysql://a@b:1", "mysql://c@d:2"]
        settings.upstream.sealedPassword = [1, 2, 3]
        settings.upstream.isStarted = false
        settings.upstream.facts = UpstreamVariables([.init(name: "version", value: "8.4.3"), .init(name: "binlog_format", value: "ROW")])
        settings.upstream.factsEpoch = 2
        settings.upstream.blocks = [
            UpstreamBlock(
                serverUUID: "\(SourceID.sample)", code: "errant", message: "it lacks 5", hint: "restore it",
                gtids: try GTIDSet(parsing: "3e11fa47-71ca-11e1-9e33-c80aa9429562:5"))
        ]
        settings.users = [.init(name: "r", sealedVerifier: [9]), .init(name: "s", sealedVerifier: [])]
        settings.users[1].oldPassword = .init(sealedVerifier: [8, 8], end: 1_800_000_000)
        settings.consumers = [.init(name: "c", holdBytes: 77, expandCompressed: true, neededIndex: 30)]
        settings.keyCheck = [4, 4]
        settings.users[0].getsDefinitions = true
        settings.featureLevel = .five
        let members = [
            Member(name: "n1", incarnation: 1, role: .voter, peerAddress: "a:1", mysqlAddress: "a:2", adminAddress: "a:3"),
            Member(name: "n2", incarnation: 2, role: .learner, peerAddress: "b:1", mysqlAddress: "b:2", adminAddress: "b:3"),
        ]
        var state = LogState(
            clusterID: SourceID(high: 1, low: 2), serverID: 77, serverUUID: SourceID(high: 3, low: 4),
            membership: Membership(members: members),
            settings: settings)
        state.index = 41
        state.term = 3
        state.epoch = 2
        state.hasFilePrefix = true
        state.file = Array("binlog.000007".utf8)
        state.position = 1 << 40
        state.formatDescription = formatDescription()
        state.executed = try GTIDSet(parsing: "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-9:tag:4")
        state.lost = try GTIDSet(parsing: "3e11fa47-71ca-11e1-9e33-c80aa9429562:1-2")
        state.purgeFloor = 20
        state.abortedRunIndex = 39
        state.segment.firstIndex = 30
        state.segment.byteCount = 12345
        state.segment.termRuns = [TermRun(firstIndex: 30, term: 2), TermRun(firstIndex: 35, term: 3)]
        state.segmentBeganAt = 1_700_000_000
        return state
    }

    static func header(
        _ kind: EntryKind, chunk: Chunk = .whole, after state: LogState, term: UInt64? = nil, position: UInt64 = 4, payload: [UInt8]
    ) -> EntryHeader {
        var header = EntryHeader(
            kind: kind, chunk: chunk, term: term ?? state.term, index: state.index + 1, epoch: state.epoch,
            file: Array("binlog.000001".utf8),
            position: position, commitIndex: state.index, payloadLength: UInt64(payload.count),
            payloadChecksum: CRC32C.checksum(of: payload.span.bytes))
        header.chain = header.chain(after: state.chain)
        return header
    }

    /// The state after a first segment entry.
    static func begun() throws -> LogState {
        let state = LogState(
            clusterID: SourceID(high: 1, low: 2), serverID: 7, serverUUID: .zero, membership: Membership(),
            settings: ClusterSettings(segmentSize: 1 << 20))
        let payload = state.encoded()
        return try LogState(beginningWith: header(.segment, after: state, term: 1, payload: payload), payload: payload.span.bytes)
    }
}

extension LogState {
    /// Folds an entry made to follow this state.
    mutating func fold(_ kind: EntryKind, chunk: Chunk = .whole, term: UInt64? = nil, position: UInt64 = 4, _ payload: [UInt8]) throws {
        let header = SegmentSamples.header(kind, chunk: chunk, after: self, term: term, position: position, payload: payload)
        try fold(header, payload: payload.span.bytes)
    }
}
