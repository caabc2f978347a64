import Common
import LogFormat
import LogStore
import MySQLWire
import NIOCore
import Testing

@testable import NodeBase
@testable import NodeConsensus
@testable import NodeServing

/// The binlog files that readers see after a change of the upstream.
@Suite struct ReplicaStreamEpochTests {
    private let fixture: LogFixture

    init() throws { fixture = try LogFixture() }

    /// Transaction 1 in the old server's first file and 2 in its second.
    private func fillOld(_ level: FeatureLevel = .two) throws -> [SourceEvent] {
        try fixture.change { $0.featureLevel = level }
        var first = SourceFile("b.000001")
        try fixture.append([first.format()])
        _ = first.previousGTIDs(GTIDSet())
        try fixture.append(first.transaction(1) + [first.rotate(to: "b.000002")])
        var second = try begin("b.000002", after: "1")
        let events = second.transaction(2)
        try fixture.append(events)
        return events
    }

    private func begin(_ name: String, after set: String) throws -> SourceFile {
        var file = SourceFile(name)
        let format = file.format()
        try fixture.append(Batch(chunk: .whole, file: format.file, position: 4, payload: .bytes(format.bytes)))
        _ = file.previousGTIDs(SourceFile.set(set))
        return file
    }

    /// The new server's second file has transaction 3, after transactions that the log has from the old server. Its third file has transaction 4.
    private func fillNew() throws -> [SourceEvent] {
        var second = SourceFile("b.000002")
        try fixture.append([second.format()], beginsEpoch: true)
        second.position = 5000
        let events = second.transaction(3) + [second.rotate(to: "b.000003")]
        try fixture.append(events)
        var third = try begin("b.000003", after: "1-3")
        let last = third.transaction(4)
        try fixture.append(last)
        return events + last
    }

    private func stream(_ start: ReplicaRequest.Start, isNonBlocking: Bool = false, wantsHeartbeatV2: Bool = true) throws -> ReplicaStream {
        let request = ReplicaRequest(
            start: start, serverID: 2, isNonBlocking: isNonBlocking, wantsHeartbeatV2: wantsHeartbeatV2, announcedChecksum: .crc32,
            heartbeatNanoseconds: nil, replicaUUID: "")
        return try ReplicaStream(request, catalog: fixture.log.catalog, committed: fixture.committed, files: BinlogFiles(fixture.log))
    }

    private func stream(file: String, _ offset: UInt64, isNonBlocking: Bool = false) throws -> ReplicaStream {
        try stream(.position(UpstreamPosition(file: Array(file.utf8), offset: offset)), isNonBlocking: isNonBlocking)
    }

    private func received(_ buffer: ByteBuffer) throws -> [[UInt8]] {
        let events = try #require(payloads(of: Array(buffer.readableBytesView))).map { Array($0.bytes.dropFirst()) }
        for event in events { try verifyChecksum(event: event.span.bytes) }
        return events
    }

    private func events(_ stream: ReplicaStream) throws -> [[UInt8]] {
        var buffer = ByteBuffer()
        #expect(try stream.fill(&buffer) == .caughtUp)
        return try received(buffer)
    }

    private func types(_ events: [[UInt8]]) -> [EventType] { events.map { EventType(rawValue: $0[4]) } }

    private func numbers(_ events: [[UInt8]]) throws -> [UInt64?] {
        try events.filter { $0[4] == EventType.gtid.rawValue }.map {
            try GTIDEvent(decoding: $0.span.bytes, checksum: .crc32).gtid?.number
        }
    }

    /// The targets of the ROTATE events among these.
    private func targets(_ events: [[UInt8]]) throws -> [String] {
        try events.filter { $0[4] == EventType.rotate.rawValue }.map {
            let event = $0
            let rotate = try RotateEvent(decoding: event.span.bytes, checksum: .crc32)
            return "\(rotate.fileName.string):\(rotate.position)"
        }
    }

    private func fileNames() throws -> [String] {
        let segments = fixture.log.catalog.segments().filter { $0.startState.epoch > 0 }
        return BinlogFiles(fixture.log).files(in: segments, fixture.committed.snapshot).map { String(decoding: $0.name, as: UTF8.self) }
    }

