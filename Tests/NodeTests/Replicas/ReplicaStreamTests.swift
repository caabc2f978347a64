import Common
import Foundation
import LogFormat
import LogStore
import MySQLWire
import NIOCore
import TestSupport
import Testing

@testable import NodeBase
@testable import NodeConsensus
@testable import NodeServing

/// What a reader gets from a real log.
@Suite struct ReplicaStreamTests {
    private let fixture: LogFixture

    init() throws { fixture = try LogFixture() }

    private func request(
        _ start: ReplicaRequest.Start, announced: SessionVariables.AnnouncedChecksum = .crc32, wantsHeartbeatV2: Bool = true
    ) -> ReplicaRequest {
        ReplicaRequest(
            start: start, serverID: 2, isNonBlocking: false, wantsHeartbeatV2: wantsHeartbeatV2, announcedChecksum: announced,
            heartbeatNanoseconds: nil, replicaUUID: "")
    }

    private func stream(_ request: ReplicaRequest) throws -> ReplicaStream {
        try ReplicaStream(request, catalog: fixture.log.catalog, committed: fixture.committed, files: BinlogFiles(fixture.log))
    }

    private func stream(_ set: String) throws -> ReplicaStream { try stream(request(.gtids(SourceFile.set(set)))) }

    private func stream(file: String, _ offset: UInt64) throws -> ReplicaStream {
        try stream(request(.position(UpstreamPosition(file: Array(file.utf8), offset: offset))))
    }

    /// Everything that the stream has now: packets, as bytes.
    private func bytes(_ stream: ReplicaStream) throws -> [UInt8] {
        var bytes: [UInt8] = []
        var progress = ReplicaStream.Progress.more
        while progress == .more {
            var buffer = ByteBuffer()
            progress = try stream.fill(&buffer)
            bytes += buffer.readableBytesView
        }
        return bytes
    }

    private func events(_ stream: ReplicaStream) throws -> [[UInt8]] {
        let received = try #require(payloads(of: try bytes(stream)))
        #expect(received.allSatisfy { $0.bytes.first == 0 })
        return received.map { Array($0.bytes.dropFirst()) }
    }

    private func target(_ event: [UInt8]) throws -> UpstreamPosition {
        let rotate = try RotateEvent(decoding: event.span.bytes, checksum: .crc32)
        return UpstreamPosition(file: rotate.fileName.array, offset: rotate.position)
    }

    private func types(_ events: [[UInt8]]) -> [EventType] { events.map { EventType(rawValue: $0[4]) } }

    /// Two files: transactions 1 to 3 in the first, 4 and 5 in the second.
    private func fill() throws -> (first: [SourceEvent], second: [SourceEvent]) {
        var file = SourceFile("b.000001")
        let format = file.format()
        try fixture.append([format])
        _ = file.previousGTIDs(GTIDSet())
        var first = [format]
        for number: UInt64 in 1...3 {
            let events = file.transaction(number)
            try fixture.append(events)
            first += events
        }
        let rotate = file.rotate(to: "b.000002")
        var next = SourceFile("b.000002")
        let second = [next.format()]
        _ = next.previousGTIDs(SourceFile.set("1-3"))
        // One batch ends a file, and the next batch begins one.
        try fixture.append([rotate])
        try fixture.append(Batch(chunk: .whole, file: second[0].file, position: 4, payload: .bytes(second[0].bytes)))
        var rest: [SourceEvent] = []
        for number: UInt64 in 4...5 { rest += next.transaction(number) }
        try fixture.append(rest)
        return (first + [rotate], second + rest)
    }

    @Test func `nothing is served before an upstream is known`() {
        let failure = #expect(throws: DumpFailure.self) { try self.stream("") }
        // This error code would stop a replica for good.
        #expect(failure?.packet.code != .fatalErrorReadingBinlog)
    }

