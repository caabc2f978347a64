import LogFormat
import MySQLWire
import Testing

@testable import NodeBase
@testable import NodeUpstream

/// Which ACKs a semi-synchronous source gets, and when.
@Suite struct SemiSyncTests {
    private let fixture: LogFixture

    init() throws { fixture = try LogFixture() }

    /// Packets as a semi-synchronous source sends them.
    ///
    /// - Parameter awaited: places among `events` of those that it waits for.
    private func packets(_ events: [[UInt8]], awaited: Set<Int>) -> [UInt8] {
        var bytes: [UInt8] = []
        var sequence: UInt8 = 1
        for (place, event) in events.enumerated() {
            var writer = PacketWriter(sequence: sequence)
            var prefix: [UInt8] = [0]
            SemiSyncEventPrefix(needsACK: awaited.contains(place)).encode(into: &prefix)
            writer.append(prefix + event)
            bytes += writer.bytes
            sequence = awaited.contains(place) ? SemiSyncEventPrefix.sequenceAfterRequest : writer.sequence
        }
        return bytes
    }

    @Test(arguments: [1, 2, 3, 7, 100, .max]) func `the end of an event that the source waits for is noted, however the bytes are cut`(
        step: Int
    ) throws {
        var file = SourceFile("b.000001")
        let head = [file.format()]
        let first = file.transaction(1)
        let end = file.position
        let second = file.transaction(2)
        let events = [SourceStream.artificialRotate("b.000001")] + (head + first + second).map(\.bytes)
        let bytes = packets(events, awaited: [1 + head.count + first.count - 1])
        var assembler = DumpAssembler(fixture.assemblerStart(), isSemiSync: true)
        var offset = 0
        while offset < bytes.count {
            let next = offset + min(step, bytes.count - offset)
            try assembler.receive(bytes.span.bytes.extracting(offset..<next))
            offset = next
        }
        #expect(assembler.awaitedEnd == UpstreamPosition(file: Array("b.000001".utf8), offset: end))
        #expect(assembler.position.offset == file.position)
        #expect(assembler.transactions == 2)
    }

    @Test func `a packet without the prefix of a semi-synchronous source ends the dump`() throws {
        var assembler = DumpAssembler(fixture.assemblerStart(), isSemiSync: true)
        let bytes = SourceStream.packets([SourceStream.artificialRotate("b.000001")])
        #expect(throws: UpstreamFailure.self) { try assembler.receive(bytes.span.bytes) }
    }

    private func place(_ offset: UInt64) -> UpstreamPosition { UpstreamPosition(file: Array("b.000001".utf8), offset: offset) }

    /// A dump that has arrived up to an offset.
    private func dump(through offset: UInt64, awaited: UInt64? = nil, gaps: UInt64 = 0) -> DumpAssembler.Progress {
        DumpAssembler.Progress(hasBegun: true, gaps: gaps, position: place(offset), awaitedEnd: awaited.map(place))
    }

    @Test func `only what is committed is acknowledged, and each position once`() {
        var acknowledgement = Acknowledgement()
        #expect(acknowledgement.next(after: DumpAssembler.Progress()) == nil)
        #expect(acknowledgement.next(after: dump(through: 4)) == place(4))
        acknowledgement.propose(50)
        acknowledgement.propose(50)
        #expect(acknowledgement.next(after: dump(through: 104, awaited: 104)) == nil)
        acknowledgement.commit(50, through: place(54))
        // The source may also wait for an earlier transaction than the last one.
        #expect(acknowledgement.next(after: dump(through: 104, awaited: 104)) == place(54))
        #expect(acknowledgement.next(after: dump(through: 104, awaited: 104)) == nil)
        acknowledgement.commit(50, through: place(104))
        #expect(acknowledgement.next(after: dump(through: 104, awaited: 104)) == place(104))
        #expect(acknowledgement.next(after: dump(through: 104, awaited: 104)) == nil)
    }

    @Test func `transactions that the source leaves out are acknowledged unasked, up to the position in its heartbeat`() throws {
        var file = SourceFile("b.000001")
        let head = [SourceStream.artificialRotate("b.000001"), file.format().bytes]
        _ = file.transaction(1)
        let heartbeat = SourceStream.heartbeat("b.000001", position: file.position)
        // The log ends in a file that the server no longer has.
        var start = fixture.assemblerStart()
        start.stored = UpstreamPosition(file: Array("b.000009".utf8), offset: 5000)
        var assembler = DumpAssembler(start, isSemiSync: true)
        var acknowledgement = Acknowledgement()
        try assembler.receive(packets(head + [heartbeat], awaited: []).span.bytes)
        #expect(acknowledgement.next(after: assembler.progress) == place(file.position))
        // After a reset, the source repeats the end of the deleted file.
        var idle = assembler.progress
        idle.heartbeats += 1
        #expect(acknowledgement.next(after: idle) == nil)
        // The next transaction is not committed yet.
        acknowledgement.propose(100)
        #expect(acknowledgement.next(after: dump(through: file.position + 100, gaps: 2)) == nil)
        acknowledgement.commit(100, through: place(file.position + 100))
        #expect(acknowledgement.next(after: dump(through: file.position + 100, gaps: 2)) == place(file.position + 100))
    }

    private func settings(_ values: [(String, String)]) -> SemiSyncSettings? {
        SemiSyncSettings(values.map { UpstreamVariables.Variable(name: $0.0, value: $0.1) })
    }

    @Test(
        arguments: [
            ([], true, []),
            ([("rpl_semi_sync_source_timeout", "10000")], false, ["SET GLOBAL rpl_semi_sync_source_timeout = 4294967295"]),
            (
                [("rpl_semi_sync_source_wait_no_replica", "OFF"), ("sync_binlog", "0")], false,
                ["SET GLOBAL rpl_semi_sync_source_wait_no_replica = ON", "SET GLOBAL sync_binlog = 1"]
            ),
            ([("rpl_semi_sync_source_enabled", "OFF"), ("sync_binlog", "0")], false, []),
        ] as [([(String, String)], Bool, [String])])
    func `settings that let a reported commit be lost are named with what corrects them`(
        changes: [(String, String)], keepsPromise: Bool, corrections: [String]
    ) throws {
        var values = [
            "rpl_semi_sync_source_enabled": "ON", "rpl_semi_sync_source_timeout": "4294967295",
            "rpl_semi_sync_source_wait_no_replica": "ON", "sync_binlog": "1",
        ]
        for (name, value) in changes { values[name] = value }
        let settings = try #require(self.settings(values.map { ($0.key, $0.value) }))
        #expect(settings.keepsPromise == keepsPromise)
        #expect(settings.corrections == corrections)
    }

    @Test func `a server without the plugin has no such settings, and one with the older names has`() {
        #expect(settings([("sync_binlog", "1")]) == nil)
        #expect(settings([("rpl_semi_sync_master_enabled", "ON"), ("rpl_semi_sync_master_timeout", "10")])?.corrections.count == 1)
    }

    @Test func `another Kingbus cluster promises nothing, and its settings need no correction`() throws {
        let other = try #require(settings([("rpl_semi_sync_source_enabled", "ON"), ("sync_binlog", "1")]))
        #expect(!other.keepsPromise && other.corrections.isEmpty)
    }
}