    @Test func `files of a changed upstream are listed with the epoch before their names, and keep their own in the log`() throws {
        _ = try fillOld()
        _ = try fillNew()
        #expect(try fileNames() == ["b.000001", "b.000002", "e2-b.000002", "e2-b.000003"])
        let service = try PortClient.service(fixture)
        let facts = service.facts(for: ConnectionFacts(id: 1, user: "r", host: "h"), statement: [], isCaughtUp: true).binlog
        #expect(facts.end == BinlogFacts.Position(file: "e2-b.000003", offset: fixture.state.position))
        #expect(facts.upstreamFile == "b.000003")
        let rotates = try fixture.storedEvents().filter { $0[4] == EventType.rotate.rawValue }
        #expect(try targets(rotates) == ["b.000002:4", "b.000003:4"])
    }

    @Test func `a saved position leads into the file of the server that it came from`() throws {
        let (old, new) = (try fillOld(), try fillNew())
        let inOld = try events(try stream(file: "b.000002", old[0].position))
        #expect(try inOld[2] == old[0].bytes && numbers(inOld) == [2, 3, 4])
        let inNew = try events(try stream(file: "e2-b.000002", new[0].position))
        #expect(try inNew[2] == new[0].bytes && numbers(inNew) == [3, 4])
        for name in ["b.000003", "e1-b.000002", "e2-b.000001", "e3-b.000002"] {
            let failure = #expect(throws: DumpFailure.self) { try self.stream(file: name, 4, isNonBlocking: true) }
            #expect(failure?.packet.message.hasPrefix("Could not find first log file name") == true)
        }
        // The node also refuses a client that would wait, because no later file can have that name.
        #expect(throws: DumpFailure.self) { try self.stream(file: "b.000003", 4) }
    }