    @Test func `a reader that has nothing gets whole files`() throws {
        let (first, second) = try fill()
        let all = try events(try stream(""))
        #expect(
            types(all) == [.rotate, .formatDescription, .previousGTIDs]
                + [.gtid, .query, .writeRows, .xid, .gtid, .query, .writeRows, .xid]
                + [.gtid, .query, .writeRows, .xid, .rotate] + [.rotate, .formatDescription, .previousGTIDs]
                + [.gtid, .query, .writeRows, .xid, .gtid, .query, .writeRows, .xid])
        // The upstream's events are sent unchanged. Only the three events at the beginning of each file are made by the node.
        #expect(Array(all[3...15]) == first[1...13].map(\.bytes))
        #expect(Array(all[19...]) == second[1...].map(\.bytes))
        #expect(try target(all[0]) == UpstreamPosition(file: Array("b.000001".utf8), offset: 4))
        let (rotate, format) = (all[0], all[1])
        let header = try EventHeader(decoding: rotate.span.bytes)
        #expect(header.serverID == 77)
        let description = try FormatDescriptionEvent(decoding: format.span.bytes)
        #expect(description.created == 0)
        for event in all { try verifyChecksum(event: event.span.bytes) }
    }

    @Test func `the PREVIOUS_GTIDS that is not stored is made as the source's file has it`() throws {
        _ = try fill()
        let all = try events(try stream(""))
        var file = SourceFile("b.000002")
        _ = file.format()
        #expect(all[18] == file.previousGTIDs(SourceFile.set("1-3")).bytes.withFlags(all[18]))
        let event = all[18]
        let made = try PreviousGTIDsEvent(decoding: event.span.bytes, checksum: .crc32).gtidSet()
        #expect(made == SourceFile.set("1-3"))
    }

    @Test(arguments: [
        ("", [1, 2, 3, 4, 5]), ("1", [2, 3, 4, 5]), ("2", [1, 3, 4, 5]), ("1-3", [4, 5]), ("1-4", [5]), ("1:3:5", [2, 4]), ("1-5", []),
        ("1-9", []),
    ])
    func `what is held is left out`(held: String, expected: [UInt64]) throws {
        _ = try fill()
        let all = try events(try stream(held))
        let gtids = try all.filter { $0[4] == EventType.gtid.rawValue }.map {
            try GTIDEvent(decoding: $0.span.bytes, checksum: .crc32).gtid
        }
        #expect(gtids == expected.map { SourceFile.gtid($0) })
        #expect(types(all).prefix(2) == [.rotate, .formatDescription])
        #expect(all.count { $0[4] == EventType.xid.rawValue } == expected.count)
    }

    @Test func `what was purged before the log began is refused with MySQL's own error`() throws {
        var file = SourceFile("b.000001")
        try fixture.append([file.format()], startSet: SourceFile.set("1-10"))
        try fixture.append(file.transaction(11))
        #expect(fixture.committed.snapshot.purged == SourceFile.set("1-10"))
        do {
            _ = try stream("1-9")
            Issue.record("the dump was given")
        } catch let failure as DumpFailure {
            #expect(failure.packet.code == .fatalErrorReadingBinlog)
            #expect(failure.packet.message.hasPrefix("Cannot replicate because the source purged required binary logs."))
            #expect(failure.packet.message.hasSuffix("and the missing transactions are '\(SourceFile.set("10"))'"))
        }
        #expect(try events(try stream("1-10")).count == 6)
    }

    @Test func `a position in the middle of a file begins at that event`() throws {
        let (first, second) = try fill()
        // The second transaction's first event.
        let start = first[5]
        let all = try events(try stream(file: "b.000001", start.position))
        #expect(try target(all[0]).offset == start.position)
        #expect(types(all).prefix(3) == [.rotate, .formatDescription, .gtid])
        #expect(all[2] == start.bytes)
        #expect(all.last == second.last?.bytes)
    }

    @Test func `from its beginning, a file is sent unchanged`() throws {
        let (first, _) = try fill()
        let all = try events(try stream(file: "b.000001", 4))
        #expect(types(all).prefix(4) == [.rotate, .formatDescription, .previousGTIDs, .gtid])
        #expect(all[1] == first[0].bytes)
        let second = try events(try stream(file: "b.000002", 4))
        #expect(types(second).prefix(4) == [.rotate, .formatDescription, .previousGTIDs, .gtid])
        #expect(second.count { $0[4] == EventType.gtid.rawValue } == 2)
    }

    private func stream(file: String, _ offset: UInt64, isNonBlocking: Bool) throws -> ReplicaStream {
        var request = request(.position(UpstreamPosition(file: Array(file.utf8), offset: offset)))
        request.isNonBlocking = isNonBlocking
        return try stream(request)
    }

    @Test(arguments: [("b.000003", 4, "Could not find first log file name"), ("b.000002", 100_000, "position > file size")])
    func `a place that this node has not applied is waited for, unless the client does not wait`(
        file: String, offset: UInt64, error: String
    ) throws {
        _ = try fill()
        let stream = try stream(file: file, offset)
        let all = try events(stream)
        #expect(types(all) == [.rotate, .formatDescription])
        #expect(stream.isAhead)
        #expect(try target(all[0]) == UpstreamPosition(file: Array(file.utf8), offset: offset))
        let failure = #expect(throws: DumpFailure.self) { try self.stream(file: file, offset, isNonBlocking: true) }
        #expect(failure?.packet.message.contains(error) == true)
    }

    @Test func `a place that was waited for is the first that is sent`() throws {
        let (_, second) = try fill()
        var file = SourceFile("b.000002")
        let last = try #require(second.last)
        file.position = last.position + UInt64(last.bytes.count)
        let skipped = file.transaction(6)
        let wanted = file.transaction(7)
        let stream = try stream(file: "b.000002", wanted[0].position)
        #expect(try types(events(stream)) == [.rotate, .formatDescription])
        try fixture.append(skipped)
        #expect(try events(stream) == [])
        try fixture.append(wanted)
        #expect(try events(stream) == wanted.map(\.bytes))
        #expect(!stream.isAhead)
    }

    @Test func `a position after each event that begins a new file is valid, and one inside an event is not`() throws {
        _ = try fill()
        var file = SourceFile("b.000003")
        let format = file.format()
        try fixture.append(Batch(chunk: .whole, file: format.file, position: 4, payload: .bytes(format.bytes)))
        let afterFormat = file.position
        let previous = file.previousGTIDs(SourceFile.set("1-5"))
        let first = file.position
        func expectPositions() throws {
            let whole = try events(try stream(file: "b.000003", afterFormat))
            #expect(types(whole).prefix(3) == [.rotate, .formatDescription, .previousGTIDs])
            let all = try events(try stream(file: "b.000003", first))
            #expect(try target(all[0]) == UpstreamPosition(file: previous.file, offset: first))
            #expect(!types(all).contains(.previousGTIDs))
            let failure = #expect(throws: DumpFailure.self) { try self.events(try self.stream(file: "b.000003", 5)) }
            #expect(failure?.packet.message.contains("truncated in the middle of event") == true)
        }
        try expectPositions()
        try fixture.append(file.transaction(6))
        try expectPositions()
        #expect(throws: DumpFailure.self) { try self.events(try self.stream(file: "b.000003", first + 1)) }
        #expect(throws: DumpFailure.self) { try self.stream(file: "b.000003", 3) }
    }

    @Test func `of two files with one name the newer is meant`() throws {
        _ = try fill()
        // Another server became the primary. Its first event that the log lacks is in the middle of its file.
        var file = SourceFile("b.000001")
        file.position = 5000
        try fixture.append(file.transaction(6))
        let all = try events(try stream(file: "b.000001", 5000))
        #expect(types(all) == [.rotate, .formatDescription, .gtid, .query, .writeRows, .xid])
        // If the log has earlier transactions of the new primary, they are in files with other names.
        let failure = #expect(throws: DumpFailure.self) { try self.stream(file: "b.000001", 4) }
        #expect(failure?.packet.message.hasPrefix("Could not find first log file name") == true)
        // After the old primary's last file come the new one's events.
        #expect(try events(try stream(file: "b.000002", 4)).count { $0[4] == EventType.gtid.rawValue } == 3)
        let segments = fixture.log.catalog.segments().filter { $0.startState.epoch > 0 }
        let files = BinlogFiles(fixture.log).files(in: segments, fixture.committed.snapshot)
        #expect(files.map { String(decoding: $0.name, as: UTF8.self) } == ["b.000002", "b.000001"])
        #expect(files.last?.byteCount == file.position)
    }

    @Test func `a log that begins inside a file serves what it has from that file's beginning`() throws {
        var file = SourceFile("b.000001")
        let format = file.format()
        _ = file.previousGTIDs(GTIDSet())
        _ = file.transaction(1)
        try fixture.append([format], startSet: SourceFile.set("1"))
        let second = file.transaction(2)
        try fixture.append(second)
        #expect(throws: DumpFailure.self, "a replica") { try self.events(self.stream(file: "b.000001", 4)) }
        var tool = request(.position(UpstreamPosition(file: Array("b.000001".utf8), offset: 4)), wantsHeartbeatV2: false)
        #expect(try Array(events(stream(tool)).dropFirst(3)) == second.map(\.bytes))
        tool.hasAttributes = true
        let refusal = #expect(throws: DumpFailure.self, "mysqlbinlog") { try self.events(self.stream(tool)) }
        #expect(refusal?.packet.message.hasSuffix("starts in 'b.000001' at position \(second[0].position)") == true)
        // canal needs a row of SHOW BINLOG EVENTS, which names the first file with this beginning.
        #expect(BinlogFiles(fixture.log).files(in: fixture.log.catalog.segments(), fixture.committed.snapshot).map(\.start) == [4])
        #expect(try events(try stream(file: "b.000001", second[0].position)).count == 6)
        #expect(try events(try stream(file: "", 4)).count { $0[4] == EventType.gtid.rawValue } == 1)
    }

    @Test func `a place from before the log's beginning is refused, also if that is only known later`() throws {
        var file = SourceFile("b.000001")
        let format = file.format()
        var before = [format, file.previousGTIDs(GTIDSet())]
        for number: UInt64 in 1...5 { before += file.transaction(number) }
        try fixture.append([format], startSet: SourceFile.set("1-5"))
        // Nothing shows yet that the log lacks the beginning of this file, so the node accepts the reader.
        let early = try stream(file: "b.000001", before[1].position)
        #expect(try types(events(early)) == [.rotate, .formatDescription, .previousGTIDs])
        let waiting = try stream(file: "b.000001", before[6].position)
        #expect(try types(events(waiting)) == [.rotate, .formatDescription])
        let end = try stream(file: "b.000001", fixture.state.binlogEnd.offset)
        _ = try events(end)

        let first = file.transaction(6)
        try fixture.append(first)
        for stream in [early, waiting] { #expect(throws: DumpFailure.self) { try self.events(stream) } }
        let all = try events(end)
        #expect(try types(all) == [.rotate, .gtid, .query, .writeRows, .xid] && target(all[0]).offset == first[0].position)
        for event in before.dropFirst() {
            let failure = #expect(throws: DumpFailure.self) { try self.stream(file: "b.000001", event.position) }
            #expect(failure?.packet.message.hasPrefix("Could not find first log file name") == true)
        }
        #expect(try events(try stream(file: "b.000001", first[0].position)).suffix(4) == first.map(\.bytes)[...])
    }

    @Test func `a position at a file's end begins with the next file's beginning`() throws {
        let (first, _) = try fill()
        let rotate = try #require(first.last)
        let all = try events(try stream(file: "b.000001", rotate.position + UInt64(rotate.bytes.count)))
        #expect(types(all).prefix(4) == [.rotate, .formatDescription, .previousGTIDs, .gtid])
        #expect(try target(all[0]) == UpstreamPosition(file: Array("b.000002".utf8), offset: 4))
    }

    @Test(arguments: ["mysql-bin.000001", "b", "b.", ".000001", "c.000002", "b.000002.000001"])
    func `a file of another server is unknown`(file: String) throws {
        _ = try fill()
        #expect(throws: DumpFailure.self) { try self.stream(file: file, 4) }
    }

    @Test func `files with an old name are served, followed by those with the new name`() throws {
        let (first, _) = try fill()
        var file = SourceFile("new.000001")
        try fixture.append([file.format()])
        _ = file.previousGTIDs(SourceFile.set("1-5"))
        try fixture.append(file.transaction(6))
        let old = try events(try stream(file: "b.000001", 4))
        #expect(old.count { $0[4] == EventType.gtid.rawValue } == 6)
        #expect(old[1] == first[0].bytes)
        let new = try events(try stream(file: "new.000001", 4))
        #expect(new.count { $0[4] == EventType.gtid.rawValue } == 1)
    }

    @Test func `a reader without checksums gets one ROTATE without a checksum, and everything else as it is stored`() throws {
        _ = try fill()
        let all = try events(try stream(request(.gtids(GTIDSet()), announced: .none)))
        let with = try events(try stream(""))
        #expect(all[0].count == with[0].count - 4)
        #expect(Array(all[1...]) == Array(with[1...]))
    }

    /// Three files with a transaction each. The events of the first and the third file end with a CRC32, those of the second do not.
    private func fillFilesOfChangingChecksums() throws {
        var executed = ""
        for (number, checksum) in [ChecksumAlgorithm.crc32, .none, .crc32].enumerated() {
            var file = SourceFile("b.00000\(number + 1)")
            file.checksum = checksum
            try fixture.append([file.format()])
            _ = file.previousGTIDs(SourceFile.set(executed))
            try fixture.append(file.transaction(UInt64(number) + 1) + [file.rotate(to: "b.00000\(number + 2)")])
            executed = "1-\(number + 1)"
        }
    }

    @Test(arguments: [SessionVariables.AnnouncedChecksum.crc32, .none])
    func `each ROTATE and heartbeat ends like the last FORMAT_DESCRIPTION demands, and the first as the reader announced`(
        announced: SessionVariables.AnnouncedChecksum
    ) throws {
        try fillFilesOfChangingChecksums()
        let stream = try stream(request(.gtids(GTIDSet()), announced: announced))
        var checksum = announced == .crc32 ? ChecksumAlgorithm.crc32 : .none
        var all = try events(stream)
        var buffer = ByteBuffer()
        try stream.writeHeartbeat(into: &buffer)
        all += try #require(payloads(of: Array(buffer.readableBytesView))).map { Array($0.bytes.dropFirst()) }
        #expect(types(all).count { $0 == .formatDescription } == 3)
        #expect(types(all).last == .heartbeatV2)
        for event in all {
            if event[4] == EventType.formatDescription.rawValue {
                checksum = try #require(try FormatDescriptionEvent(decoding: event.span.bytes).checksum)
            }
            if checksum == .crc32 { try verifyChecksum(event: event.span.bytes) }
            guard event[4] == EventType.rotate.rawValue else { continue }
            let name = try RotateEvent(decoding: event.span.bytes, checksum: checksum).fileName.array
            #expect(name.starts(with: Array("b.00000".utf8)) && name.count == 8)
        }
    }

    @Test func `a reader that does not know checksums is served up to the first file that has them`() throws {
        try fillFilesOfChangingChecksums()
        let stream = try stream(request(.gtids(SourceFile.set("1")), announced: .unaware))
        var buffer = ByteBuffer()
        let failure = #expect(throws: DumpFailure.self) { while try stream.fill(&buffer) == .more {} }
        #expect(failure?.packet.code == .fatalErrorReadingBinlog)
        let sent = try #require(payloads(of: Array(buffer.readableBytesView))).map { EventType(rawValue: $0.bytes[5]) }
        #expect(sent.suffix(6) == [.gtid, .query, .writeRows, .xid, .rotate, .rotate])
    }

    @Test func `a dump ends at a gap in the node's log, and does not continue after it`() throws {
        _ = try fill()
        let stream = try stream("")
        _ = try events(stream)
        var file = SourceFile("b.000003")
        try fixture.installSnapshot(missing: file.transaction(6))
        try fixture.append(file.transaction(7))
        let failure = #expect(throws: DumpFailure.self) { try self.events(stream) }
        // This error code would stop a replica for good, although another node may have the missing transaction.
        #expect(failure?.packet.code != .fatalErrorReadingBinlog)
        #expect(throws: DumpFailure.self) { try self.stream("1-5") }
        #expect(try types(events(try self.stream("1-6"))).contains(.xid))
    }

    @Test func `a segment roll in the middle of a file is not seen`() throws {
        _ = try fill()
        let before = try events(try stream("1-4"))
        try fixture.roll()
        var file = SourceFile("b.000002")
        file.position = fixture.state.position
        let more = file.transaction(6)
        try fixture.append(more)
        #expect(try events(try stream("1-4")) == before + more.map(\.bytes))
        #expect(try events(try stream("1-5")).suffix(4) == more.map(\.bytes)[...])
    }

    // MARK: - Runs

    /// A transaction in three parts after transaction 1.
    private func fillRun(isEnded: Bool = true) throws -> [SourceEvent] {
        var file = SourceFile("b.000001")
        try fixture.append([file.format()])
        _ = file.previousGTIDs(GTIDSet())
        try fixture.append(file.transaction(1))
        let run = file.transaction(2, rowBytes: [1000, 1000, 1000])
        try fixture.append(Array(run[0...2]), chunk: .begin)
        try fixture.append(Array(run[3...3]), chunk: .middle)
        if isEnded {
            try fixture.append(Array(run[4...]), chunk: .end)
            try fixture.append(file.transaction(3))
        }
        return run
    }

    @Test func `a transaction in chunks is served whole`() throws {
        let run = try fillRun()
        let all = try events(try stream("1"))
        #expect(Array(all[4...9]) == run.map(\.bytes))
        #expect(all.count == 14)
    }

    @Test func `a held transaction in chunks is skipped with all of them`() throws {
        _ = try fillRun()
        let withoutRun = try events(try stream("2"))
        #expect(withoutRun.count { $0[4] == EventType.writeRows.rawValue } == 2)
        #expect(
            try types(events(try stream("1-2")))
                == [.rotate, .formatDescription, .previousGTIDs, .heartbeatV2, .gtid, .query, .writeRows, .xid])
    }

    @Test func `an incomplete run is not served until it ends`() throws {
        let run = try fillRun(isEnded: false)
        let stream = try stream("")
        let early = try events(stream)
        #expect(early.count { $0[4] == EventType.gtid.rawValue } == 1)
        try fixture.append(Array(run[4...]), chunk: .end)
        #expect(try events(stream) == run.map(\.bytes))
    }

    @Test func `an aborted run is never served, and the transaction is when it comes again`() throws {
        let run = try fillRun(isEnded: false)
        let early = try stream("")
        _ = try events(early)
        try fixture.abort()
        var file = SourceFile("b.000001")
        file.position = run[0].position
        let again = file.transaction(2, rowBytes: [1000, 1000, 1000])
        try fixture.append(again)
        #expect(try events(early) == again.map(\.bytes))
        let late = try events(try stream(""))
        #expect(late.count { $0[4] == EventType.gtid.rawValue } == 2)
        #expect(Array(late.suffix(6)) == again.map(\.bytes))
        #expect(try events(try stream("1")).suffix(6) == again.map(\.bytes)[...])
        // A dump by position gets the same events.
        #expect(try events(try stream(file: "b.000001", run[0].position)).suffix(6) == again.map(\.bytes)[...])
    }

    // MARK: - Sizes

    @Test(.enabled(if: runsAllTests), arguments: [(-2, 1), (-1, 1), (0, 2), (1, 2)])
    func `an event fills a packet, and one of the largest size is followed by another`(
        more: Int, packets: Int
    ) throws {
        var file = SourceFile("b.000001")
        try fixture.append([file.format()])
        _ = file.previousGTIDs(GTIDSet())
        let overhead = 1 + EventHeader.byteCount + 4
        let events = file.transaction(1, rowBytes: [PacketFraming.maxPacketPayloadBytes - overhead + more])
        #expect(events[2].bytes.count + 1 == PacketFraming.maxPacketPayloadBytes + more)
        try fixture.append(events)
        let sent = try bytes(try stream(""))
        let received = try #require(payloads(of: sent))
        let (event, payload) = (events[2].bytes, received[5].bytes)
        let isWhole = payload.span.bytes.extracting(droppingFirst: 1).isEqual(to: event.span.bytes)
        #expect(isWhole)
        // The other packets: three events that begin the file, two events before the large one, and one after it.
        #expect(received.last?.sequence == UInt8(6 + packets))
        #expect(received.count == 7)
    }

    @Test func `an event of several packets is whole`() throws {
        var file = SourceFile("b.000001")
        try fixture.append([file.format()])
        _ = file.previousGTIDs(GTIDSet())
        let events = file.transaction(1, rowBytes: [2 * PacketFraming.maxPacketPayloadBytes - 1 - EventHeader.byteCount - 4])
        #expect(events[2].bytes.count + 1 == 2 * PacketFraming.maxPacketPayloadBytes)
        try fixture.append(events)
        let received = try #require(payloads(of: try bytes(try stream(""))))
        let (event, payload) = (events[2].bytes, received[5].bytes)
        let isWhole = payload.span.bytes.extracting(droppingFirst: 1).isEqual(to: event.span.bytes)
        #expect(isWhole)
        #expect(received[6].sequence == received[5].sequence + 3)
    }

    @Test(arguments: [true, false]) func `a heartbeat has the reader's position`(isV2: Bool) throws {
        let (_, second) = try fill()
        let stream = try stream(request(.gtids(GTIDSet()), wantsHeartbeatV2: isV2))
        _ = try bytes(stream)
        var buffer = ByteBuffer()
        try stream.writeHeartbeat(into: &buffer)
        let event = Array(try #require(payloads(of: Array(buffer.readableBytesView))?.first).bytes.dropFirst())
        let beat = try HeartbeatEvent(decoding: event.span.bytes, checksum: .crc32)
        #expect(event[4] == (isV2 ? EventType.heartbeatV2 : .heartbeat).rawValue)
        let place = UpstreamPosition(file: beat.fileName.array, offset: beat.position)
        #expect(place == UpstreamPosition(file: Array("b.000002".utf8), offset: second[8].position + UInt64(second[8].bytes.count)))
    }
}

