import Common
import LogStore
import NIOCore
import TestSupport
import Testing

@testable import NodeBase
@testable import NodeServing

/// Compressed transactions for a reader that wants them expanded.
@Suite struct PayloadExpansionTests {
    private let fixture: LogFixture

    init() throws { fixture = try LogFixture() }

    /// - Parameter heartbeats: how often the stream is asked for a heartbeat at the end.
    private func events(expanding: Bool, held: String = "", heartbeats: Int = 0) throws -> [[UInt8]] {
        let request = ReplicaRequest(
            start: .gtids(SourceFile.set(held)), serverID: 2, isNonBlocking: false, wantsHeartbeatV2: true, announcedChecksum: .crc32,
            expandsPayloads: expanding, heartbeatNanoseconds: nil, replicaUUID: "")
        let stream = try ReplicaStream(request, catalog: fixture.log.catalog, committed: fixture.committed, files: BinlogFiles(fixture.log))
        var bytes: [UInt8] = []
        var progress = ReplicaStream.Progress.more
        while progress == .more {
            var buffer = ByteBuffer()
            progress = try stream.fill(&buffer)
            bytes += buffer.readableBytesView
        }
        for _ in 0..<heartbeats {
            var buffer = ByteBuffer()
            try stream.writeHeartbeat(into: &buffer)
            bytes += buffer.readableBytesView
        }
        return try #require(payloads(of: bytes)).map { Array($0.bytes.dropFirst()) }
    }

    @Test(.enabled(if: runsAllTests), arguments: [ChecksumAlgorithm.crc32, .none])
    func `each event comes by itself, with the file's checksum and the place of the whole`(_ checksum: ChecksumAlgorithm) throws {
        var file = SourceFile("b.000001")
        file.checksum = checksum
        try fixture.append([file.format()])
        // Events that are larger than one packet, events that are larger than the read buffer, and small ones.
        let sizes = [[10, 20], [17 << 20, 1], [300_000, 5], [7]]
        var ends: [UInt32] = []
        for (number, rowBytes) in zip((1 as UInt64)..., sizes) {
            try fixture.append(file.compressedTransaction(number, rowBytes: rowBytes))
            ends.append(UInt32(file.position))
        }
        try fixture.append(file.transaction(5))

        let sent = try events(expanding: true).dropFirst(2)

        var plain = SourceFile("")
        plain.checksum = .none
        var rest = sent[...]
        for (number, (rowBytes, end)) in zip((1 as UInt64)..., zip(sizes, ends)) {
            for (place, expected) in plain.transaction(number, rowBytes: rowBytes).enumerated() {
                let event = try #require(rest.first)
                rest = rest.dropFirst()
                let header = try EventHeader(decoding: event.span.bytes)
                #expect(Int(header.eventLength) == event.count)
                let original = expected.bytes
                let body = event.span.bytes.extracting(19..<(event.count - checksum.byteCount))
                let isEqual = body.isEqual(to: original.span.bytes.extracting(droppingFirst: 19))
                #expect(isEqual && event[..<9] == original[..<9])
                if place > 0 { #expect(header.endPosition == end) }
                if checksum == .crc32 { try verifyChecksum(event: event.span.bytes) }
            }
        }
        #expect(rest.map { $0[4] } == [33, 2, 30, 16])
    }

    @Test func `nothing is expanded for a reader that has the transaction or did not ask for it`() throws {
        var file = SourceFile("b.000001")
        try fixture.append([file.format()])
        try fixture.append(file.compressedTransaction(1, rowBytes: [300_000]) + file.compressedTransaction(2, rowBytes: [10]))
        #expect(try events(expanding: false).map { $0[4] } == [4, 15, 33, 40, 33, 40])
        #expect(try events(expanding: true, held: "1").map { $0[4] } == [4, 15, 41, 33, 2, 30, 16])
        #expect(try events(expanding: true, held: "1-2").map { $0[4] } == [4, 15, 41])
    }

    @Test func `a count that is too high is corrected once, before the next heartbeat`() throws {
        var file = SourceFile("b.000001")
        try fixture.append([file.format()])
        // Without compression, only the checksums make the events longer than their payload event. So it takes many.
        for number: UInt64 in 1...3 { try fixture.append(file.compressedTransaction(number, rowBytes: Array(repeating: 1, count: 20))) }
        func types(_ events: [[UInt8]]) -> [UInt8] { events.map { $0[4] }.filter { [4, 33, 41].contains($0) } }

        let sent = try events(expanding: true, heartbeats: 2)
        #expect(types(sent) == [4, 33, 33, 33, 4, 41, 41])
        let event = sent[sent.count - 3]
        let format = try EventHeader(decoding: event.span.bytes)
        #expect(format.type == .formatDescription && format.endPosition == 0)
        let rotate = sent[sent.count - 4]
        #expect(try RotateEvent(decoding: rotate.span.bytes, checksum: .crc32).position == UInt64(file.position))
        #expect(types(try events(expanding: false, heartbeats: 1)) == [4, 33, 33, 33, 41])
        // The skipped transaction is longer than the excess, so the heartbeat moves the reader forward.
        #expect(types(try events(expanding: true, held: "2")) == [4, 33, 41, 33])
    }

    @Test func `a heartbeat over a skipped transaction does not lead backwards`() throws {
        var file = SourceFile("b.000001")
        try fixture.append([file.format()])
        try fixture.append(
            file.compressedTransaction(1, rowBytes: Array(repeating: 1, count: 200)) + file.transaction(2) + file.transaction(3))
        #expect(try events(expanding: true, held: "2").map { $0[4] }.suffix(8) == [16, 4, 15, 41, 33, 2, 30, 16])
    }

    @Test func `a reader that asks by position, and would continue there later, is refused`() throws {
        var file = SourceFile("b.000001")
        try fixture.append([file.format()])
        for isNonBlocking in [true, false] {
            let request = ReplicaRequest(
                start: .position(UpstreamPosition(file: Array("b.000001".utf8), offset: 4)), serverID: 2, isNonBlocking: isNonBlocking,
                wantsHeartbeatV2: true, announcedChecksum: .crc32, expandsPayloads: true, heartbeatNanoseconds: nil, replicaUUID: "")
            let stream = try? ReplicaStream(
                request, catalog: fixture.log.catalog, committed: fixture.committed, files: BinlogFiles(fixture.log))
            #expect((stream != nil) == isNonBlocking)
        }
    }
}
