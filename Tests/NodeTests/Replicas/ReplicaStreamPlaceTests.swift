import Common
import Foundation
import LogFormat
import LogStore
import NIOCore
import Testing

@testable import NodeBase
@testable import NodeConsensus
@testable import NodeServing

/// Dumps from positions at which no stored event begins, and from the end of the log.
@Suite struct ReplicaStreamPlaceTests {
    private let fixture: LogFixture
    /// Transactions that the upstream got from a backup. They were never in its binlog, so its PREVIOUS_GTIDS does not have them.
    private static let restored = "1:3:5:7:9:11"

    init() throws { fixture = try LogFixture() }

    private func stream(_ offset: UInt64, file: String = "b.000002") throws -> ReplicaStream {
        let request = ReplicaRequest(
            start: .position(UpstreamPosition(file: Array(file.utf8), offset: offset)), serverID: 2, isNonBlocking: false,
            wantsHeartbeatV2: true, announcedChecksum: .crc32, heartbeatNanoseconds: nil, replicaUUID: "")
        return try ReplicaStream(request, catalog: fixture.log.catalog, committed: fixture.committed, files: BinlogFiles(fixture.log))
    }

    private func events(_ stream: ReplicaStream) throws -> [[UInt8]] {
        var buffer = ByteBuffer()
        #expect(try stream.fill(&buffer) == .caughtUp)
        return try #require(payloads(of: Array(buffer.readableBytesView))).map { Array($0.bytes.dropFirst()) }
    }

    private func types(_ events: [[UInt8]]) -> [EventType] { events.map { EventType(rawValue: $0[4]) } }

    /// The target of the last ROTATE event.
    private func place(_ events: [[UInt8]]) throws -> UInt64? {
        guard let event = events.last(where: { $0[4] == EventType.rotate.rawValue }) else { return nil }
        return try RotateEvent(decoding: event.span.bytes, checksum: .crc32).position
    }

    /// Two files. The second one has no transaction yet, and its PREVIOUS_GTIDS has fewer transactions than the log has executed.
    private func fill() throws -> (first: SourceFile, second: SourceFile, formatEnd: UInt64) {
        var first = SourceFile("b.000001")
        try fixture.append([first.format()], startSet: SourceFile.set(Self.restored))
        _ = first.previousGTIDs(GTIDSet())
        try fixture.append(first.transaction(20) + [first.rotate(to: "b.000002")])
        var second = SourceFile("b.000002")
        let format = second.format()
        try fixture.append(Batch(chunk: .whole, file: format.file, position: 4, payload: .bytes(format.bytes)))
        let formatEnd = second.position
        _ = second.previousGTIDs(SourceFile.set("20"))
        return (first, second, formatEnd)
    }