extension ReplicaStreamTests {
    /// The position that a replica of MySQL 9.7 computes from these events (`queue_event` in its `rpl_replica.cc`).
    private func place(behind events: [[UInt8]]) throws -> UpstreamPosition {
        var place = UpstreamPosition(file: [], offset: 0)
        for event in events {
            let header = try EventHeader(decoding: event.span.bytes)
            switch header.type {
            case .rotate: place = try target(event)
            case .formatDescription: place.offset += header.endPosition == 0 ? 0 : UInt64(event.count)
            case .heartbeatV2: place.offset = try HeartbeatEvent(decoding: event.span.bytes, checksum: .crc32).position
            default: place.offset += UInt64(event.count)
            }
        }
        return place
    }

    /// What the stream sends when a heartbeat is due, and the position in the heartbeat.
    private func heartbeat(_ stream: ReplicaStream) throws -> (before: [[UInt8]], place: UpstreamPosition) {
        var buffer = ByteBuffer()
        try stream.writeHeartbeat(into: &buffer)
        var events = try #require(payloads(of: Array(buffer.readableBytesView))).map { Array($0.bytes.dropFirst()) }
        let last = events.popLast()
        let event = try #require(last)
        let beat = try HeartbeatEvent(decoding: event.span.bytes, checksum: .crc32)
        return (events, UpstreamPosition(file: beat.fileName.array, offset: beat.position))
    }