    @Test func `the old server's last file is followed by the new one's first, from its first new event on`() throws {
        let (old, new) = (try fillOld(), try fillNew())
        let end = try #require(old.last)
        let all = try events(try stream(file: "b.000002", end.position + UInt64(end.bytes.count)))
        #expect(
            types(all) == [.rotate, .formatDescription, .rotate, .gtid, .query, .writeRows, .xid, .rotate]
                + [.rotate, .formatDescription, .previousGTIDs, .gtid, .query, .writeRows, .xid])
        #expect(try targets(all) == ["e2-b.000002:4", "e2-b.000002:5000", "e2-b.000003:4", "e2-b.000003:4"])
        #expect(Array(all[3...6] + all[11...]) == (new[..<4] + new[5...]).map(\.bytes))
        // The upstream's own ROTATE event is longer by the prefix, and keeps its position.
        let (sentRotate, storedRotate) = (all[7], new[4].bytes)
        let sent = try EventHeader(decoding: sentRotate.span.bytes)
        let stored = try EventHeader(decoding: storedRotate.span.bytes)
        #expect(all[7].count == new[4].bytes.count + 3 && Int(sent.eventLength) == all[7].count)
        #expect(UInt64(sent.endPosition) == new[4].position + UInt64(all[7].count))
        #expect((sent.timestamp, sent.serverID, sent.flags) == (stored.timestamp, stored.serverID, stored.flags))
    }

    @Test func `the beginning of a file that the old server began before it died leads to the new server's first file`() throws {
        let last = try #require(try fillOld().last)
        var second = SourceFile("b.000002")
        second.position = last.position + UInt64(last.bytes.count)
        try fixture.append([second.rotate(to: "b.000003")])
        let waiting = try stream(file: "b.000003", 4)
        #expect(try types(events(waiting)) == [.rotate, .formatDescription])
        _ = try fillNew()
        for stream in [waiting, try stream(file: "b.000003", 4)] {
            let all = try events(stream)
            #expect(try numbers(all) == [3, 4] && targets(all).first == "e2-b.000002:4")
        }
        for (file, offset) in [("b.000003", 5), ("b.000004", 4)] as [(String, UInt64)] {
            #expect(throws: DumpFailure.self) { try self.stream(file: file, offset) }
        }
    }

    @Test func `a reader that got the new server's first file before its first new event continues with that event`() throws {
        let connected = try stream(file: "b.000002", try fillOld()[0].position)
        var file = SourceFile("b.000002")
        try fixture.append([file.format()], beginsEpoch: true)
        #expect(try types(events(connected)).suffix(3) == [.rotate, .formatDescription, .previousGTIDs])
        let end = fixture.state.binlogEnd
        let told = [4, file.position, end.offset]
        file.position = 5000
        try fixture.append(file.transaction(3))
        let next = try events(connected)
        #expect(try types(next) == [.rotate, .gtid, .query, .writeRows, .xid] && targets(next) == ["e2-b.000002:5000"])
        for offset in told { #expect(try numbers(events(try stream(file: "e2-b.000002", offset))) == [3]) }
        // On the new server, these positions belong to transactions that the log has in the old server's files.
        for offset in [end.offset + 1, 4999] {
            let failure = #expect(throws: DumpFailure.self) { try self.stream(file: "e2-b.000002", offset) }
            #expect(failure?.packet.message.hasPrefix("Could not find first log file name") == true)
        }
    }

    @Test(arguments: [true, false]) func `by GTID, heartbeats have the same names as ROTATE events`(isV2: Bool) throws {
        _ = try fillOld()
        _ = try fillNew()
        let stream = try stream(.gtids(SourceFile.set("1-2")), wantsHeartbeatV2: isV2)
        let all = try events(stream)
        #expect(types(all).prefix(4) == [.rotate, .formatDescription, isV2 ? .heartbeatV2 : .heartbeat, .gtid])
        #expect(try targets(all) == ["e2-b.000002:4", "e2-b.000003:4", "e2-b.000003:4"])
        var buffer = ByteBuffer()
        try stream.writeHeartbeat(into: &buffer)
        let beats = [all[2], try #require(try received(buffer).first)]
        for (event, place) in zip(beats, [("e2-b.000002", 5000), ("e2-b.000003", fixture.state.position)] as [(String, UInt64)]) {
            let beat = try HeartbeatEvent(decoding: event.span.bytes, checksum: .crc32)
            #expect(beat.fileName.string == place.0 && beat.position == place.1)
        }
    }

    @Test func `a node that has not applied the change yet lets a reader of the new files wait`() throws {
        _ = try fillOld()
        let stream = try stream(file: "e2-b.000003", 4)
        #expect(try types(events(stream)) == [.rotate, .formatDescription] && stream.isAhead)
        _ = try fillNew()
        let all = try events(stream)
        #expect(types(all) == [.formatDescription, .previousGTIDs, .gtid, .query, .writeRows, .xid])
        #expect(try numbers(all) == [4])
    }

    @Test func `files from before the cluster's upgrade keep their names, of which the newest counts`() throws {
        _ = try fillOld(.one)
        _ = try fillNew()
        let names = ["b.000001", "b.000002", "b.000003"]
        #expect(try fileNames() == names)
        #expect(try numbers(events(try stream(file: "b.000002", 5000))) == [3, 4])
        try fixture.change { $0.featureLevel = .two }
        #expect(try fileNames() == names)
        var file = SourceFile("b.000002")
        try fixture.append([file.format()], beginsEpoch: true)
        #expect(try fileNames() == names + ["e3-b.000002"])
        #expect(try numbers(events(try stream(file: "b.000002", 5000))) == [3, 4])
    }

    // MARK: - Numbers that go on

    private let otherFile = UpstreamBoundary.present(serverID: 4242, created: 1)

    private func dump(_ file: String, _ offset: UInt64, upstream: UpstreamBoundary = .absent) throws -> ReceivedDump {
        let client = try PortClient(PortClient.service(fixture, upstream: upstream))
        defer { client.close() }
        return try client.dump(RecordedSessions.dump(file: file, position: UInt32(offset)))
    }

    @Test func `a tool that counts the numbers down finds the files of all servers`() throws {
        _ = try fillOld(.six)
        let waiting = try stream(file: "b_kb.000004", 4)
        _ = try fillNew()
        #expect(try numbers(events(waiting)) == [4])
        var file = SourceFile("a.000001")
        try fixture.append([file.format()], beginsEpoch: true)
        file.position = 5000
        try fixture.append(file.transaction(5))
        #expect(try fileNames() == ["b.000001", "b.000002", "b_kb.000003", "b_kb.000004", "b_kb.000005"])
        for number: UInt64 in 1...5 { #expect(try dump("b_kb.00000\(number)", 4).numbers == Array(number...5)) }
    }

    @Test(arguments: [FeatureLevel.five, .six])
    func `a position of the present upstream never leads into another server's file`(level: FeatureLevel) throws {
        let old = try fillOld(level)
        var first = SourceFile("b.000001")
        try fixture.append([first.format()], beginsEpoch: true)
        #expect(try dump("b.000001", 4).numbers == [1, 2])
        first.position = 5000
        try fixture.append(first.transaction(3) + [first.rotate(to: "b.000002")])
        var second = try begin("b.000002", after: "1-3")
        #expect(second.position == old[0].position)
        let name = level == .six ? "b_kb.000004" : "e2-b.000002"
        func expectRefusal(at offset: UInt64) throws {
            #expect(try dump("b.000002", offset).error?.message.contains("request '\(name)'") == true, "\(offset)")
        }
        for offset in [4, old[0].position] { try expectRefusal(at: offset) }
        try fixture.roll()
        try expectRefusal(at: old[0].position)
        try fixture.append(second.transaction(4, rowBytes: [3000]))
        for offset in [4, old[0].position, second.position] { try expectRefusal(at: offset) }
        #expect(try dump(name, old[0].position).numbers == [4])
        #expect(try dump("node:b.000002", old[0].position).numbers == [2, 3, 4])
        #expect(try dump("b.000009", 4).error?.code == .fatalErrorReadingBinlog)
        // The new server has not had these positions as the upstream.
        #expect(try dump("b.000001", 4).numbers == [1, 2, 3, 4])
        #expect(try dump("b.000002", old[3].position + UInt64(old[3].bytes.count)).numbers == [3, 4])
    }

    @Test func `a node that has not learnt of a new upstream catches up before it judges a position`() throws {
        let old = try fillOld(.six)[0].position
        let service = try PortClient.service(fixture, upstream: otherFile)
        nonisolated(unsafe) let fixture = fixture
        service.setCatchUp { completion in
            var first = SourceFile("b.000001")
            #expect(throws: Never.self) { try fixture.append([first.format()], beginsEpoch: true) }
            completion(true)
        }
        let client = try PortClient(service)
        defer { client.close() }
        let dump = try client.dump(RecordedSessions.dump(file: "b.000002", position: UInt32(old)))
        #expect(dump.numbers.isEmpty && dump.error?.message.contains("request 'b_kb.000004'") == true)
    }

    @Test func `a position that means the same at both servers is served`() throws {
        _ = try fillOld(.six)
        let end = fixture.state.position
        var file = SourceFile("b.000002")
        try fixture.append([file.format()], beginsEpoch: true)
        file.position = end
        try fixture.append(file.transaction(3))
        #expect(try dump("b.000002", end, upstream: otherFile).numbers == [3])
    }

    @Test(arguments: [FeatureLevel.five, .six])
    func `the upstream is asked about its positions from before the promotion and after the log's end`(level: FeatureLevel) throws {
        let old = try fillOld(level)[0].position
        var first = SourceFile("b.000001")
        try fixture.append([first.format()], beginsEpoch: true)
        let name = level == .six ? "b_kb.000004" : "e2-b.000002"
        for offset in [4, old] {
            #expect(try dump("b.000002", offset, upstream: otherFile).error?.message.contains("request '\(name)'") == true)
            #expect(try dump("b.000002", offset, upstream: .absent).numbers == [2])
        }
        #expect(try dump("b.000002", 4, upstream: .unknown(reason: "it is down")).numbers == [2])

        var third = SourceFile("b.000003")
        try fixture.append([third.format()], beginsEpoch: true)
        third.position = 5000
        try fixture.append(third.transaction(3))
        #expect(try dump("b.000002", old, upstream: otherFile).error?.message.contains("replicate by GTID") == true)
        #expect(try dump("node:b.000002", old, upstream: otherFile).numbers == [2, 3])
        #expect(try dump("b.000002", 4, upstream: otherFile).numbers == [2, 3])
        let unchecked = try dump("b.000002", old, upstream: .unknown(reason: "it is down"))
        // A tool that is to try again only loses its connection.
        #expect(unchecked.numbers.isEmpty && unchecked.error == nil)
    }

    @Test func `a position that the log has of the upstream is judged without asking it`() throws {
        let old = try fillOld(.six)
        var first = SourceFile("b.000001")
        try fixture.append([first.format()], beginsEpoch: true)
        first.position = 5000
        try fixture.append(first.transaction(3) + [first.rotate(to: "b.000002")])
        var second = try begin("b.000002", after: "1-3")
        try fixture.append(second.transaction(4, rowBytes: [3000]))
        let end = old[3].position + UInt64(old[3].bytes.count)
        #expect(try dump("b.000002", end, upstream: .unknown(reason: "it is down")).numbers == [3, 4])
    }

    @Test func `a position of a former upstream does not lead into the first one's file`() throws {
        let old = try fillOld(.six)
        var second = SourceFile("b.000002")
        try fixture.append([second.format()], beginsEpoch: true)
        _ = second.previousGTIDs(SourceFile.set("1-2"))
        try fixture.append(second.transaction(3))
        var other = SourceFile("a.000007")
        try fixture.append([other.format()], beginsEpoch: true)
        other.position = 5000
        try fixture.append(other.transaction(4))
        let message = try #require(try dump("b.000002", old[0].position).error?.message)
        #expect(message.contains("a former primary") && message.contains("request 'b_kb.000003'"))
    }
}