    @Test(arguments: [false, true])
    func `a place in the PREVIOUS_GTIDS, or at its supposed end, leads to the file's next event`(beginsSegment: Bool) throws {
        let filled = try fill()
        var file = filled.second
        let start = file.position
        let told = fixture.state.binlogEnd.offset
        #expect(told > start)
        let places = [filled.formatEnd + 1, start, told]
        let waiting = try places.map { try stream($0) }
        for stream in waiting { #expect(try types(events(stream)) == [.rotate, .formatDescription]) }
        if beginsSegment { try fixture.roll() }
        let transaction = file.transaction(21)
        try fixture.append(transaction)
        for (stream, place) in zip(waiting, places) {
            let received = try events(stream)
            #expect(Array(received.suffix(4)) == transaction.map(\.bytes))
            // There is no second FORMAT_DESCRIPTION, because mysqlbinlog would begin the file again.
            let before: [EventType] = place == start ? [] : [.rotate]
            #expect(types(received).dropLast(4).elementsEqual(before))
            #expect(try self.place(received) ?? place == start)
        }
        for place in places {
            let received = try events(try stream(place))
            #expect(types(received) == [.rotate, .formatDescription, .gtid, .query, .writeRows, .xid])
            #expect(try self.place(received) == start)
        }
        // A dump from the position of an event begins with that event.
        let second = transaction[1].position
        #expect(second < told)
        #expect(try types(events(try stream(second))) == [.rotate, .formatDescription, .query, .writeRows, .xid])
    }

    @Test func `a dump by GTID that names a file is given though it lacks what was purged`() throws {
        var file = try fill().second
        try fixture.append(file.transaction(21))
        var request = ReplicaRequest(
            start: .gtids(GTIDSet()), serverID: 0, isNonBlocking: true, wantsHeartbeatV2: true, announcedChecksum: .crc32,
            heartbeatNanoseconds: nil, replicaUUID: "")
        func stream() throws -> ReplicaStream {
            try ReplicaStream(request, catalog: fixture.log.catalog, committed: fixture.committed, files: BinlogFiles(fixture.log))
        }
        #expect(throws: DumpFailure.self) { try stream() }
        request.firstPlace = UpstreamPosition(file: file.name, offset: 4)
        #expect(try types(events(try stream())).suffix(4) == [.gtid, .query, .writeRows, .xid])
    }

    @Test func `a dump from the log's end reads nothing that stands before`() throws {
        var file = try fill().second
        try fixture.append(file.transaction(21))
        let segment = try #require(fixture.log.catalog.segments().last)
        let handle = try #require(FileHandle(forUpdatingAtPath: segment.path))
        try handle.seek(toOffset: segment.byteCount - 1)
        let last = try #require(try handle.read(upToCount: 1)?.first)
        try handle.seek(toOffset: segment.byteCount - 1)
        try handle.write(contentsOf: [last ^ 0x10])
        try handle.close()
        #expect(throws: LogError.self) { try self.events(try self.stream(4)) }
        let stream = try stream(file.position)
        #expect(try types(events(stream)) == [.rotate, .formatDescription])
        let transaction = file.transaction(22)
        try fixture.append(transaction)
        #expect(try events(stream) == transaction.map(\.bytes))
        // The PREVIOUS_GTIDS of the next file has all transactions before it.
        try fixture.append([file.rotate(to: "b.000003")])
        var next = SourceFile("b.000003")
        let format = next.format()
        try fixture.append(Batch(chunk: .whole, file: format.file, position: 4, payload: .bytes(format.bytes)))
        let head = try events(stream)
        #expect(types(head) == [.rotate, .rotate, .formatDescription, .previousGTIDs])
        let previous = try #require(head.last)
        let set = try PreviousGTIDsEvent(decoding: previous.span.bytes, checksum: .crc32).gtidSet()
        #expect(set == fixture.state.executed)
    }

    @Test(arguments: [false, true]) func `a place may be any number`(isInTransaction: Bool) throws {
        var file = try fill().second
        let events = file.transaction(21)
        try fixture.append(isInTransaction ? Array(events[..<2]) : events, chunk: isInTransaction ? .begin : .whole)
        var request = ReplicaRequest(
            start: .gtids(GTIDSet()), serverID: 2, isNonBlocking: false, wantsHeartbeatV2: true, announcedChecksum: .crc32,
            heartbeatNanoseconds: nil, replicaUUID: "")
        for offset in [1 << 32, UInt64.max] {
            request.firstPlace = UpstreamPosition(file: file.name, offset: offset)
            let stream = try ReplicaStream(
                request, catalog: fixture.log.catalog, committed: fixture.committed, files: BinlogFiles(fixture.log))
            let received = try self.events(stream)
            #expect(try types(received) == [.rotate, .formatDescription] && place(received) == offset)
        }
    }

    @Test func `the size of a file that the upstream closed with a STOP leads to the next file`() throws {
        let filled = try fill()
        var (first, second) = (filled.first, filled.second)
        try fixture.append(second.transaction(21))
        let end = first.position
        let stop = first.event(.stop)
        let received = try events(try stream(end + UInt64(stop.bytes.count), file: "b.000001"))
        #expect(types(received) == [.rotate, .formatDescription, .rotate, .gtid, .query, .writeRows, .xid])
        #expect(throws: DumpFailure.self) { try self.stream(first.position + 1, file: "b.000001") }
    }

    @Test func `the beginning of a file of which nothing is stored leads on, if the file before ends with the ROTATE to it`() throws {
        var first = SourceFile("b.000001")
        try fixture.append([first.format()])
        try fixture.append(first.transaction(1) + [first.rotate(to: "b.000002")])
        // The server was restarted, and had written nothing to its second file.
        var third = SourceFile("b.000003")
        let format = third.format()
        try fixture.append(Batch(chunk: .whole, file: format.file, position: 4, payload: .bytes(format.bytes)))
        try fixture.append(third.transaction(2))
        var fifth = SourceFile("b.000005")
        let last = fifth.format()
        try fixture.append(Batch(chunk: .whole, file: last.file, position: 4, payload: .bytes(last.bytes)))
        let received = try events(try stream(4, file: "b.000002"))
        #expect(types(received).count { $0 == .gtid } == 1)
        #expect(received.dropFirst().first == format.bytes)
        #expect(throws: DumpFailure.self) { try self.stream(4, file: "b.000004") }
    }

    @Test func `places after an aborted transaction are found, though it was longer than what came in its place`() throws {
        var file = SourceFile("b.000001")
        try fixture.append([file.format()])
        _ = file.previousGTIDs(GTIDSet())
        try fixture.append(file.transaction(1))
        let start = file.position
        try fixture.append(Array(file.transaction(2, rowBytes: [5000])[..<3]), chunk: .begin)
        try fixture.abort()
        file.position = start
        for number: UInt64 in 3...5 {
            let transaction = file.transaction(number)
            try fixture.append(transaction)
            let received = try events(try stream(transaction[0].position, file: "b.000001"))
            #expect(Array(received.dropFirst(2)) == transaction.map(\.bytes))
        }
        #expect(try types(events(try stream(4, file: "b.000001"))).count { $0 == .gtid } == 4)
    }

    @Test func `a place is served though an operator left out what comes after it`() throws {
        var file = SourceFile("b.000001")
        try fixture.append([file.format()])
        _ = file.previousGTIDs(GTIDSet())
        let first = file.transaction(1)
        try fixture.append(first)
        let gap = file.position
        let missing = file.transaction(2)
        let last = file.transaction(3)
        try fixture.append(last)
        #expect(try types(events(try stream(first[0].position, file: "b.000001"))).count { $0 == .gtid } == 2)
        let received = try events(try stream(gap, file: "b.000001"))
        #expect(Array(received.dropFirst(2)) == last.map(\.bytes))
        #expect(throws: DumpFailure.self) { try self.stream(missing[1].position, file: "b.000001") }
        let files = BinlogFiles(fixture.log).files(in: fixture.log.catalog.segments(), fixture.committed.snapshot)
        #expect(files.last?.start == 4 && files.last?.byteCount == file.position)
    }

    @Test(arguments: [false, true]) func `the end of the log is never shown inside a transaction`(isAborted: Bool) throws {
        var file = SourceFile("b.000001")
        try fixture.append([file.format()])
        _ = file.previousGTIDs(GTIDSet())
        try fixture.append(file.transaction(1))
        let end = file.position
        let service = try PortClient.service(fixture)
        func expectEnd(_ offset: UInt64) {
            let facts = service.facts(for: ConnectionFacts(id: 1, user: "r", host: "h"), statement: [], isCaughtUp: true)
            #expect(facts.binlog.end == BinlogFacts.Position(file: "b.000001", offset: offset))
            #expect(service.addingFiles(to: facts).binlog.files?.last?.byteCount == offset)
        }
        expectEnd(end)
        let run = file.transaction(2, rowBytes: [1000, 1000, 1000])
        try fixture.append(Array(run[0...2]), chunk: .begin)
        expectEnd(end)
        try fixture.append(Array(run[3...3]), chunk: .middle)
        expectEnd(end)
        // A node that starts now finds the same position in its log.
        let openRun = try #require(fixture.state.openRun)
        #expect(fixture.log.catalog.firstEntry(of: openRun)?.position == end)
        let waiting = try stream(end, file: "b.000001")
        // An older release may have shown this position.
        let inside = try stream(fixture.state.position, file: "b.000001")
        for stream in [waiting, inside] { #expect(try types(events(stream)) == [.rotate, .formatDescription]) }
        if isAborted {
            try fixture.abort()
            expectEnd(end)
            try fixture.append(run)
        } else {
            try fixture.append(Array(run[4...]), chunk: .end)
        }
        expectEnd(file.position)
        for stream in [waiting, inside] { #expect(try events(stream).suffix(run.count) == run.map(\.bytes)[...]) }
    }

    @Test func `a dump begins at its position after a file without a transaction and a ROTATE`() throws {
        _ = try fill()
        var file = SourceFile("b.000003")
        let format = file.format()
        try fixture.append(Batch(chunk: .whole, file: format.file, position: 4, payload: .bytes(format.bytes)))
        _ = file.previousGTIDs(SourceFile.set("20"))
        try fixture.append(file.transaction(21))
        let wanted = file.transaction(22)
        try fixture.append(wanted)
        #expect(try Array(events(stream(wanted[0].position, file: "b.000003")).dropFirst(2)) == wanted.map(\.bytes))
    }

    @Test(arguments: [false, true]) func `a replica gets the format again after a jump, and mysqlbinlog does not`(isReplica: Bool) throws {
        var file = SourceFile("b.000001")
        try fixture.append([file.format()])
        file.position = 5000
        try fixture.append(file.transaction(1))
        let client = try PortClient(PortClient.service(fixture))
        defer { client.close() }
        try #require(client.logIn())
        _ = client.ask(RecordedSessions.announcement)
        if isReplica { _ = client.ask(RecordedSessions.register) }
        let types = try ReceivedDump(client.ask(RecordedSessions.dump(file: "b.000001", position: 4))).types
        #expect(Array(types.prefix(4)) == [.rotate, .formatDescription, .rotate, isReplica ? .formatDescription : .gtid])
    }
}