    /// A replica stops for good if a heartbeat names another file than the replica's, or an earlier position.
    private func expectHeartbeat(of stream: ReplicaStream, fits received: [[UInt8]]) throws {
        let (before, told) = try heartbeat(stream)
        let replica = try place(behind: received + before)
        #expect(told.file == replica.file && told.offset >= replica.offset, "\(told) for a replica at \(replica)")
    }

    @Test(arguments: ["1-5", "1-5:7"]) func `a replica that lacks skipped transactions gets an error at once`(held: String) throws {
        _ = try fill()
        let stream = try stream(held)
        _ = try events(stream)
        try fixture.skip(SourceFile.set("7"))
        if held.hasSuffix("7") {
            _ = try events(stream)
        } else {
            let failure = #expect(throws: DumpFailure.self) { try bytes(stream) }
            #expect(failure?.missing == SourceFile.set("7"))
        }
    }

    /// The dump of a server that has written all transactions of the log, with the `server_id` 1.
    private func streamOfWriter(_ held: GTIDSet, serverID: UInt32, isRegistered: Bool = true) throws -> ReplicaStream {
        _ = try fill()
        let server = RegisteredServer(name: "db1", url: "mysql://k@db1", sealedPassword: [], serverUUID: "\(SourceFile.source)")
        if isRegistered { try fixture.change { $0.register(server, at: 1) } }
        var request = request(.gtids(held))
        (request.serverID, request.replicaUUID) = (serverID, server.serverUUID)
        return try stream(request)
    }

