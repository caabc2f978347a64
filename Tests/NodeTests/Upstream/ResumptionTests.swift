import Common
import Foundation
import LogFormat
import LogStore
import MySQLWire
import TestSupport
import Testing

@testable import NodeBase
@testable import NodeConsensus
@testable import NodeUpstream

/// A dump begins at the log's last transaction, if the server proves that it has it there.
@Suite final class ResumptionTests {
    private static let time: UInt64 = 1_700_000_000_000_000

    private let fixture: LogFixture
    private var file = SourceFile("b.000001")
    private let format: SourceEvent

    init() throws {
        fixture = try LogFixture()
        format = file.format()
        try fixture.append([format])
    }

    private func transaction(_ number: UInt64, row: [UInt8] = [1], at time: UInt64 = time) -> [SourceEvent] {
        [file.gtid(number, at: time), file.query("BEGIN"), file.event(.writeRows, row), file.event(.xid, [UInt8](repeating: 9, count: 8))]
    }

    private func last() throws -> LoggedTransaction? { try fixture.log.catalog.lastTransaction(of: fixture.state) }

    // MARK: - Finding it

    @Test func `the last transaction is found without the beginning of its segment`() throws {
        for number: UInt64 in 1...39 { try fixture.append(transaction(number, row: [UInt8](repeating: 7, count: 50_000))) }
        let events = transaction(40) + transaction(41)
        try fixture.append(events)
        try fixture.appendUncommitted(transaction(42))
        let segment = try #require(fixture.log.catalog.segments().last)
        try segment.damage(at: segment.firstEntryOffset + 30)
        let state = fixture.committed.snapshot.state
        let held = try #require(try fixture.log.catalog.lastTransaction(of: state))
        #expect(held.gtid == SourceFile.gtid(41) && held.place == UpstreamPosition(file: file.name, offset: events[4].position))
        let earlier = try fixture.log.catalog.lastComparable(of: SourceFile.set("1-36"), serverEpoch: nil, through: state.index)
        #expect(earlier?.gtid == SourceFile.gtid(36))
        #expect(throws: LogError.self) {
            try fixture.log.catalog.lastComparable(of: SourceFile.set("1"), serverEpoch: nil, through: state.index)
        }
    }

    @Test func `a row with a copy of the segment does not pass for entries`() throws {
        for number: UInt64 in 1...300 { try fixture.append(transaction(number)) }
        let copy = try Data(contentsOf: URL(filePath: try #require(fixture.log.catalog.segments().last).path))
        try #require(copy.count > 64 << 10)
        let events = transaction(301, row: Array(copy))
        try fixture.append(events)
        #expect(try last()?.gtid == SourceFile.gtid(301) && last()?.place.offset == events[0].position)
    }

    @Test func `an aborted transaction is passed over, and none counts after a rotation`() throws {
        #expect(try last() == nil)
        try fixture.append(transaction(1))
        let start = file.position
        try fixture.append(transaction(2).dropLast(), chunk: .begin)
        try fixture.abort()
        #expect(try last()?.gtid == SourceFile.gtid(1))
        file.position = start
        try fixture.append(transaction(2))
        #expect(try last()?.gtid == SourceFile.gtid(2))
        try fixture.append([file.rotate(to: "b.000002")])
        #expect(try last() == nil)
    }

    @Test func `a large transaction is not asked for again`() throws {
        try fixture.append(transaction(1, row: [UInt8](repeating: 7, count: 5 << 20)))
        #expect(try last() == nil)
    }

    // MARK: - Asking for it

    @Test(arguments: [("", true, true), ("1", true, true), ("1-2", true, false), ("", false, false)])
    func `the request has its position and no file name, unless it is purged or the server is another one`(
        purged: String, isSame: Bool, resumes: Bool
    ) throws {
        for number: UInt64 in 1...2 { try fixture.append(transaction(number)) }
        let held = try #require(try last())
        var ours = UpstreamPreparation.Ours(
            executed: fixture.state.executed, isFirstContact: false, serverID: 77, serverUUID: .zero, heartbeatNanoseconds: 1)
        ours.resumption = Upstream.Resumption(transaction: held, serverUUID: isSame ? "\(SourceFile.source)" : "other")
        var source = ScriptedSource()
        (source.executed, source.purged, source.waitingCommits) = ("\(SourceFile.set("1-3"))", "\(SourceFile.set(purged))", 0)
        var preparation = UpstreamPreparation(ours)
        while let request = preparation.nextRequest() {
            guard case .query(let text) = request else {
                try preparation.receive(nil)
                continue
            }
            try preparation.receive(source.result(of: String(decoding: text, as: UTF8.self)))
        }
        let expected = BinlogDumpGTIDCommand(
            flags: [.throughGTID, .heartbeatV2], serverID: 77, position: resumes ? held.place.offset : 4,
            encodedGTIDSet: SourceFile.set(resumes ? "1" : "1-2").encoded())
        #expect(preparation.dumpCommand == .binlogDumpGTID(expected))
    }

    // MARK: - The proof

    private func assembler() throws -> DumpAssembler {
        var start = fixture.assemblerStart()
        start.first = try last()
        return DumpAssembler(start)
    }

    /// How a server begins a dump from a position: its FORMAT_DESCRIPTION has no position then.
    private func beginning(_ name: String = "b.000001", at position: UInt64) -> [[UInt8]] {
        let format = EventEnvelope(timestamp: file.time, serverID: 1, checksum: .crc32).format(file.serverVersion, checksum: .crc32)
        return [SourceStream.artificialRotate(name, position: position), format]
    }

    @Test func `nothing is acknowledged before the proof, and only what follows it is stored`() throws {
        let held = transaction(1)
        try fixture.append(held)
        var (assembler, acknowledgement) = (try assembler(), Acknowledgement())
        try assembler.receive(SourceStream.packets(beginning(at: held[0].position)).span.bytes)
        #expect(acknowledgement.next(after: assembler.progress) == nil)
        try assembler.receive(SourceStream.packets(held.map(\.bytes), sequence: 3).span.bytes)
        #expect(acknowledgement.next(after: assembler.progress) == UpstreamPosition(file: file.name, offset: file.position))
        let next = transaction(2)
        try assembler.receive(SourceStream.packets(next.map(\.bytes), sequence: 7).span.bytes)
        while let batch = assembler.nextBatch(eager: true) { try fixture.append(batch) }
        #expect(try fixture.storedEvents() == ([format] + held + next).map(\.bytes))
        #expect(fixture.state.epoch == 1 && fixture.state.position == file.position && assembler.transactions == 1)
    }

    enum Difference: CaseIterable { case file, number, time, noGTID, endOfFile, error, garbage }

    @Test(arguments: Difference.allCases) func `a server with anything else at that place gets no ACK`(difference: Difference) throws {
        let start = file.position
        try fixture.append(transaction(1))
        var assembler = try assembler()
        file.position = start
        var events = beginning(difference == .file ? "b.000002" : "b.000001", at: start)
        switch difference {
        case .file: events += transaction(1).map(\.bytes)
        case .number: events += transaction(2).map(\.bytes)
        case .time: events += transaction(1, at: Self.time + 1).map(\.bytes)
        case .noGTID: events.append(file.query("BEGIN").bytes)
        case .endOfFile: events.append(SourceStream.heartbeat("b.000001", position: start))
        case .garbage: events.append([UInt8](repeating: 3, count: 40))
        case .error: break
        }
        var writer = PacketWriter(sequence: 3)
        if difference == .error { writer.append(ErrorPacket(.outOfResources, "bogus data in log event").encoded(for: .supported)) }
        let bytes = SourceStream.packets(events) + writer.bytes
        #expect(throws: UpstreamFailure.misplaced) { try assembler.receive(bytes.span.bytes) }
        var acknowledgement = Acknowledgement()
        #expect(acknowledgement.next(after: assembler.progress) == nil && assembler.nextBatch(eager: true) == nil)
        #expect(UpstreamFailure.misplaced.prohibitsResuming)
    }

    @Test func `a server that ignores the position is read as before`() throws {
        let held = transaction(1)
        try fixture.append(held)
        var assembler = try assembler()
        let next = transaction(2)
        let events = [SourceStream.artificialRotate("b.000001")] + ([format] + held + next).map(\.bytes)
        try assembler.receive(SourceStream.packets(events).span.bytes)
        while let batch = assembler.nextBatch(eager: true) { try fixture.append(batch) }
        #expect(try fixture.storedEvents() == ([format] + held + next).map(\.bytes))
    }
}