    @Test func `a registered server is not sent a transaction with its own server_id`() throws {
        let stream = try streamOfWriter(SourceFile.set("1-2"), serverID: 1)
        let failure = #expect(throws: DumpFailure.self) { try bytes(stream) }
        #expect(failure?.packet == DumpFailure.ownServerID(1, of: SourceFile.gtid(3)).packet)
        #expect(stream.selection.sentTransactions == 0)
    }

    @Test(arguments: [(1 as UInt32, false), (2, true)])
    func `a reader gets its own transactions if it has another server_id, or is not registered`(id: UInt32, isRegistered: Bool) throws {
        let stream = try streamOfWriter(SourceFile.set("1-2"), serverID: id, isRegistered: isRegistered)
        #expect(types(try events(stream)).count { $0 == .gtid } == 3)
    }

    @Test func `a registered server is not sent its own transaction after a later one`() throws {
        let stream = try streamOfWriter(SourceFile.set("1-2:5"), serverID: 2)
        let failure = #expect(throws: DumpFailure.self) { try bytes(stream) }
        #expect(failure?.packet == DumpFailure.skipped(SourceFile.gtid(3), later: SourceFile.set("5")).packet)
    }

    @Test(arguments: ["", "1-3", "1-4", "1-5"]) func `a heartbeat's position is never before the one that a replica has counted`(
        held: String
    ) throws {
        _ = try fill()
        let stream = try stream(held)
        try expectHeartbeat(of: stream, fits: try events(stream))
    }

    @Test func `a format that is sent once more, by the file itself, is not counted twice`() throws {
        var file = SourceFile("b.000001")
        let format = file.format()
        try fixture.begin(format)
        let stream = try stream("")
        var received = try events(stream)
        #expect(types(received) == [.rotate, .formatDescription])
        try expectHeartbeat(of: stream, fits: received)
        try fixture.append(Batch(chunk: .whole, file: format.file, position: format.position, payload: .bytes(format.bytes)))
        _ = file.previousGTIDs(GTIDSet())
        try fixture.append(file.transaction(1))
        received += try events(stream)
        #expect(types(received).suffix(7) == [.rotate, .formatDescription, .previousGTIDs, .gtid, .query, .writeRows, .xid])
        try expectHeartbeat(of: stream, fits: received)
    }

    @Test(arguments: [false, true])
    func `what is held is skipped in steps, between which heartbeats keep the connection`(isBeating: Bool) throws {
        var file = SourceFile("b.000001")
        try fixture.append([file.format()])
        _ = file.previousGTIDs(GTIDSet())
        for number: UInt64 in 1...40 { try fixture.append(file.transaction(number, rowBytes: [100_000])) }
        try fixture.append([file.rotate(to: "b.000002")])
        file = SourceFile("b.000002")
        let format = file.format()
        try fixture.append(Batch(chunk: .whole, file: format.file, position: format.position, payload: .bytes(format.bytes)))
        _ = file.previousGTIDs(SourceFile.set("1-40"))
        try fixture.append(file.transaction(41))
        let stream = try stream("1-40")
        var received: [[UInt8]] = []
        var steps = 0
        var progress = ReplicaStream.Progress.more
        while progress == .more {
            var buffer = ByteBuffer()
            progress = try stream.fill(&buffer)
            steps += 1
            received += try #require(payloads(of: Array(buffer.readableBytesView))).map { Array($0.bytes.dropFirst()) }
            guard isBeating else { continue }
            let (before, told) = try heartbeat(stream)
            received += before
            let replica = try place(behind: received)
            #expect(told.file == replica.file && told.offset >= replica.offset)
        }
        #expect(steps >= 2)
        let last = types(received).suffix(7)
        #expect(last == [.rotate, .formatDescription, .previousGTIDs, .gtid, .query, .writeRows, .xid])
        #expect(try target(received[received.count - 7]) == UpstreamPosition(file: Array("b.000002".utf8), offset: 4))
        if !isBeating { #expect(received.count == 7) }
    }

    @Test(arguments: ["", "2:5-6"])
    func `small buffers give the same bytes as large ones, also if nothing that was read ahead is kept`(held: String) throws {
        var file = SourceFile("b.000001")
        try fixture.append([file.format()])
        _ = file.previousGTIDs(GTIDSet())
        for (number, size) in zip(UInt64(1)..., [100, 59_000, 61_400, 62_000, 130_000, 255_000, 270_000, 700_000]) {
            try fixture.append(file.transaction(number, rowBytes: [size, 1000, size]))
        }
        let small = try stream(held)
        small.writer.fillBytes = ReplicaStream.smallFillBytes
        var received: [UInt8] = []
        var progress = ReplicaStream.Progress.more
        while progress == .more {
            var buffer = ByteBuffer()
            progress = try small.fill(&buffer)
            #expect(buffer.readableBytes <= 128 << 10)
            received += buffer.readableBytesView
            small.cursor.reader.releaseBuffer()
        }
        let isSame = try received == bytes(stream(held))
        #expect(isSame)
    }

    @Test func `a heartbeat in the middle of a held transaction does not hide the rest of it`() throws {
        var file = SourceFile("b.000001")
        try fixture.append([file.format()])
        _ = file.previousGTIDs(GTIDSet())
        try fixture.append(file.transaction(1, rowBytes: [3_000_000, 100]))
        let stream = try stream("1")
        var received: [[UInt8]] = []
        var steps = 0
        var progress = ReplicaStream.Progress.more
        while progress == .more {
            var buffer = ByteBuffer()
            progress = try stream.fill(&buffer)
            if progress == .more { try stream.writeHeartbeat(into: &buffer) }
            received += try #require(payloads(of: Array(buffer.readableBytesView))).map { Array($0.bytes.dropFirst()) }
            steps += 1
        }
        #expect(steps > 1)
        #expect(try place(behind: received) == UpstreamPosition(file: file.name, offset: file.position))
    }

    @Test func `a reader that has everything gets its position in the last of many files`() throws {
        var executed = ""
        for number: UInt64 in 1...20 {
            var file = SourceFile("b.0000\(number + 10)")
            let format = file.format()
            if number == 1 {
                try fixture.append([format])
            } else {
                try fixture.append(Batch(chunk: .whole, file: format.file, position: 4, payload: .bytes(format.bytes)))
            }
            _ = file.previousGTIDs(SourceFile.set(executed))
            try fixture.append(file.transaction(number))
            executed = "1-\(number)"
            if number < 20 { try fixture.append([file.rotate(to: "b.0000\(number + 11)")]) }
        }
        let stream = try stream("1-20")
        let all = try events(stream)
        #expect(types(all) == [.rotate, .formatDescription, .previousGTIDs, .heartbeatV2])
        let place = try place(behind: all)
        #expect(place == UpstreamPosition(file: fixture.state.file, offset: fixture.state.position))
        // After this position, the stream leaves out no events.
        var file = SourceFile("b.000030")
        file.position = fixture.state.position
        try fixture.append([file.rotate(to: "b.000031")])
        #expect(try types(events(stream)) == [.rotate])
    }

    @Test(arguments: [[100], [200_000], [200_000, 200_000, 200_000], [2_000_000]])
    func `nothing of a damaged entry is sent, and all of it after the repair`(rowBytes: [Int]) throws {
        var file = SourceFile("b.000001")
        try fixture.append([file.format()])
        _ = file.previousGTIDs(GTIDSet())
        try fixture.append(file.transaction(1))
        let start = fixture.state.index
        try fixture.append(file.transaction(2, rowBytes: rowBytes))
        #expect(fixture.state.index == start + 1)
        let segment = try #require(fixture.log.catalog.segments().last)
        let intact = try Data(contentsOf: URL(filePath: segment.path))
        // Damage the last byte of the last event. The node could have sent everything before it already.
        var damaged = intact
        damaged[Int(segment.byteCount) - 1] ^= 0x10
        try damaged.write(to: URL(filePath: segment.path), options: [])
        let broken = try stream("")
        var received: [UInt8] = []
        let error = #expect(throws: LogError.self) {
            while true {
                var buffer = ByteBuffer()
                defer { received += buffer.readableBytesView }
                guard try broken.fill(&buffer) == .more else { return }
            }
        }
        #expect(error?.code == .corruption && error?.index == start + 1)
        let sent = try #require(payloads(of: received)).map { EventType(rawValue: $0.bytes[5]) }
        #expect(sent == [.rotate, .formatDescription, .previousGTIDs, .gtid, .query, .writeRows, .xid])

        try intact.write(to: URL(filePath: segment.path), options: [])
        #expect(types(try events(try stream("1"))).suffix(2) == [.writeRows, .xid])
    }

    @Test func `after the upstream's ROTATE, a heartbeat names the next file`() throws {
        var file = SourceFile("b.000001")
        try fixture.append([file.format()])
        _ = file.previousGTIDs(GTIDSet())
        try fixture.append(file.transaction(1))
        try fixture.append([file.rotate(to: "b.000002")])
        let stream = try stream("")
        let received = try events(stream)
        #expect(types(received).last == .rotate)
        #expect(try heartbeat(stream).place == UpstreamPosition(file: Array("b.000002".utf8), offset: 4))
    }
}

extension [UInt8] {
    /// The same event with the flags of another, and the checksum that follows.
    fileprivate func withFlags(_ other: [UInt8]) -> [UInt8] {
        var bytes = self
        bytes[17] = other[17]
        bytes[18] = other[18]
        let end = bytes.count - 4
        bytes.store(littleEndian: eventChecksum(of: bytes.span.bytes.extracting(0..<end)), at: end)
        return bytes
    }
}
